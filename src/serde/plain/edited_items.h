// Which item of a list each item of its edited form comes from.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::serde {

// For each of `after`, an index in `before` that no other has: of an equal item, or else of the next one that is left.
inline std::vector<std::optional<std::size_t>> origins_of_items(std::span<const std::string> before,
                                                                std::span<const std::string> after) {
  std::multimap<std::string_view, std::size_t> unused;
  for (std::size_t i = 0; i < before.size(); ++i) unused.emplace(before[i], i);
  std::vector<std::optional<std::size_t>> origins(after.size());
  std::vector<bool> is_used(before.size());
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto equal = unused.lower_bound(after[i]);
    if (equal == unused.end() || equal->first != after[i]) continue;
    origins[i] = equal->second;
    is_used[equal->second] = true;
    unused.erase(equal);
  }
  std::size_t next = 0;
  for (std::optional<std::size_t>& origin : origins) {
    while (next < before.size() && is_used[next]) ++next;
    if (!origin && next < before.size()) origin = next++;
  }
  return origins;
}

}  // namespace highwater::serde
