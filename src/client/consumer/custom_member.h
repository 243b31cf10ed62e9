// A member of a classic group with a protocol type of its own, as a Connect worker is. Joins and sends heartbeats in
// the background. The cluster and the protocol must outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "client/consumer/classic_membership.h"
#include "client/consumer/notifier.h"

namespace highwater::client {

struct MembershipEvent {
  enum class Kind : std::uint8_t {
    none,
    assigned,     // a rebalance completed
    rebalancing,  // the member rejoins with the next poll()
    lost,         // the session has expired, or may have; others may hold the assignment already
  };
  Kind kind = Kind::none;
  Generation generation;  // the latest one
};

class CustomMember {
 public:
  CustomMember(Cluster& cluster, GroupOptions options, GroupProtocol& protocol);

  // The first call joins. Retriable errors are retried silently; a fatal error is returned by every call.
  io::Task<ConsumerResult<MembershipEvent>> poll(Instant deadline);
  // Ends a waiting poll(), or else the next one.
  void wake();
  void request_rebalance();
  // Calls `ready` now, and after a poll() without an event as soon as another one has something to do.
  void on_ready(std::function<void()> ready);
  // Final.
  io::Task<ConsumerResult<void>> leave();

 private:
  io::Task<void> run();
  io::Task<GroupResult<void>> join();
  io::Task<GroupResult<void>> heartbeat();
  MembershipEvent::Kind take_event();
  bool is_outside() const { return identity_.generation < 0 || reactor_->now() >= session_end_; }
  bool needs_poll() const;
  void expect_ready();
  io::Task<void> signal_ready();

  io::Reactor* reactor_;
  GroupOptions options_;
  GroupProtocol* protocol_;
  Coordinator coordinator_;
  MemberIdentity identity_;
  ClassicMembership membership_;
  Generation generation_;
  bool is_new_ = false;            // generation_ has not been reported
  bool holds_assignment_ = false;  // as far as the application knows
  // The application must hear of a rebalance, and poll again, before the member joins.
  enum class State : std::uint8_t {
    stable,
    rebalance_due,
    rebalance_reported,
    joining
  } state_ = State::rebalance_reported;
  bool rebalance_requested_ = false;
  bool is_expelled_ = false;
  bool woken_ = false;
  std::function<void()> ready_;
  bool expects_ready_ = false;  // signal_ready() is running
  Instant session_end_ = Instant::never();
  std::optional<GroupError> error_;
  Notifier changed_;
  std::unique_ptr<io::TaskGroup> task_;  // last: its frame uses all of the above
};

}  // namespace highwater::client
