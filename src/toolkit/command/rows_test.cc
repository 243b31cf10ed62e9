#include "toolkit/command/rows.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

namespace highwater::tools {
namespace {

using Rows = std::vector<nlohmann::ordered_json>;

Rows two() {
  return {{{"topic", "a\nb"}, {"in_sync", {1, 2}}, {"rack", nullptr}},
          {{"topic", "\xC3\xA4\x1b[31m"}, {"in_sync", nlohmann::ordered_json::array()}, {"rack", "r"}}};
}

TEST_CASE("columns are as wide as their letters, and nothing in them reaches the terminal") {
  CHECK(rows_text(two(), Output::table) ==
        "TOPIC      IN SYNC  RACK\n"
        "a\\x0ab     1,2      -\n"
        "\xC3\xA4\\x1b[31m  -        r\n");
}

TEST_CASE("JSON has the text as it is") {
  CHECK(rows_text(two(), Output::json) ==
        "[{\"topic\":\"a\\nb\",\"in_sync\":[1,2],\"rack\":null},"
        "{\"topic\":\"\xC3\xA4\\u001b[31m\",\"in_sync\":[],\"rack\":\"r\"}]\n");
  CHECK(json_line("\xff") == "\"\xEF\xBF\xBD\"");
}

TEST_CASE("without rows a table is empty, and JSON an empty list") {
  CHECK(rows_text({}, Output::table).empty());
  CHECK(rows_text({}, Output::json) == "[]\n");
}

}  // namespace
}  // namespace highwater::tools
