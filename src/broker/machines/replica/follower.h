// What a leader knows of one follower, from its fetches alone. Kafka: Replica, ReplicaState.
#pragma once

#include <optional>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::replica {

// What a follower's fetch tells of its log.
struct FollowerFetch {
  NodeId follower = no_node;
  BrokerEpoch broker_epoch = -1;  // names the life of that broker (KIP-903); -1 before Fetch v15
  Offset next_wanted = 0;         // everything below is committed in its log; nothing else counts
  Offset log_start = no_offset;
  Instant at;                       // when the request came
  Offset ahead_offset = no_offset;  // where it reads, if it has records above `next_wanted` that are not synced yet

  bool operator==(const FollowerFetch&) const = default;
};

// What the last answer to a follower said of the leader's log.
struct Told {
  Offset high_watermark = 0;
  Offset log_start = 0;
};

class Follower {
 public:
  // Whoever is in sync when a leader begins counts as caught up at that moment.
  Follower(NodeId id, std::optional<Instant> caught_up_at) : id_(id), caught_up_at_(caught_up_at) {}

  // `leader_end`: what the leader had to give when the fetch came.
  void on_fetch(const FollowerFetch& fetch, Offset leader_end);
  // Its fetches until `at` asked for `leader_end` again and were not reported one by one.
  void on_repeated_fetch(Offset leader_end, Instant at);
  void on_told(Told told) { told_ = told; }
  // Its broker does not ask any more, though it has its answers (Pulse). The next fetch ends that.
  void fall_silent() { silent_ = true; }
  // It is not in sync any more: until it has everything again, it counts as one that never had.
  void fall_behind() {
    caught_up_at_.reset();
    unconfirmed_.reset();
    has_left_ = true;
  }

  NodeId id() const { return id_; }
  const std::optional<FollowerFetch>& last_fetch() const { return last_; }
  // How far its log is committed; 0 before the first fetch: it may lack everything.
  Offset end() const { return last_.has_value() ? last_->next_wanted : 0; }
  // Its last fetch asked for `offset`, and it has not left the in-sync set since.
  bool is_at(Offset offset) const { return last_.has_value() && !has_left_ && last_->next_wanted == offset; }
  bool is_silent() const { return silent_; }
  // It had everything that there was at some moment within `lag_max`.
  bool is_caught_up(Offset leader_end, Instant now, Duration lag_max) const;
  // Whoever just began was told nothing.
  const Told& told() const { return told_; }
  std::optional<Instant> caught_up_at() const { return caught_up_at_; }

 private:
  // The leader's log ended there at that time.
  struct Mark {
    Offset end = 0;
    Instant at;
  };
  std::optional<Mark> mark_reached_by(Offset offset, Mark present) const;

  NodeId id_;
  std::optional<FollowerFetch> last_;
  Offset leader_end_then_ = no_offset;  // when `last_` came
  Told told_;
  std::optional<Instant> caught_up_at_;
  std::optional<Mark> unconfirmed_;  // the oldest one that it has fetched, but not synced
  bool silent_ = false;
  bool has_left_ = false;  // since `last_`, which therefore shows nothing about the present
};

}  // namespace highwater::replica
