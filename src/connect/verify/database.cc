#include "connect/verify/database.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "connect/api/scanning.h"

namespace highwater::connect::verify {
namespace {

constexpr std::size_t rows_per_range = 20'000;

void add_item(std::string& list, std::string_view item, std::string_view separator = ", ") {
  list.append(list.empty() ? "" : separator).append(item);
}

}  // namespace

std::unique_ptr<Database> jdbc_database(const jdbc::Address& address, jdbc::Access access, const TaskContext& context) {
  if (!address.mysql)
    return postgres_database([&] { return jdbc::open_connection(address, context); },
                             jdbc::transaction_settings(address));
  return mysql_database(
      [dialer = std::make_shared<jdbc::MysqlDialer>(*address.mysql, access, context)] { return dialer->open(); });
}

std::string referenced_condition(const Database& database, const std::string& table, std::span<const ForeignKey> keys) {
  std::string alternatives;
  for (const ForeignKey& key : keys) {
    if (key.parent != table) continue;
    std::string refers, is_itself;
    for (std::size_t i = 0; i < key.parent_columns.size(); ++i) {
      const std::string parent_column = database.quote_name(key.parent_columns[i]);
      add_item(refers, fmt::format("c.{} = t.{}", database.quote_name(key.child_columns[i]), parent_column), " AND ");
      add_item(is_itself, fmt::format("c.{0} = t.{0}", parent_column), " AND ");
    }
    if (key.child == table) refers += fmt::format(" AND ({}) IS NOT TRUE", is_itself);
    add_item(alternatives, fmt::format("EXISTS (SELECT 1 FROM {} c WHERE {})", key.child, refers), " OR ");
  }
  return alternatives;
}

TaskResult<std::shared_ptr<SqlTable>> SqlTable::open(Database& database, std::string name, Selection selection) {
  HW_ASSIGN(Definition definition, database.describe(selection.quoted_table));
  auto table = std::make_shared<SqlTable>(database, std::move(selection), std::move(definition));
  table->name = std::move(name);
  return table;
}

SqlTable::SqlTable(Database& database, Selection selection, Definition definition)
    : database_(database), selection_(std::move(selection)), definition_(std::move(definition)) {
  for (const Definition::Column& column : definition_.columns) columns.push_back({column.name, column.type});
}

Places SqlTable::primary_key() const {
  const auto found = std::ranges::find_if(definition_.indexes, &Definition::Index::is_key);
  return found == definition_.indexes.end() ? Places() : found->columns;
}

std::string SqlTable::qualified(std::size_t column) const { return "t." + database_.quote_name(columns[column].name); }

TaskResult<> SqlTable::select(const Places& wanted, const std::string& condition, const std::string& tail,
                              const OnRow& on_row) {
  std::string list, conditions;
  Places hexadecimal;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    const Definition::Column& column = definition_.columns[wanted[i]];
    add_item(list, fmt::format(fmt::runtime(column.expression), qualified(wanted[i])));
    if (database_.is_postgres() && column.type.kind == Kind::bytes && !column.type.is_array) hexadecimal.push_back(i);
  }
  for (const std::string& part : {selection_.condition, condition})
    if (!part.empty()) add_item(conditions, "(" + part + ")", " AND ");
  const std::string sql =
      fmt::format("SELECT {} FROM {}{} t{}{}{}", list.empty() ? "1" : list, selection_.excludes_children ? "ONLY " : "",
                  selection_.quoted_table, conditions.empty() ? "" : " WHERE ", conditions, tail);
  std::vector<Cell> cells;
  std::vector<std::string> decoded(wanted.size());
  return database_.stream(selection_.quoted_table, sql, [&](std::span<const Cell> row) -> TaskResult<> {
    if (row.size() < wanted.size()) return fatal("the server sent too few columns of " + name);
    if (hexadecimal.empty()) return on_row(row);
    cells.assign(row.begin(), row.end());
    for (const std::size_t i : hexadecimal) {
      if (!cells[i]) continue;
      decoded[i] = bytes_of_hex(cells[i]->substr(cells[i]->starts_with("\\x") ? 2 : 0)).value_or("");
      cells[i] = decoded[i];
    }
    return on_row(cells);
  });
}

// MySQL uses no index for a comparison of rows.
std::string SqlTable::after(const Places& order, const std::vector<std::string>& literals) const {
  std::string names, values, alternatives, equal;
  for (std::size_t i = 0; i < order.size(); ++i) {
    const std::string column = qualified(order[i]);
    add_item(names, column);
    add_item(values, literals[i]);
    add_item(alternatives, fmt::format("({}{} > {})", equal, column, literals[i]), " OR ");
    equal += fmt::format("{} = {} AND ", column, literals[i]);
  }
  return database_.is_postgres() ? fmt::format("({}) > ({})", names, values) : alternatives;
}

TaskResult<> SqlTable::scan(std::span<const std::size_t> wanted, const OnRow& on_row) {
  Places selected(wanted.begin(), wanted.end());
  const auto index = std::ranges::find_if(definition_.indexes, [&](const Definition::Index& candidate) {
    return candidate.is_key &&
           std::ranges::all_of(candidate.columns, [&](std::size_t i) { return definition_.columns[i].is_ordered; });
  });
  if (index == definition_.indexes.end()) return select(selected, "", "", on_row);
  const Places& order = index->columns;
  std::string names;
  Places key_cells;
  for (const std::size_t column : order) {
    add_item(names, qualified(column));
    key_cells.push_back(static_cast<std::size_t>(std::ranges::find(selected, column) - selected.begin()));
    if (key_cells.back() == selected.size()) selected.push_back(column);
  }
  const std::string tail = fmt::format(" ORDER BY {} LIMIT {}", names, rows_per_range);
  for (std::vector<std::string> last;;) {
    std::size_t rows = 0;
    const std::string condition = last.empty() ? "" : after(order, std::exchange(last, {}));
    HW_TRY(select(selected, condition, tail, [&](std::span<const Cell> row) {
      if (++rows == rows_per_range)
        for (std::size_t i = 0; i < order.size(); ++i)
          last.push_back(database_.literal(row[key_cells[i]].value_or(""), columns[order[i]].type.kind));
      return on_row(row.first(wanted.size()));
    }));
    if (rows < rows_per_range) return {};
  }
}

bool SqlTable::has_index(std::span<const std::size_t> key_columns) const {
  const auto is_given = [&](std::size_t column) { return std::ranges::count(key_columns, column) > 0; };
  return std::ranges::all_of(key_columns, [&](std::size_t i) { return definition_.columns[i].is_ordered; }) &&
         std::ranges::any_of(definition_.indexes,
                             [&](const Definition::Index& index) { return is_given(index.columns.front()); });
}

TaskResult<> SqlTable::find(std::span<const std::size_t> wanted, std::span<const std::size_t> key_columns,
                            std::span<const Key> keys, const OnRow& on_row) {
  std::string names, rows;
  for (const std::size_t column : key_columns) add_item(names, qualified(column));
  for (const Key& key : keys) {
    std::string values;
    for (std::size_t i = 0; i < key.size(); ++i)
      add_item(values, database_.literal(key[i].value_or(""), columns[key_columns[i]].type.kind));
    add_item(rows, "(" + values + ")");
  }
  return select({wanted.begin(), wanted.end()}, fmt::format("({}) IN ({})", names, rows), "", on_row);
}

}  // namespace highwater::connect::verify
