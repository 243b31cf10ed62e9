#include "common/auth/providers/real_path.h"

#include <filesystem>
#include <system_error>

namespace highwater::auth {
namespace {

// Empty after an error.
std::string real_path(const std::string& path) {
  std::error_code error;
  const auto absolute = std::filesystem::absolute(path, error);
  if (error || path.contains('\0')) return {};
  // Twice, because the first pass removes "missing/.." without resolving what follows.
  return std::filesystem::weakly_canonical(std::filesystem::weakly_canonical(absolute, error), error);
}

}  // namespace

std::optional<std::string> real_path_within(const std::vector<std::string>& roots, const std::string& path) {
  std::string real = real_path(path);
  for (const std::string& given : roots) {
    const std::string root = real_path(given);
    if (!real.empty() && !root.empty() && (real + "/").starts_with(root.ends_with('/') ? root : root + "/"))
      return real;
  }
  return std::nullopt;
}

}  // namespace highwater::auth
