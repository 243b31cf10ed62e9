#include "sql/runtime/row_sorter.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace highwater::sql {
namespace {

constexpr std::size_t max_sorted_bytes = 128 << 20;

std::size_t bytes_of(const Row& row) {
  std::size_t bytes = 2 * sizeof(Row);  // a vector doubles
  for (const Value& value : row) bytes += value.memory_bytes();
  return bytes;
}

}  // namespace

bool RowSorter::add(const PushedRow& row) {
  const std::optional<std::int64_t>& limit = plan_.query.limit;
  if (output_ == Output::candidates && !limit) return sink_.add(row);
  if (error_ || limit == 0) return false;
  const auto precedes = std::bind_front(&SortPlan::precedes, &plan_);
  if (limit == std::ssize(rows_)) {
    if (!precedes(row.columns, rows_.front())) return true;
    std::ranges::pop_heap(rows_, precedes);
    bytes_ -= bytes_of(rows_.back());
    rows_.pop_back();
  }
  bytes_ += bytes_of(rows_.emplace_back(row.columns.begin(), row.columns.end()));
  std::ranges::push_heap(rows_, precedes);
  const bool is_in_budget = share_.resize(bytes_);
  if (is_in_budget && bytes_ <= max_sorted_bytes) return true;
  if (output_ == Output::candidates) return pass_on();
  const std::string bound =
      is_in_budget ? fmt::format("{} MiB", max_sorted_bytes >> 20) : "highwater.sql.push.max.state.bytes";
  error_ = invalid(fmt::format("The rows to sort exceed {}. Select fewer with LIMIT or WHERE.", bound)).error();
  return false;
}

bool RowSorter::pass_on() {
  std::ranges::sort_heap(rows_, std::bind_front(&SortPlan::precedes, &plan_));
  const bool continues = std::ranges::all_of(rows_, [this](const Row& row) {
    return sink_.add({std::span(row).first(output_ == Output::result ? plan_.width : row.size())});
  });
  rows_.clear();
  bytes_ = 0;
  share_.resize(0);
  return continues;
}

SqlResult<void> RowSorter::check() const {
  if (error_) return std::unexpected(*error_);
  return {};
}

SqlResult<void> RowSorter::finish() {
  HW_TRY(check());
  pass_on();
  return {};
}

}  // namespace highwater::sql
