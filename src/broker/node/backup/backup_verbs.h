// `highwater backup` and `highwater restore` (docs/backups.md).
#pragma once

#include <string>

#include "broker/node/exit_status.h"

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
};
ExitStatus run_restore(const RestoreArguments& arguments);

}  // namespace highwater::node
