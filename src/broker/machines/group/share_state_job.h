// Calls to the share coordinator that a share group needs. The driver starts them once the records written before the
// job are committed. A group has at most one job at a time.
#pragma once

#include <string>
#include <vector>

#include "broker/machines/share_state/operations.h"

namespace highwater::group {

struct ShareStateJob {
  struct Call {
    TopicPartition partition;
    share_state::Operation operation;
    share_state::Outcome outcome = {};  // set by the driver
  };
  std::string group;
  std::vector<Call> calls;
};

}  // namespace highwater::group
