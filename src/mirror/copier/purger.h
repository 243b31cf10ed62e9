// Asks a cluster how far the application of a repartition topic has read it.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/internal/fetch.h"
#include "common/foundation/base/result.h"

namespace highwater::mirror {

struct Purger {
  std::string group;  // empty if none has offsets, or the user may not describe it
  std::map<std::int32_t, Offset> offsets;

  Offset offset_of(std::int32_t partition) const {
    const auto found = offsets.find(partition);
    return found == offsets.end() ? no_offset : found->second;
  }
};

// The cluster outlives the tasks.
io::Task<Result<Purger>> find_purger(client::Cluster& cluster, std::string topic);
io::Task<Result<Purger>> read_purger(client::Cluster& cluster, std::string topic, std::string group);

}  // namespace highwater::mirror
