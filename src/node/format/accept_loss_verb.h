// `highwater accept-loss`: gives up the records that logs of a stopped broker have lost, so that they can lead again.
#pragma once

#include <string>
#include <vector>

#include "node/exit_status.h"

namespace highwater::node {

struct AcceptLossArguments {
  std::string config;
  std::vector<std::string> partitions;  // as TOPIC-PARTITION
  bool all = false;                     // also every log that is marked as suspect
};

ExitStatus run_accept_loss(const AcceptLossArguments& arguments);

}  // namespace highwater::node
