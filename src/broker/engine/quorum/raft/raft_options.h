// This node's identity and settings in the metadata quorum.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/engine/quorum/raft/controller_link.h"
#include "broker/machines/raft/raft.h"
#include "common/foundation/base/uuid.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

struct RaftOptions {
  NodeId node = no_node;
  std::string cluster_id;
  Uuid directory_id;          // of the metadata log directory
  Uuid incarnation;           // new for each process
  bool is_controller = true;  // false: a broker, which can only be an observer
  bool is_broker = false;
  bool auto_join = false;                          // controller.quorum.auto.join.enable
  std::vector<metadata::ListenerImage> listeners;  // controller listeners; voters use the first
  std::vector<KnownController> static_voters;      // used if the log names no voters (kraft.version 0)
  bool has_bootstrap_servers = false;              // the configuration names other controllers
  raft::QuorumTimes times;
  Duration request_timeout;               // controller.quorum.request.timeout.ms
  bool unstable_features = false;         // unstable.feature.versions.enable
  std::optional<Duration> start_timeout;  // see QuorumOptions
};

}  // namespace highwater::engine
