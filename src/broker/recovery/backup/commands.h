// `highwater backup` and `highwater restore` (docs/recovery.md).
#pragma once

#include <string>

#include "broker/node/exit_status.h"
#include "broker/recovery/offline/accept_loss_command.h"
#include "broker/recovery/offline/log_planner.h"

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
};
ExitStatus run_restore(const RestoreArguments& arguments, StoreOpener open_store);

// run_accept_loss() with the backups of the arguments, if there are any.
ExitStatus run_accept_loss_with_backups(const AcceptLossArguments& arguments, StoreOpener open_store);

}  // namespace highwater::node
