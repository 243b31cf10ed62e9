#include "toolkit/framework/profile_store.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/text_file.h"

namespace highwater::tools {
namespace {

constexpr std::size_t profile_name_max = 100;

Outcome<std::string> profile_directory() {
  // The XDG Base Directory Specification says to ignore a relative path.
  if (const std::string base = environment_variable("XDG_CONFIG_HOME"); base.starts_with('/'))
    return base + "/highwater/profiles";
  if (const std::string home = environment_variable("HOME"); !home.empty()) return home + "/.config/highwater/profiles";
  return terse("Profiles need a directory: set HOME or XDG_CONFIG_HOME.");
}

bool is_profile_name(std::string_view name) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-'; };
  return !name.empty() && name.size() <= profile_name_max && name != no_profile && !name.starts_with('.') &&
         !name.starts_with('-') && std::ranges::all_of(name, is_allowed);
}

Outcome<void> write_private_file(const std::string& path, std::string_view content) {
  std::error_code problem;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), problem);
  if (problem) return terse(fmt::format("'{}' cannot be written: {}", shown(path), problem.message()));
  std::string draft = path + ".XXXXXX";
  errno = ENOSPC;                          // a short write sets none
  const int file = mkstemp(draft.data());  // with mode 0600
  const bool is_written = file >= 0 && std::cmp_equal(::write(file, content.data(), content.size()), content.size()) &&
                          ::fsync(file) == 0 && std::rename(draft.c_str(), path.c_str()) == 0;
  const int code = errno;
  if (file >= 0) ::close(file);
  if (is_written) return {};
  if (file >= 0) ::unlink(draft.c_str());
  return terse(fmt::format("'{}' cannot be written: {}", shown(path), std::strerror(code)));
}

}  // namespace

std::string environment_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

Outcome<std::string> profile_path(std::string_view name) {
  if (!is_profile_name(name))
    return terse(
        fmt::format("Invalid profile name '{}': use up to {} letters, digits, '.', '_' and '-'; '{}' is reserved.",
                    shown(name), profile_name_max, no_profile));
  HW_ASSIGN(const std::string directory, profile_directory());
  return fmt::format("{}/{}.properties", directory, name);
}

Outcome<std::string> existing_profile_path(std::string_view name) {
  HW_ASSIGN(std::string path, profile_path(name));
  if (::access(path.c_str(), F_OK) == 0 || errno != ENOENT) return path;
  const std::set<std::string> names = profile_names();
  NearestWord nearest(name);
  for (const std::string& each : names) nearest.offer(each);
  if (nearest.found().empty()) return terse(fmt::format("There is no profile '{}': see highwater profile list.", name));
  return terse(fmt::format("There is no profile '{}'. Did you mean '{}'?", name, nearest.found()));
}

std::set<std::string> profile_names() {
  std::set<std::string> names;
  std::error_code problem;
  for (std::filesystem::directory_iterator entry(profile_directory().value_or(""), problem), end;
       !problem && entry != end; entry.increment(problem))
    if (entry->path().extension() == ".properties" && is_profile_name(entry->path().stem().string()))
      names.insert(entry->path().stem().string());
  return names;
}

Outcome<std::string> saved_current_profile() {
  const Outcome<std::string> directory = profile_directory();
  // After `su`, HOME may be another user's, which cannot be searched.
  if (!directory || ::access((*directory + "/current").c_str(), F_OK) != 0) return std::string(no_profile);
  const Outcome<std::string> bytes = read_text_file(*directory + "/current");
  const Result<SavedText> saved = decode_saved_text(bytes.value_or(""));
  if (!bytes || !saved)
    return terse(fmt::format("'{}/current' cannot be read: run highwater profile use NAME.", shown(*directory)));
  return std::string(trimmed(saved->text).empty() ? no_profile : trimmed(saved->text));
}

Outcome<std::string> current_profile() {
  if (std::string name = environment_variable("HIGHWATER_PROFILE"); !name.empty()) return name;
  return saved_current_profile();
}

Outcome<void> save_profile(std::string_view name, const Properties& settings) {
  HW_ASSIGN(const std::string path, profile_path(name));
  std::string content;
  for (const auto& [key, value] : settings) content += property_line(key, value);
  return write_private_file(path, content);
}

Outcome<void> save_current_profile(std::string_view name) {
  HW_ASSIGN(const std::string directory, profile_directory());
  return write_private_file(directory + "/current", fmt::format("{}\n", name));
}

}  // namespace highwater::tools
