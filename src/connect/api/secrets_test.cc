#include "connect/api/secrets.h"

#include <doctest/doctest.h>

namespace highwater::connect {
namespace {

TEST_CASE("secrets are found by their key and inside URLs and JAAS lines") {
  Secrets secrets;
  secrets.add_from("database.password", " connect ");
  secrets.add_from("url", "https://a:1,https://user:p%40ss@host/x");
  secrets.add_from("url", "jdbc:postgresql://host/db?password=tiger&ssl=true");
  secrets.add_from("sasl.jaas.config", R"(Module required username="u" password="two words";)");
  secrets.add_from("topic", "orders");
  CHECK(secrets.redact("connect p%40ss p@ss tiger, two words; orders") ==
        "[hidden] [hidden] [hidden] [hidden], [hidden]; orders");
  CHECK(secrets.redact("connection refused") == "connection refused");
}

TEST_CASE("every secret of a URL is found, whatever characters it has") {
  for (const auto& [url, shown] :
       {std::pair{"jdbc:postgresql://h/d?sslpassword=one&password=two", "jdbc:postgresql://h/d?[hidden]"},
        {"jdbc:postgresql://h/d?password=one;two&ssl=true", "jdbc:postgresql://h/d?[hidden]"},
        {"https://user:one,two@h/", "https://user:[hidden]@h/"},
        {"https://h/?access_token=one&api_key=two", "https://h/[hidden]"}}) {
    Secrets secrets;
    secrets.add_from("url", url);
    CHECK(secrets.redact(url) == shown);
  }
}

TEST_CASE("a path or a header is hidden in an error that repeats it, also in part") {
  Secrets secrets;
  secrets.add_from("http.api.url", "https://h/services/T0K3N99?access_token=one");
  secrets.add_from("connection.url", "http://h:9200/orders");
  secrets.add_from("headers", "Accept:json|X-Key:k3y-k3y");
  CHECK(secrets.redact("404 /services/T0K3N99?access_token=one") == "404 /[hidden]");
  CHECK(secrets.redact(R"(no \/services\/T0K3N99 for one, k3y-k3y)") ==
        R"(no \/services\/[hidden] for [hidden], [hidden])");
  CHECK(secrets.redact("http://h:9200/orders has orders as json") == "http://h:9200/[hidden] has orders as json");
}

TEST_CASE("a secret of one or two letters is hidden only where it stands as a value") {
  Secrets secrets;
  secrets.add_from("database.password", "a");
  secrets.add_from("connection.password", "1");
  CHECK(secrets.redact("a login at 127.0.0.1 needs a right on shop.a") ==
        "a login at 127.0.0.1 needs a right on shop.a");
  CHECK(secrets.redact("password=a, password='1', user:a@h") ==
        "password=[hidden], password='[hidden]', user:[hidden]@h");
  CHECK(secrets.redact("a") == "[hidden]");
}

TEST_CASE("the longest secret is replaced first, also inside a word") {
  Secrets secrets;
  secrets.add("long", "${a}");
  secrets.add("long-and-distinctive", "${b}");
  CHECK(secrets.redact("xlong-and-distinctivey long") == "x${b}y ${a}");
}

}  // namespace
}  // namespace highwater::connect
