// `highwater accept-loss`: gives up the records that logs of a stopped node have lost, so that they can lead again.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/node/exit_status.h"
#include "broker/node/format/log_planner.h"

namespace highwater::node {

inline constexpr std::string_view metadata_partition_name = "__cluster_metadata-0";

struct AcceptLossArguments {
  std::string config;
  std::vector<std::string> partitions;  // as TOPIC-PARTITION
  bool all = false;                     // also every log that is suspect
  bool is_dry_run = false;
  std::optional<std::string> other_copy;  // only for the metadata log
};

ExitStatus run_accept_loss(const AcceptLossArguments& arguments, StoreOpener open_store);

}  // namespace highwater::node
