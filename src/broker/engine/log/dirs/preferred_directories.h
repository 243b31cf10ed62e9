// The log directories that AlterReplicaLogDirs has named for replicas that this node does not have yet (KIP-113). Kept
// in memory only. Shared by all cores, because a partition has no owner before its topic exists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace highwater::engine {

class PreferredDirectories {
 public:
  // Further replicas are created in any directory, and move when the client repeats its request.
  static constexpr std::size_t entries_max = 100'000;

  void set(std::string_view topic, std::int32_t index, std::size_t directory) {
    Key key(topic, index);
    const std::lock_guard lock(mutex_);
    if (entries_.size() < entries_max || entries_.contains(key)) entries_[std::move(key)] = directory;
  }

  // Removes the entry, so that it does not apply to a later topic of the same name.
  std::optional<std::size_t> take(std::string_view topic, std::int32_t index) {
    const Key key(topic, index);
    const std::lock_guard lock(mutex_);
    const auto entry = entries_.extract(key);
    if (entry.empty()) return std::nullopt;
    return entry.mapped();
  }

 private:
  using Key = std::pair<std::string, std::int32_t>;

  std::mutex mutex_;
  std::map<Key, std::size_t> entries_;
};

}  // namespace highwater::engine
