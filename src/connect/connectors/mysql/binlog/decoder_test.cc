#include "connect/connectors/mysql/binlog/decoder.h"

#include <doctest/doctest.h>

#include <bit>

#include "connect/connectors/mysql/binlog/test_binlog.h"

namespace highwater::connect::mysql_binlog {
namespace {

using namespace std::string_literals;

std::string table_map(const std::string& types, const std::string& formats, std::uint64_t id = 9) {
  return event_of(19, little_endian(id, 8) + "\1d\0\1t\0"s + static_cast<char>(types.size()) + types +
                          static_cast<char>(formats.size()) + formats + '\0');
}

std::string rows_event(std::uint8_t type, const std::string& rest) {
  return event_of(type, little_endian(9, 6) + "\1\0\2\0"s + rest);
}

std::string problem_of(const std::vector<std::string>& events) {
  const auto read_rows = [](const Event& event) -> Result<void> {
    RowReader reader;
    if (const auto* rows = std::get_if<Rows>(&event.body)) HW_TRY(reader.start(*rows));
    for (bool has_row = true; has_row;) {
      HW_ASSIGN(has_row, reader.next());
    }
    return {};
  };
  const auto done = for_each_event(events, read_rows);
  return done ? "none" : done.error().text;
}

std::string json_text(const std::string& binary, const std::string& changes = "") {
  std::string text;
  const auto done = append_text(text, BinaryJson{binary, changes});
  return done ? text : done.error().text;
}

TEST_CASE("an unknown event fails unless it is flagged as ignorable") {
  CHECK(problem_of({event_of(99, "x")}) ==
        "the binlog event of type 99 that ends at position 500 cannot be read: the event type is unknown, and the "
        "event may contain changes");
  CHECK(problem_of({event_of(99, "x", 0x80)}) == "none");
}

TEST_CASE("rows that do not fit their table map fail") {
  CHECK(problem_of({table_map("\3", ""), rows_event(30, "\1\1\0wxyz"s)}) == "none");
  CHECK(problem_of({table_map("\3", ""), rows_event(30, "\1\1\0xyz"s)}).contains("column 1 has no valid value"));
  CHECK(problem_of({table_map("\3", "", 8), rows_event(30, "\1\1\0wxyz"s)}).contains("no table map"));
  CHECK(problem_of({table_map("\3", ""), rows_event(30, "\2\1\0wxyz"s)}).contains("number of columns"));
  CHECK(problem_of({table_map("\3", ""), rows_event(30, "\1\0\0"s)}).contains("no columns"));
  CHECK(problem_of({table_map("\xF6", "\2\0"s), rows_event(30, "\1\1\0\xE4"s)}).contains("no valid value"));
  CHECK(problem_of({table_map("\x0A", ""), rows_event(30, "\1\1\0\xFF\xFF\0"s)}).contains("no valid value"));
}

TEST_CASE("a column of an unknown type fails only the reading of its table") {
  CHECK(problem_of({table_map("\x63", "")}) == "none");
  CHECK(problem_of({table_map("\x63", ""), rows_event(30, "\1\1\0x"s)}).contains("unknown format (type 99)"));
}

TEST_CASE("a partial JSON update without the old document fails") {
  CHECK(problem_of({table_map("\1\xF5", "\4"), rows_event(39, "\2\1\2\0\7\1\1\0\0\0\0\0"s)})
            .contains("binlog_row_image=FULL"));
}

TEST_CASE("a table map keeps its serial number until it changes") {
  std::vector<std::uint64_t> serials;
  const auto note = [&](const Event& event) {
    serials.push_back(std::get<TableMapped>(event.body).table->serial);
    return Result<void>();
  };
  REQUIRE(for_each_event({table_map("\3", ""), table_map("\3", ""), table_map("\1", "")}, note));
  CHECK(serials == std::vector<std::uint64_t>{1, 1, 2});
}

TEST_CASE("an incident and both heartbeats are read") {
  std::vector<std::string> seen;
  const auto note = [&](const Event& event) {
    if (const auto* incident = std::get_if<Incident>(&event.body)) seen.emplace_back(incident->message);
    if (const auto* beat = std::get_if<Heartbeat>(&event.body))
      seen.push_back(fmt::format("{}:{}", beat->file, beat->position));
    return Result<void>();
  };
  REQUIRE(
      for_each_event({event_of(26, "\1\0\4lost"s), event_of(27, "log"), event_of(41, "\1\3log\2\3\xFC\0\1\0"s)}, note));
  CHECK(seen == std::vector<std::string>{"lost", "log:500", "log:256"});
}

TEST_CASE("JSON scalars have Debezium's text") {
  const auto number = [](double value) {
    return json_text('\x0B' + little_endian(std::bit_cast<std::uint64_t>(value), 8));
  };
  CHECK(json_text("") == "null");
  CHECK(number(2) == "2.0");
  CHECK(number(1e10) == "10000000000");
  CHECK(number(0x1p-20) == "0.00000095367431640625");
  CHECK(json_text("\x0C\3\x1F/\t") == R"("\u001F/\t")");
  CHECK(json_text("\x0F\xF6\4\4\2\x73\xCD") == "-12.50");
  CHECK(json_text("\x0F\x0F\2\xCA\xFE") == "\"yv4=\"");
  const std::uint64_t day = (2015ULL * 13 + 1) << 46U | 15ULL << 41U;
  const std::uint64_t clock = (23ULL << 12U | 24U << 6U | 25U) << 24U | 120'000U;
  CHECK(json_text("\x0F\x0A\x08" + little_endian(day, 8)) == "\"2015-01-15\"");
  CHECK(json_text("\x0F\x0C\x08" + little_endian(day | clock, 8)) == "\"2015-01-15 23:24:25.12\"");
  CHECK(json_text("\x0F\x0B\x08" + little_endian(0 - clock, 8)) == "\"-23:24:25.12\"");
}

TEST_CASE("JSON that is too deep or shares its values fails") {
  std::string deep = "\0\0\4\0"s;
  std::string shared = deep;
  for (int level = 0; level < 200; ++level) {
    deep = "\1\0"s + little_endian(deep.size() + 7, 2) + "\2\7\0"s + deep;
    if (level < 60) shared = "\2\0"s + little_endian(shared.size() + 10, 2) + "\2\12\0\2\12\0"s + shared;
  }
  CHECK(json_text('\2' + deep).contains("150 levels"));
  CHECK(json_text('\2' + shared).contains("damaged"));
  CHECK(json_text("\2\0\0\4\0"s, "\2\4$[0]").contains("does not fit"));
}

}  // namespace
}  // namespace highwater::connect::mysql_binlog
