// Which partitions a consumer reads: its subscription or assignment, and its membership in the group.
#include <utility>

#include "client/consumer/consumer.h"

namespace highwater::client {

void Consumer::subscribe(TopicSelection selection) {
  // Looking up a matching topic must not bring it back after its deletion.
  if (selection.pattern) cluster_->set_auto_create(ClusterOptions::Creation::forbidden);
  subscription_ = std::make_unique<io::TaskGroup>(reactor_->ready());
  if (options_.group) {
    GroupOptions group = *options_.group;
    group.topics = selection.topics;
    member_ = make_group_member(*cluster_, std::move(group));
    polled_at_ = now();
    subscription_->spawn(membership_loop());
  }
  select(selection.topics);
  subscription_->spawn(topic_loop(std::move(selection)));
}

void Consumer::assign(const GroupPartitions& partitions) {
  add_partitions(partitions);
  if (subscription_ != nullptr || partitions.empty()) return;
  subscription_ = std::make_unique<io::TaskGroup>(reactor_->ready());
  subscription_->spawn(topic_loop({}));
}

io::Task<ConsumerResult<void>> Consumer::unsubscribe() {
  if (commits_ != nullptr) (void)co_await commit(OffsetsToCommit());
  subscription_.reset();
  cluster_->set_auto_create(auto_create_);
  // Queued commits would otherwise go out without a member id, and no coordinator would fence them.
  if (commits_ != nullptr) commits_->fail_pending(ClientError::of(api::ErrorCode::unknown_member_id));
  remove_partitions(buffer_.assignment());
  selected_.clear();
  topics_.clear();
  released_.clear();
  old_ends_.clear();
  notices_.clear();
  deciding_.reset();
  rebalances_.clear();
  unacknowledged_.reset();
  errors_.clear();
  fatal_error_.reset();
  transient_errors_.clear();
  last_identity_ = {};
  publish();
  const std::unique_ptr<GroupMember> member = std::move(member_);
  if (member == nullptr) co_return ConsumerResult<void>{};
  if (std::exchange(is_stepping_, false)) member->coordinator().forget();  // a pending join would block the connection
  const ClientResult<void> left = co_await member->leave();
  // An expired member has left already.
  if (!left && !left.error().is(api::ErrorCode::unknown_member_id))
    co_return std::unexpected(ConsumerError::of(left.error(), "Leaving the group"));
  co_return ConsumerResult<void>{};
}

io::Task<ConsumerResult<void>> Consumer::close() {
  const ConsumerResult<void> saved = co_await auto_commit();
  const ConsumerResult<void> left = co_await unsubscribe();
  co_return saved ? left : saved;
}

void Consumer::request_rebalance() {
  if (member_ != nullptr) member_->subscribe(member_->options().topics);
  changed_.notify();
}

io::Task<void> Consumer::membership_loop() {
  while (member_->options().topics.empty()) co_await changed_.wait();
  for (Duration delay;;) {
    while (now() < member_->next_step() + delay) co_await changed_.wait(member_->next_step() + delay);
    const bool was_idle = is_idle_ && polls_ == polls_seen_;
    last_identity_ = identity();
    if (!is_polled_in_time()) co_await leave_until_polled();
    is_stepping_ = true;
    GroupChange change = co_await member_->step();
    is_stepping_ = false;
    const bool is_stable = change.added.empty() && change.revoked.empty() && change.lost.empty() &&
                           !change.must_rejoin && !change.error && member_->next_step() > now();
    delay = was_idle && is_stable ? options_.idle_heartbeat_delay : Duration{};
    queue_rebalance(ConsumerEvent::Kind::lost, std::move(change.lost));
    queue_rebalance(ConsumerEvent::Kind::revoked, change.revoked);
    queue_rebalance(ConsumerEvent::Kind::assigned, std::move(change.added));
    transient_errors_.erase(Activity::membership);
    if (change.error) {
      if (change.error->action == ErrorAction::fatal) fatal_error_ = change.error->error;
      report(Activity::membership, change.error->action, change.error->error);
    }
    publish();
    if (fatal_error_) co_return;
    co_await wait_for_application();
    // Its last asynchronous commits have to arrive before the partitions are released.
    if (!change.revoked.empty()) (void)co_await commit(OffsetsToCommit());
  }
}

void Consumer::queue_rebalance(ConsumerEvent::Kind kind, GroupPartitions partitions) {
  if (partitions.empty()) return;
  rebalances_.push_back({.kind = kind, .partitions = std::move(partitions)});
  publish();
}

// The next step releases revoked partitions, so the application must have finished with them.
io::Task<void> Consumer::wait_for_application() {
  const Duration interval = member_->options().heartbeat_interval;
  for (Instant next_heartbeat = now() + interval; !rebalances_.empty() || unacknowledged_;) {
    co_await changed_.wait(next_heartbeat);
    if (!is_polled_in_time()) {
      co_await leave_until_polled();
    } else if (now() >= next_heartbeat) {
      co_await member_->keep_alive();
      next_heartbeat = now() + interval;
    }
  }
}

// The application is stuck, so other members get its partitions.
io::Task<void> Consumer::leave_until_polled() {
  last_identity_ = identity();
  rebalances_.clear();
  queue_rebalance(ConsumerEvent::Kind::lost, buffer_.assignment());
  publish();
  (void)co_await member_->leave();  // if this fails, the session expires
  while (!is_polled_in_time() || !rebalances_.empty() || unacknowledged_)
    co_await changed_.wait(now() + member_->options().heartbeat_interval);
}

bool Consumer::is_polled_in_time() {
  const bool is_idle = is_idle_;
  const std::uint64_t polls = polls_;
  if (std::exchange(polls_seen_, polls) != polls || polls % 2 == 1 || is_idle) polled_at_ = now();
  return now() <= polled_at_ + member_->options().rebalance_timeout;
}

MemberIdentity Consumer::identity() const {
  return member_ != nullptr && member_->identity().generation > 0 ? member_->identity() : last_identity_;
}

}  // namespace highwater::client
