#include "connect/connectors/table_copy/waiting_changes.h"

#include <algorithm>

#include "common/foundation/base/check.h"
#include "connect/connectors/origins/removals.h"

namespace highwater::connect::table_copy {
namespace {

using origins::partition_of;

constexpr std::size_t entry_overhead_bytes = 1024;
constexpr std::size_t blocking_refusals = 4;
constexpr std::int64_t max_source_lag_ms = 30'000;  // between a change and its record
// A key that differs only in its spelling waits this long for the delete of the other, which its source sent first.
constexpr std::int64_t spelling_wait_ms = 1000;

}  // namespace

void WaitingChanges::add(const RowChange& change, RowId row, Refusal refusal, Time now) {
  // A repair's records must not hold up their partition.
  const Queue queue = refusal.is_foreign_key && !origins::is_from_repair(*change.record) ? Queue::refused : Queue::none;
  if (!change.entry) return insert(change, std::move(row), std::move(refusal), now, queue);
  Entry& entry = entries_.at(*change.entry);
  if (entry.queue == Queue::refused) {
    // Newly refused ones must not keep the turn from returning to the oldest.
    TableQueues& queues = queues_.at(entry.row.first);
    if (queues.next_refused == 0) queues.last_of_turn = *queues.refused.rbegin();
    queues.next_refused = entry.number < queues.last_of_turn ? entry.number + 1 : 0;
  }
  leave(entry);
  entry.refusal = std::move(refusal);
  entry.queue = queue;
  enter(entry);
}

void WaitingChanges::add_untried(const RowChange& change, RowId row, Time now) {
  insert(change, std::move(row), queues_.at(change.table).conflict, now, Queue::untried);
}

void WaitingChanges::insert(const RowChange& change, RowId row, Refusal refusal, Time now, Queue queue) {
  const std::uint64_t number = next_number_++;
  Entry& entry = entries_[number] = {number,
                                     std::move(row),
                                     *change.record,
                                     std::move(refusal),
                                     change.origin.name,
                                     change.removes(),
                                     change.is_captured,
                                     queue,
                                     now};
  entry.bytes = entry_overhead_bytes + origins::detach(entry.record);
  by_row_.emplace(entry.row, number);
  enter(entry);
}

void WaitingChanges::on_applied(const RowChange& change, const RowId& row) {
  for (auto next = by_row_.lower_bound({row, 0});
       next != by_row_.end() && next->first == row && next->second <= change.entry.value_or(UINT64_MAX);) {
    const Entry& entry = entries_.at((next++)->second);
    // The row of another origin may still be due.
    if (!entry.removes && !origins::may_delete(change.origin, entry.origin)) continue;
    if (change.missing.empty() || entry.is_conflict()) erase(entry.number);
  }
}

void WaitingChanges::erase(std::uint64_t number) {
  const auto found = entries_.find(number);
  by_row_.erase({found->second.row, number});
  leave(found->second);
  entries_.erase(found);
}

std::vector<WaitingChanges::Entry> WaitingChanges::take_if(const std::function<bool(const Entry&)>& matches) {
  std::vector<Entry> taken;
  for (const auto& [number, entry] : entries_)
    if (matches(entry)) taken.push_back(entry);
  for (const Entry& entry : taken) erase(entry.number);
  return taken;
}

std::vector<WaitingChanges::Entry> WaitingChanges::take(const kafka::Partition& partition) {
  progress_.erase(partition);
  return take_if([&](const Entry& entry) { return partition_of(entry.record) == partition; });
}

WaitingChanges::Entries WaitingChanges::conflicts() const {
  Entries found;
  for (const auto& [number, entry] : entries_)
    if (entry.is_conflict()) found.push_back(&entry);
  return found;
}

const WaitingChanges::Entry* WaitingChanges::last_conflict(const RowId& row) const {
  auto after = by_row_.lower_bound({row, UINT64_MAX});
  if (after == by_row_.begin() || (--after)->first != row) return nullptr;
  const Entry& entry = entries_.at(after->second);
  return entry.is_conflict() ? &entry : nullptr;
}

void WaitingChanges::hold_back(kafka::Offsets& offsets) const {
  for (const auto& [number, entry] : entries_)
    if (const auto offset = offsets.find(partition_of(entry.record)); offset != offsets.end())
      offset->second = std::min(offset->second, entry.record.origin->offset);
}

void WaitingChanges::check_invariants() const {
  HW_CHECK(by_row_.size() == entries_.size() && conflicts_ <= entries_.size());
  HW_CHECK(queues_.empty() == queued_bytes_.empty() && (queues_.empty() || has_conflicts()));
  HW_CHECK(empty() == (bytes_ == 0 && queues_.empty()));
}

// -- Deadlines --

void WaitingChanges::on_received(std::span<const RowChange> changes, std::int64_t steady_ms) {
  auto known = progress_.end();
  for (const RowChange& change : changes) {
    const kafka::Received& place = *change.record->origin;
    if (known == progress_.end() || known->first.index != place.partition || known->first.topic != place.topic)
      known = progress_.try_emplace(partition_of(*change.record)).first;
    Progress& progress = known->second;
    progress.received_ms = steady_ms;
    if (change.origin.is_exact && !change.origin.name.empty()) {
      progress.changed_ms = std::min(place.timestamp, change.origin.changed_us / 1000);
      progress.highest_ms = std::max(progress.highest_ms, progress.changed_ms);
      progress.is_behind =
          progress.changed_ms < std::max(progress.highest_ms, (change.origin.sent_us / 1000) - max_source_lag_ms);
    } else if (place.value || progress.highest_ms == 0) {  // a tombstone has the time of its delete event
      progress = {steady_ms, place.timestamp};
    }
    if (!empty() && progress.changed_ms < oldest().since.wall_ms) backlog_ms_ = steady_ms;
  }
}

std::int64_t WaitingChanges::deadline_ms(Time since, Refusal::Cause cause) const {
  const std::int64_t longest_ms = max_timeouts * timeout_ms_;
  std::int64_t due_ms = std::max(since.steady_ms, backlog_ms_) + timeout_ms_;
  for (const auto& [partition, progress] : progress_) {
    // A source that falls silent while it is behind has probably not sent everything.
    if (progress.changed_ms < since.wall_ms)
      due_ms = std::max(due_ms, progress.received_ms + (progress.is_behind ? longest_ms : timeout_ms_));
    // Without the source's times, any record may be one that is sent again.
    if (progress.highest_ms == 0 && cause == Refusal::Cause::missing_row)
      due_ms = std::max(due_ms, std::min(progress.received_ms + timeout_ms_, since.steady_ms + longest_ms));
  }
  return due_ms;
}

std::int64_t WaitingChanges::deadline_ms() const {
  const Entry& entry = oldest();
  const std::int64_t due_ms = deadline_ms(entry.since, entry.refusal.cause);
  // Other producers may give all their records old timestamps.
  if (!entry.is_captured) return std::min(due_ms, entry.since.steady_ms + (max_timeouts * timeout_ms_));
  if (entry.queue == Queue::none) return due_ms;
  // This task cannot see another one that loads the parent, or that first has to end a wait of its own.
  const bool is_loading = origins::is_snapshot_row(entry.record) || !full_partitions().empty();
  return std::max(due_ms, std::max({entry.since.steady_ms, backlog_ms_, loading_ms_}) +
                              ((is_loading ? max_timeouts : 2) * timeout_ms_));
}

bool WaitingChanges::may_respell(const Entry& entry, std::int64_t steady_ms) const {
  return steady_ms >= std::max(entry.since.steady_ms, backlog_ms_) + spelling_wait_ms;
}

// -- Queues --

void WaitingChanges::enter(const Entry& entry) {
  conflicts_ += entry.is_conflict() ? 1U : 0U;
  (entry.queue == Queue::none ? bytes_ : queued_bytes_[partition_of(entry.record)]) += entry.bytes;
  if (entry.queue == Queue::none) return;
  TableQueues& queues = queues_[entry.row.first];
  (entry.queue == Queue::refused ? queues.refused : queues.untried).insert(entry.number);
  if (entry.queue == Queue::refused) queues.conflict = entry.refusal;
}

void WaitingChanges::leave(const Entry& entry) {
  conflicts_ -= entry.is_conflict() ? 1U : 0U;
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

WaitingChanges::Entries WaitingChanges::next_of(const std::string& table, Queue queue, std::size_t count) const {
  const auto found = queues_.find(table);
  if (found == queues_.end()) return {};
  const std::set<std::uint64_t>& numbers = queue == Queue::refused ? found->second.refused : found->second.untried;
  auto next = numbers.lower_bound(queue == Queue::refused ? found->second.next_refused : 0);
  if (next == numbers.end()) next = numbers.begin();
  Entries entries;
  for (; next != numbers.end() && entries.size() < count; ++next) entries.push_back(&entries_.at(*next));
  return entries;
}

kafka::Partitions WaitingChanges::full_partitions() const {
  kafka::Partitions full;
  for (const auto& [partition, bytes] : queued_bytes_)
    if (bytes > held_bytes_max(WhenFull::waits) / queued_bytes_.size()) full.insert(partition);
  return full;
}

}  // namespace highwater::connect::table_copy
