#include "broker/engine/replication/partition/partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/replication/partition/schema_validator.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

Partition::Partition(Deps deps, Identity identity, const configs::TopicSettings& settings, std::uint64_t inflated_max)
    : reactor_(deps.reactor),
      counters_(deps.counters),
      appends_(deps.appends),
      events_(deps.events),
      logger_(deps.logger),
      identity_(std::move(identity)),
      name_(partition_directory_name(identity_.topic, identity_.id.index)),
      inflated_max_(inflated_max),
      rules_(rules_of(settings, inflated_max)),
      schemas_(deps.schemas),
      validated_topic_(schemas_.find(identity_.id.topic_id)),
      shelf_(deps.shared.shelf),
      validation_thread_(deps.validation_thread),
      store_({deps.reactor, deps.shared, deps.store_counters, deps.logger}, identity_.path, settings, *this),
      brokers_(deps.brokers),
      lag_max_(deps.lag_max),
      lease_(deps.lease),
      tasks_(deps.reactor.ready()) {}

Partition::~Partition() {
  online_ = false;
  notify_waiters();
}

io::Task<Result<OpenReport, OpenFailure>> Partition::open(OpenPlan plan, std::optional<Offset> high_watermark) {
  store_.use_journal(identity_.id);
  store_.seal_in_background();
  auto opened = co_await store_.open(plan);
  if (!opened.has_value()) {
    logger_.error("Partition {}-{} is offline: {}", identity_.topic, identity_.id.index, opened.error().text);
    if (opened.error().cause == OpenFailure::Cause::no_room) store_.disk().wants_check = true;
    integrity.failed_to_open = opened.error().cause == OpenFailure::Cause::damage;
    co_return opened;
  }
  co_await store_.distrust_files(plan);
  high_watermark_ = std::clamp(high_watermark.value_or(0), store_.local_start(), store_.end());
  store_.on_high_watermark(high_watermark_);
  if (failed_)
    co_return std::unexpected(
        OpenFailure{{fmt::format("the directory of {} failed while it was being opened", name_)}});
  online_ = true;
  co_return opened;
}

void Partition::assign(const Assignment& assignment) {
  if (!online_ || resigned_ || truncating_to_.has_value() || assignment.leader_epoch < leader_epoch_) return;
  const replica::Members members{assignment.partition_epoch, assignment.replicas, assignment.in_sync};
  if (assignment.leader_epoch == leader_epoch_ && leader_.has_value() && assignment.leader == identity_.self) {
    events_.on_change(*this);
    leader_->on_members(members, reactor_.now());
    settle();
    return;
  }
  const Epoch former_epoch = std::exchange(leader_epoch_, assignment.leader_epoch);
  const bool follows_others = !leader_.has_value() && leader_epoch_ > 0;
  // The removal of a follower raises the epoch. A step of one leaves no room for another leader, so pending appends
  // and the coordinator's state stay valid.
  const bool keeps_leading = assignment.leader == identity_.self && leader_epoch_ - 1 == former_epoch && !is_suspect &&
                             assignment.recovery != metadata::LeaderRecovery::recovering && !has_resume_note();
  if (!keeps_leading) stop_leading();
  update_end_check(assignment, former_epoch);
  if (assignment.leader == identity_.self && !is_suspect && end_check_ != EndCheck::resuming) {
    if (follows_others) store_.on_leading_after_others(reactor_.now());
    store_.become_leader(leader_epoch_);
    replica::Leader::Start start;
    start.self = identity_.self;
    start.members = members;
    start.min_in_sync = store_.settings().min_insync_replicas;
    start.high_watermark = high_watermark_;
    start.ends = {store_.written_end(), store_.committed_end()};
    start.epoch_start = store_.end();
    start.now = reactor_.now();
    start.lag_max = lag_max_;
    if (leader_.has_value()) {
      leader_->on_next_epoch(members, start.epoch_start, start.now);
    } else {
      leader_.emplace(std::move(start), brokers_);
    }
    high_watermark_ = leader_->high_watermark();
    // A sole replica's high watermark jumps to the log end at once, and no further update may follow.
    store_.on_high_watermark(high_watermark_);
    skip_used_offsets();
    settle();
    events_.on_leading(*this);
  }
  follow(assignment.leader == identity_.self ? no_node : assignment.leader);
  pump();
  events_.on_change(*this);
}

// Uses the log wording of UnifiedLog.truncateTo.
ErrorCode Partition::begin_truncation(Offset end, LeaderHas leader) {
  if (!online_) return ErrorCode::kafka_storage_error;
  if (leader_.has_value() || truncating_to_.has_value()) return ErrorCode::not_leader_or_follower;
  if (end < 0 || (end > store_.start() && end < store_.local_start())) return ErrorCode::offset_out_of_range;
  if (end < high_watermark_ && leader == LeaderHas::other_records)
    segment_logger().warn("Truncating {} to offset {} below high watermark {}", name_, end, high_watermark_);
  if (end < store_.end()) segment_logger().info("Truncating to offset {}", end);
  truncating_to_ = end;
  high_watermark_ = replica::watermark_in(high_watermark_, end);
  forget_above(end);
  return ErrorCode::none;
}

void Partition::end_truncation() {
  truncating_to_.reset();
  // Truncation rebuilt the producer state as if nothing were committed.
  store_.on_high_watermark(high_watermark_);
}

void Partition::forget_above(Offset end) {
  while (!above_watermark_.empty() && above_watermark_.back().end > end) above_watermark_.pop_back();
}

void Partition::configure(const configs::TopicSettings& settings) {
  validated_topic_ = schemas_.find(identity_.id.topic_id);
  store_.configure(settings);
  if (online_ && !store_.is_tiered()) advance_start(store_.local_start(), "remote storage being disabled");
  rules_ = rules_of(settings, inflated_max_);
  if (leader_.has_value()) {
    leader_->on_min_in_sync(settings.min_insync_replicas, reactor_.now());
    settle();
  }
}

void Partition::stop_leading() {
  if (!leader_.has_value()) return;
  leader_->on_taken_back(-1);
  const replica::Leader::Output output = leader_->take_output();
  leader_.reset();
  acks_one_.reset();
  acks_one_end_ = 0;
  for (const replica::Answered& answered : output.answers)
    appends_.on_completed(answered.ticket, ErrorCode::not_leader_or_follower);
  events_.on_not_leading(*this);
}

// With the next epoch, assign() ignores the outdated metadata, and clients are told to refresh theirs.
void Partition::step_down(Epoch ended) {
  if (!leader_.has_value() || leader_epoch_ != ended) return;
  ++leader_epoch_;
  stop_leading();
  events_.on_change(*this);
}

void Partition::resign() {
  resigned_ = true;
  if (validating_) {
    AppendJob validated;
    validated.ticket = validating_ticket_;
    refuse(validated, ErrorCode::not_leader_or_follower);
  }
  for (const AppendJob& job : std::exchange(queue_, {})) refuse(job, ErrorCode::not_leader_or_follower);
  stop_leading();
  notify_waiters();
  events_.on_change(*this);
}

io::Task<Result<void, StoreError>> Partition::close(std::vector<io::NewFile>& last) {
  if (!online_) co_return std::unexpected(StoreError::fenced);
  auto closed = co_await store_.close_but_for(last);
  if (closed.has_value()) online_ = false;
  co_return closed;
}

void Partition::forget(replica::TicketId ticket) {
  if (leader_.has_value()) leader_->forget(ticket);
  queue_.erase_if([ticket](const AppendJob& job) { return job.ticket == ticket; });
}

std::uint64_t Partition::visible_bytes(NodeId reader) const {
  if (reader < 0) return visible_bytes_;
  const auto unwritten = std::ranges::upper_bound(above_watermark_, store_.written_end(), {}, &Appended::end);
  return unwritten == above_watermark_.begin() ? visible_bytes_ : std::prev(unwritten)->bytes;
}

Offset Partition::last_stable_offset() const { return store_.admission().last_stable_offset(high_watermark_); }

ErrorCode Partition::check_leader(Epoch callers_epoch) const {
  if (!online_ || is_suspect) return ErrorCode::kafka_storage_error;
  if (callers_epoch != no_epoch && callers_epoch < leader_epoch_) return ErrorCode::fenced_leader_epoch;
  if (callers_epoch != no_epoch && callers_epoch > leader_epoch_) return ErrorCode::unknown_leader_epoch;
  if (!leader_.has_value()) return ErrorCode::not_leader_or_follower;
  return ErrorCode::none;
}

void Partition::on_progress() {
  if (!leader_.has_value()) return note_copied();
  check_lease();
  // Followers must be woken now: the high watermark depends on their fetches. Idle ones report theirs before the end
  // moves.
  if (!leader_->followers().empty()) events_.on_change(*this);
  // After a change to fsync durability the durable end is behind what was committed already.
  leader_->on_local_ends({store_.written_end(), std::max(leader_->committed_end(), store_.committed_end())},
                         reactor_.now());
  settle();
}

// Restores the leader's epoch entry, which a rollback of the epoch's first records removes.
void Partition::on_ready() {
  if (leader_.has_value()) store_.become_leader(leader_epoch_);
  skip_used_offsets();
}

void Partition::on_rolled_back(Offset end) {
  forget_above(end);
  if (!leader_.has_value()) {
    following_.refused_at = end;
    following_.must_back_off = true;
    return notify_waiters();
  }
  leader_->on_taken_back(end);
  settle();
}

void Partition::on_fenced(const std::string& reason) {
  const bool was_online = online_;
  fail(reason);
  if (was_online) events_.on_offline(*this, reason);
}

void Partition::fail(const std::string& reason) {
  if (online_) logger_.error("{} is offline: {}", name_, reason);
  const bool was_following = following_.leader != no_node && follows(following_.leader, leader_epoch_);
  online_ = false;
  failed_ = true;
  // An idle partition would stay in the fetch session, and the leader would count the replica as caught up.
  if (was_following) events_.on_following(*this);
  if (leader_.has_value()) {
    leader_->on_taken_back(-1);
    settle();
    events_.on_not_leading(*this);
  }
  for (const AppendJob& job : std::exchange(queue_, {})) refuse(job, ErrorCode::kafka_storage_error);
  notify_waiters();
  events_.on_change(*this);
}

void Partition::note_watermark(Offset high_watermark) {
  HW_CHECK(high_watermark >= high_watermark_ && high_watermark <= store_.end());
  high_watermark_ = high_watermark;
  while (!above_watermark_.empty() && above_watermark_.front().end <= high_watermark) {
    visible_bytes_ = above_watermark_.front().bytes;
    above_watermark_.pop_front();
  }
  store_.on_high_watermark(high_watermark);
  events_.on_change(*this);
}

// Advances the high watermark first, so that an acknowledged producer can read its own writes.
void Partition::settle() {
  replica::Leader::Output output = leader_->take_output();
  if (output.high_watermark.has_value()) note_watermark(*output.high_watermark);
  for (const replica::Answered& answered : output.answers) {
    switch (answered.answer) {
      case replica::Answer::acknowledged:
        appends_.on_completed(answered.ticket, ErrorCode::none);
        break;
      case replica::Answer::too_few_in_sync:
        appends_.on_completed(answered.ticket, ErrorCode::not_enough_replicas_after_append);
        break;
      case replica::Answer::taken_back:
        appends_.on_completed(answered.ticket, ErrorCode::kafka_storage_error);
        break;
    }
  }
  if (!output.wish.has_value()) return;
  events_.on_change(*this);  // fetches drive the retries of a proposal
  log_isr_proposal(*output.wish);
  events_.on_isr_proposal(*this, std::move(*output.wish));
}

}  // namespace highwater::engine
