#include "services/connectors/jdbc_sink/missing_rows.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>

namespace highwater::connect::jdbc_sink {
namespace {

constexpr std::size_t entry_overhead_bytes = 1024;

// The original would keep its whole fetch response in memory.
struct OwnedRecord {
  std::deque<std::string> texts;
  std::vector<kafka::Header> headers;
  kafka::Received received;
  std::size_t bytes = entry_overhead_bytes;

  explicit OwnedRecord(const kafka::Received& original) : received(original) {
    for (const kafka::Header& header : original.headers) headers.push_back({*keep(header.key), keep(header.value)});
    received.topic = *keep(original.topic);
    received.key = keep(original.key);
    received.value = keep(original.value);
    received.headers = headers;
  }

  std::optional<std::string_view> keep(std::optional<std::string_view> text) {
    if (!text) return std::nullopt;
    bytes += text->size();
    return texts.emplace_back(*text);
  }
};

kafka::Partition partition_of(const Record& record) {
  return {std::string(record.origin->topic), record.origin->partition};
}

}  // namespace

MissingRows::RowId MissingRows::row_of(const Change& change) {
  RowId row{change.statement->table, {}};
  for (const Column& column : std::span(change.statement->columns).first(change.statement->key_count))
    row.second.push_back(column.value_in(*change.record, *change.row));
  return row;
}

void MissingRows::on_unmatched(const Change& change, std::int64_t deadline_ms) {
  const auto owned = std::make_shared<const OwnedRecord>(*change.record->origin);
  const auto place = waiting_.insert(
      waiting_.end(), {row_of(change), {.origin = {owned, &owned->received}}, deadline_ms, owned->bytes});
  by_row_.emplace(place->row, place);
  bytes_ += place->bytes;
}

void MissingRows::on_applied(const Change& change) {
  if (empty() || change.statement->action == Statement::Action::amend) return;
  const RowId row = row_of(change);
  const bool is_whole_table = change.statement->action == Statement::Action::truncate;
  for (auto entry = by_row_.lower_bound(row);
       entry != by_row_.end() && (is_whole_table ? entry->first.first == row.first : entry->first == row);)
    erase((entry++)->second);
}

void MissingRows::hold_back(kafka::Offsets& offsets) const {
  for (const Waiting& entry : waiting_) {
    const auto offset = offsets.find(partition_of(entry.record));
    if (offset != offsets.end()) offset->second = std::min(offset->second, entry.record.origin->offset);
  }
}

std::vector<Record> MissingRows::take(const kafka::Partition& partition) {
  std::vector<Record> taken;
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    const auto place = next++;
    if (partition_of(place->record) != partition) continue;
    taken.push_back(place->record);
    erase(place);
  }
  return taken;
}

void MissingRows::erase(Place place) {
  auto entry = by_row_.lower_bound(place->row);
  while (entry->second != place) ++entry;
  by_row_.erase(entry);
  bytes_ -= place->bytes;
  waiting_.erase(place);
}

}  // namespace highwater::connect::jdbc_sink
