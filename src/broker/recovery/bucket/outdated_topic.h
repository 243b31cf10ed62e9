// Whether the saved state of a topic shows that restored metadata is older, in a way that would cost records. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "broker/engine/remote/storage/saved_state.h"
#include "common/machines/configs/values.h"

namespace highwater::engine {

inline constexpr std::array<std::string_view, 2> retention_keys{"retention.ms", "retention.bytes"};

// `key` is one of retention_keys. A negative value is no limit.
inline bool retains_more(const SavedPartition& saved, std::string_view key, std::int64_t present) {
  const auto found = saved.settings.find(key);
  if (found == saved.settings.end() || present < 0) return false;
  const std::int64_t limit = configs::parse_integer(found->second).value_or(present);
  return limit < 0 || limit > present;
}

}  // namespace highwater::engine
