#include "common/foundation/base/secret_text.h"

#include <doctest/doctest.h>

#include <utility>

namespace highwater {
namespace {

TEST_CASE("a key names a secret by its ending, in any case and with any separator") {
  for (const char* key :
       {"connection.password", "X-Api-Key", "AWS_SECRET_ACCESS_KEY", "headers", "ssl.key.pem",
        "listener.name.a.plain.sasl.jaas.config", "iceberg.catalog.header.X-Tenant", "delegation.token.master.key"})
    CHECK(hide_secrets(key, "value") == "[hidden]");
  for (const char* key : {"", "topics", "transforms.drop.headers", "ksql.persistence.default.format.key"})
    CHECK(hide_secrets(key, "value") == "value");
  CHECK(hide_secrets("password", "").empty());
}

TEST_CASE("secrets within a value are hidden") {
  for (const auto& [value, shown] :
       {std::pair{"https://u:p@h:1/hook/T?sig=S,x", "https://[hidden]@h:1/[hidden]"},
        {"http://a/x, b://T@c,d://e/", "http://a/[hidden], b://[hidden]@c,d://e/"},
        {"jdbc:postgresql://h/shop?user=u&password=P", "jdbc:postgresql://h/shop?[hidden]"},
        {"SCRAM-SHA-512=[iterations=8192,password=P]", "SCRAM-SHA-512=[iterations=8192,password=[hidden]"},
        {"--add-config=ssl.keystore.key=K", "--add-config=ssl.keystore.key=[hidden]"},
        {"Accept:json|Authorization:Basic P", "Accept:json|Authorization:[hidden]"},
        {R"({"api_key":"P"})", R"({"api_key":[hidden])"},
        {"https://u:p/w@h/", "https://[hidden]"},
        {"postgresql://u:12/ab@h", "postgresql://[hidden]"},
        {"jdbc:mysql://(host=h,password=P)/db", "jdbc:mysql://(host=h,password=[hidden]"},
        {"jdbc:postgresql://h:1/db&password=P", "jdbc:postgresql://h:1/db&password=[hidden]"},
        {"jdbc:postgresql://h:1/db?user=a@b", "jdbc:postgresql://h:1/db?[hidden]"},
        {"{'Authorization' : 'Basic P'}", "{'Authorization' :[hidden]"},
        {"Bearer T", "Bearer [hidden]"}})
    CHECK(hide_secrets("", value) == shown);
}

TEST_CASE("addresses, paths and references are no secrets") {
  for (const char* value : {"http://localhost:8081/", "jdbc:mysql://h:3306/shop", "file:///var/lib/archive",
                            "secret:9092", "${vault:secret:key}", "SELECT * FROM authorizations", "://", "a="})
    CHECK(secret_parts("", value).empty());
}

}  // namespace
}  // namespace highwater
