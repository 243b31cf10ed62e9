#include "broker/recovery/offline/stopped_node.h"

#include <fmt/format.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <optional>
#include <utility>

#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/print.h"
#include "common/io/linux/linux_host.h"

namespace highwater::node {
namespace {

// By a file that a running node writes anew. The directory itself may belong to root and be writable by a group.
std::optional<uid_t> broker_user_of(const std::string& root) {
  for (const std::string_view name : {engine::replica_list_name, engine::recovery_point_checkpoint_name,
                                      std::string_view("__cluster_metadata-0/quorum-state")}) {
    struct stat facts{};
    if (::stat(engine::join_path(root, name).c_str(), &facts) == 0) return facts.st_uid;
  }
  struct stat facts{};
  return ::stat(root.c_str(), &facts) == 0 ? std::optional(facts.st_uid) : std::nullopt;
}

// As sudo takes it.
std::string user_name(uid_t user) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  ::getpwuid_r(user, &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? std::string(found->pw_name) : fmt::format("#{}", user);
}

}  // namespace

Result<void> check_broker_user(const std::vector<std::string>& roots) {
  for (const std::string& root : roots) {
    const std::optional<uid_t> owner = broker_user_of(root);
    if (!owner.has_value() || *owner == ::geteuid()) continue;
    return failure(
        fmt::format("The files in {0} belong to the user {1}, who would not be able to use files that {2} writes "
                    "there; nothing was changed. Run this command as that user: sudo -u '{1}' highwater ...",
                    root, user_name(*owner), user_name(::geteuid())));
  }
  return {};
}

ExitStatus refuse_with(std::string_view sentence, ExitStatus status) {
  print_to(stderr, "{}\n", sentence);
  return status;
}

ExitStatus exit_status_of(const Result<void>& done) {
  return done ? ExitStatus::clean : refuse_with(done.error().text);
}

ExitStatus run_offline(const std::function<ExitStatus(io::Host&)>& command) {
  const auto host = io::make_linux_host();
  return host ? command(**host) : refuse_with(host.error().text);
}

io::Task<Result<std::vector<std::string>>> lock_log_directories(io::FileSystem& files, DirectoryLocks& locks,
                                                                std::vector<std::string> roots) {
  std::vector<std::string> found;
  for (std::string& root : roots) {
    const auto entries = co_await files.list(root);
    if (!entries.has_value() && entries.error() == io::IoError::not_found) continue;
    if (!entries.has_value()) co_return failure(fmt::format("{}: {}", root, io::io_error_text(entries.error())));
    const auto locked = co_await locks.take(files, root);
    if (!locked.has_value() && locked.error() == io::IoError::locked)
      co_return failure(fmt::format("{} is in use; stop the broker first", root));
    if (!locked.has_value()) co_return failure(DirectoryLocks::refusal(root, locked.error()));
    found.push_back(std::move(root));
  }
  co_return found;
}

}  // namespace highwater::node
