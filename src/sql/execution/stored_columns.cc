#include "sql/execution/stored_columns.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "sql/execution/shared_rows.h"
#include "sql/formats/internal_format.h"
#include "streams/operators/query.h"

namespace highwater::sql {

// As in row_reader(), a name is first that of a value's column, and then that of a key's.
StoredColumns::StoredColumns(const Source& table, const Columns& stored) {
  const Columns readable = table.readable_columns();
  width_ = readable.size();
  std::vector<bool> is_taken(width_);
  const auto take = [&](std::string_view name) {
    const auto place = static_cast<std::size_t>(std::ranges::find(readable, name, &Column::name) - readable.begin());
    if (place == width_ || is_taken[place]) return skipped_value;
    is_taken[place] = true;
    return place;
  };
  for (const Column& column : stored) value_places_.push_back(take(column.name));
  for (const Column& column : table.columns_of(RecordPart::key))
    others_.push_back({take(column.name), Part::key, others_.size()});
  others_.push_back({take("ROWTIME"), Part::timestamp});
  others_.push_back({take("WINDOWSTART"), Part::window_start});
  others_.push_back({take("WINDOWEND"), Part::window_end});
  std::erase_if(others_, [](const OtherColumn& column) { return column.place == skipped_value; });
}

StoredColumns StoredColumns::of_shared_rows(const Source& table) {
  StoredColumns all(table, table.columns);
  all.shared_width_ = table.columns.size();
  return all;
}

StoredColumns StoredColumns::only(std::span<const std::size_t> columns) const {
  const auto is_wanted = [&](std::size_t place) { return std::ranges::find(columns, place) != columns.end(); };
  StoredColumns some;
  some.width_ = width_;
  some.shared_width_ = shared_width_;
  for (std::size_t i = 0; i < value_places_.size(); ++i) {
    if (!is_wanted(value_places_[i])) continue;
    some.value_places_.resize(i, skipped_value);
    some.value_places_.push_back(value_places_[i]);
  }
  for (const OtherColumn& column : others_)
    if (is_wanted(column.place)) some.others_.push_back(column);
  return some;
}

streams::Result<void> StoredColumns::read(const streams::Event& event, Row& row) const {
  const auto& entry = *static_cast<const streams::RawEntry*>(event.value);
  for (const auto& [place, part, key_index] : others_) {
    if (part == Part::key) {
      const void* key = entry.key();
      row[place] = key != nullptr ? row_at(key)[key_index] : Value();
    } else if (part == Part::timestamp) {
      row[place] = Value::int64(event.timestamp);
    } else {
      row[place] = Value::int64(part == Part::window_start ? event.window.start : event.window.end);
    }
  }
  if (value_places_.empty()) return {};
  return decode_internal_columns(entry.value(), value_places_, row);
}

std::string StoredColumns::take_failure(const streams::Event& event, std::string_view topic, Row& row) const {
  std::string text;
  if (shared_width_ == 0) return text;
  for (const std::size_t place : value_places_) {
    if (place == skipped_value || !is_unusable(row[place])) continue;
    const std::string_view stored = static_cast<const streams::RawEntry*>(event.value)->value();
    const ValueFailure failure = failure_of(std::exchange(row[place], {}), stored, shared_width_, topic);
    text = failure.place + ": " + failure.text;
  }
  return text;
}

}  // namespace highwater::sql
