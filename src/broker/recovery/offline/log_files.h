// What the files of a partition's folder hold, as a copy for the recovery plan. Pure.
#pragma once

#include <string>
#include <vector>

#include "broker/machines/restore/history_plan.h"

namespace highwater::node {

struct LogFiles {
  std::vector<Offset> bases = {};  // of the segments; rising
  Offset end = 0;                  // of the last one
  Offset checkpointed_start = 0;
  // The content of these files; empty if they are missing.
  std::string partition_metadata = {};
  std::string epochs = {};
  std::string local_start = {};
};

// Extent i is the segment at bases[i]. The caller sets the name and the cluster id.
restore::Copy copy_of(const LogFiles& files);

}  // namespace highwater::node
