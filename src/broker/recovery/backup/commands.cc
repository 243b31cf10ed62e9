#include "broker/recovery/backup/commands.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/node/config/load.h"
#include "broker/recovery/backup/manifest.h"
#include "broker/recovery/backup/restoring_user.h"
#include "broker/recovery/offline/stopped_node.h"

namespace highwater::node {

ExitStatus run_backup(const BackupArguments& arguments) {
  if (arguments.directory.empty()) return refuse_with("highwater backup needs a directory");
  if (arguments.verifies) return run_offline([&](io::Host& host) { return backup::verify(host, arguments.directory); });
  if (arguments.config.empty()) return refuse_with("highwater backup needs -c server.properties, or --verify");
  const auto loaded = load_config({{}, arguments.config, {}});
  if (!loaded) return refuse_with(loaded.error().text, ExitStatus::bad_configuration);
  return run_offline([&](io::Host& host) { return backup::back_up(host, arguments, loaded->settings); });
}

ExitStatus run_restore(const RestoreArguments& arguments, StoreOpener open_store) {
  if (arguments.directory.empty()) return refuse_with("highwater restore needs the directory of a backup");
  const auto loaded = load_config({{}, arguments.config, {}});
  if (!loaded) return refuse_with(loaded.error().text, ExitStatus::bad_configuration);
  const std::string first = engine::join_path(arguments.directory, backup::directory_name(0));
  if (::access(first.c_str(), R_OK | X_OK) != 0 && errno == EACCES)
    return refuse_with(
        fmt::format("{} belongs to the user who took the backup. Change its owner with: sudo chown -R {} {}", first,
                    ::geteuid(), arguments.directory));
  return run_offline([&](io::Host& host) {
    return exit_status_of(
        backup::restore_backup(host, arguments, loaded->settings, open_store, backup::check_restoring_user));
  });
}

ExitStatus run_accept_loss_with_backups(const AcceptLossArguments& arguments, StoreOpener open_store) {
  return run_offline([&](io::Host& host) {
    const auto refill = backup::open_refill(host, arguments.backups);
    return refill ? run_accept_loss(host, arguments, open_store, refill->get()) : refuse_with(refill.error().text);
  });
}

}  // namespace highwater::node
