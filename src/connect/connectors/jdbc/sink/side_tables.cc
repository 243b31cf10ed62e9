#include "connect/connectors/jdbc/sink/side_tables.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace highwater::connect::jdbc_sink {
namespace {

using origins::Whose;

constexpr std::string_view comment_opening = "[JDBC sink: ";
constexpr std::string_view list_prefix = "highwater_origins_";
constexpr const char* list_columns[] = {"highwater_origin", "highwater_changed_us", "highwater_sent_us",
                                        "highwater_displaced"};

// The start and the end of the sink's part.
std::pair<std::size_t, std::size_t> own_part(std::string_view comment) {
  const std::size_t start = comment.rfind(comment_opening), end = comment.find(']', start);
  return end == std::string_view::npos ? std::pair(comment.size(), comment.size()) : std::pair(start, end + 1);
}

Statement side_statement(Statement::Action action, InsertMode mode, const Statement& of, std::string table,
                         const KeyColumns& keys) {
  Statement statement{.action = action,
                      .mode = mode,
                      .table = std::move(table),
                      .key_count = keys.size(),
                      .is_internal = true,
                      .is_captured = of.is_captured};
  for (std::size_t index = 0; index < keys.size(); ++index)
    statement.columns.push_back({keys[index].name, of.columns[index].schema, Column::Source::value_field, index});
  return statement;
}

void add_side_column(Statement& statement, const char* name, Type type) {
  statement.columns.push_back({name, type, Column::Source::value_field, statement.columns.size()});
}

}  // namespace

origins::TableOrigins origins_in(std::string_view comment) {
  const auto [start, end] = own_part(comment);
  if (start == end) return {};
  return origins::TableOrigins::parse(comment.substr(start, end - start - 1).substr(comment_opening.size()));
}

std::string with_origins(std::string_view comment, const origins::TableOrigins& origins) {
  const auto [start, end] = own_part(comment);
  return fmt::format("{}{}{}{}]{}", comment.substr(0, start), start == end && !comment.empty() ? "\n" : "",
                     comment_opening, origins.text(), comment.substr(end));
}

std::string new_list_name(std::string_view table, std::uint32_t random) {
  constexpr std::size_t max_letters = 32;
  std::string name;
  for (const char letter : table.substr(table.rfind('.') + 1))
    if ((letter >= 'a' && letter <= 'z') || (letter >= '0' && letter <= '9') || letter == '_') name += letter;
  return fmt::format("{}{}_{:08x}", list_prefix, name.substr(0, max_letters), random);
}

bool is_list(std::string_view table) { return table.substr(table.rfind('.') + 2).starts_with(list_prefix); }

std::optional<KeyColumns> key_columns_of(const Statement& statement, const TableState& table, const Dialect& dialect) {
  const auto find = [&](const std::string& name) {
    return std::ranges::find_if(table.columns, [&, id = dialect.column_id(name)](const TableState::Column& column) {
      return dialect.column_id(column.name) == id;
    });
  };
  const Statement named =
      statement.named_for([&](const std::string& name) { return find(name) != table.columns.end(); });
  KeyColumns keys;
  for (const Column& column : std::span(named.columns).first(named.key_count)) {
    const auto found = find(column.name);
    if (found == table.columns.end()) return std::nullopt;
    keys.push_back({found->name, found->type});
  }
  return keys;
}

KeyColumns key_columns_of_list(const TableState& list) {
  KeyColumns keys;
  for (const TableState::Column& column : list.columns)
    if (std::ranges::count(list_columns, column.name) == 0) keys.push_back({column.name, column.type});
  return keys;
}

std::vector<std::string> names_of(const KeyColumns& keys) {
  auto names = map_items(keys, &TableState::Column::name);
  std::ranges::sort(names);
  return names;
}

std::string create_list_sql(const std::string& list, const KeyColumns& keys, const Dialect& dialect) {
  const std::string columns =
      fmt::format("{0} {4} NOT NULL, {1} bigint NOT NULL, {2} bigint NOT NULL, {3} {4} NOT NULL", list_columns[0],
                  list_columns[1], list_columns[2], list_columns[3], dialect.side_tables.origin_type);
  return dialect.side_tables.create(list, keys, columns, SideTableSql::Life::lasting);
}

std::string marks_table_for(const TableState& table, const Dialect& dialect) {
  return (dialect.side_tables.qualifies_temporary ? table.qualifier : "") + dialect.quote_name("highwater_marks");
}

std::string create_marks_sql(const std::string& marks, const KeyColumns& keys, const Dialect& dialect) {
  return dialect.side_tables.create(marks, keys, "highwater_mark int NOT NULL", SideTableSql::Life::temporary);
}

Statement list_statement(Statement::Action action, const Statement& of, std::string list, const KeyColumns& keys) {
  Statement statement = side_statement(action, InsertMode::upsert, of, std::move(list), keys);
  if (action == Statement::Action::remove) return statement;
  add_side_column(statement, list_columns[0], Type::string);
  add_side_column(statement, list_columns[1], Type::int64);
  add_side_column(statement, list_columns[2], Type::int64);
  add_side_column(statement, list_columns[3], Type::string);
  return statement;
}

Statement presence_statement(const Statement& of, const KeyColumns& keys) {
  return side_statement(Statement::Action::look_up, InsertMode::upsert, of, of.table, keys);
}

Statement marks_statement(const Statement& of, std::string marks, const KeyColumns& keys) {
  Statement statement = side_statement(Statement::Action::write, InsertMode::insert, of, std::move(marks), keys);
  add_side_column(statement, "highwater_mark", Type::int32);
  return statement;
}

Value list_row(const Change& change, const origins::Origin& owner) {
  std::vector<Value> values = change.key();
  values.insert(values.end(), {Value::string(owner.name), Value::int64(owner.changed_us), Value::int64(owner.sent_us),
                               Value::string(owner.displaced)});
  return Value::structure(std::move(values));
}

Value marks_row(const Change& change, unsigned mark) {
  std::vector<Value> values = change.key();
  values.push_back(Value::int32(static_cast<std::int32_t>(mark)));
  return Value::structure(std::move(values));
}

// -- FateSql --

// The name of an origin has no quotes or backslashes.
FateSql::FateSql(std::string table, SideTable list, SideTable marks, std::string_view origin, Whose rest,
                 const Dialect& dialect)
    : table_(std::move(table)),
      list_(std::move(list)),
      marks_(std::move(marks)),
      origin_(fmt::format("'{}'", origin)),
      rest_(rest),
      dialect_(dialect) {}

std::string FateSql::matches(const SideTable& other, const std::string& table) const {
  return join_items(other.keys, " AND ", [&](const TableState::Column& key) {
    return fmt::format("{0}.{2} = {1}.{2}", other.name, table, dialect_.quote_name(key.name));
  });
}

// A row's number combines whose it is with its marks. MySQL can open a temporary table only once in a statement.
std::string FateSql::condition(origins::Fate fate) const {
  const auto number_of = [](Whose listed) { return std::to_underlying(listed) * origins::marks::count; };
  std::vector<unsigned> numbers;
  for (const Whose listed : {Whose::own, Whose::other, Whose::unknown})
    for (unsigned marks = 0; marks < (marks_.keys.empty() ? 1 : origins::marks::count); ++marks)
      if ((listed == Whose::unknown || !list_.keys.empty()) && origins::fate_of(listed, rest_, marks) == fate)
        numbers.push_back(number_of(listed) + marks);
  if (numbers.empty()) return {};
  std::string number = std::to_string(number_of(Whose::unknown));
  if (!list_.keys.empty()) {
    number =
        fmt::format("coalesce((SELECT CASE WHEN {} = {} THEN {} ELSE {} END FROM {} WHERE {}), {})", list_columns[0],
                    origin_, number_of(Whose::own), number_of(Whose::other), list_.name, matches(list_), number);
  }
  if (!marks_.keys.empty())
    number +=
        fmt::format(" + coalesce((SELECT bit_or(highwater_mark) FROM {} WHERE {}), 0)", marks_.name, matches(marks_));
  return fmt::format("{} IN ({})", number, fmt::join(numbers, ", "));
}

std::string FateSql::remove_rows() const {
  const std::string test = condition(origins::Fate::removed);
  return test.empty() ? "" : fmt::format("DELETE FROM {} WHERE {}", table_, test);
}

std::string FateSql::count_rows_of_rivals(const origins::TableOrigins& table) const {
  if (list_.keys.empty()) return {};
  const std::string former = fmt::format(", '{1}', '{0}{1}'", origins::earlier_mark, origins::first_origin);
  return fmt::format(
      "SELECT count(*) FROM {} WHERE {} = {} AND {} NOT IN (''{}) AND NOT EXISTS (SELECT 1 FROM {} WHERE {})",
      list_.name, list_columns[0], origin_, list_columns[3], table.since_us == 0 ? former : "", table_, matches(list_));
}

std::string FateSql::forget_rival() const {
  if (list_.keys.empty()) return {};
  std::string sql = fmt::format("UPDATE {0} SET {1} = '' WHERE {1} IN ({2}, '{3}{4})", list_.name, list_columns[3],
                                origin_, origins::earlier_mark, origin_.substr(1));
  if (!marks_.keys.empty())
    sql += fmt::format(" AND NOT EXISTS (SELECT 1 FROM {} WHERE highwater_mark = {} AND {})", marks_.name,
                       origins::marks::later, matches(marks_, list_.name));
  return sql;
}

std::string FateSql::remove_list_rows() const {
  if (list_.keys.empty()) return {};
  return fmt::format("DELETE FROM {} WHERE {} = {} AND NOT EXISTS (SELECT 1 FROM {} WHERE {})", list_.name,
                     list_columns[0], origin_, table_, matches(list_));
}

std::string FateSql::count_doubtful_rows() const {
  const std::string test = condition(origins::Fate::doubtful);
  return test.empty() ? "" : fmt::format("SELECT count(*) FROM {} WHERE {}", table_, test);
}

std::string FateSql::find_unlisted_row() const {
  return fmt::format("SELECT 1 FROM {} WHERE NOT EXISTS (SELECT 1 FROM {} WHERE {}) LIMIT 1", table_, list_.name,
                     matches(list_));
}

}  // namespace highwater::connect::jdbc_sink
