#include "connect/connectors/jdbc/sink/key_change.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::connect::jdbc_sink {

void TableKeys::add_column(const std::string& id, const StoredColumn& column) {
  if (column.is_own()) own.insert(id);
  if (!column.is_own() && column.field == nullptr && column.is_filled) generated.insert(id);
}

std::optional<KeyChange> compare_keys(const TableKeys& keys) {
  if (keys.primary.empty() || keys.primary == keys.wanted || std::ranges::includes(keys.generated, keys.primary))
    return std::nullopt;
  const bool extends = std::ranges::includes(keys.wanted, keys.primary);
  if (!extends && std::ranges::count(keys.unique, keys.wanted) > 0) return std::nullopt;
  const auto is_key = [&](const ColumnNames& index) { return index == keys.primary || index == keys.wanted; };
  return KeyChange{.extends = extends,
                   .is_own = std::ranges::includes(keys.own, keys.primary),
                   .explains_conflicts = std::ranges::all_of(keys.unique, is_key)};
}

bool is_abandoned(const StoredColumn& column) { return column.field == nullptr && !column.is_filled; }

std::string key_advice(const Statement& statement, const KeyChange& change) {
  std::string text = fmt::format("The primary key of {} is not the record's key. ", statement.table);
  if (!change.extends)
    text += "If the record is older than the table's key, as after a reset of offsets, copy into a new table. ";
  text += "If the source has another key now, ";
  if (!change.add_columns.empty()) text += fmt::format("run: {}; Then ", change.add_columns);
  return fmt::format(
      "{}fill any nulls in the key's columns with the source's values, and before you restart the task, "
      "run: {};",
      text, change.replace_key);
}

}  // namespace highwater::connect::jdbc_sink
