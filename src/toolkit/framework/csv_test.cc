#include "toolkit/framework/csv.h"

#include <doctest/doctest.h>

#include "common/foundation/base/random.h"

namespace highwater::tools {

namespace {

Outcome<std::vector<CsvRow>> read_csv(std::string_view text) {
  return parse_csv(text, "f", [](const CsvRow& row) { return row.fields.back() == "7"; });
}

TEST_CASE("whatever the CSV writer writes is read back") {
  constexpr std::string_view alphabet = "a ,;\t\"\r\n";
  Random random(1);
  for (int round = 0; round < 500; ++round) {
    std::vector<std::string> fields(1 + random.below(3));
    for (std::string& field : fields)
      while (random.below(4) != 0) field += alphabet[random.below(alphabet.size())];
    fields.emplace_back("7");
    const auto rows = read_csv(csv_line(fields) + csv_line(fields)).value();
    REQUIRE(rows.size() == 2);
    CHECK(rows[1].fields == fields);
  }
}

TEST_CASE("the first row of the table decides the CSV separator, whatever the title and the cells have") {
  using Fields = std::vector<std::string>;
  const auto last_row = [](std::string_view text) { return read_csv(text).value().back().fields; };
  CHECK(last_row("a,7\nb;c;d;7,e\n") == Fields{"b;c;d;7", "e"});
  CHECK(last_row("March, April, May\n\na;7\nb,7;c\n") == Fields{"b,7", "c"});
  CHECK(last_row("\"a\"\t7\nb\tc\n") == Fields{"b", "c"});
  CHECK(last_row("a|7\nb|c\n") == Fields{"b", "c"});
  CHECK(last_row("7\nSELECT 1;\n") == Fields{"SELECT 1;"});
  CHECK(last_row("sep=:\na:b,7\n") == Fields{"a", "b,7"});
}

TEST_CASE("CSV lines are counted through blank rows and quoted line breaks") {
  CHECK(read_csv("\"a\r\nb\",1\r\n\r\n,,\rc,2").value().at(1).line == 5);
  CHECK(read_csv("a,1\n\"b,2\nc,3\n").error().text == "f, line 2: a quote is never closed");
  CHECK(read_csv("\"a\"b,1").error().text.starts_with("f, line 1: text follows a closing quote"));
}

}  // namespace

}  // namespace highwater::tools
