#include "broker/engine/replication/replica_manager/read_processor.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

ReadProcessor::ReadProcessor(const Deps& deps)
    : reactor_(deps.reactor),
      self_(deps.self),
      partitions_(deps.partitions),
      followers_(deps.followers),
      lease_(deps.lease),
      reader_deps_{deps.reactor, deps.logger, deps.partitions, leader_throttle_, disk_reads_},
      tasks_(deps.reactor.ready()) {}

std::optional<io::Task<void>> ReadProcessor::read(CoreRead& read) {
  ++reads_;
  const ReadOptions& options = read.options;
  if (IdleReads* const session = sessions_.find(options.session)) join_session(read, *session);
  partitions_read_ += read.parts.size();
  if (!std::exchange(read.is_open, true) && options.replica >= 0) followers_.on_fetch(options.replica);
  const bool is_on_arrival = std::exchange(read.is_on_arrival, false);
  // Only what arrives waits for the lease. Followers never do, since their fetches are what confirms a write.
  if (is_on_arrival && options.replica < 0 && needs_lease(read)) return read_with_lease(read);
  if (is_on_arrival && options.replica >= 0) {
    for (const ReadPart& part : read.parts)
      if (const auto serving = partitions_.serving(part.partition)) (*serving)->partition->note_fetch(part, options);
  }
  PartitionReader reader(reader_deps_, read);
  if (reader.advance()) return std::nullopt;
  return PartitionReader::finish(std::move(reader));
}

void ReadProcessor::join_session(CoreRead& read, IdleReads& session) {
  const ReadOptions& options = read.options;
  if (!read.is_open)
    for (const ReadPart& part : read.parts) session.remove(part.partition);
  // Neither is an event of the partitions.
  if (partitions_.is_stopping() || (read.is_on_arrival && options.replica < 0 && !lease_.is_held()))
    session.change_all();
  session.take_changed(read.parts);
  if (!read.is_on_arrival) return;
  if (options.replica >= 0 && session.replica() < 0 && session.watch() != nullptr)
    followers_.add_session(options.replica, session.watch());
  session.note_fetch(options, reactor_.now());
}

bool ReadProcessor::needs_lease(const CoreRead& read) const {
  return !lease_.is_held() && std::ranges::any_of(read.parts, [this](const ReadPart& part) {
    const auto serving = partitions_.serving(part.partition);
    return serving.has_value() && (*serving)->partition->may_be_replaced();
  });
}

io::Task<void> ReadProcessor::read_with_lease(CoreRead& read) {
  const bool is_held = co_await lease_.wait();
  read.options.lacks_lease = !is_held;
  PartitionReader reader(reader_deps_, read);
  if (!reader.advance()) co_await PartitionReader::finish(std::move(reader));
}

void ReadProcessor::read_and_reply(CoreRead read, Reply<CoreRead> reply) {
  tasks_.spawn(reply_when_read(std::move(read), std::move(reply)));
}

io::Task<void> ReadProcessor::reply_when_read(CoreRead core_read, Reply<CoreRead> reply) {
  std::optional<io::Task<void>> rest = read(core_read);
  if (rest.has_value()) co_await std::move(*rest);
  if (core_read.completes_at_once) complete(core_read);
  reply.complete(std::move(core_read));
}

void ReadProcessor::complete(CoreRead& read) {
  HW_CHECK(read.is_open);
  read.is_open = false;
  if (read.options.replica >= 0) note_sent(read);
  if (IdleReads* const session = sessions_.find(read.options.session)) note_idle(read, *session);
}

void ReadProcessor::note_sent(const CoreRead& read) {
  const NodeId follower = read.options.replica;
  followers_.on_answer(follower);
  for (const ReadOutcome& outcome : read.outcomes) {
    const ReadPart& part = outcome.part;
    if (const auto serving = partitions_.serving(part.partition)) {
      Partition& partition = *(*serving)->partition;
      if (outcome.error == ErrorCode::none) partition.note_sent(follower, outcome);
      if (outcome.file.length != 0) partition.integrity.sent_unchecked[follower] = part.offset;
    }
    if (leader_throttle_.covers(part.partition)) leader_throttle_.record(outcome.size(), reactor_.now());
  }
}

void ReadProcessor::note_idle(CoreRead& read, IdleReads& session) {
  for (ReadOutcome& outcome : read.outcomes) {
    if (outcome.part.offset < outcome.readable_end) continue;
    const auto serving = partitions_.serving(outcome.part.partition);
    if (!serving.has_value()) continue;
    Partition& partition = *(*serving)->partition;
    outcome.is_idle = partition.is_idle(outcome.part, read.options, outcome);
    if (outcome.is_idle) session.add(outcome.part, SeenPartition::of(partition, read.options.replica));
  }
}

void ReadProcessor::watch(WatchId id, WatchListener& listener, ReadOptions options, std::vector<SeenPartition> seen) {
  const auto [at, is_new] = watches_.try_emplace(id.watch, Watch{id, &listener, std::move(options), std::move(seen)});
  HW_CHECK(is_new);
  Watch& watch = at->second;
  if (watch.options.replica >= 0) followers_.on_fetch(watch.options.replica);
  if (partitions_.is_stopping() || std::ranges::any_of(watch.seen, [&](const auto& one) { return is_gone(one); })) {
    watch.seen.clear();
    return note_change(watch, {.needs_read = true});
  }
  for (std::size_t i = 0; i < watch.seen.size(); ++i) add_partition(watch, i);
  if (IdleReads* const session = sessions_.find(watch.options.session)) {
    session->watch_id = id.watch;
    add_changed_idle(watch, *session);
  }
}

void ReadProcessor::unwatch(WatchId id) {
  const auto found = watches_.find(id.watch);
  HW_CHECK(found != watches_.end());
  detach(found->second);
  if (found->second.options.replica >= 0) followers_.on_answer(found->second.options.replica);
  watches_.erase(found);
}

bool ReadProcessor::is_gone(const SeenPartition& seen) const {
  const auto serving = partitions_.serving(seen.id);
  return seen.partition == nullptr || !serving.has_value() || (*serving)->partition.get() != seen.partition;
}

// It may have changed since it was seen.
void ReadProcessor::add_partition(Watch& watch, std::size_t place) {
  SeenPartition& seen = watch.seen[place];
  seen.partition->watches.push_back({watch.id.watch, place});
  note_change(watch, find_change(watch.options, seen));
}

void ReadProcessor::add_changed_idle(Watch& watch, IdleReads& session) {
  while (!watch.change.needs_read) {
    const SeenPartition* const changed = session.next_changed();
    if (changed == nullptr) return;
    if (is_gone(*changed)) return note_change(watch, {.needs_read = true});
    watch.seen.push_back(*changed);
    add_partition(watch, watch.seen.size() - 1);
  }
}

// Bytes are reported only once.
replica::FetchWait::Change ReadProcessor::find_change(const ReadOptions& options, SeenPartition& seen) {
  ++partitions_read_;
  const Partition& partition = *seen.partition;
  if (partition.check_reader(no_epoch, options) != ErrorCode::none || partition.leader_epoch() != seen.leader_epoch ||
      partition.store().segment_base_of(partition.store().end()) != seen.active_segment ||
      (seen.remote_loads.has_value() && *seen.remote_loads != partition.remote_loads()))
    return {.needs_read = true};
  if (options.isolation == Isolation::read_committed) {
    if (partition.last_stable_offset() == seen.last_stable_offset) return {};
    // Nothing counts the bytes that the end of a transaction has made stable.
    if (seen.has_open_transaction) return {.needs_read = true};
  }
  const std::uint64_t visible = partition.visible_bytes(options.replica);
  const std::uint64_t before = std::exchange(seen.visible_bytes, visible);
  // A full disk has taken records back.
  if (visible < before) return {.needs_read = true};
  return {.bytes = visible - before, .update = pending_update(partition, options.replica)};
}

void ReadProcessor::note_change(Watch& watch, const replica::FetchWait::Change& change) {
  if (change.is_empty()) return;
  if (watch.change.is_empty()) due_.push_back(watch.id.watch);
  watch.change += change;
  reactor_.request_turn_end(*this);
}

void ReadProcessor::detach(Watch& watch) {
  const std::uint64_t id = watch.id.watch;
  for (const SeenPartition& seen : watch.seen)
    std::erase_if(seen.partition->watches, [id](const Partition::Watch& one) { return one.id == id; });
  watch.seen.clear();
  IdleReads* const session = sessions_.find(watch.options.session);
  if (session != nullptr && session->watch_id == id) session->watch_id = 0;
}

void ReadProcessor::release(Partition& partition) {
  wake_idle(partition, Event::removal);
  while (!partition.watches.empty()) {
    Watch& watch = watches_.at(partition.watches.front().id);
    detach(watch);
    note_change(watch, {.needs_read = true});
  }
}

void ReadProcessor::end_all() {
  sessions_.report_all();
  for (auto& [id, watch] : watches_) {
    detach(watch);
    note_change(watch, {.needs_read = true});
  }
}

void ReadProcessor::wake_idle(Partition& partition, Event event) {
  std::erase_if(partition.idle_sessions, [&](ReadSessionId id) {
    IdleReads& session = *sessions_.find(id);
    if (event == Event::change && session.may_ignore_change(partition)) return false;
    session.on_change(partition);
    session.report();
    if (session.watch_id != 0 && (changed_sessions_.empty() || changed_sessions_.back() != id)) {
      changed_sessions_.push_back(id);
      reactor_.request_turn_end(*this);
    }
    return true;
  });
}

void ReadProcessor::on_change(Partition& partition) {
  if (HW_PLANTED("forgotten_wake_up")) return;
  wake_idle(partition, Event::change);
  if (partition.change_pending || partition.watches.empty()) return;
  partition.change_pending = true;
  changed_.push_back(partition.identity().id);
  reactor_.request_turn_end(*this);
}

void ReadProcessor::at_turn_end() {
  for (const TopicPartition& id : changed_) {
    HostedPartition* hosted = partitions_.find(id);
    if (hosted == nullptr || hosted->partition == nullptr) continue;
    hosted->partition->change_pending = false;
    for (const auto& [watch_id, place] : hosted->partition->watches) {
      Watch& watch = watches_.at(watch_id);
      note_change(watch, find_change(watch.options, watch.seen[place]));
    }
  }
  changed_.clear();
  for (const ReadSessionId id : changed_sessions_) {
    IdleReads* const session = sessions_.find(id);
    if (session != nullptr && session->watch_id != 0) add_changed_idle(watches_.at(session->watch_id), *session);
  }
  changed_sessions_.clear();
  // A listener on this core may end watches and begin others.
  for (const std::uint64_t id : std::exchange(due_, {})) {
    const auto found = watches_.find(id);
    if (found == watches_.end()) continue;
    Watch& watch = found->second;
    if (watch.change.needs_read) detach(watch);
    watch.listener->on_watched_change(self_, watch.id, std::exchange(watch.change, {}));
  }
}

}  // namespace highwater::engine
