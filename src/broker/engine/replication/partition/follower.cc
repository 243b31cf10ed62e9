// The follower side of a partition: appends the leader's batches with their offsets and epochs unchanged.
#include "broker/engine/replication/partition/follower.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/machines/log/following.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

bool lacks_space_to_copy(const DiskBudget& budget, std::string_view topic, ByteView batches) {
  if (batches.empty() || !budget.refuses(DiskBudget::Write::copied, topic)) return false;
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next())
    if (!batch->has_header() || !batch->view().is_control()) return true;
  return budget.refuses(DiskBudget::Write::marker, topic);
}

}  // namespace

// no_node: this replica leads, or nobody does.
void Partition::follow(NodeId leader) {
  const bool is_new = following_.leader != leader || following_.epoch != leader_epoch_;
  if (is_new) {
    following_.leader = leader;
    following_.epoch = leader_epoch_;
    following_.has_response = false;
    following_.refused_at = no_offset;
    following_.leaders_high_watermark = 0;
    following_.leaders_log_start = 0;
  }
  notify_waiters();
  if (leader == no_node) return;
  // Drops an epoch in which this replica was leader but appended nothing.
  if (is_new) {
    log::EpochCache epochs = store_.admission().epochs();
    if (epochs.truncate_from_end(store_.end())) store_.replace_epochs(std::move(epochs));
  }
  events_.on_following(*this);
}

bool Partition::follows(NodeId leader, Epoch epoch) const {
  return online_ && !resigned_ && !leader_.has_value() && !truncating_to_.has_value() && following_.leader == leader &&
         leader_epoch_ == epoch;
}

FetchPosition Partition::fetch_position(Offset end) const {
  FetchPosition place{.offset = end, .log_start = store_.start()};
  if (end > store_.start() && !HW_PLANTED("fetch_without_epoch"))
    place.last_epoch = store_.admission().epochs().epoch_at(end - 1).value_or(no_epoch);
  return place;
}

bool Partition::may_fetch() const {
  return log::may_ask_behind(store_.end(), store_.committed_end(), following_.leaders_high_watermark);
}

bool Partition::has_committed_leaders_watermark() const {
  return following_.has_response &&
         std::max(high_watermark_, store_.committed_end()) >= following_.leaders_high_watermark;
}

CopyOutcome Partition::copy(ByteView records, const LeaderResponse& answer) {
  using Kind = CopyOutcome::Kind;
  if (!follows(answer.leader, answer.leader_epoch) || answer.fetched_from != store_.end())
    return {.kind = Kind::outdated};
  if (!store_.ready()) return {.kind = Kind::not_now};
  const log::FollowerPlan plan = store_.admission().plan(records, leader_epoch_);
  // The leader cannot detect divergence in a range it has deleted, because its epoch cache no longer covers it.
  const bool has_nothing_of_leader = store_.start() == store_.end() || store_.end() <= answer.log_start;
  if (plan.reject == log::FollowerReject::below_log_end && has_nothing_of_leader)
    return {.kind = Kind::begins_before, .first = plan.first_offset};
  if (plan.reject.has_value()) return {.kind = Kind::corrupt};
  ByteView batches = records.first(plan.bytes);
  DiskBudget* const budget = store_.disk().budget;
  // A follower without space still takes the leader's log start offset, which may free some.
  const bool is_refused = budget != nullptr && lacks_space_to_copy(*budget, identity_.topic, batches);
  if (is_refused) {
    batches = {};
    following_.refused_at = store_.end();
    following_.must_back_off = true;
  }
  if (budget != nullptr && !batches.empty()) budget->charge(batches.size());
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    const log::BatchFacts facts = log::facts_of(*batch);
    store_.append(batch->bytes, facts);
    appended_bytes_ += batch->bytes.size();
    above_watermark_.push_back({facts.last_offset + 1, appended_bytes_});
    if (end_check_ != EndCheck::done && facts.leader_epoch == leader_epoch_) trust_end();
  }
  following_.has_response = true;
  following_.leaders_high_watermark = std::max(following_.leaders_high_watermark, answer.high_watermark);
  following_.leaders_log_start = std::max(following_.leaders_log_start, answer.log_start);
  note_copied();
  return {.kind = is_refused ? Kind::not_now : Kind::copied, .bytes = batches.size()};
}

// Adopts the leader's high watermark and log start, up to the locally committed end.
void Partition::note_copied() {
  const Offset high_watermark = std::min(following_.leaders_high_watermark, store_.committed_end());
  if (high_watermark > high_watermark_) note_watermark(high_watermark);
  if (start_to_follow().has_value() && !following_.start_moves) events_.on_leader_log_start(*this);
  notify_waiters();
}

std::optional<Offset> Partition::start_to_follow() const {
  const Offset start = following_.leaders_log_start;
  if (leader_.has_value() || truncating_to_.has_value() || start <= store_.start() || start > high_watermark_)
    return std::nullopt;
  return start;
}

std::optional<Offset> Partition::begin_following_start() {
  const auto start = start_to_follow();
  following_.start_moves = start.has_value();
  return start;
}

void Partition::end_following_start(Offset start) {
  following_.start_moves = false;
  if (online_ && start <= high_watermark_) advance_start(start, "leader offset increment");
  // The leader's may have moved again.
  if (online_ && start != no_offset && start_to_follow() > start) events_.on_leader_log_start(*this);
  notify_waiters();
}

void Partition::begin_at(Offset start) {
  if (!HW_PLANTED("restart_keeps_watermark")) high_watermark_ = start;
  above_watermark_.clear();
}

io::Future<io::Done> Partition::committed(Offset end) {
  if (following_.leader == no_node || !online_ || store_.disk().is_stalled || may_acknowledge(end))
    return io::Future<io::Done>::ready({});
  auto [promise, future] = reactor_.make_future<io::Done>();
  following_.waiters.push_back({end, std::move(promise)});
  return std::move(future);
}

void Partition::watch_commit(const std::shared_ptr<CommitWatch>& watch) {
  following_.watch = watch;
  following_.watched_end = store_.committed_end();
}

bool Partition::may_acknowledge(Offset end) const {
  return end == no_offset ? !following_.start_moves : store_.committed_end() >= std::min(end, store_.end());
}

// Also releases waiters when the log was truncated or the replica stopped following.
void Partition::notify_waiters() {
  const bool waits = following_.leader != no_node && online_ && !resigned_ && !store_.disk().is_stalled;
  std::erase_if(following_.waiters, [&](Following::Waiter& waiter) {
    if (waits && !may_acknowledge(waiter.end)) return false;
    waiter.promise.complete({});
    return true;
  });
  if (following_.watch == nullptr) return;
  const Offset committed = store_.committed_end();
  if (waits && !following_.must_back_off && committed == following_.watched_end && committed < store_.end()) return;
  const std::shared_ptr<CommitWatch> watch = std::exchange(following_.watch, nullptr);
  watch->changed.push_back(identity_.id);
  if (watch->waker.pending()) watch->waker.complete({});
}

}  // namespace highwater::engine
