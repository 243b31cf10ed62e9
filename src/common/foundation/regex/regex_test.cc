#include "common/foundation/regex/regex.h"

#include <doctest/doctest.h>

#include <ostream>

namespace highwater {
namespace {

Regex compiled(std::string_view pattern) { return Regex::compile(pattern).value(); }

TEST_CASE("patterns match whole subjects as in Java") {
  struct Case {
    std::string pattern, accepted, rejected;
  };
  const std::vector<Case> cases = {
      {"a|ab", "ab", "abc"},
      {"^(?!__).*", "_orders", "__orders"},
      {".*(?<!-dlq)", "pay", "pay-dlq"},
      {R"((\w+)-\1)", "eu-eu", "eu-us"},
      {"[a-z&&[^aeiou]]+", "xyz", "xaz"},
      {"[a-c[x-z]]+", "az", "a]"},
      {"[^a[b]]", "c", "b"},
      {R"([\w-.]+)", "a-b.c", "a,b"},
      {"[[:alpha:]]+", "pal:", "z"},
      {R"(\p{Lower}[\P{Alpha}]\p{IsGreek})", "a1β", "é1β"},
      {"\\u00e9\\0101", "éA", "eA"},
      {R"(\Q[a.\E+)", "[a..", "[ab"},
      {"(?iu)é", "É", "e"},
      {R"((?U)\w)", "é", "-"},
      {"a.", "aé", "a\r"},
      {"admin", "admin", "admin\xff"},
      {"", "", "a"},
  };
  for (const Case& each : cases) {
    CAPTURE(each.pattern);
    CHECK(compiled(each.pattern).matches(each.accepted).value());
    CHECK_FALSE(compiled(each.pattern).matches(each.rejected).value());
  }
}

TEST_CASE("invalid patterns are refused") {
  for (const char* pattern : {"(", "[a", "*", "a\\", "(*ACCEPT)", "\\p{Nothing}", "[z-a]"}) {
    CHECK_FALSE(Regex::compile(pattern).has_value());
  }
  CHECK_FALSE(Regex::compile(std::string(100'000, '[')).has_value());
}

TEST_CASE("a search returns the groups that participated") {
  const RegexMatch found = compiled("(x)?(\\d+)(y)?").search("1 ab 42", 1).value().value();
  CHECK(found.groups == std::vector<std::optional<std::string_view>>{"42", std::nullopt, "42", std::nullopt});
}

TEST_CASE("replacements follow Java's rules") {
  CHECK(compiled("CN=(.*?),OU=(?<unit>.*)").replace_all("CN=ann,OU=ops", "$10\\$@${unit}").value() == "ann0$@ops");
  CHECK(compiled("b*").replace_all("ébb", "-").value() == "-é--");
  CHECK(compiled("a").replace_first("banana", "[$0]").value() == "b[a]nana");
  for (const char* replacement : {"$2", "$", "${x}", "\\"}) {
    CHECK_FALSE(compiled("(a)").replace_all("a", replacement).has_value());
  }
}

TEST_CASE("exponential backtracking ends with an error") {
  const auto result = compiled("(a+)+\\d").matches(std::string(60, 'a'));
  REQUIRE_FALSE(result.has_value());
  CHECK(result.error().text.contains("limit"));
}

TEST_CASE("machine code has a limit too, and leaves deep matches to the interpreter") {
  const auto first_match = [](std::string_view pattern, const std::string& subject) {
    const Regex regex = *Regex::compile_with_jit(pattern);
    const auto found = Regex::Scanner(regex, subject).next();
    return !found ? found.error().text : std::string(*found ? *(*found)->groups[0] : "no match");
  };
  CHECK(first_match("(&|^)id=([^&]*)", "é&id=42&b") == "&id=42");
  CHECK(first_match("(&|^)id=([^&]*)", "\xFF&id=42&b") == "&id=42");
  CHECK(first_match("(a|b)*c", std::string(10'000, 'a') + "c").size() == 10'001U);
  CHECK(first_match("(a+)+\\d", std::string(60, 'a')).contains("limit"));
}

}  // namespace
}  // namespace highwater
