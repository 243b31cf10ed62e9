#include "sql/pull/entry_reader.h"

#include <algorithm>

#include "sql/pull/sorted_rows.h"
#include "streams/operators/query.h"

namespace highwater::sql {

EntryReader::EntryReader(const PullPlan& plan, const TableView& view) : plan_(plan) {
  if (view.columns) {
    tested_ = view.columns->only(plan.tested_columns);
    selected_ = view.columns->only(plan.selected_columns);
    readable_.resize(view.columns->width());
  } else {
    read_all_ = view.read;
  }
  null_key_.resize(static_cast<std::size_t>(std::ranges::count(plan.table->columns, ColumnRole::key, &Column::role)));
  std::vector<bool> is_moved(readable_.size());
  for (std::size_t i = 0; i < plan.select.size(); ++i) {
    const std::optional<std::size_t> column = plan.select[i].column();
    if (column && *column < is_moved.size() && !is_moved[*column]) {
      is_moved[*column] = true;
      moved_.emplace_back(i, *column);
    } else {
      computed_.push_back(i);
    }
  }
}

const Row& EntryReader::key_of(const streams::Event& event) const {
  const void* key = is_raw() ? static_cast<const streams::RawEntry*>(event.value)->key() : event.key;
  return key != nullptr ? row_at(key) : null_key_;
}

streams::Result<void> EntryReader::read_columns(const StoredColumns& columns, const streams::Event& event) {
  HW_TRY(columns.read(event, readable_));
  std::string failure = columns.take_failure(event, plan_.table->topic, readable_);
  if (!failure.empty() && !plan_.table->skips_errors) failure_ = std::move(failure);
  return {};
}

streams::Result<bool> EntryReader::read(const streams::Event& event, Row& row, std::string& error) {
  const Row* readable = &readable_;
  if (!tested_) {
    readable = static_cast<const Row*>(read_all_(event));
  } else if (!plan_.tested_columns.empty()) {
    HW_TRY(read_columns(*tested_, event));
  }
  if (readable == nullptr || !passes(*readable, error)) return false;
  if (selected_) HW_TRY(read_columns(*selected_, event));
  row.resize(plan_.select.size());
  for (const std::size_t index : computed_) row[index] = plan_.select[index].evaluate(*readable, error);
  for (const auto& [index, column] : moved_) row[index] = std::move(readable_[column]);
  return true;
}

bool EntryReader::passes(const Row& readable, std::string& error) {
  return (!plan_.where || plan_.where.test(readable, error)) &&
         (!plan_.cutoff || is_within_cutoff(*plan_.cutoff, readable));
}

bool EntryReader::is_within_cutoff(const ScanCutoff& cutoff, const Row& readable) {
  std::string error;
  Value value = cutoff.value.evaluate(readable, error);
  if (!error.empty()) return true;  // the sort reports it
  const SortKey key{0, cutoff.descends, cutoff.nulls_first};
  const auto precedes = [&](const Value& first, const Value& second) {
    return row_precedes({&key, 1}, {&first, 1}, {&second, 1});
  };
  if (std::ssize(first_values_) == cutoff.rows) {
    if (precedes(first_values_.front(), value)) return false;
    std::ranges::pop_heap(first_values_, precedes);
    first_values_.pop_back();
  }
  first_values_.push_back(std::move(value));
  std::ranges::push_heap(first_values_, precedes);
  return true;
}

}  // namespace highwater::sql
