// The identity and the ports of a `highwater dev` cluster, from its options and from what an earlier run has stored.
#pragma once

#include <string>
#include <vector>

#include "broker/machines/raft/voters.h"
#include "broker/node/process/dev_files.h"
#include "common/program/launcher/port_reservation.h"

namespace highwater::node {

class DevLayout {
 public:
  // `options` must outlive the layout.
  static Result<DevLayout> create(const DevOptions& options);

  // Nodes are numbered from 1.
  configs::ConfigMap preset(int number) const;
  FirstStart first_start(int number) const;

  // Whether the cluster began with one voter, and now has the nodes for three.
  bool needs_growth() const { return file_.is_growing; }
  // Before the first voter is added: from then on, node 1 cannot run alone.
  Result<void> begin_growth() const { return file_.write(options_->data); }
  Result<void> end_growth();

 private:
  explicit DevLayout(const DevOptions& options) : options_(&options) {}
  int listener_ports() const;
  bool reserve_ports(std::uint16_t first);
  Result<void> choose_ports(const std::optional<DevClusterFile>& stored);
  raft::Voters first_voters() const;

  const DevOptions* options_;
  DevClusterFile file_;
  bool is_new_ = false;
  std::vector<program::PortReservation>
      reservations_;  // with --port 0, so that a node that restarts finds its ports free
};

// The number of nodes whose data is at `options.data` and beside it; 0 if the first of them can run alone.
int nodes_of_stored_quorum(const DevOptions& options);

}  // namespace highwater::node
