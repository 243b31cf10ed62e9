#include "connect/connectors/table_copy/dropped_columns.h"

#include <algorithm>

#include "connect/connectors/origins/removals.h"

namespace highwater::connect::table_copy {
namespace {

constexpr std::size_t max_streams = 10'000;
constexpr std::int64_t first_search_offsets = 16;
constexpr std::int64_t max_search_offsets = 1 << 20;
constexpr std::int64_t first_pause_ms = 100;
constexpr std::int64_t longest_pause_ms = 5000;

bool is_captured_row(const RowChange& change) {
  return change.is_captured && !change.removes() && !change.origin.name.empty() &&
         change.event.row.schema.type() == Type::structure;
}

std::vector<std::string> fields_only_in(const Schema& earlier, const Schema& later) {
  std::vector<std::string> names;
  for (const serde::Field& field : earlier.fields())
    if (!later.field_index(field.name)) names.push_back(field.name);
  return names;
}

bool follows(const RowChange& change, const RowChange& other) {
  const kafka::Received &place = *change.record->origin, &other_place = *other.record->origin;
  return place.partition == other_place.partition ? place.offset > other_place.offset
                                                  : change.origin.sent_us > other.origin.sent_us;
}

}  // namespace

void DroppedColumns::on_planned(const RowChange& change) {
  if (!is_captured_row(change)) return;
  const kafka::Received& place = *change.record->origin;
  const Schema& schema = change.event.row.schema;
  const auto is_current = [&](const kafka::Partition& partition, const std::string& table, const std::string& origin) {
    return partition.index == place.partition && partition.topic == place.topic && table == change.table &&
           origin == change.origin.name;
  };
  if (current_ == streams_.end() || !std::apply(is_current, current_->first)) {
    if (streams_.size() >= max_streams) streams_.clear();
    current_ = streams_.try_emplace({origins::partition_of(*change.record), change.table, change.origin.name}).first;
  }
  auto& [known, first] = current_->second;
  if (known == schema) return;
  Record record = *change.record;
  origins::detach(record);
  if (known ? !fields_only_in(known, schema).empty() : place.offset > 0) {
    entries_.push_back({change.table, record, known ? std::optional(first) : std::nullopt});
    due_ms_ = pause_ms_ = 0;
  }
  known = schema;
  first = std::move(record);
}

std::optional<RowChange> DroppedColumns::row_in(const Record& record, const std::string& table) const {
  std::vector<RowChange> changes;
  static_cast<void>(target_.plan(record, changes));
  const auto found = std::ranges::find(changes, table, &RowChange::table);
  return found != changes.end() && is_captured_row(*found) ? std::optional(std::move(*found)) : std::nullopt;
}

// The first or the last row of the same table and origin. It searches in ranges that double.
TaskResult<std::optional<Record>> DroppedColumns::find_row(TopicReader& reader, const RowChange& like,
                                                           std::int32_t partition,
                                                           std::pair<std::int64_t, std::int64_t> range,
                                                           From from) const {
  const kafka::Partition searched{std::string(like.record->origin->topic), partition};
  auto [start, end] = range;
  std::optional<Record> found;
  for (std::int64_t length = first_search_offsets; !found && start < end && length <= max_search_offsets; length *= 2) {
    const std::int64_t middle = from == From::start ? std::min(end, start + length) : std::max(start, end - length);
    auto [next, limit] = from == From::start ? std::pair(std::exchange(start, middle), middle)
                                             : std::pair(middle, std::exchange(end, middle));
    while (next < limit) {
      if (context_.is_cancelled()) return retriable("The task is stopping");
      HW_ASSIGN(const TopicReader::Slice slice, reader.read(searched, next, limit, {}));
      next = slice.next;
      for (const Record& record : slice.records) {
        const std::optional<RowChange> row = found && from == From::start ? std::nullopt : row_in(record, like.table);
        if (row && row->origin.name == like.origin.name) found = record;
      }
    }
  }
  if (found) origins::detach(*found);
  return found;
}

TaskResult<> DroppedColumns::run(std::int64_t steady_ms) {
  if (steady_ms < due_ms()) return {};
  std::unique_ptr<TopicReader> reader;
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    HW_ASSIGN(const bool is_finished, as_repeatable(settle(*entry, reader)));
    entry = is_finished ? entries_.erase(entry) : std::next(entry);
  }
  // Either for the older rows, or for the offset that was held.
  if (reader) context_.request_commit();
  pause_ms_ = std::clamp(2 * pause_ms_, first_pause_ms, longest_pause_ms);
  due_ms_ = steady_ms + pause_ms_;
  return {};
}

TaskResult<bool> DroppedColumns::settle(Entry& entry, std::unique_ptr<TopicReader>& reader) {
  const std::optional<RowChange> later = row_in(entry.later, entry.table);
  if (!later || (!entry.earlier && !target_.may_have_other_columns(*later))) return true;
  if (!reader) {
    HW_ASSIGN(reader, context_.open_reader());
  }
  const kafka::Received& place = *entry.later.origin;
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(std::string(place.topic)));
  const auto index = static_cast<std::size_t>(place.partition);
  if (index >= extent.ends.size() || place.offset >= extent.ends[index]) return true;  // the topic was deleted
  if (!entry.earlier) {
    HW_ASSIGN(entry.earlier,
              find_row(*reader, *later, place.partition, {extent.starts[index], place.offset}, From::end));
  }
  const std::optional<RowChange> earlier = entry.earlier ? row_in(*entry.earlier, entry.table) : std::nullopt;
  if (!earlier) return true;
  std::vector<std::string> fields = fields_only_in(earlier->event.row.schema, later->event.row.schema);
  HW_ASSIGN(const bool is_ready, check_topic(*reader, extent, *later, fields));
  if (!fields.empty() && is_ready) HW_TRY(target_.drop_columns(*earlier, *later, fields));
  return fields.empty() || is_ready;
}

TaskResult<bool> DroppedColumns::check_topic(TopicReader& reader, const TopicReader::Extent& extent,
                                             const RowChange& later, std::vector<std::string>& fields) {
  const kafka::Partitions partitions =
      partitions_of_topic(std::string(later.record->origin->topic), std::ssize(extent.ends));
  HW_ASSIGN(kafka::Offsets committed, fields.empty() ? kafka::Offsets() : context_.committed_offsets(partitions));
  bool is_ready = true;
  for (const kafka::Partition& partition : partitions) {
    const auto index = static_cast<std::size_t>(partition.index);
    for (const From from : {From::end, From::start}) {
      if (fields.empty()) return true;
      const std::int64_t start = std::max(extent.starts[index], from == From::start ? committed[partition] : 0);
      HW_ASSIGN(const auto record, find_row(reader, later, partition.index, {start, extent.ends[index]}, from));
      const std::optional<RowChange> row = record ? row_in(*record, later.table) : std::nullopt;
      if (!row) continue;
      const auto is_in_row = [&](const std::string& name) {
        return row->event.row.schema.field_index(name).has_value();
      };
      if (from == From::end && follows(*row, later)) std::erase_if(fields, is_in_row);
      if (from == From::start && !follows(*row, later) && std::ranges::any_of(fields, is_in_row)) is_ready = false;
    }
  }
  return is_ready;
}

void DroppedColumns::hold_back(kafka::Offsets& offsets) const {
  for (const Entry& entry : entries_)
    if (const auto found = offsets.find(origins::partition_of(entry.later)); found != offsets.end())
      found->second = std::min(found->second, entry.later.origin->offset);
}

void DroppedColumns::close(const kafka::Partitions& removed) {
  entries_.remove_if([&](const Entry& entry) { return removed.contains(origins::partition_of(entry.later)); });
  std::erase_if(streams_, [&](const auto& stream) { return removed.contains(std::get<0>(stream.first)); });
  current_ = streams_.end();
}

}  // namespace highwater::connect::table_copy
