#include "common/machines/configs/java_order.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <utility>

#include "common/foundation/base/unicode.h"

namespace highwater::configs {
namespace {

std::uint32_t java_hash(std::string_view text) {
  std::uint32_t hash = 0;
  for (const char16_t unit : unicode::to_utf16(text)) hash = 31 * hash + unit;
  return hash;
}

}  // namespace

std::vector<std::string_view> java_order(std::vector<std::string_view> names, std::size_t first_capacity) {
  // A map of n buckets doubles when it holds more than 3/4 n, rounded down.
  std::size_t capacity = std::bit_ceil(std::max<std::size_t>(first_capacity, 1));
  while (names.size() > capacity * 3 / 4) capacity *= 2;
  struct Held {
    std::size_t bucket;
    std::size_t put_in;
    std::string_view name;
  };
  std::vector<Held> held;
  held.reserve(names.size());
  for (const std::string_view name : names) {
    const std::uint32_t hash = java_hash(name);
    held.push_back({(hash ^ hash >> 16) & (capacity - 1), held.size(), name});
  }
  std::ranges::sort(held, {}, [](const Held& one) { return std::pair(one.bucket, one.put_in); });
  std::ranges::transform(held, names.begin(), &Held::name);
  return names;
}

std::vector<std::string_view> java_order(const ConfigMap& configs) {
  std::vector<std::string_view> names;
  names.reserve(configs.size());
  for (const auto& [name, value] : configs) names.push_back(name);
  return java_order(std::move(names));
}

std::uint64_t timeline_hash(std::string_view name) {
  constexpr std::uint64_t golden_ratio = 0x9E3779B97F4A7C15;
  return static_cast<std::uint64_t>(std::int64_t{static_cast<std::int32_t>(java_hash(name))}) * golden_ratio;
}

}  // namespace highwater::configs
