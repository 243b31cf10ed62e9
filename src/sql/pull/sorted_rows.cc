#include "sql/pull/sorted_rows.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "sql/types/conversion.h"

namespace highwater::sql {

bool row_precedes(std::span<const SortKey> keys, RowView first, RowView second) {
  for (const SortKey& key : keys) {
    const Value& left = first[key.column];
    const Value& right = second[key.column];
    if (left.is_null() != right.is_null()) return left.is_null() == key.nulls_first;
    if (const auto order = compare_values(left, right); order != 0) return (order < 0) != key.descends;
  }
  return false;
}

std::size_t row_bytes(RowView row) {
  std::size_t bytes = 2 * sizeof(Row);  // a vector doubles
  for (const Value& value : row) bytes += value.memory_bytes();
  return bytes;
}

std::optional<std::int64_t> page_end(std::optional<std::int64_t> limit, std::int64_t offset) {
  if (!limit) return std::nullopt;
  return *limit + std::min(offset, std::numeric_limits<std::int64_t>::max() - *limit);
}

void SortedRows::add(RowView row) {
  const auto precedes = std::bind_front(row_precedes, keys_);
  if (capacity_ == std::ssize(rows_)) {
    if (rows_.empty() || !precedes(row, rows_.front())) return;
    std::ranges::pop_heap(rows_, precedes);
    bytes_ -= row_bytes(rows_.back());
    rows_.pop_back();
  }
  bytes_ += row_bytes(rows_.emplace_back(row.begin(), row.end()));
  if (capacity_) std::ranges::push_heap(rows_, precedes);
}

std::vector<Row> SortedRows::take() {
  std::ranges::sort(rows_, std::bind_front(row_precedes, keys_));
  bytes_ = 0;
  return std::exchange(rows_, {});
}

}  // namespace highwater::sql
