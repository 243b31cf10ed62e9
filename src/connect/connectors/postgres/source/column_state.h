// What the catalog shows of a table's columns, to tell whether ALTER TABLE has changed the values of its rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "connect/connectors/postgres/source/publication.h"

namespace highwater::connect::postgres_source {

struct ColumnState {
  // Takes the next state. True if a column was renamed, converted, or added with values or under a name that the table
  // has had, or if a label was renamed.
  bool advance(ColumnState next);

  std::int64_t xmin_hash = 0;   // a hash that every change of a column changes; 0 if the state is unknown
  std::int64_t files = 0;       // the sum of the file numbers, which a rewrite changes
  std::string names;            // a hash of 5 characters for each column that the table has or had
  std::string labels;           // the same for the labels of its enum types, oldest first
  std::size_t last_filled = 0;  // the number of the last column that was added with a default; not stored
};

// By the tables' ids. Those that were dropped meanwhile have an unknown state.
TaskResult<std::map<std::uint32_t, ColumnState>> read_column_states(postgres::Connection& connection,
                                                                    std::span<const CapturedTable> tables);

}  // namespace highwater::connect::postgres_source
