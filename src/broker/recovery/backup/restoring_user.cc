#include "broker/recovery/backup/restoring_user.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "broker/recovery/backup/node_directories.h"
#include "common/foundation/base/try.h"

namespace highwater::node::backup {

namespace {

bool is_writable_for_others(const std::string& directory) {
  struct stat facts{};
  return ::stat(directory.c_str(), &facts) == 0 && (facts.st_mode & (S_IWGRP | S_IWOTH)) != 0;
}

}  // namespace

// The owner of the directory, or of the nearest one above it, is the node's user. A mount point may instead belong to
// root and be writable for the node's group, as with Kubernetes' fsGroup. Then only the backup tells who that user is.
Result<void> check_restoring_user(io::Host& host, const std::string& directory, std::uint32_t backup_owner) {
  std::string existing = directory;
  HW_ASSIGN(auto facts, host.status(existing));
  while (!facts.has_value()) {
    if (std::error_code error; std::filesystem::is_symlink(existing, error))
      return failure(fmt::format("{} is a symbolic link whose target is missing. Create that directory", existing));
    existing = parent_path(existing);
    HW_ASSIGN(facts, host.status(existing));
  }
  const uid_t user = ::geteuid();
  const bool exists = existing == directory;
  const bool may_be_node_user = user != 0 && (facts->owner == 0 || user == backup_owner);
  const bool is_shared = may_be_node_user && ::access(existing.c_str(), W_OK | X_OK) == 0;
  if (facts->owner != user && !is_shared && (exists || facts->owner != 0))
    return failure(fmt::format(
        "{} belongs to user id {}, but this command runs as user id {}. Run the restore as the node's user, "
        "who must be able to write its log directories",
        existing, facts->owner, user));
  if (user != 0 || backup_owner == 0) return {};
  if (!exists)
    return failure(
        fmt::format("The node ran as user id {}, but this command runs as root. Create {} for the node's user, and run "
                    "the restore as that user",
                    backup_owner, directory));
  if (is_writable_for_others(directory))
    return failure(
        fmt::format("The node ran as user id {}, which cannot write to files that root restores. Run the restore as "
                    "the node's user. If the node now runs as root, confirm that by making the directory writable only "
                    "for root, and restore again: chmod go-w {}",
                    backup_owner, directory));
  return {};
}

}  // namespace highwater::node::backup
