// Plans where replicas and leaders should be. Pure and deterministic. The goals, of which none undoes an earlier one:
//   1. leaving brokers are empty, offline replicas that are given up are replaced, and the replicas of a partition are
//      in as many racks as possible;
//   2. no disk is fuller than the limit, and brokers hold equal bytes;
//   3. brokers hold equally many replicas, and none more than its share of a topic;
//   4. brokers lead equally many partitions, in all and of each topic;
//   5. traffic is even. It decides which replicas move and which lead, but causes no copy by itself.
// Brokers that differ by at most a tenth count as equal; once they differ by more, the plan brings them much closer.
// So a cluster that grows evenly stays as it is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/machines/balance/cluster.h"

namespace highwater::balance {

inline constexpr std::size_t brokers_max = 2'000;
inline constexpr std::size_t partitions_max = 4'000'000;
inline constexpr std::int32_t default_disk_percent_max = 90;

struct Move {
  PartitionName partition;
  Replicas from;
  Replicas to;
  std::int64_t bytes = 0;  // of one replica
  double traffic = 0;

  Replicas added() const;
  std::int64_t bytes_to_copy() const { return bytes * static_cast<std::int64_t>(added().size()); }
};

struct Load {
  std::int64_t bytes = 0;
  std::int64_t replicas = 0;
  std::int64_t leaders = 0;
  double traffic = 0;  // of all its replicas
  double leader_traffic = 0;
};

struct BrokerPlan {
  Broker broker;
  Load before;
  Load after;
};

struct Plan {
  std::vector<BrokerPlan> brokers;       // by id
  std::vector<Move> moves;               // replacements first, those that copy nothing last
  std::vector<PartitionName> elections;  // partitions that stay, and whose preferred leader can take over
  std::string obstacle;                  // why a leaving broker keeps replicas; empty if none does
  std::vector<std::string> notes;        // why the result may be uneven
  std::uint64_t steps = 0;               // replicas and brokers examined, as a measure of the cost
  std::int32_t disk_percent_max = default_disk_percent_max;

  bool is_empty() const { return moves.empty() && elections.empty(); }
  std::int64_t bytes_to_copy() const;
};

// Fails only above the maxima. Disks are filled to at most `disk_percent_max`.
Result<Plan> make_plan(const Cluster& cluster, std::int32_t disk_percent_max = default_disk_percent_max);

// Removes from `moves` and returns those that are to run together: at most 500, and for each destination at most 32
// replicas and about two minutes of copying, and no more bytes than its certain_room() in `rooms`. Empty only if no
// move has room.
std::vector<Move> take_batch(std::vector<Move>& moves, std::int64_t bytes_per_second,
                             const std::map<NodeId, std::int64_t>& rooms);

// "1.5 GiB"
std::string bytes_text(std::int64_t bytes);

}  // namespace highwater::balance
