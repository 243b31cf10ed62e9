#include "broker/engine/coordination/state_partition.h"

#include "common/foundation/base/utf8.h"

namespace highwater::engine {

std::int32_t java_hash(std::string_view name) {
  std::uint32_t hash = 0;
  const auto add = [&hash](std::uint32_t unit) { hash = hash * 31 + unit; };
  while (!name.empty()) {
    const auto point = first_code_point(name);
    if (!point.has_value()) {
      add(0xFFFD);
      name.remove_prefix(1);
      continue;
    }
    if (point->value >= 0x10000) {
      add(0xD800 + ((point->value - 0x10000) >> 10));
      add(0xDC00 + ((point->value - 0x10000) & 0x3FF));
    } else {
      add(point->value);
    }
    name.remove_prefix(point->bytes);
  }
  return static_cast<std::int32_t>(hash);
}

std::int32_t state_partition_of(std::string_view name, std::int32_t partitions) {
  const std::int32_t hash = java_hash(name);
  if (hash == INT32_MIN) return 0;
  return (hash < 0 ? -hash : hash) % partitions;
}

}  // namespace highwater::engine
