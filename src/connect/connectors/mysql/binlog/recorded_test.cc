#include <doctest/doctest.h>

#include <map>
#include <sstream>

#include "common/foundation/json/json.h"
#include "connect/connectors/mysql/binlog/test_binlog.h"

namespace highwater::connect::mysql_binlog {
namespace {

// As record.py selects it.
struct ServerText {
  bool is_unsigned = false;

  static std::string hex(std::string_view bytes) {
    std::string text;
    for (const char byte : bytes) text += fmt::format("{:02X}", static_cast<unsigned char>(byte));
    return text;
  }
  std::string operator()(Absent /*cell*/) const { return "absent"; }
  std::string operator()(Null /*cell*/) const { return "null"; }
  std::string operator()(Integer cell) const {
    return is_unsigned ? std::to_string(cell.as_unsigned) : std::to_string(cell.as_signed);
  }
  std::string operator()(double cell) const { return fmt::format("{}", cell); }
  std::string operator()(Date cell) const { return fmt::format("{:04}-{:02}-{:02}", cell.year, cell.month, cell.day); }
  std::string operator()(Time cell) const {
    const std::int64_t time = std::abs(cell.microseconds);
    return fmt::format("{}{:02}:{:02}:{:02}.{:06}", cell.microseconds < 0 ? "-" : "", time / 3'600'000'000,
                       time / 60'000'000 % 60, time / 1'000'000 % 60, time % 1'000'000);
  }
  std::string operator()(DateTime cell) const { return (*this)(cell.date) + ' ' + (*this)(Time{cell.microseconds}); }
  std::string operator()(Timestamp cell) const { return std::to_string(cell.microseconds); }
  std::string operator()(Year cell) const { return std::to_string(cell.year); }
  std::string operator()(Bits cell) const { return std::to_string(cell.value); }
  std::string operator()(EnumIndex cell) const { return std::to_string(cell.index); }
  std::string operator()(SetMembers cell) const { return std::to_string(cell.mask); }
  std::string operator()(String cell) const { return hex(cell.bytes); }
  std::string operator()(Geometry cell) const { return hex(cell.bytes); }
  std::string operator()(Vector cell) const { return hex(cell.bytes); }
  std::string operator()(const Decimal& cell) const {
    std::string text;
    append_text(text, cell);
    if (cell.precision > 18) return text;
    std::string digits = text;
    std::erase(digits, '.');
    CHECK(static_cast<std::int64_t>(unscaled(cell)) == std::stoll(digits));
    return text;
  }
  std::string operator()(const BinaryJson& cell) const {
    std::string text;
    CHECK(append_text(text, cell));
    if (const auto at = text.find("xxx"); at != std::string::npos) text.replace(at, 66'000, "66000 x");
    return text;
  }
};

// Applies the changes of a binlog to empty tables.
struct Replica {
  std::map<std::string, std::map<std::size_t, std::string>> rows;  // by "table/key" and column
  GtidSet gtids;
  int partial_updates = 0;

  Result<void> apply(const Event& event) {
    if (const auto* previous = std::get_if<PreviousGtids>(&event.body)) gtids = previous->gtids;
    if (const auto* start = std::get_if<GroupStart>(&event.body)) gtids.add(start->gtid.value());
    const auto* changes = std::get_if<Rows>(&event.body);
    if (changes == nullptr) return {};
    partial_updates += changes->has_partial_json ? 1 : 0;
    std::vector<ColumnFormat> columns = changes->table->columns;
    for (std::size_t column = 1; column < columns.size() && changes->table->table == "old_times"; ++column)
      columns[column].scale = static_cast<std::uint8_t>((column - 1) / 3);
    RowReader reader;
    HW_TRY(reader.start(*changes, columns));
    for (;;) {
      HW_ASSIGN(const bool has_row, reader.next());
      if (!has_row) return {};
      apply(*changes->table, reader.before(), reader.after());
    }
  }

  void apply(const TableMap& table, std::span<const Cell> before, std::span<const Cell> after) {
    const auto key = [&](std::span<const Cell> cells) {
      return table.table + '/' + std::visit(ServerText{}, cells[0]);
    };
    std::map<std::size_t, std::string> row;
    if (!before.empty()) row = rows.extract(key(before)).mapped();
    for (std::size_t column = 1; column < after.size(); ++column)
      if (!std::holds_alternative<Absent>(after[column]) && !std::holds_alternative<Null>(after[column]))
        row[column] = std::visit(ServerText{table.columns[column].is_unsigned.value_or(false)}, after[column]);
    if (!after.empty()) rows[key(after)] = row;
  }
};

template <class Body, class Visit>
void visit_recorded(const std::string& name, Visit visit) {
  int count = 0;
  REQUIRE(for_each_event(recorded_events(name), [&](const Event& event) -> Result<void> {
    if (const auto* body = std::get_if<Body>(&event.body)) count += visit(*body) ? 1 : 0;
    return {};
  }));
  CHECK_MESSAGE(count > 0, name);
}

TEST_CASE("replaying a real server's binlog gives the server's own rows and GTIDs") {
  for (const std::string name : recordings) {
    CAPTURE(name);
    Replica replica;
    const auto done = for_each_event(recorded_events(name), [&](const Event& event) { return replica.apply(event); });
    REQUIRE_MESSAGE(done.has_value(), done.error().text);
    CHECK((replica.partial_updates > 0) == (name == "mysql_compressed"));
    std::map<std::string, std::string> cells{{"gtids", replica.gtids.text()}};
    for (const auto& [key, row] : replica.rows)
      for (const auto& [column, text] : row) cells[fmt::format("{}/{}", key, column)] = text;
    std::istringstream lines(fixture(name + ".rows"));
    for (std::string key, text; lines >> key && lines.ignore() && std::getline(lines, text); cells.erase(key)) {
      CAPTURE(key);
      CHECK(cells.contains(key));
      CHECK(cells[key] == (text.starts_with('{') || text.starts_with('[') ? Json::parse(text)->dump() : text));
    }
    CHECK(cells.size() == 0);
  }
}

TEST_CASE("full metadata has names, members, collations and the primary key") {
  for (const char* name : {"mariadb", "mysql"})
    visit_recorded<TableMapped>(name, [](const TableMapped& mapped) {
      const TableMap& table = *mapped.table;
      if (table.table != "common") return false;
      CHECK((table.database == "shop" && table.has_names));
      CHECK(table.columns.back().name == fmt::format("c{}", table.columns.size() - 1));
      const auto* column = &*std::ranges::find(table.columns, ColumnType::enumeration, &ColumnFormat::type);
      CHECK(column[0].members == std::vector<std::string>{"a", "b"});
      CHECK((column[1].members.size() == 300 && column[3].members.size() == 64 && column[3].collation != 0));
      CHECK((column[5].collation == 8 && column[6].length == 1020 && column[7].collation == 63));
      CHECK((column[8].collation == column[6].collation && column[10].collation == 63));
      return true;
    });
}

TEST_CASE("a statement has its database, session settings and text, also if it is compressed") {
  for (const std::string name : recordings)
    visit_recorded<Query>(name, [&](const Query& query) {
      if (!query.sql.starts_with("CREATE TABLE")) return false;
      CHECK((query.database == "shop" && query.sql.ends_with(')') && query.thread_id > 0));
      CHECK(query.sql_mode == std::uint64_t{1} << 25U);  // ALLOW_INVALID_DATES
      CHECK(query.client_collation == (name.starts_with("mysql") ? 255 : 45));
      if (query.sql.contains("timestamp")) CHECK(query.explicit_defaults_for_timestamp == true);
      return true;
    });
}

TEST_CASE("XA transactions, two-phase ALTERs and commit times are recognized") {
  for (const char* name : {"mariadb", "mysql"}) {
    visit_recorded<XaPrepare>(name, [&](const XaPrepare& prepare) { return !prepare.is_one_phase; });
    visit_recorded<RowsQuery>(name, [](const RowsQuery& query) { return query.sql == "INSERT INTO xa VALUES (5, 5)"; });
    visit_recorded<Rotate>(name, [](const Rotate& next) { return next.file == "binlog.000003" && next.position == 4; });
  }
  using Start = const GroupStart&;
  for (const bool opens : {true, false})
    visit_recorded<GroupStart>("mariadb", [&](Start at) { return at.opens_transaction == opens; });
  for (const AlterPhase phase : {AlterPhase::start, AlterPhase::commit})
    visit_recorded<GroupStart>("mariadb_compressed", [&](Start at) { return at.alter_phase == phase; });
  visit_recorded<GroupStart>("mysql", [](Start at) {
    CHECK((at.original_commit_microseconds > 1'700'000'000'000'000 &&
           at.original_commit_microseconds < 4'000'000'000'000'000));
    return true;
  });
}

TEST_CASE("a changed byte in any event fails its checksum") {
  const auto events = recorded_events("mysql");
  for (std::size_t index = 0; index < events.size(); ++index) {
    std::vector<std::string> stream{events[0], events[index]};
    stream[1][Header::bytes] ^= 1;
    const auto done = for_each_event(stream, [](const Event& /*event*/) { return Result<void>(); });
    CHECK((!done && done.error().text.contains("checksum is wrong")));
  }
}

TEST_CASE("a compressed event beyond the limit is refused") {
  for (const char* name : {"mariadb_compressed", "mysql_compressed"}) {
    const auto done = for_each_event(recorded_events(name), [](const Event& /*event*/) { return Result<void>(); },
                                     {.max_event_bytes = 300});
    CHECK((!done && done.error().text.contains("the limit is 300")));
  }
}

}  // namespace
}  // namespace highwater::connect::mysql_binlog
