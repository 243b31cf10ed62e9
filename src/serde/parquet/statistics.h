// The counts and extremes of a column, in the sort order of its logical type (ColumnOrder in parquet.thrift). Values
// are PLAIN without a length.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "serde/parquet/writer.h"

namespace highwater::serde::parquet {

bool is_nan(const Column& column, std::string_view value);

struct Statistics {
  std::int64_t values = 0;
  std::int64_t nulls = 0;
  std::int64_t nans = 0;
  bool has_bounds = false;
  // Of long strings and binary values, only a prefix that is longer than bound_bytes.
  std::string min;
  std::string max;

  // `value` is no NaN.
  void widen(const Column& column, std::string_view value, std::size_t bound_bytes);
  void merge(const Column& column, const Statistics& other, std::size_t bound_bytes);
  // All but `bytes`.
  bool has_usable_bounds(const Column& column) const;
  ColumnMetrics metrics(const Column& column, std::size_t bound_bytes) const;
};

}  // namespace highwater::serde::parquet
