// Replication throttles for reassignments (KIP-73), as edits of Kafka's own configuration keys. Each edit leaves a mark
// in the brokers' default configuration, so that whoever comes later can remove exactly what was added. The facts are
// in the marks' names, because DescribeConfigs hides the values of unknown keys. See docs/dev/formats/metadata-log.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/machines/balance/planner.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::balance {

inline constexpr std::int64_t default_throttle = 50 << 20;  // bytes per second and broker
inline constexpr std::string_view leader_rate_key = "leader.replication.throttled.rate";
inline constexpr std::string_view follower_rate_key = "follower.replication.throttled.rate";
inline constexpr std::string_view leader_replicas_key = "leader.replication.throttled.replicas";
inline constexpr std::string_view follower_replicas_key = "follower.replication.throttled.replicas";
inline constexpr std::string_view mark_prefix = "highwater.throttled.";

using Configs = std::map<std::string, std::string, std::less<>>;

struct ConfigEdits {
  using Edits = std::map<std::string, std::optional<std::string>>;  // no value deletes the key
  Edits cluster;
  std::map<std::string, Edits> topics;
};

// The dynamic configuration: the brokers' default, and that of the topics that move or are marked.
struct ThrottleConfigs {
  Configs cluster;
  std::map<std::string, Configs> topics;

  void apply(const ConfigEdits& edits);
};

// The value of a mark.
enum class Owner : std::uint8_t { automatic, manual };

// Kafka's throttle also counts what is written to the moving partitions meanwhile; a move slower than that never ends.
std::int64_t rate_with_writes(std::int64_t bytes_per_second, std::span<const Move> moves);

// Sets the default rates, except one that somebody else has set.
ConfigEdits rate_edits(const ThrottleConfigs& configs, std::int64_t bytes_per_second, Owner owner);
// Adds to the topics' lists. Entries and a default rate that somebody else has set stay, also after the release.
ConfigEdits throttle_edits(const ThrottleConfigs& configs, std::span<const Move> moves, std::int64_t bytes_per_second,
                           Owner owner);
// Removes all marks and what they stand for.
ConfigEdits release_edits(const ThrottleConfigs& configs);
// A mark without a throttle, which keeps automatic balancing from starting its next batch.
ConfigEdits claim_edits();

Configs marks_in(const Configs& cluster, std::optional<Owner> owner = std::nullopt);
std::set<PartitionName> marked_partitions(const Configs& cluster, std::optional<Owner> owner = std::nullopt);

// In the order in which to send them: a mark is set before what it stands for, and deleted after it.
std::vector<messages::IncrementalAlterConfigsRequest> config_requests(const ConfigEdits& edits);

}  // namespace highwater::balance
