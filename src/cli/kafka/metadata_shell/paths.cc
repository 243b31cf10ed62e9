#include "cli/kafka/metadata_shell/paths.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

// As a regular expression; nothing when the text has no pattern, or a group without an end or inside another.
std::optional<std::string> expression_of(std::string_view pattern) {
  std::string expression;
  bool is_pattern = false, in_group = false;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    is_pattern = is_pattern || c == '*' || c == '?' || c == '{';
    if (c == '\\' && at + 1 < pattern.size()) {
      expression += re2::RE2::QuoteMeta(std::string(1, pattern[++at]));
    } else if (c == '*') {
      expression += ".*";
    } else if (c == '?') {
      expression += '.';
    } else if (c == '{') {
      if (std::exchange(in_group, true)) return std::nullopt;
      expression += "(?:";
    } else if (in_group && c == ',') {
      expression += '|';
    } else if (in_group && c == '}') {
      expression += ')';
      in_group = false;
    } else {
      expression += re2::RE2::QuoteMeta(std::string(1, pattern[at]));
    }
  }
  if (!is_pattern || in_group) return std::nullopt;
  return expression;
}

// What `wanted` takes of the names in a folder.
std::vector<std::string> matching_names(const TreeEntry& folder, const std::string& wanted) {
  const std::optional<std::string> expression = expression_of(wanted);
  if (!expression) return {wanted};
  const re2::RE2 regular(*expression, re2::RE2::Quiet);
  std::vector<std::string> names = folder.sorted_names();
  std::erase_if(names, [&regular](const std::string& name) { return !re2::RE2::FullMatch(name, regular); });
  return names;
}

void collect(const std::vector<std::string>& wanted, FoundEntry here, std::vector<FoundEntry>& found) {
  if (here.path.size() == wanted.size()) {
    found.push_back(std::move(here));
    return;
  }
  if (!here.entry.is_folder()) return;
  for (const std::string& name : matching_names(here.entry, wanted[here.path.size()])) {
    std::optional<TreeEntry> inside = here.entry.find(name);
    if (!inside) continue;
    std::vector<std::string> path = here.path;
    path.push_back(name);
    collect(wanted, {std::move(path), std::move(*inside)}, found);
  }
}

}  // namespace

std::string FoundEntry::text() const { return fmt::format("/{}", fmt::join(path, "/")); }

std::vector<std::string> path_names(std::string_view path, std::string_view here) {
  const std::string whole = path.starts_with('/') ? std::string(path) : fmt::format("{}/{}", here, path);
  std::vector<std::string> names;
  for (const std::string_view name : split(whole, '/')) {
    if (name.empty() || name == ".") continue;
    if (name != "..") {
      names.emplace_back(name);
    } else if (!names.empty()) {
      names.pop_back();
    }
  }
  return names;
}

std::vector<FoundEntry> find_entries(const TreeEntry& root, std::string_view path, std::string_view here) {
  std::vector<FoundEntry> found;
  collect(path_names(path, here), {{}, root}, found);
  return found;
}

}  // namespace highwater::tools
