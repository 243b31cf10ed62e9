#include "connect/connectors/mysql/source/history_record.h"

#include <doctest/doctest.h>

namespace highwater::connect::mysql_source {
namespace {

using Numbers = std::vector<std::int64_t>;

Position at(std::uint64_t position, const char* gtids = nullptr) {
  Position made{.at = {"binlog.000001", position}};
  if (gtids != nullptr) made.gtids = mysql_binlog::GtidSet::parse(gtids).value();
  return made;
}

// The ids of the records are 1, 2 and so on.
Result<HistoryChain::Selection> select(const std::vector<HistoryRecord>& records, const Offset& offset) {
  HistoryChain chain(offset);
  for (std::size_t i = 0; i < records.size(); ++i) chain.add(static_cast<std::int64_t>(i + 1), i + 1, records[i]);
  return chain.select();
}

TEST_CASE("records that a failed task left behind are not applied") {
  const std::vector<HistoryRecord> records{{.previous = no_history}, {.previous = no_history}, {.previous = 2},
                                           {.previous = 2},          {.previous = 3},          {.previous = 4}};
  CHECK(select(records, {.history = history_id_text(6)})->numbers == Numbers{2, 4, 6});
  CHECK(select(records, {.history = history_id_text(3)})->numbers == Numbers{2, 3});
  CHECK(select({}, {.history = history_id_text(no_history)})->numbers.empty());
}

TEST_CASE("a history without one of its records is refused") {
  CHECK(!select({{.previous = 9}}, {.history = history_id_text(1)}));
  CHECK(!select({{.previous = no_history}}, {.history = history_id_text(2)}));
  CHECK(!select({{.position = at(9), .previous = no_history}}, {.position = at(8)}));
}

TEST_CASE("Debezium's GTIDs precede a statement, unless it is of a snapshot") {
  const std::vector<HistoryRecord> records{{.position = at(4, "0-1-5"), .is_snapshot = true, .ddl = "a"},
                                           {.position = at(9, "0-1-5"), .ddl = "b"},
                                           {.position = at(9, "0-1-5"), .ddl = "b"},
                                           {.position = at(20, "0-1-7"), .ddl = "c", .previous = 2}};
  CHECK(select(records, {.position = at(4, "0-1-5")})->numbers == Numbers{1});
  CHECK(select(records, {.position = at(4, "0-1-6")})->numbers == Numbers{1, 2});
  CHECK(select(records, {.position = at(4, "0-1-7")})->numbers == Numbers{1, 2, 4});
}

TEST_CASE("Debezium continues our records, except one whose statement it has read again") {
  const std::vector<HistoryRecord> by_gtid{{.position = at(4, "0-1-5"), .is_snapshot = true, .ddl = "a"},
                                           {.position = at(9, "0-1-6"), .ddl = "b", .previous = 1},
                                           {.position = at(20, "0-1-7"), .ddl = "c", .previous = 2},
                                           {.position = at(9, "0-1-6"), .ddl = "c"},
                                           {.position = at(20, "0-1-7"), .ddl = "d"}};
  CHECK(select(by_gtid, {.position = at(30, "0-1-8")})->numbers == Numbers{1, 2, 4, 5});
  const std::vector<HistoryRecord> by_file{{.position = at(4), .is_snapshot = true, .ddl = "a", .previous = no_history},
                                           {.position = at(9), .ddl = "b", .previous = 1},
                                           {.position = at(20), .ddl = "c", .previous = 2},
                                           {.position = at(20), .ddl = "c"}};
  CHECK(select(by_file, {.position = at(30)})->numbers == Numbers{1, 2, 4});
}

TEST_CASE("a record keeps the session of its statement") {
  const HistoryRecord record{.prefix = "p",
                             .position = at(7),
                             .ddl = "DROP TABLE t",
                             .session = {"d", 1ULL << 63U, false, "latin1", true},
                             .previous = 5,
                             .release = 80400};
  const auto parsed = HistoryRecord::parse(record.text(1, Json::array()));
  REQUIRE(parsed);
  CHECK(parsed->text(1, Json::array()) == record.text(1, Json::array()));
  CHECK(parsed->session.sql_mode == 1ULL << 63U);
  CHECK(!HistoryRecord::parse(R"({"ddl": "DROP TABLE t"})"));
}

TEST_CASE("an edited offset keeps only its position") {
  Offset offset{.position = at(7, ""), .history = "1", .open_transaction = "t", .open_changes = 3};
  offset.position.server = "s";
  Json json = offset.to_json();
  CHECK(Offset::from_json(json)->to_json() == json);
  json.set("pos", 8);
  CHECK(Offset::from_json(json)->to_json() == Offset{.position = at(8)}.to_json());
  CHECK(!Offset::from_json(Json::object({{"file", "binlog.000001"}})));
}

TEST_CASE("files are ordered by their numbers") {
  CHECK(Coordinates{"binlog.999999", 9} < Coordinates{"binlog.1000000", 4});
}

}  // namespace
}  // namespace highwater::connect::mysql_source
