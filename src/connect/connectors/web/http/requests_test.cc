#include "connect/connectors/web/http/requests.h"

#include <doctest/doctest.h>

namespace highwater::connect::http_sink {
namespace {

TEST_CASE("a key stays one segment of the URL") {
  const auto expand = [](Value key) {
    return expand_url("http://h/${topic}/${key}", {.topic = "${key}", .key = {.value = std::move(key)}});
  };
  CHECK(*expand(Value::string("a/b?c#d")) == "http://h/%24%7Bkey%7D/a%2Fb%3Fc%23d");
  CHECK(!expand(Value::string("..")));
  CHECK(!expand({}));
}

TEST_CASE("headers and status ranges are parsed or refused") {
  CHECK(*parse_headers("A: b:c|D:e|", "|") == http::Headers{{"A", "b:c"}, {"D", "e"}});
  CHECK(!parse_headers("A: b\r\nC: d", "|"));
  CHECK(!parse_headers("A", "|"));
  CHECK(parse_statuses("408,500-502,598-")->count() == 6);
  for (const char* text : {"200", "500-400", "600", "x", "-"}) CHECK(!parse_statuses(text));
}

}  // namespace
}  // namespace highwater::connect::http_sink
