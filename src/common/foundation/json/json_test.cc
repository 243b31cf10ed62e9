#include "common/foundation/json/json.h"

#include <doctest/doctest.h>

namespace highwater {

TEST_CASE("a document keeps its digits and the order of its members") {
  const std::string text = R"({"z":10.50,"a":[123456789012345678901234567890,-9223372036854775808,null,true],"m":{}})";
  const Json document = Json::parse(text).value();
  CHECK(document.dump() == text);
  CHECK(!document["a"].at(0).as_int());
  CHECK(document["a"].at(1).as_int() == INT64_MIN);
  CHECK(document["z"].as_double() == 10.5);
  CHECK(document["missing"]["too"].at(3).is_null());
  CHECK(Json::parse(document.dump_indented()).value() == document);
}

TEST_CASE("strings are escaped and invalid bytes replaced") {
  CHECK(Json("a\"\\\n\x01é\xff").dump() == "\"a\\\"\\\\\\n\\u0001é\uFFFD\"");
}

TEST_CASE("half of a surrogate pair is kept") {
  const std::string text = R"({"\udc00\u0000":["a\ud83d","\u0000\\ud83d\ude00\ud83d","\ud83d😀"]})";
  CHECK(Json::parse(text).value().dump() == text);
  CHECK(Json::parse(R"(/* "\ud800" */ "\ud83d\ude00\ud801")", {.allow_comments = true}).value().dump() ==
        R"("😀\ud801")");
  CHECK(Json::parse(R"(["\ud83d" x])").error().text.contains("column 11"));
  CHECK(!Json("\xED\xA0\xBD\xED\xB8\x80").dump().contains("\\u"));
}

TEST_CASE("the last duplicate key counts in small and large objects") {
  for (const int count : {3, 20'000}) {
    std::string text = "{";
    for (int key = 0; key < count; ++key) text += '"' + std::to_string(key) + "\":0,";
    const Json document = Json::parse(text + R"("1":7})").value();
    CHECK(document.size() == count);
    CHECK(document["1"].as_int() == 7);
  }
}

TEST_CASE("an error names the place and quotes no input") {
  const std::string error = Json::parse("{\n \"password\": \"secret\\q\"}").error().text;
  CHECK(error.starts_with("invalid JSON at line 2, column 22"));
  CHECK(!error.contains("secret"));
  CHECK(!Json::parse(""));
  CHECK(!Json::parse(std::string_view("1\0 2", 4)));
}

TEST_CASE("depth and size are limited") {
  CHECK(Json::parse(std::string(100'000, '[')).error().text.contains("256 levels"));
  CHECK(!Json::parse("[1,2,3]", {.max_values = 3}));
}

TEST_CASE("equality ignores the order of members") {
  CHECK(Json::object({{"a", 1}, {"b", 2.0}}) == Json::parse(R"({"b":2.0,"a":1})").value());
  CHECK(Json::object({{"a", 1}}) != Json::object({{"a", "1"}}));
}

}  // namespace highwater
