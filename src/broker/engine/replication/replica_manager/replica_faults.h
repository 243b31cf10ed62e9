// The replicas and log directories of this node that cannot be written or read; see PartitionRouter::find_faults().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/log/storage/disk/sync_times.h"
#include "common/protocol/api/log_faults.h"

namespace highwater::engine {

struct Faults {
  struct Replica {
    std::size_t directory = 0;
    std::string topic;
    std::int32_t index = 0;
    api::ReplicaFault fault = api::ReplicaFault::none;
  };
  std::vector<Replica> replicas;
  // In the order of the configuration. While the node cannot write, `full` marks each one that has ever lacked space.
  std::vector<api::DirectoryFault> directories;
  std::vector<const SyncTimes*> sync_times;  // likewise; null for a directory without a disk reserve
};

}  // namespace highwater::engine
