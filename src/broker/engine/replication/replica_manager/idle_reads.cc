#include "broker/engine/replication/replica_manager/idle_reads.h"

#include <algorithm>

namespace highwater::engine {

void IdleReads::note_fetch(const ReadOptions& options, Instant now) {
  replica_ = options.replica;
  has_rack_ = !options.rack.empty();
  fetched_at_ = now;
}

// Otherwise the first append after a long pause would find the follower lagging since that pause began.
void IdleReads::note_repeated_fetch(const Entry& entry) const {
  if (replica_ < 0) return;
  const Instant at = watch_ != nullptr ? std::max(fetched_at_, watch_->fetched_at()) : fetched_at_;
  entry.seen.partition->note_repeated_fetch(replica_, entry.part.offset, at);
}

void IdleReads::add(const ReadPart& part, const SeenPartition& seen) {
  remove(part.partition);
  entries_.try_emplace(part.partition,
                       Entry{part, seen, seen.partition->high_watermark(), seen.partition->store().start()});
  seen.partition->idle_sessions.push_back(id_);
}

void IdleReads::remove(const TopicPartition& id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  if (!found->second.is_changed) {
    note_repeated_fetch(found->second);
    std::erase(found->second.seen.partition->idle_sessions, id_);
  }
  entries_.erase(found);
}

// A consumer with a rack is redirected when the ISR changes.
bool IdleReads::may_ignore_change(const Partition& partition) const {
  if (replica_ >= 0 || has_rack_) return false;
  const Entry& entry = entries_.at(partition.identity().id);
  return partition.check_leader(entry.seen.leader_epoch) == ErrorCode::none &&
         partition.high_watermark() == entry.high_watermark &&
         partition.last_stable_offset() == entry.seen.last_stable_offset &&
         partition.store().start() == entry.log_start;
}

void IdleReads::report() const {
  if (watch_ != nullptr) watch_->report(core_);
}

void IdleReads::on_change(Partition& partition) {
  Entry& entry = entries_.at(partition.identity().id);
  note_repeated_fetch(entry);
  entry.is_changed = true;
  changed_.push_back(entry.part.partition);
}

void IdleReads::change_all() {
  for (const auto& [id, entry] : entries_) {  // any order: sorted below
    if (entry.is_changed) continue;
    std::erase(entry.seen.partition->idle_sessions, id_);
    on_change(*entry.seen.partition);
  }
  // The order of a hash table must not reach the simulator.
  std::sort(changed_.begin() + static_cast<std::ptrdiff_t>(returned_), changed_.end());
}

void IdleReads::take_changed(std::vector<ReadPart>& parts) {
  if (changed_.empty()) return;
  for (const TopicPartition& id : changed_) {
    const auto found = entries_.find(id);
    if (found == entries_.end() || !found->second.is_changed) continue;
    parts.push_back(found->second.part);
    entries_.erase(found);
  }
  changed_.clear();
  returned_ = 0;
  std::ranges::sort(parts, {}, &ReadPart::rank);
}

const SeenPartition* IdleReads::next_changed() {
  while (returned_ < changed_.size()) {
    const auto found = entries_.find(changed_[returned_++]);
    if (found != entries_.end() && found->second.is_changed) return &found->second.seen;
  }
  return nullptr;
}

void ReadSessions::forget(ReadSessionId id, const std::vector<TopicPartition>& partitions) {
  IdleReads* const session = find(id);
  if (session == nullptr) return;
  for (const TopicPartition& partition : partitions) session->remove(partition);
}

void ReadSessions::end(ReadSessionId id) {
  IdleReads* const session = find(id);
  if (session == nullptr) return;
  session->change_all();
  session->report();  // to a fetch that still waits
  sessions_.erase(id);
}

void ReadSessions::report_all() const {
  for (const auto& [id, session] : sessions_) session.report();
}

IdleReads* ReadSessions::find(ReadSessionId id) {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

}  // namespace highwater::engine
