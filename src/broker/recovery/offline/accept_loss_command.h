// `highwater accept-loss`: gives up the records that logs of a stopped node have lost, so that they can lead again.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/node/exit_status.h"
#include "broker/recovery/integrity/accepted_loss.h"
#include "broker/recovery/offline/log_planner.h"
#include "common/io/host.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

inline constexpr std::string_view metadata_partition_name = "__cluster_metadata-0";

struct AcceptLossArguments {
  std::string config;
  std::vector<std::string> partitions;  // as TOPIC-PARTITION
  bool all = false;                     // also every log that is suspect
  bool is_dry_run = false;
  std::vector<std::string> backups;
  std::optional<std::string> other_copy;  // only for the metadata log
  bool accepts_expiry = false;
};

// Puts records that a log has lost back from the backups of the arguments, and prints their offsets.
class LogRefill {
 public:
  struct Log {
    std::string root;
    std::string name;            // TOPIC-PARTITION
    engine::AcceptedLoss found;  // by a dry run
    restore::Copy copy;
    bool is_compacted = false;
  };
  // Makes plan() fail for records that the node's retention would delete at once.
  virtual io::Task<void> refuse_expired(const configs::BrokerSettings& settings) = 0;
  // Returns the offsets that put_back() would add; they rise. Fails for a backup of another topic id.
  virtual Result<std::vector<restore::Extent>> plan(const Log& log) = 0;
  // For the log of the last plan(): how far the backups show it to have reached, or 0.
  virtual Offset lost_end() const = 0;
  // For the log of the last plan(): whether put_back() brings a whole log whose gaps are no loss.
  virtual bool brings_gaps() const = 0;
  // For the log of the last plan(). The segments have no indexes afterwards.
  virtual io::Task<Result<void>> put_back() = 0;
  // Instead, in a dry run: points `log` at the files that put_back() would leave.
  virtual void preview(engine::DamagedLog& log) const = 0;
  virtual ~LogRefill() = default;
};

// `refill` is null without backups.
io::Task<Result<void>> accept_losses(io::Host& host, const AcceptLossArguments& arguments,
                                     const configs::BrokerSettings& settings, StoreOpener open_store,
                                     LogRefill* refill);
// Checks the arguments and the user, and loads the configuration first.
ExitStatus run_accept_loss(io::Host& host, const AcceptLossArguments& arguments, StoreOpener open_store,
                           LogRefill* refill);

}  // namespace highwater::node
