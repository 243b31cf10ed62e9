// What the brokers and the controller have answered to a health check.
#pragma once

#include "client/admin/log_dirs.h"
#include "client/admin/nodes.h"
#include "client/admin/probes.h"
#include "client/admin/topics.h"

namespace highwater::client::health {

using Directories = std::vector<admin::DescribedDirectory>;

struct Observation {
  admin::ClusterDescription cluster;
  admin::TopicDescriptions topics;
  // Of the topics with a replica out of sync; of all, if a log directory cannot be written.
  std::map<std::string, std::size_t> min_isr;
  std::map<admin::Partition, std::size_t> adding;  // replicas that a reassignment adds
  admin::Result<admin::QuorumDescription> quorum;
  admin::Result<bool> is_quorum_out_of_space = false;
  // From the settings of the brokers that do not vote. Read only if the quorum tolerates no failure.
  std::set<NodeId> observers_with_controller_role;
  std::size_t listed_controllers = 0;  // addresses in controller.quorum.bootstrap.servers
  bool are_roles_unknown = false;
  // Of live brokers. They list the logs with a fault; all logs, if one of several directories cannot be written.
  admin::Results<NodeId, Directories> directories;
  // The names of the listeners, of the brokers that report the faults of their directories.
  admin::Results<NodeId, std::vector<std::string>> refused_stores;
  admin::PartitionErrors refused;  // by their leaders
  std::set<NodeId> silent_leaders;
  std::set<std::string> restoring;  // the topics whose restore has not finished
  bool are_restores_unknown = false;
};

// What the controllers have answered on their own listeners.
struct ControllerObservation {
  admin::Result<admin::ClusterDescription> cluster;
  admin::Results<NodeId, std::vector<std::string>> refused_stores;  // of those that are no brokers
};

inline bool tolerates_failure(std::size_t voters) { return voters >= 3; }

// A Highwater broker does not count its reserve as usable.
inline bool is_full(const admin::DescribedDirectory& directory) {
  return (directory.total_bytes > 0 && directory.usable_bytes == 0) || directory.fault == api::DirectoryFault::full;
}

inline bool is_unwritable(const admin::DescribedDirectory& directory) {
  return is_full(directory) || directory.fault == api::DirectoryFault::stalled;
}

}  // namespace highwater::client::health
