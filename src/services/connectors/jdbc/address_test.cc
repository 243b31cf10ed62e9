#include "services/connectors/jdbc/address.h"

#include <doctest/doctest.h>

namespace highwater::connect::jdbc {
namespace {

struct ReadAddress {
  Config config;
  Address address;

  explicit ReadAddress(const std::string& url, Properties more = {}) {
    std::vector<ConfigKey> keys;
    add_confluent_address_keys(keys);
    more.insert({{"connection.url", url}, {"connection.user", "u"}});
    config = Config(keys, more);
    address = read_address(config, "connection.user");
  }
};

TEST_CASE("a JDBC URL gives network servers and the parameters that act") {
  const ReadAddress read("jdbc:postgresql://a,[::1]:6/d%20b?ssl=true&connectTimeout=10&prepareThreshold=0");
  CHECK(read.address.settings == postgres::Settings{{"host", "a,::1"},
                                                    {"port", "5432,6"},
                                                    {"dbname", "d b"},
                                                    {"user", "u"},
                                                    {"sslmode", "verify-full"},
                                                    {"target_session_attrs", "read-write"}});
  CHECK(read.address.limits.connect_timeout == Milliseconds(10'000));
  CHECK(read.config.warnings().empty());
  CHECK(ReadAddress("jdbc:postgresql://a/b?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory")
            .address.settings.at("sslmode") == "require");
  CHECK(ReadAddress("jdbc:postgresql://a/b", {{"connection.sslmode", "verify-ca"}}).address.settings.at("sslmode") ==
        "verify-ca");
}

TEST_CASE("parameters without effect give one warning") {
  const ReadAddress read("jdbc:postgresql://a/b?autosave=always&useUnicode=true&socketTimeout=0");
  CHECK(read.config.errors().empty());
  CHECK(read.config.warnings().at("connection.url").ends_with(": autosave, useUnicode, socketTimeout"));
}

TEST_CASE("a URL that would change the server or its security is refused without its values") {
  for (const char* url : {"jdbc:mysql://a/b", "jdbc:postgresql:///b", "jdbc:postgresql://u:secret@a/b",
                          "jdbc:postgresql://a/b?socketFactory=secret", "jdbc:postgresql://a/b?sslMode=secret",
                          "jdbc:postgresql://a/b?password=x&secret", "jdbc:postgresql://a/b?gssEncMode=require"})
    CHECK(!ReadAddress(url).config.errors().at("connection.url").contains("secret"));
}

TEST_CASE("a literal with a backslash is an escape string") { CHECK(literal("a\\'") == R"(E'a\\''')"); }

}  // namespace
}  // namespace highwater::connect::jdbc
