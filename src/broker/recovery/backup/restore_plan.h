// How far a restored node may trust its files. Pure.
#pragma once

#include <cstdint>

namespace highwater::node::backup {

struct RestoredNode {
  bool is_controller = false;
  bool has_other_voters = false;   // in the backup's metadata or in the configuration
  bool has_other_brokers = false;  // in the backup's metadata
  bool is_whole_cluster = false;   // the operator restores every node
};

struct RestorePlan {
  enum class Metadata : std::uint8_t {
    keep,
    // Clients and remote storage may know later leader epochs and producer ids, so these are not used again.
    raise_numbers,
    // A broker's copy may be newer than those of the controllers, and it would then refuse to follow them.
    fetch,
    // The voter may have voted and acknowledged since, so it gives no vote until it has the leader's log.
    fetch_before_voting,
  };
  Metadata metadata = Metadata::keep;
  bool are_logs_suspect = false;  // other nodes may have later records

  bool operator==(const RestorePlan&) const = default;
};

constexpr RestorePlan plan_restore(const RestoredNode& node) {
  using Metadata = RestorePlan::Metadata;
  const bool is_alone = node.is_controller && !node.has_other_voters && !node.has_other_brokers;
  if (!is_alone && !node.is_whole_cluster)
    return {node.is_controller && node.has_other_voters ? Metadata::fetch_before_voting : Metadata::keep, true};
  if (!node.is_controller) return {Metadata::fetch, false};
  return {node.has_other_voters ? Metadata::keep : Metadata::raise_numbers, false};
}

}  // namespace highwater::node::backup
