#include "sql/shell/table_text.h"

#include <doctest/doctest.h>

namespace highwater::sql {
namespace {

TEST_CASE("a table aligns characters, and keeps a later cell that is too long") {
  TableText table({"K", "V"});
  table.add({"\xC3\xA4\xC3\xB6", "1"});
  CHECK(table.take() == " K  | V\n----+---\n \xC3\xA4\xC3\xB6 | 1\n");
  table.add({"longer", "2"});
  CHECK(table.take() == " longer | 2\n");
}

TEST_CASE("a wide character takes two columns, and a combining one none") {
  TableText table({"K", "V"});
  table.add({"\u65e5\u672c", "1"});
  table.add({"e\u0301", "2"});
  CHECK(table.take() == " K    | V\n------+---\n \u65e5\u672c | 1\n e\u0301    | 2\n");
  LiveTable live({"K"}, {0});
  live.put({"\u65e5\u672c\u8a9e"});
  CHECK(live.frame(7, 5).contains("\n \u65e5\u672c\n"));
}

TEST_CASE("a value cannot control the terminal") {
  CHECK(cell_text("a\x1b[2J\n").find_first_of("\x1b\n") == std::string::npos);
}

TEST_CASE("a live table shows the latest row of the keys that changed last") {
  LiveTable table({"K", "N"}, {0});
  CHECK(table.frame(80, 5).contains("0 changes"));
  for (const Cells& row : {Cells{"a", "1"}, {"b", "1"}, {"c", "1"}, {"a", "2"}}) table.put(row);
  CHECK(table.frame(9, 5) == " K | N\n---+---\n a | 2\n c | 1\n4 change\n");
  table.remove({"a", "null"});
  CHECK(table.frame(9, 5) == " K | N\n---+---\n b | 1\n c | 1\n5 change\n");
}

}  // namespace
}  // namespace highwater::sql
