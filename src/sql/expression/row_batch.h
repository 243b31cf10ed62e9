// Rows that a condition is evaluated for together, one operator at a time. Bit i of a set stands for row i.
#pragma once

#include <cstdint>
#include <span>

#include "sql/types/conversion.h"

namespace highwater::sql {

using RowBatch = std::span<const std::span<const Value>>;  // at most 64
using RowSet = std::uint64_t;

// A row is in neither set if its evaluation met NULL, failed or was costly. It must then be evaluated alone.
struct Truths {
  RowSet is_true = 0;
  RowSet is_false = 0;
};

}  // namespace highwater::sql
