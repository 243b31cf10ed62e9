#include "client/consumer/fetch_buffer.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace highwater::client {
namespace {

bool is_same_place(const FetchPosition& one, const FetchPosition& other) {
  return one.offset == other.offset && one.topic_id == other.topic_id;
}

OffsetToCommit to_commit(const FetchPosition& position) {
  return {.offset = position.offset, .leader_epoch = position.epoch, .topic_id = position.topic_id};
}

}  // namespace

ConsumerError corrupt_batch_error(const GroupPartition& partition, Offset offset) {
  return {.kind = ConsumerError::Kind::corrupt,
          .text = fmt::format("The record batch of partition {} at offset {} is corrupt: elect another replica as "
                              "leader, or seek past the batch",
                              to_text(partition), offset),
          .cause = ClientError::of(api::ErrorCode::corrupt_message)};
}

void FetchBuffer::add(const GroupPartitions& partitions) {
  const std::lock_guard lock(mutex_);
  for (const GroupPartition& partition : partitions) partitions_.try_emplace(partition);
}

void FetchBuffer::remove(const GroupPartitions& partitions) {
  const std::lock_guard lock(mutex_);
  for (auto entry = entries_.begin(); entry != entries_.end();)
    entry = partitions.contains(entry->partition->first) ? erase(entry) : std::next(entry);
  moved_.clear();
  for (const GroupPartition& partition : partitions) partitions_.erase(partition);
  for (auto& [partition, state] : partitions_)
    if (state.has_moved) moved_.push_back(&state);
}

GroupPartitions FetchBuffer::assignment() const {
  const std::lock_guard lock(mutex_);
  GroupPartitions assigned;
  for (const auto& [partition, state] : partitions_) assigned.insert(assigned.end(), partition);
  return assigned;
}

bool FetchBuffer::contains(const GroupPartition& partition) const {
  const std::lock_guard lock(mutex_);
  return partitions_.contains(partition);
}

void FetchBuffer::seek(const GroupPartition& partition, FetchPosition position) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  drop_entries(found);
  set_position(found->second, position);
}

FetchPosition FetchBuffer::discard(const GroupPartition& partition) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return {};
  drop_entries(found);
  return found->second.position;
}

ConsumerResult<Offset> FetchBuffer::position(const GroupPartition& partition) const {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return no_offset;
  const PartitionState& state = found->second;
  if (state.position.offset == no_offset && state.error) return std::unexpected(*state.error);
  if (state.position.offset == no_offset && state.event && state.event->has_next()) return state.event->next.offset;
  return state.position.offset;
}

FetchPosition FetchBuffer::delivered(const GroupPartition& partition) const {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? FetchPosition() : found->second.position;
}

void FetchBuffer::adopt_topic_id(const GroupPartition& partition, const Uuid& id) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || !found->second.position.topic_id.is_zero()) return;
  found->second.position.topic_id = id;
  if (found->second.processed.topic_id.is_zero()) found->second.processed.topic_id = id;
}

std::optional<std::int64_t> FetchBuffer::lag(const GroupPartition& partition) const {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return std::nullopt;
  const PartitionState& state = found->second;
  if (state.end < 0 || state.position.offset == no_offset) return std::nullopt;
  return std::max<std::int64_t>(state.end - state.position.offset, 0);
}

void FetchBuffer::set_position(PartitionState& state, FetchPosition position) {
  if (state.position.topic_id != position.topic_id) state.end = no_offset;
  state.position = position;
  if (!std::exchange(state.has_moved, true)) moved_.push_back(&state);
}

void FetchBuffer::append(Entry entry) {
  ++entry.partition->second.entries;
  bytes_ += entry.bytes;
  entries_.push_back(std::move(entry));
}

std::list<FetchBuffer::Entry>::iterator FetchBuffer::erase(std::list<Entry>::iterator entry) {
  if (entry == entries_.begin()) {
    declined_.reset();
    reader_.reset();
  }
  --entry->partition->second.entries;
  bytes_ -= entry->bytes;
  return entries_.erase(entry);
}

void FetchBuffer::drop_entries(PartitionMap::iterator partition) {
  for (auto entry = entries_.begin(); partition->second.entries > 0;)
    entry = entry->partition == partition ? erase(entry) : std::next(entry);
  partition->second.error.reset();
  partition->second.event.reset();
}

void FetchBuffer::push(std::vector<FetchedBatches> fetched) {
  const std::lock_guard lock(mutex_);
  for (FetchedBatches& each : fetched) {
    const auto found = partitions_.find({each.topic, each.partition});
    if (found == partitions_.end()) continue;
    PartitionState& state = found->second;
    // Brokers without topic ids leave a stored position's id as it is.
    if (each.topic_id.is_zero()) each.topic_id = state.position.topic_id;
    const bool is_first = std::exchange(state.end, each.end) == no_offset && each.end != no_offset;
    if (each.batches.empty()) {
      // The application may be waiting to learn its lag.
      if (is_first && state.entries == 0) append({.partition = found, .end = state.position});
      continue;
    }
    const FetchPosition end = position_after(FetchedBatch(each.batches.back()), each.topic_id);
    std::size_t bytes = 0;
    for (const ByteView batch : each.batches) bytes += batch.size();
    append({.partition = found, .fetched = std::move(each), .end = end, .bytes = bytes});
  }
}

void FetchBuffer::push_position(const GroupPartition& partition, FetchPosition position) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || position.offset == no_offset) return;
  if (found->second.entries == 0) set_position(found->second, position);
  append({.partition = found, .end = position});
}

void FetchBuffer::push_error(const GroupPartition& partition, ConsumerError error) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.error) return;
  found->second.error = std::move(error);
  append({.partition = found, .kind = Entry::Kind::error});
}

void FetchBuffer::push_event(TopicEvent event) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(event.partition);
  if (found == partitions_.end()) return;
  found->second.event = std::move(event);
  append({.partition = found, .kind = Entry::Kind::event});
}

bool FetchBuffer::has_work() const {
  const std::lock_guard lock(mutex_);
  return blocked_ || !entries_.empty();
}

std::optional<TopicEvent> FetchBuffer::reached_event() const {
  const std::lock_guard lock(mutex_);
  if (entries_.empty() || entries_.front().kind != Entry::Kind::event) return std::nullopt;
  return entries_.front().partition->second.event;
}

bool FetchBuffer::is_full() const {
  const std::lock_guard lock(mutex_);
  return was_full_ = awaits_drain_ || bytes_ >= ReaderShare::fit(bytes_max, 4);
}

std::size_t FetchBuffer::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

GroupPartitions FetchBuffer::buffered_partitions() const {
  const std::lock_guard lock(mutex_);
  GroupPartitions buffered;
  for (const Entry& entry : entries_)
    if (entry.bytes > 0) buffered.insert(entry.partition->first);
  return buffered;
}

bool FetchBuffer::has_backlog(const GroupPartitions& except) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(partitions_, [&](const auto& each) {
    const Offset position = each.second.position.offset;
    return position != no_offset && position < each.second.end && !except.contains(each.first);
  });
}

void FetchBuffer::await_drain() {
  const std::lock_guard lock(mutex_);
  awaits_drain_ = true;
  if (!reader_) shelf_.reset();
}

void FetchBuffer::block() {
  const std::lock_guard lock(mutex_);
  blocked_ = true;
}

void FetchBuffer::unblock() {
  const std::lock_guard lock(mutex_);
  blocked_ = false;
}

std::optional<std::pair<GroupPartition, ConsumerError>> FetchBuffer::reached_error() const {
  const std::lock_guard lock(mutex_);
  if (entries_.empty() || entries_.front().kind != Entry::Kind::error) return std::nullopt;
  const auto& [partition, state] = *entries_.front().partition;
  return std::pair(partition, state.error.value_or(ConsumerError{}));
}

FetchBuffer::Drained FetchBuffer::drain(RecordSink& sink, std::size_t records_max) {
  const std::lock_guard lock(mutex_);
  if (blocked_) return {.has_event = true};
  const std::size_t limit = ReaderShare::fit(bytes_max, 4);
  const bool was_full = std::exchange(awaits_drain_, false) || was_full_ || bytes_ >= limit;
  Drained drained;
  while (!entries_.empty() && entries_.front().kind == Entry::Kind::batches) {
    drained.advanced = true;
    if (!drain_first(sink, records_max, drained.records)) break;
    erase(entries_.begin());
  }
  drained.has_event = !entries_.empty() && entries_.front().kind != Entry::Kind::batches;
  drained.made_room = was_full && bytes_ < limit;
  if (drained.made_room) was_full_ = false;
  return drained;
}

bool FetchBuffer::drain_first(RecordSink& sink, std::size_t records_max, std::size_t& count) {
  Entry& entry = entries_.front();
  PartitionState& state = entry.partition->second;
  if (!reader_) reader_.emplace(entry.fetched, shelf_ ? &*shelf_ : &shelf_.emplace());
  sink.begin(entry.fetched);
  const std::size_t earlier = count;
  const auto deliver = [&](const FetchedRecord& record) {
    if (count == records_max || !sink.accept(entry.fetched, record)) return false;
    if (count++ == earlier) set_position(state, entry.end);  // for its topic id, which is slow to copy for each record
    state.position.offset = record.record.offset + 1;
    state.position.epoch = record.batch.leader_epoch();
    return true;
  };
  if (declined_ && !deliver(*declined_)) return false;
  declined_.reset();
  for (;;) {
    const auto record = reader_->next();
    if (!record) {
      state.error = corrupt_batch_error(entry.partition->first, state.position.offset);
      entry.kind = Entry::Kind::error;
      return false;
    }
    if (!*record) break;
    if (deliver(**record)) continue;
    declined_ = **record;
    return false;
  }
  // Markers, aborted records and gaps left by compaction may follow the last record.
  set_position(state, entry.end);
  return true;
}

void FetchBuffer::mark_processed() {
  const std::lock_guard lock(mutex_);
  for (PartitionState* state : moved_) {
    state->has_moved = false;
    if (state->position.offset != no_offset && !is_same_place(state->processed, state->position))
      state->needs_commit = true;
    state->processed = state->position;
  }
  moved_.clear();
}

void FetchBuffer::mark_processed(const GroupPartition& partition, FetchPosition end) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  PartitionState& state = found->second;
  if (end.topic_id != state.position.topic_id) return;
  const bool is_later = end.offset > state.processed.offset || end.topic_id != state.processed.topic_id;
  const bool advances = is_later && end.offset < state.position.offset;
  // After a seek the position may also be lower than what was processed.
  if (end.offset < 0 || (!advances && end.offset != state.position.offset)) return;
  state.processed = end;
  state.needs_commit = true;
}

OffsetsToCommit FetchBuffer::uncommitted() const {
  const std::lock_guard lock(mutex_);
  OffsetsToCommit offsets;
  for (const auto& [partition, state] : partitions_)
    if (state.needs_commit) offsets[partition] = to_commit(state.processed);
  return offsets;
}

OffsetsToCommit FetchBuffer::positions() const {
  const std::lock_guard lock(mutex_);
  OffsetsToCommit offsets;
  for (const auto& [partition, state] : partitions_)
    if (state.position.offset != no_offset) offsets[partition] = to_commit(state.position);
  return offsets;
}

void FetchBuffer::mark_committed(const GroupPartition& partition, FetchPosition position) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  PartitionState& state = found->second;
  if (is_same_place(position, state.position)) state.processed = state.position;
  if (is_same_place(position, state.processed)) state.needs_commit = false;
}

void FetchBuffer::forget_commits() {
  const std::lock_guard lock(mutex_);
  for (auto& [partition, state] : partitions_) state.needs_commit = state.processed.offset != no_offset;
}

bool FetchBuffer::may_need_commit() const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(partitions_, [](const auto& each) {
    const PartitionState& state = each.second;
    return state.needs_commit || state.entries > 0 ||
           (state.position.offset != no_offset && !is_same_place(state.position, state.processed));
  });
}

}  // namespace highwater::client
