#include "broker/engine/quorum/raft/raft_leader.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/foundation/base/planted.h"

namespace highwater::engine {

RaftLeader::RaftLeader(Deps deps)
    : reactor_(deps.reactor),
      status_(deps.status),
      metadata_log_(deps.metadata_log),
      images_(deps.images),
      driver_(deps.driver),
      replayer_(deps.replayer),
      snapshots_(deps.snapshots),
      log_(std::move(deps.log)),
      log_advanced_(reactor_),
      flush_task_(reactor_.ready()),
      checkpoint_tasks_(reactor_.ready()) {}

io::Task<Result<void>> RaftLeader::begin_epoch(raft::EpochStart begin) {
  auto ready = metadata_log_.wait_ready();
  co_await std::move(ready);
  // After this flush, a full disk can roll back only records of this epoch.
  auto flushed = co_await metadata_log_.flush();
  auto idle = listener_->wait_idle();
  co_await std::move(idle);
  const auto leads_epoch = [&] { return driver_.raft().leads() && driver_.raft().epoch() == begin.epoch; };
  // Records of a later leader may have been applied from memory meanwhile, which this log does not continue.
  if (!leads_epoch()) co_return Result<void>{};
  auto read = co_await replayer_.replay_up_to(metadata_log_.store().end());
  if (!read.has_value()) co_return read;
  const bool is_leader = status_.running() && leads_epoch();
  if (!is_leader || !flushed.has_value() || !metadata_log_.store().ready()) {
    reset_to_committed();
    if (is_leader) driver_.raft().resign(reactor_.now());
    driver_.advance();
    co_return Result<void>{};
  }
  auto known = replayer_.check_features();
  if (!known.has_value()) co_return known;
  metadata_log_.store().become_leader(driver_.raft().epoch());
  const BatchPlace place = next_place();
  BatchBytes bytes = encode_epoch_start(place, begin);
  if (begin.kraft_version.has_value()) replayer_.loader().on_kraft_version(*begin.kraft_version);
  const metadata::BatchEnd end{records::BatchView(bytes).last_offset(), place.epoch, place.timestamp_ms};
  auto applied = replayer_.loader().on_batch({}, end);
  if (!applied.has_value()) co_return applied;
  append(bytes);
  auto activated = listener_->on_elected();
  if (activated.has_value()) checkpoint_tasks_.spawn(checkpoint_loop(generation_));
  co_return activated;
}

void RaftLeader::activate(metadata::Publication first) {
  activation_end_ = metadata_log_.next_offset();
  pending_.push_back({activation_end_, 0, std::move(first), nullptr});
  flushed_ = 0;
  rolled_back_to_ = no_offset;
  replicas_ = raft::Observers(reactor_.now());
  sent_ends_.clear();
  active_ = true;
  ++generation_;
}

void RaftLeader::step_down() {
  if (!std::exchange(active_, false)) return;
  log_.info("This node no longer leads the metadata quorum; the log ends at offset {}, and the high watermark is {}",
            metadata_log_.store().end(), driver_.high_watermark());
  reset_to_committed();
  abandon(std::exchange(pending_, {}));
  log_advanced_.notify();
  listener_->on_stepped_down();
  driver_.role_changed().notify();
}

void RaftLeader::abort() {
  active_ = false;
  abandon(std::exchange(pending_, {}));
}

void RaftLeader::stop() {
  active_ = false;
  log_advanced_.notify();
}

void RaftLeader::abandon(const std::deque<Pending>& writes) {
  for (const Pending& each : writes)
    if (each.waiter != nullptr) each.waiter->on_abandoned();
}

void RaftLeader::reset_to_committed() {
  const metadata::ImageHandle& image = images_.image();
  replayer_.reset(image);
  replayer_.seek(std::max(metadata_log_.replay_start(), image->offset() + 1));
  listener_->on_reset();
}

BatchPlace RaftLeader::next_place() const {
  return {metadata_log_.next_offset(), driver_.raft().epoch(), reactor_.wall_now().ms};
}

metadata::ImageHandle RaftLeader::latest_image() const {
  for (auto each = pending_.rbegin(); each != pending_.rend(); ++each)
    if (each->publication.has_value()) return each->publication->image;
  return images_.image();
}

QuorumLeader RaftLeader::describe() const {
  const bool is_out_of_space = driver_.raft().committed() <= rolled_back_to_;
  return {driver_.raft(), replicas_, metadata_log_.next_offset(), reactor_.wall_now(), reactor_.now(), is_out_of_space};
}

void RaftLeader::append(const BatchBytes& bytes) {
  records::BatchScanner scanner(bytes);
  const auto batch = scanner.next();
  HW_CHECK(batch.has_value());
  metadata_log_.append(*batch);
  appended_records_ += batch->view().record_count();
  driver_.raft().on_appended(metadata_log_.next_offset());
}

void RaftLeader::append(const BatchBytes& bytes, std::optional<metadata::Publication> publication,
                        std::unique_ptr<CommitWaiter> waiter) {
  append(bytes);
  if (HW_PLANTED("metadata_shown_before_commit") && publication.has_value())
    images_.publish(*std::exchange(publication, {}));
  pending_.push_back(
      {metadata_log_.next_offset(), bytes.size(), std::move(publication), std::move(waiter), reactor_.now()});
}

void RaftLeader::when_committed(std::unique_ptr<CommitWaiter> waiter) {
  if (pending_.empty()) return waiter->on_committed();
  pending_.push_back({metadata_log_.next_offset(), 0, std::nullopt, std::move(waiter)});
}

void RaftLeader::start_flush() {
  if (flush_task_.size() == 0 && flushed_ < metadata_log_.next_offset()) flush_task_.spawn(flush_loop());
}

io::Task<void> RaftLeader::flush_loop() {
  // Keeps running during a stop, which waits for it.
  while (!status_.failed() && driver_.raft().leads() && flushed_ < metadata_log_.next_offset()) {
    const Offset end = metadata_log_.next_offset();
    const std::uint64_t generation = generation_;
    const Epoch epoch = driver_.raft().epoch();
    const Instant started = reactor_.now();
    const auto is_same_term = [&] {
      return generation == generation_ && driver_.raft().leads() && driver_.raft().epoch() == epoch;
    };
    if (HW_PLANTED("metadata_answer_before_fsync")) complete_up_to(end);
    auto flushed = co_await metadata_log_.flush();
    if (!flushed.has_value() && flushed.error() == StoreError::rolled_back) {
      if (status_.failed()) break;
      // handle_rollback() deals with the dropped records. The others still need a flush.
      auto ready = metadata_log_.wait_ready();
      co_await std::move(ready);
      continue;
    }
    if (!flushed.has_value()) {
      status_.fail(fmt::format("the metadata log in {} cannot be written", metadata_log_.directory()));
      break;
    }
    if (!is_same_term()) continue;
    // The followers copy the records while the checkpoint is written.
    log_advanced_.notify();
    const raft::LogEnd durable{end, metadata_log_.store().admission().epochs().epoch_at(end - 1).value_or(0)};
    auto saved = co_await metadata_log_.save_log_end(durable, driver_.raft());
    if (!saved.has_value()) break;
    if (!is_same_term()) continue;
    flushed_ = end;
    driver_.raft().allow_for_disk(reactor_.now() - started);
    driver_.raft().on_durable(end);
    check_high_watermark();
    log_advanced_.notify();
  }
}

void RaftLeader::on_fetch(const raft::ReplicaKey& replica, Offset log_end) {
  const Instant now = reactor_.now();
  const Offset available = driver_.raft().is_voter(replica) ? metadata_log_.store().end() : driver_.high_watermark();
  replicas_.forget_silent(now);
  replicas_.on_fetch(replica, log_end, available, now);
  driver_.raft().on_fetch(replica, log_end, now);
  check_high_watermark();
}

void RaftLeader::on_sending(NodeId node, Offset end) {
  if (images_.image()->find_broker(node) == nullptr) return;
  Offset& sent = sent_ends_[node];
  sent = std::max(sent, end);
}

void RaftLeader::check_high_watermark() {
  const Offset committed = driver_.raft().committed();
  if (std::exchange(last_committed_, committed) == committed || !driver_.raft().leads()) return;
  complete_up_to(committed);
  log_advanced_.notify();
  if (active_ && committed >= activation_end_) status_.end_catch_up({});
  // A leader whose removal from the voters has just been committed resigns now, after the responses.
  driver_.update_timer();
}

void RaftLeader::complete_up_to(Offset high_watermark) {
  while (!pending_.empty() && pending_.front().end <= high_watermark) {
    Pending next = std::move(pending_.front());
    pending_.pop_front();
    snapshots_.add_bytes(next.bytes);
    if (next.bytes > 0) commit_latency_.record(reactor_.now() - next.appended);
    if (next.publication.has_value()) images_.publish(*next.publication);
    if (next.waiter != nullptr) next.waiter->on_committed();
  }
  snapshots_.snapshot_if_due();
}

io::Task<void> RaftLeader::checkpoint_loop(std::uint64_t generation) {
  while (is_current(generation)) {
    const Offset durable = driver_.high_watermark();
    if (durable > metadata_log_.recovery_point()) co_await metadata_log_.write_recovery_point(durable);
    co_await reactor_.sleep_until(reactor_.now() + recovery_point_interval);
  }
}

bool RaftLeader::handle_rollback(Offset end) {
  // Until its activation is committed, a leader has no state to return to.
  const bool is_established = active_ && driver_.raft().committed() >= activation_end_;
  if (!driver_.raft().leads_alone() && !is_established) return false;
  if (!is_established || end < driver_.raft().committed()) {
    status_.fail(fmt::format("no space for the metadata log in {}", metadata_log_.directory()));
    return true;
  }
  const auto first = std::ranges::find_if(pending_, [&](const Pending& each) { return each.end > end; });
  std::deque<Pending> dropped(std::make_move_iterator(first), std::make_move_iterator(pending_.end()));
  pending_.erase(first, pending_.end());
  log_.error("No space for the metadata log in {}: {} requests were refused, and the log ends at offset {}",
             metadata_log_.directory(), dropped.size(), end);
  driver_.raft().on_truncated(end);
  rolled_back_to_ = end;
  listener_->on_rolled_back();
  abandon(dropped);
  return true;
}

}  // namespace highwater::engine
