// `highwater backup` and `highwater restore` (docs/storage/recovery.md).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/node/exit_status.h"
#include "broker/recovery/offline/accept_loss_command.h"
#include "broker/recovery/offline/log_planner.h"
#include "common/io/host.h"

namespace highwater::node {

struct BackupArguments {
  std::string directory;
  std::string config;
  bool copies_all = false;
  bool verifies = false;
};
ExitStatus run_backup(const BackupArguments& arguments);

struct RestoreArguments {
  std::string directory;
  std::string config;
  bool is_whole_cluster = false;
  bool owns_remote_storage = false;
  bool is_dry_run = false;
  bool accepts_expiry = false;
};
ExitStatus run_restore(const RestoreArguments& arguments, StoreOpener open_store);

// run_accept_loss() with the backups of the arguments, if there are any.
ExitStatus run_accept_loss_with_backups(const AcceptLossArguments& arguments, StoreOpener open_store);

// The same commands on any host, once the configuration is loaded.
namespace backup {

ExitStatus back_up(io::Host& host, const BackupArguments& arguments, const configs::BrokerSettings& settings);
ExitStatus verify(io::Host& host, const std::string& directory);
// check_restoring_user(), on a host that has users.
using UserCheck = Result<void> (*)(io::Host& host, const std::string& directory, std::uint32_t backup_owner);
Result<void> restore_backup(io::Host& host, const RestoreArguments& arguments, const configs::BrokerSettings& settings,
                            StoreOpener open_store, UserCheck check_user);
// For accept_losses(). Null without `paths`.
Result<std::unique_ptr<LogRefill>> open_refill(io::Host& host, const std::vector<std::string>& paths);

}  // namespace backup

}  // namespace highwater::node
