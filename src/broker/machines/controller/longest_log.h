// Chooses the leader of a partition that has no sound eligible replica: the one with the longest log. No committed
// record is lost as long as at most one replica has lost any. Kafka: the unclean recovery of KIP-966.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::controller {

// As the result of OffsetForLeaderEpoch: the largest epoch of a log that is not above the requested one, and its end.
struct EpochEnd {
  Epoch epoch = no_epoch;
  Offset end = no_offset;
};
// Requests the epoch of the last record and the log end offset.
inline constexpr Epoch last_epoch = INT32_MAX;

struct Candidate {
  enum class State : std::uint8_t {
    away,         // its broker or directory is offline, and may return with the log
    unanswered,   // it is online and has not responded yet
    answered,     // `ends` has last_epoch
    cannot_tell,  // it is online, but does not support the request or cannot be reached
    without_log,  // its log was refused as damaged, or its broker is unregistered
  };
  // A higher rank left the ISR later.
  enum class Rank : std::uint8_t { other, last_in_sync, last_leader };

  NodeId node = no_node;
  State state = State::away;
  Rank rank = Rank::other;
  bool is_lost = false;                          // it has reported its directory as lost, and is never elected
  bool is_complete = false;                      // it has answered, is not lost, and has every committed record
  bool is_being_added = false;                   // by a reassignment
  Offset committed_end = no_offset;              // of a refused log: committed records reached at least this far
  std::vector<std::pair<Epoch, EpochEnd>> ends;  // by the requested epoch

  const EpochEnd* end_of(Epoch requested) const;
};

// Whether the operator accepts a loss: by unclean.leader.election.enable, or by a request that needs its result now.
enum class UncleanElection : std::uint8_t { disabled, enabled, requested };

// Whether replicas that are away may be left out of the comparison.
enum class Absent : std::uint8_t { awaited, skipped };

struct Choice {
  enum class Kind : std::uint8_t {
    elect,          // `leader`, without waiting for `nodes`
    ask,            // `nodes` for the end of `epoch`
    wait,           // for `nodes` to return
    wait_eligible,  // for one of `nodes`, which are eligible; choose_longest_log() never returns this
    no_sound_log,   // only an unclean election helps; `nodes` have lost records or cannot tell
  };
  Kind kind = Kind::ask;
  NodeId leader = no_node;
  std::vector<NodeId> nodes = {};
  Epoch epoch = last_epoch;
  bool is_lossless = false;  // `leader` is known to have every committed record
};

// `replicas` in the order of the assignment. If two or more have a rank, no other replica left the ISR after them.
Choice choose_longest_log(std::span<const Candidate> replicas, std::int32_t min_insync_replicas,
                          UncleanElection unclean, Absent absent = Absent::awaited);

}  // namespace highwater::controller
