#include "connect/connectors/jdbc/sink/waiting_changes.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>

namespace highwater::connect::jdbc_sink {
namespace {

constexpr std::size_t entry_overhead_bytes = 1024;
constexpr std::size_t blocking_refusals = 4;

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

WaitingChanges::RowId WaitingChanges::row_of(const Change& change) {
  RowId row{change.statement->table, {}};
  for (const Value& value : change.key()) {
    // The source may widen the key's type between two changes of a row.
    row.second.push_back(serde::is_integer(value.type()) ? Value::int64(value.as_int()) : value);
  }
  return row;
}

void WaitingChanges::add(const Change& change, std::string conflict, Time now, Queue queue) {
  const auto owned = std::make_shared<const OwnedRecord>(*change.record->origin);
  Entry entry{.number = next_number_++,
              .row = row_of(change),
              .record = *change.record,
              .conflict = std::move(conflict),
              .origin = change.origin.name,
              .removes = change.statement->removes(),
              .is_captured = change.statement->is_captured,
              .is_snapshot_row = origins::is_snapshot_row(*change.record),
              .queue = queue,
              .since = now,
              .bytes = owned->bytes};
  entry.record.origin = {owned, &owned->received};
  by_row_.emplace(entry.row, entry.number);
  enter(entry);
  entries_.emplace(next_number_ - 1, std::move(entry));
}

void WaitingChanges::add_untried(const Change& change, Time now) {
  add(change, queues_.at(change.statement->table).conflict, now, Queue::untried);
}

void WaitingChanges::on_applied(const Change& change, std::uint64_t own_number) {
  if (empty()) return;
  const RowId row = row_of(change);
  for (auto next = by_row_.lower_bound({row, 0});
       next != by_row_.end() && next->first == row && next->second <= own_number;) {
    const std::uint64_t number = (next++)->second;
    // The row of another origin may still be due.
    if (!entries_.at(number).removes && !origins::may_delete(change.origin, entries_.at(number).origin)) continue;
    if (change.statement->action != Statement::Action::amend || !entries_.at(number).conflict.empty()) erase(number);
  }
}

void WaitingChanges::on_resolved(std::uint64_t number) {
  const RowId row = entries_.at(number).row;
  for (auto next = by_row_.lower_bound({row, 0});
       next != by_row_.end() && next->first == row && next->second <= number;)
    erase((next++)->second);
}

void WaitingChanges::on_received(std::int64_t timestamp_ms, std::int64_t steady_ms) {
  if (!empty() && timestamp_ms < oldest().since.wall_ms) backlog_ms_ = steady_ms;
}

std::vector<const WaitingChanges::Entry*> WaitingChanges::conflicts() const {
  std::vector<const Entry*> found;
  for (const auto& [number, entry] : entries_)
    if (!entry.conflict.empty()) found.push_back(&entry);
  return found;
}

const WaitingChanges::Entry* WaitingChanges::last_conflict(const Change& change) const {
  const RowId row = row_of(change);
  auto after = by_row_.lower_bound({row, UINT64_MAX});
  if (after == by_row_.begin() || (--after)->first != row) return nullptr;
  const Entry& entry = entries_.at(after->second);
  return entry.conflict.empty() ? nullptr : &entry;
}

bool WaitingChanges::may_respell(const Entry& entry, std::int64_t steady_ms) const {
  return steady_ms >= std::max(entry.since.steady_ms, backlog_ms_) + spelling_wait_ms;
}

std::int64_t WaitingChanges::oldest_deadline_ms() const {
  const std::int64_t since_ms = oldest().since.steady_ms;
  // Another task or sink may be loading the parent, which this one cannot see.
  if (oldest().queue != Queue::none && oldest().is_captured)
    return std::max({since_ms, backlog_ms_, loading_ms_}) +
           ((oldest().is_snapshot_row || !full_partitions().empty() ? max_timeouts : 1) * timeout_ms_);
  return std::min(std::max(since_ms, backlog_ms_) + timeout_ms_, since_ms + (max_timeouts * timeout_ms_));
}

void WaitingChanges::hold_back(kafka::Offsets& offsets) const {
  for (const auto& [number, entry] : entries_) {
    const auto offset = offsets.find(partition_of(entry.record));
    if (offset != offsets.end()) offset->second = std::min(offset->second, entry.record.origin->offset);
  }
}

std::vector<WaitingChanges::Entry> WaitingChanges::take(const kafka::Partition& partition) {
  return take_if([&](const Entry& entry) { return partition_of(entry.record) == partition; });
}

std::vector<WaitingChanges::Entry> WaitingChanges::take_if(const std::function<bool(const Entry&)>& matches) {
  std::vector<Entry> taken;
  for (const auto& [number, entry] : entries_)
    if (matches(entry)) taken.push_back(entry);
  for (const Entry& entry : taken) erase(entry.number);
  return taken;
}

void WaitingChanges::erase(std::uint64_t number) {
  const auto found = entries_.find(number);
  const Entry& entry = found->second;
  by_row_.erase({entry.row, number});
  leave(entry);
  entries_.erase(found);
}

// -- Queues --

void WaitingChanges::enter(const Entry& entry) {
  conflicts_ += entry.conflict.empty() ? 0U : 1U;
  (entry.queue == Queue::none ? bytes_ : queued_bytes_[partition_of(entry.record)]) += entry.bytes;
  if (entry.queue == Queue::none) return;
  TableQueues& queues = queues_[entry.row.first];
  (entry.queue == Queue::refused ? queues.refused : queues.untried).insert(entry.number);
  if (entry.queue == Queue::refused) queues.conflict = entry.conflict;
}

void WaitingChanges::leave(const Entry& entry) {
  conflicts_ -= entry.conflict.empty() ? 0U : 1U;
  if (entry.queue == Queue::none) {
    bytes_ -= entry.bytes;
    return;
  }
  const auto bytes = queued_bytes_.find(partition_of(entry.record));
  if ((bytes->second -= entry.bytes) == 0) queued_bytes_.erase(bytes);
  TableQueues& queues = queues_.at(entry.row.first);
  (entry.queue == Queue::refused ? queues.refused : queues.untried).erase(entry.number);
  if (queues.refused.empty() && queues.untried.empty()) queues_.erase(entry.row.first);
}

bool WaitingChanges::is_blocked(const std::string& table) const {
  const auto found = queues_.find(table);
  return found != queues_.end() &&
         (!found->second.untried.empty() || found->second.refused.size() >= blocking_refusals);
}

std::vector<std::string> WaitingChanges::blocked_tables() const {
  std::vector<std::string> tables;
  for (const auto& [table, queues] : queues_)
    if (is_blocked(table)) tables.push_back(table);
  return tables;
}

std::vector<const WaitingChanges::Entry*> WaitingChanges::next_of(const std::string& table, Queue queue,
                                                                  std::size_t count) const {
  const auto found = queues_.find(table);
  if (found == queues_.end()) return {};
  const std::set<std::uint64_t>& numbers = queue == Queue::refused ? found->second.refused : found->second.untried;
  auto next = numbers.lower_bound(queue == Queue::refused ? found->second.next_refused : 0);
  if (next == numbers.end()) next = numbers.begin();
  std::vector<const Entry*> entries;
  for (; next != numbers.end() && entries.size() < count; ++next) entries.push_back(&entries_.at(*next));
  return entries;
}

void WaitingChanges::requeue(std::uint64_t number, std::string conflict, Queue queue) {
  Entry& entry = entries_.at(number);
  if (entry.queue == Queue::refused) {
    // Newly refused ones must not keep the turn from returning to the oldest.
    TableQueues& queues = queues_.at(entry.row.first);
    if (queues.next_refused == 0) queues.last_of_turn = *queues.refused.rbegin();
    queues.next_refused = number < queues.last_of_turn ? number + 1 : 0;
  }
  leave(entry);
  entry.conflict = std::move(conflict);
  entry.queue = queue;
  enter(entry);
}

kafka::Partitions WaitingChanges::full_partitions() const {
  kafka::Partitions full;
  for (const auto& [partition, bytes] : queued_bytes_)
    if (bytes > max_bytes / queued_bytes_.size()) full.insert(partition);
  return full;
}

}  // namespace highwater::connect::jdbc_sink
