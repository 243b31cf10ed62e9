#include "broker/engine/coordination/state_partition.h"

#include "common/foundation/base/unicode.h"

namespace highwater::engine {

std::int32_t java_hash(std::string_view name) {
  std::uint32_t hash = 0;
  for (const char16_t unit : unicode::to_utf16(name)) hash = hash * 31 + unit;
  return static_cast<std::int32_t>(hash);
}

std::int32_t state_partition_of(std::string_view name, std::int32_t partitions) {
  const std::int32_t hash = java_hash(name);
  if (hash == INT32_MIN) return 0;
  return (hash < 0 ? -hash : hash) % partitions;
}

}  // namespace highwater::engine
