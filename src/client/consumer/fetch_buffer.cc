#include "client/consumer/fetch_buffer.h"

#include <fmt/format.h>

#include <iterator>

namespace highwater::client {

ConsumerError corrupt_batch_error(const GroupPartition& partition, Offset offset) {
  return {.kind = ConsumerError::Kind::corrupt,
          .text = fmt::format(
              "The record batch of partition {} at offset {} is corrupt: let another replica lead, or seek past it",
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
  return state.position.offset;
}

Epoch FetchBuffer::epoch_at(const GroupPartition& partition, Offset offset) const {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  return found != partitions_.end() && found->second.position.offset == offset ? found->second.position.epoch
                                                                               : no_epoch;
}

void FetchBuffer::set_position(PartitionState& state, FetchPosition position) {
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
}

void FetchBuffer::push(std::vector<FetchedBatches> fetched) {
  const std::lock_guard lock(mutex_);
  for (FetchedBatches& each : fetched) {
    const auto found = partitions_.find({each.topic, each.partition});
    if (each.batches.empty() || found == partitions_.end()) continue;
    if (found->second.position.offset == no_offset) set_position(found->second, {.offset = each.position});
    const FetchPosition end = position_after(records::BatchView(each.batches.back()));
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
  append({.partition = found, .is_error = true});
}

bool FetchBuffer::is_full() const {
  const std::lock_guard lock(mutex_);
  return bytes_ >= bytes_max;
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
  if (entries_.empty() || !entries_.front().is_error) return std::nullopt;
  const auto& [partition, state] = *entries_.front().partition;
  return std::pair(partition, state.error.value_or(ConsumerError{}));
}

FetchBuffer::Drained FetchBuffer::drain(RecordSink& sink, std::size_t records_max) {
  const std::lock_guard lock(mutex_);
  if (blocked_) return {.has_event = true};
  const bool was_full = bytes_ >= bytes_max;
  Drained drained;
  while (!entries_.empty() && !entries_.front().is_error) {
    drained.advanced = true;
    if (!drain_first(sink, records_max, drained.records)) break;
    erase(entries_.begin());
  }
  drained.has_event = !entries_.empty() && entries_.front().is_error;
  drained.made_room = was_full && bytes_ < bytes_max;
  return drained;
}

bool FetchBuffer::drain_first(RecordSink& sink, std::size_t records_max, std::size_t& count) {
  Entry& entry = entries_.front();
  PartitionState& state = entry.partition->second;
  if (!reader_) reader_.emplace(entry.fetched, &shelf_);
  sink.begin(entry.fetched);
  const auto deliver = [&](const FetchedRecord& record) {
    if (count == records_max || !sink.accept(entry.fetched, record)) return false;
    ++count;
    set_position(state, {record.record.offset + 1, record.batch.leader_epoch()});
    return true;
  };
  if (declined_ && !deliver(*declined_)) return false;
  declined_.reset();
  for (;;) {
    const auto record = reader_->next();
    if (!record) {
      state.error = corrupt_batch_error(entry.partition->first, state.position.offset);
      entry.is_error = true;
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
    if (state->processed.offset != state->position.offset) state->needs_commit = true;
    state->processed = state->position;
  }
  moved_.clear();
}

void FetchBuffer::mark_processed(const GroupPartition& partition, FetchPosition end) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  PartitionState& state = found->second;
  const bool advances = end.offset > state.processed.offset && end.offset < state.position.offset;
  // After a seek the position may also be lower than what was processed.
  if (end.offset < 0 || (!advances && end.offset != state.position.offset)) return;
  state.processed = end;
  state.needs_commit = true;
}

OffsetsToCommit FetchBuffer::uncommitted() const {
  const std::lock_guard lock(mutex_);
  OffsetsToCommit offsets;
  for (const auto& [partition, state] : partitions_)
    if (state.needs_commit)
      offsets[partition] = {.offset = state.processed.offset, .leader_epoch = state.processed.epoch};
  return offsets;
}

OffsetsToCommit FetchBuffer::positions() const {
  const std::lock_guard lock(mutex_);
  OffsetsToCommit offsets;
  for (const auto& [partition, state] : partitions_)
    if (state.position.offset != no_offset)
      offsets[partition] = {.offset = state.position.offset, .leader_epoch = state.position.epoch};
  return offsets;
}

void FetchBuffer::mark_committed(const GroupPartition& partition, Offset offset) {
  const std::lock_guard lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  PartitionState& state = found->second;
  if (offset == state.position.offset) state.processed = state.position;
  if (offset == state.processed.offset) state.needs_commit = false;
}

}  // namespace highwater::client
