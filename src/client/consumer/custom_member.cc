#include "client/consumer/custom_member.h"

#include <algorithm>
#include <utility>

namespace highwater::client {

CustomMember::CustomMember(Cluster& cluster, GroupOptions options, GroupProtocol& protocol)
    : reactor_(&cluster.reactor()),
      options_(std::move(options)),
      protocol_(&protocol),
      coordinator_(cluster, CoordinatedKey::group, options_.group),
      identity_{.instance_id = options_.instance_id},
      membership_(coordinator_, options_, identity_),
      changed_(*reactor_),
      task_(std::make_unique<io::TaskGroup>(reactor_->ready())) {
  task_->spawn(run());
}

io::Task<void> CustomMember::run() {
  for (Instant next_heartbeat;;) {
    GroupResult<void> result;
    if (state_ == State::joining) {
      result = co_await join();
    } else if (identity_.generation >= 0 && reactor_->now() >= next_heartbeat) {
      result = co_await heartbeat();
    } else {
      const Instant deadline = identity_.generation >= 0 ? next_heartbeat : Instant::never();
      co_await changed_.wait(deadline);
      continue;
    }
    changed_.notify();
    if (!result && identity_.generation < 0) is_expelled_ = true;
    if (result || result.error().action == ErrorAction::rejoin) {
      if (!result && state_ == State::stable) state_ = State::rebalance_due;
      next_heartbeat = reactor_->now() + options_.heartbeat_interval;
      continue;
    }
    if (!is_retriable(result.error().action)) error_ = result.error();
    if (result.error().action == ErrorAction::fatal) co_return;
    co_await reactor_->sleep_until(reactor_->now() + options_.backoff);
  }
}

io::Task<GroupResult<void>> CustomMember::join() {
  rebalance_requested_ = false;
  // A session does not expire while the coordinator holds the member's join.
  const Instant session_end = std::exchange(session_end_, session_end_ + options_.rebalance_timeout);
  GroupResult<Generation> joined = co_await membership_.join(*protocol_);
  const bool has_response = joined || joined.error().action == ErrorAction::rejoin;
  session_end_ = has_response ? reactor_->now() + options_.session_timeout : session_end;
  if (!joined) co_return std::unexpected(joined.error());
  generation_ = std::move(*joined);
  is_new_ = true;
  state_ = State::stable;
  co_return GroupResult<void>{};
}

io::Task<GroupResult<void>> CustomMember::heartbeat() {
  const Instant sent = reactor_->now();
  GroupResult<void> result = co_await membership_.heartbeat();
  if (result || result.error().action == ErrorAction::rejoin) session_end_ = sent + options_.session_timeout;
  co_return result;
}

MembershipEvent::Kind CustomMember::take_event() {
  using Kind = MembershipEvent::Kind;
  if (state_ == State::stable && (rebalance_requested_ || is_outside())) state_ = State::rebalance_due;
  if ((std::exchange(is_expelled_, false) || is_outside()) && std::exchange(holds_assignment_, false))
    return Kind::lost;
  if (std::exchange(is_new_, false) && !is_outside()) {
    holds_assignment_ = true;
    return Kind::assigned;
  }
  if (state_ == State::rebalance_due && holds_assignment_) {
    state_ = State::rebalance_reported;
    return Kind::rebalancing;
  }
  if (state_ == State::rebalance_due || state_ == State::rebalance_reported) {
    state_ = State::joining;
    changed_.notify();
  }
  return Kind::none;
}

io::Task<ConsumerResult<MembershipEvent>> CustomMember::poll(Instant deadline) {
  for (;;) {
    const MembershipEvent::Kind kind = take_event();
    if (kind != MembershipEvent::Kind::none) co_return MembershipEvent{kind, generation_};
    if (error_) {
      ConsumerError error = error_->error;
      if (error_->action != ErrorAction::fatal) {
        error_.reset();
        expect_ready();
      }
      co_return std::unexpected(std::move(error));
    }
    if (std::exchange(woken_, false) || reactor_->now() >= deadline) {
      expect_ready();
      co_return MembershipEvent{kind, generation_};
    }
    const Instant until = holds_assignment_ ? std::min(deadline, session_end_) : deadline;
    co_await changed_.wait(until);
  }
}

void CustomMember::on_ready(std::function<void()> ready) {
  ready_ = std::move(ready);
  if (ready_) ready_();
}

bool CustomMember::needs_poll() const {
  if (error_ || is_new_ || (holds_assignment_ && (is_expelled_ || is_outside()))) return true;
  return state_ == State::stable ? rebalance_requested_ || is_outside() : state_ != State::joining;
}

void CustomMember::expect_ready() {
  if (ready_ && task_ != nullptr && !std::exchange(expects_ready_, true)) task_->spawn(signal_ready());
}

io::Task<void> CustomMember::signal_ready() {
  while (!needs_poll()) {
    const Instant until = holds_assignment_ ? session_end_ : Instant::never();
    co_await changed_.wait(until);
  }
  expects_ready_ = false;
  if (ready_) ready_();
}

void CustomMember::wake() {
  woken_ = true;
  changed_.notify();
}

void CustomMember::request_rebalance() {
  rebalance_requested_ = true;
  changed_.notify();
}

io::Task<ConsumerResult<void>> CustomMember::leave() {
  task_.reset();
  coordinator_.forget();  // a pending join would block the connection
  const ClientResult<void> left = co_await membership_.leave();
  // An expired member has left already.
  if (!left && !left.error().is(api::ErrorCode::unknown_member_id))
    co_return std::unexpected(ConsumerError::of(left.error(), "Leaving the group"));
  co_return ConsumerResult<void>{};
}

}  // namespace highwater::client
