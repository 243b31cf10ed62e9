// Watches the metadata that the nodes of one cluster hold, for the checkers `failover`, `steady` and
// `same_leaders`.
#pragma once

#include <memory>
#include <vector>

#include "checkers/history.h"
#include "common/machines/metadata/image.h"
#include "world/node_host.h"

namespace highwater::sim {

class LeaderWatch {
 public:
  using Nodes = std::vector<std::unique_ptr<NodeHost>>;
  // All three must outlive this.
  LeaderWatch(io::sim::World& world, const Nodes& nodes, History& history)
      : world_(&world), nodes_(&nodes), history_(&history) {}

  // `failover`: the node is paused or isolated from now on, for `lasts`. No other fault may overlap.
  void expect_failover(NodeHost& silent, Duration lasts);
  // From the moment that all nodes serve until `end`, no partition changes its leader and nobody is fenced. With
  // `steady`, the active controller stays too, and nobody leaves an ISR.
  void expect_no_change(Checker checker, Instant end);

 private:
  bool all_serve() const;
  void check_replaced(const NodeHost& silent);
  void compare(Checker checker, const metadata::MetadataImage& before, const metadata::MetadataImage& after);

  io::sim::World* world_;
  const Nodes* nodes_;
  History* history_;
  metadata::ImageHandle last_image_;
  Epoch quorum_epoch_ = no_epoch;
};

}  // namespace highwater::sim
