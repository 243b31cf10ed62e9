#include "connect/api/allowed_paths.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "common/auth/providers/real_path.h"
#include "connect/api/lists.h"

namespace highwater::connect {

AllowedPaths::AllowedPaths(std::vector<std::string> roots, std::string setting)
    : roots_(std::move(roots)), setting_(std::move(setting)) {}

Result<std::string> AllowedPaths::resolve(const std::string& path) const {
  if (auto real = auth::real_path_within(roots_, path)) return std::move(*real);
  const auto allowed = join_items(roots_, ", ");
  return failure(fmt::format("{} is not in a directory that the worker's setting {} allows ({})", path, setting_,
                             allowed.empty() ? "it is empty" : allowed));
}

Result<int, int> open_resolved(const std::string& path, int flags) {
  const std::filesystem::path parts(path);
  int current = AT_FDCWD;
  for (auto part = parts.begin(); part != parts.end(); ++part) {
    const int mode = std::next(part) == parts.end() ? flags : O_PATH | O_DIRECTORY;
    const int next = ::openat(current, part->c_str(), mode | O_NOFOLLOW | O_CLOEXEC, 0666);
    const int error = errno;
    if (current != AT_FDCWD) ::close(current);
    if (next < 0) return std::unexpected(error);
    current = next;
  }
  return current;
}

}  // namespace highwater::connect
