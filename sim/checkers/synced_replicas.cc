#include "checkers/synced_replicas.h"

#include <fmt/core.h>

#include <optional>
#include <string>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/node/components.h"
#include "broker/node/node.h"

namespace highwater::sim {

namespace {

constexpr Duration sync_check_interval = Duration::from_ms(20);

std::vector<const engine::Partition*> open_replicas(const std::vector<std::unique_ptr<NodeHost>>& nodes) {
  std::vector<const engine::Partition*> replicas;
  for (const auto& host : nodes) {
    if (!host->serving() || host->process() == nullptr) continue;
    for (const node::CoreComponents& core : host->node()->components().cores) {
      if (core.replicas == nullptr) continue;
      for (const auto& [id, hosted] : core.replicas->hosted().all())
        if (hosted.is_online()) replicas.push_back(hosted.partition.get());
    }
  }
  return replicas;
}

std::optional<std::string> find_unsynced(const std::vector<const engine::Partition*>& replicas) {
  for (const engine::Partition* const leader : replicas) {
    if (!leader->leads()) continue;
    for (const engine::Partition* const copy : replicas) {
      const engine::Partition::Identity& identity = copy->identity();
      if (identity.id != leader->identity().id || !leader->leader()->in_sync().has(identity.self)) continue;
      if (copy->store().durable_end() >= leader->high_watermark()) continue;
      return fmt::format("{}-{} has the high watermark {} on broker {}, but in-sync broker {} has synced only up to {}",
                         identity.topic, identity.id.index, leader->high_watermark(), leader->identity().self,
                         identity.self, copy->store().durable_end());
    }
  }
  return std::nullopt;
}

}  // namespace

void expect_synced_replicas(io::sim::World& world, const std::vector<std::unique_ptr<NodeHost>>& nodes,
                            History& history, Instant end) {
  if (const auto wrong = find_unsynced(open_replicas(nodes))) {
    history.violation(Checker::synced, fmt::format("at {} ms {}", (world.now() - Instant{}).ms(), *wrong));
  } else if (world.now() < end) {
    world.at(world.now() + sync_check_interval,
             [&world, &nodes, &history, end] { expect_synced_replicas(world, nodes, history, end); });
  }
}

}  // namespace highwater::sim
