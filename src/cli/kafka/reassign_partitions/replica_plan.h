// Which replicas partitions have or shall have, as kafka-reassign-partitions reads and prints it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "toolkit/framework/refusal.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {

using Replicas = std::vector<NodeId>;  // the preferred leader first
using ReplicaPlan = std::map<PartitionName, Replicas>;

struct ReplicaName {
  NodeId broker = no_node;
  PartitionName partition;

  auto operator<=>(const ReplicaName&) const = default;
  std::string text() const { return partition.text() + "-" + std::to_string(broker); }
};
using Directories = std::map<ReplicaName, std::string>;

struct PlanFile {
  std::vector<std::pair<PartitionName, Replicas>> partitions;  // in the order of the file, perhaps one twice
  Directories directories;                                     // where it does not say "any"

  ReplicaPlan plan() const { return {partitions.begin(), partitions.end()}; }
};
Outcome<PlanFile> parse_plan(std::string_view text, std::string_view path);
// Refuses what cannot be carried out: nothing at all, and what stands there twice.
Outcome<void> check_plan(const PlanFile& file);
std::string plan_json(const ReplicaPlan& plan, const Directories& directories);

// The file of --topics-to-move-json-file.
Outcome<std::vector<std::string>> parse_topics(std::string_view text, std::string_view path);

using Racks = std::map<NodeId, std::optional<std::string>>;  // of brokers
// As new topics are laid out: brokers lead in turn, and followers are in other racks where there are enough.
Outcome<std::vector<Replicas>> spread_replicas(const Racks& racks, std::size_t partitions, std::size_t replicas,
                                               Random& random);

}  // namespace highwater::tools
