#include "toolkit/framework/json_file.h"

#include <doctest/doctest.h>

namespace highwater::tools {

namespace {

std::string json_problem(const std::string& text) {
  Outcome<JsonFile> json = JsonFile::parse(text, "f");
  if (!json) return json.error().text;
  for (const JsonValue& value : json->list(json->field(json->root(), "n"))) json->int32(value);
  return json->status() ? "none" : json->status().error().text;
}

TEST_CASE("every JSON error names its line and column") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"\xEF\xBB\xBF{\"n\": [1,2]}\r\n", "none"},
      {"", "f, line 1, column 1: not valid JSON"},
      {"{\"n\": [1,\r\n ]}", "f, line 2, column 2: not valid JSON: unexpected ']'"},
      {"{'n': []}", "f, line 1, column 2: not valid JSON"},
      {" []", "f, line 1, column 2: this value must be an object"},
      {"\n{}", "f, line 2, column 1: this object lacks the field \"n\""},
      {R"({"é":[1],"n": 3})", "f, line 1, column 15: \"n\" must be a list"},
      {R"({"n": [1,"2"]})", "f, line 1, column 10: this value must be an integer"},
      {R"({"n": [4294967296]})", "f, line 1, column 8: 4294967296 is out of range"},
      {R"({"n": [], "n": []})", "f, line 1, column 11: the field \"n\" appears twice"},
      {"{\"n\": []}\nProposed\n{}", "f, line 3, column 1: more JSON"},
      {std::string(100'000, '['), "f, line 1, column 65: nested deeper"},
  };
  for (const auto& [text, expected] : cases) CHECK(json_problem(text).substr(0, expected.size()) == expected);
}

}  // namespace

}  // namespace highwater::tools
