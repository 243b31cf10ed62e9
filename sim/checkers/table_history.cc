#include "checkers/table_history.h"

#include <fmt/core.h>

namespace highwater::sim {

void TableHistory::ended(const Table& changes, Outcome outcome) {
  for (const auto& [key, value] : changes) {
    std::set<std::string>& values = possible_.try_emplace(key, std::set<std::string>{""}).first->second;
    if (outcome == Outcome::committed) values.clear();
    if (outcome != Outcome::aborted) values.insert(value);
  }
}

std::vector<std::string> TableHistory::check(const Table& found) const {
  std::vector<std::string> wrongs;
  for (const auto& [key, values] : possible_) {
    const auto entry = found.find(key);
    const std::string value = entry == found.end() ? "" : entry->second;
    if (values.contains(value)) continue;
    wrongs.push_back(value.empty()
                         ? fmt::format("the committed value of key {} is gone", key)
                         : fmt::format("key {} has the aborted, overwritten or deleted value {:.12}", key, value));
  }
  return wrongs;
}

}  // namespace highwater::sim
