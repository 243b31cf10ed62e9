#include "common/http/server/accepted_input.h"

#include <doctest/doctest.h>

namespace highwater::http {
namespace {

std::string text_of(const Result<void>& result) { return result ? "" : result.error().text; }

TEST_CASE("a parameter that is unknown, ambiguous or no boolean is refused") {
  const ParameterRules rules("limit force:bool tag:list");
  CHECK(rules.check({{"limit", "1"}, {"limit", "1"}, {"force", "True"}, {"tag", "a"}, {"tag", "b"}}));
  CHECK(text_of(rules.check({{"Limit", "1"}})) ==
        "Unknown parameter 'Limit'. The accepted parameters are: limit, force, tag.");
  CHECK(text_of(rules.check({{"limit", "1"}, {"limit", "2"}})) == "The parameter 'limit' takes only one value.");
  for (const char* value : {"", "1", "yes"})
    CHECK(text_of(rules.check({{"force", value}})) == "The parameter 'force' must be true or false.");
  CHECK(text_of(ParameterRules().check({{"a", ""}})) == "Unknown parameter 'a'. This request takes no parameters.");
  CHECK(ParameterRules("*").check({{"a", "1"}, {"a", "2"}}));
}

TEST_CASE("members are checked as deep as they are declared") {
  const MemberRules rules("name config offsets{partition at{time}} topics{*{size}}");
  CHECK(rules.check(R"({"name":"\"x\":{","config":{"a":{"b":[{"c":1}]}},"offsets":[{"at":{"time":1}},{"partition":0}],
                        "topics":{"any":{"size":1}},"n\u0061me" : null})"));
  CHECK(text_of(rules.check(R"({"config":{"a":{}},"a":1})")) ==
        "Unknown member 'a'. The accepted members are: name, config, offsets, topics.");
  CHECK(text_of(rules.check(R"({"offsets":[{"at":{"time":1}},{"time" :0}]})")) ==
        "Unknown member 'time' in 'offsets'. The accepted members are: partition, at.");
  CHECK(text_of(rules.check(R"({"offsets":{"at":{"name":1}}})")).contains("'name' in 'offsets.at'"));
  CHECK_FALSE(rules.check(R"({"topics":{"any":{"sise":1}}})"));
  CHECK_FALSE(rules.check(R"([{"name":1},{"other":2}])"));
}

TEST_CASE("malformed JSON is left to the handler's parser") {
  const MemberRules rules("a{b}");
  for (const char* body : {"", "\"", "{\"", "{\"a", "{\"a\"", "}}}{", "{\"a\":{{{{", "a=1", "{\"a\\"})
    CHECK(rules.check(body));
}

TEST_CASE("a route without members takes no body, and one with data takes any") {
  for (const char* body : {"", "{}", "{ }\n", "null", "[]", "\"\""}) CHECK(MemberRules().check(body));
  CHECK(text_of(MemberRules().check(R"({"a":1})")) == "Unknown member 'a'. This request takes no members.");
  CHECK(text_of(MemberRules().check("partition=0")) == "This request takes no body.");
  CHECK(MemberRules("*").check(R"({"a":{"b":1}} c)"));
}

}  // namespace
}  // namespace highwater::http
