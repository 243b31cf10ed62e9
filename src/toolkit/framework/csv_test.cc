#include "toolkit/framework/csv.h"

#include <doctest/doctest.h>

#include "common/foundation/base/random.h"

namespace highwater::tools {

namespace {

TEST_CASE("whatever the CSV writer writes is read back") {
  constexpr std::string_view alphabet = "a ,;\t\"\r\n";
  Random random(1);
  for (int round = 0; round < 500; ++round) {
    std::vector<std::string> fields(1 + random.below(3));
    for (std::string& field : fields)
      while (random.below(4) != 0) field += alphabet[random.below(alphabet.size())];
    fields.emplace_back("7");
    const auto rows = parse_csv(csv_line(fields) + csv_line(fields), "f").value();
    REQUIRE(rows.size() == 2);
    CHECK(rows[1].fields == fields);
  }
}

TEST_CASE("CSV lines are counted through blank rows and quoted line breaks") {
  CHECK(parse_csv("\"a\r\nb\",1\r\n\r\n,,\rc,2", "f").value().at(1).line == 5);
  CHECK(parse_csv("a,1\n\"b,2\nc,3\n", "f").error().text == "f, line 2: a quote is never closed");
  CHECK(parse_csv("\"a\"b,1", "f").error().text.starts_with("f, line 1: text follows a closing quote"));
}

}  // namespace

}  // namespace highwater::tools
