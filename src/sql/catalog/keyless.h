// A captured table whose database has no key for it. It gets a key column of ours, which `*` leaves out.
#pragma once

#include <algorithm>
#include <string_view>

#include "sql/catalog/source.h"

namespace highwater::sql {

// It follows from the columns that a query decodes, so it may differ between queries (docs/dev/formats/sql.md).
inline constexpr std::string_view row_id_column = "HIGHWATER_ROW_ID";

inline bool is_row_id(const Column& column) { return column.role == ColumnRole::key && column.name == row_id_column; }
inline bool is_keyless(const Source& table) {
  return table.has_envelope && std::ranges::any_of(table.columns, is_row_id);
}

// If the table has no key.
inline void add_row_id(Source& table) {
  if (std::ranges::count(table.columns, ColumnRole::key, &Column::role) == 0)
    table.columns.insert(table.columns.begin(), Column{std::string(row_id_column), TypeKind::string, ColumnRole::key});
}

}  // namespace highwater::sql
