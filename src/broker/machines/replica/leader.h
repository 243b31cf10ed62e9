// Decides how far a led partition is committed, and who may be answered. One per led partition, on the
// partition's core; pure. Offsets are log ends: "one past the last record".
//
//   local written ─┐
//   local durable ─┼─► high watermark = min over the in-sync replicas ─► tickets below it are answered, in order
//   follower ends ─┤
//                  └─► who joins and who leaves the in-sync set: a wish for the controller, which decides
//
// What counts of the leader itself is its committed end: the durable end in fsync durability, the written one in
// page-cache durability. The watermark never moves back and does not move at all while there are fewer in-sync
// replicas than min.insync.replicas (KIP-966). It also waits for followers that are about to join, for else they would
// never reach it. Rules of Partition.maybeIncrementLeaderHW, checkEnoughReplicasReachOffset, maybeExpandIsr and
// maybeShrinkIsr.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/machines/replica/brokers.h"
#include "broker/machines/replica/follower.h"
#include "broker/machines/replica/in_sync.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/invariants.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/vector_queue.h"

namespace highwater::replica {

using TicketId = std::uint64_t;

// What an append waits for.
enum class Need : std::uint8_t {
  local,    // acks=1: the leader's committed end, or the high watermark while local acks are withheld
  in_sync,  // acks=all: the high watermark
};

enum class LocalAcks : std::uint8_t { allowed, withheld };

enum class Answer : std::uint8_t {
  acknowledged,
  too_few_in_sync,  // the offset is reached, but the in-sync set shrank below the minimum meanwhile (error 20)
  taken_back,       // its records are not in the log any more
};

struct Answered {
  TicketId ticket = 0;
  Answer answer = Answer::acknowledged;

  bool operator==(const Answered&) const = default;
};

// The high watermark of a log that ends at `end`: an unclean election takes back what was committed, and with it the
// watermark, which moves back in no other way.
constexpr Offset watermark_in(Offset high_watermark, Offset end) { return std::min(high_watermark, end); }

// How far the leader's own log goes.
struct Ends {
  Offset readable = 0;   // followers may fetch it
  Offset committed = 0;  // what the watermark counts of the leader itself
};

// What the metadata says of the partition.
struct Members {
  std::int32_t partition_epoch = -1;
  std::vector<NodeId> replicas;
  std::vector<NodeId> in_sync;
};

class Leader {
 public:
  struct Start {
    NodeId self = no_node;
    Members members;
    std::int32_t min_in_sync = 1;  // min.insync.replicas
    Offset high_watermark = 0;     // what this replica knew before it led
    Ends ends;
    Offset epoch_start = 0;  // its log end when it began to lead
    Instant now;
    Duration lag_max = Duration::from_seconds(30);  // replica.lag.time.max.ms
  };
  // The table outlives the leader. It is looked at with each event; its changes are no event of their own.
  Leader(Start start, const Brokers& brokers);

  struct Output {
    std::optional<Offset> high_watermark;  // only when it moved
    std::vector<Answered> answers;         // by offset, equal ones in the order of wait()
    std::optional<InSyncWish> wish;        // to be put to the controller; the answer goes to on_in_sync_answer()
  };

  // Both ends only rise while the epoch lasts.
  void on_local_ends(Ends ends, Instant now);
  // A follower's log may have become shorter: what it asks for now counts, not the most it ever had. Fetches of others
  // than followers, and of a former life of a broker, are ignored (Replica.updateFetchStateOrThrow).
  void on_follower_fetch(const FollowerFetch& fetch);
  // Whether further fetches from `offset` would change nothing but the time of the last one, until another event.
  bool is_idle(NodeId follower, Offset offset, Instant now) const;
  // Stands for such fetches, the last of which came at `at`. Call it before the log grows.
  void on_repeated_fetch(NodeId follower, Offset offset, Instant at);
  // Its fetch was answered so.
  void on_told(NodeId follower, Told told);
  // That broker has its answers and does not ask again: from now on nobody waits for it longer than needed.
  void on_silence(NodeId follower, Instant now);
  // The log ends at `end` again: tickets above it are answered as taken back.
  void on_taken_back(Offset end);
  // Within its epoch replicas may come, go, and change in being in sync. Older metadata than the present one is
  // ignored.
  void on_members(const Members& members, Instant now);
  // The next epoch of the same leader. Tickets keep waiting; only fetches of the new epoch count.
  void on_next_epoch(const Members& members, Offset epoch_start, Instant now);
  void on_in_sync_answer(const InSyncAnswer& answer, Instant now);
  void on_min_in_sync(std::int32_t min_in_sync, Instant now);
  // Now and then: a follower may have lagged for too long.
  void tick(Instant now);

  // Allowed at first. A leader that may be replaced early must not acknowledge what only it has.
  void set_local_acks(LocalAcks acks);
  // The ticket is answered when everything below `end` is where `need` wants it.
  void wait(TicketId ticket, Offset end, Need need);
  // It will not be answered any more (its deadline passed, its append was taken back).
  void forget(TicketId ticket);

  Output take_output();

  Offset high_watermark() const { return high_watermark_; }
  Offset epoch_start() const { return epoch_start_; }
  Offset committed_end() const { return ends_.committed; }
  // Latest and by-time lookups are refused until then (KIP-207).
  bool watermark_is_ours() const { return high_watermark_ >= epoch_start_; }
  const InSync& in_sync() const { return in_sync_; }
  // Whether acks=all may be appended at all.
  bool enough_in_sync() const { return static_cast<std::int32_t>(in_sync_.size()) >= effective_minimum(); }
  // Null when the node holds no other replica of the partition; only such may read what is not committed.
  const Follower* find_follower(NodeId node) const;
  // Whether the watermark or the start of the log moved since that follower was told. The sooner it knows, the more its
  // own readers see, and the more it has to show when it leads.
  bool owes_news(NodeId follower, Offset log_start) const;
  // The start of the log that begins first, of this one and those on live brokers; -1: not every one is known.
  Offset lowest_start(Offset log_start) const;
  const std::vector<Follower>& followers() const { return followers_; }
  // Whether a later life of that broker is known.
  bool is_outdated(NodeId follower, BrokerEpoch broker_epoch) const;
  std::size_t waiting() const { return local_.size() + committed_.size(); }

  // For EventCheck (leader_invariants.cc). The invariants are stated beside the fields.
  struct Before {
    Offset high_watermark = 0;
    bool had_joining = false;
  };
  Before before_event() const { return {high_watermark_, !in_sync_.joining().empty()}; }
  Violation find_violation(const Before& before) const;

 private:
  std::int32_t effective_minimum() const;
  // By offset, equal ones in the order of wait(). Appends come in the order of their offsets, so that almost all are
  // put at the end.
  struct Waiting {
    Offset end;
    TicketId ticket;
  };
  using Queue = VectorQueue<Waiting>;

  // Whoever left the in-sync set meanwhile is not waited for a second time.
  void note_leaving(const std::vector<NodeId>& in_sync_before);
  void set_replicas(const std::vector<NodeId>& replicas, Instant now);
  void advance(Instant now);
  void answer_local();
  void answer_committed();
  static void put(Queue& waiting, Waiting one);
  void answer(Queue& waiting, Offset reached, Answer with);
  bool may_join(const Follower& follower) const;
  bool holds_back(const Follower& follower, Instant now) const;
  // leader_in_sync.cc
  void consider_joining(Instant now);
  void consider_leaving(Instant now);
  std::vector<NodeId> lagging(Instant now) const;
  std::vector<NodeId> silent() const;
  void propose(const std::vector<NodeId>& joining, const std::vector<NodeId>& leaving);

  const Brokers& brokers_;
  NodeId self_;
  Duration lag_max_;
  // Invariant: a follower is proposed only if it has all records below `high_watermark_` and `epoch_start_`.
  InSync in_sync_;
  std::vector<Follower> followers_;  // in the order of the replicas. Invariant: `self_` is not among them.
  std::int32_t min_in_sync_;
  // Invariant: it never falls. It rises only while enough replicas are in sync, and only to what this log has committed
  // and every follower has that is in sync or proposed. Each rise is in `output_`.
  Offset high_watermark_;
  Ends ends_;
  Offset epoch_start_;
  LocalAcks local_acks_ = LocalAcks::allowed;
  // Invariant: both are sorted, and hold no ticket that could be answered.
  Queue local_;
  Queue committed_;
  Output output_;
};

}  // namespace highwater::replica
