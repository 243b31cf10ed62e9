// Tells from the catalog's digests of a table's columns whether ALTER TABLE has changed the values of its rows.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "connect/connectors/postgres/catalog/columns.h"
#include "connect/connectors/postgres/source/publication.h"

namespace highwater::connect::postgres_source {

// Unknown if its xmin_hash is 0. Its `files` are the sum over the table and its partitions. Its `names` keep that of a
// dropped column, with one of the letters g to v for the first digit.
using ColumnState = postgres_catalog::ColumnDigest;
// In place of `keys`, for an offset that is older than those.
inline constexpr char unknown_keys[] = "?";

enum class ColumnChange : std::uint8_t {
  none,
  definition,  // only
  dropped_column,
  // A column was renamed, converted, or added with values or under a name that the table has had; or a label was
  // renamed.
  values,
  key,  // it has other columns, or one was converted
};

// Moves `state` on. Pure.
ColumnChange advance_columns(ColumnState& state, ColumnState next);

// Hashes of capture::form_of_key(), and of capture::form_of() for each number of a column.
std::string read_forms(const capture::Table& events, const Attributes& attributes);
// Whether earlier events have a value or their key in another form. That can happen without a rewrite, as from
// timestamp to timestamptz. Empty forms are unknown. Pure.
ColumnChange compare_forms(std::string_view earlier, std::string_view present);

// By the tables' ids. Those that were dropped meanwhile have an unknown state.
TaskResult<std::map<std::uint32_t, ColumnState>> read_column_states(postgres::Connection& connection,
                                                                    std::span<const CapturedTable> tables);

}  // namespace highwater::connect::postgres_source
