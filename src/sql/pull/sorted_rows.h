// Rows in the order of some of their columns. With a capacity, only that many of the first ones are kept.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "sql/formats/row.h"
#include "sql/types/type.h"

namespace highwater::sql {

using RowView = std::span<const Value>;

struct SortKey {
  std::size_t column = 0;
  bool descends = false;
  bool nulls_first = false;
};

bool row_precedes(std::span<const SortKey> keys, RowView first, RowView second);
// Of a copy in a container.
std::size_t row_bytes(RowView row);
// The number of rows up to the end of a page; none without a limit.
std::optional<std::int64_t> page_end(std::optional<std::int64_t> limit, std::int64_t offset);

class SortedRows {
 public:
  // The keys must outlive the object.
  SortedRows(std::span<const SortKey> keys, std::optional<std::int64_t> capacity) : keys_(keys), capacity_(capacity) {}

  void add(RowView row);
  std::size_t bytes() const { return bytes_; }
  // In order. Leaves no rows.
  std::vector<Row> take();

 private:
  std::span<const SortKey> keys_;
  std::optional<std::int64_t> capacity_;
  std::vector<Row> rows_;  // with a capacity: a heap with the last row in order on top
  std::size_t bytes_ = 0;  // of rows_
};

}  // namespace highwater::sql
