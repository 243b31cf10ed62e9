// The hash with which Kafka chooses partitions (Utils.murmur2).
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/bytes.h"

namespace highwater {

// Austin Appleby's MurmurHash2 with Kafka's seed.
constexpr std::int32_t murmur2_hash(ByteView bytes) {
  constexpr std::uint32_t seed = 0x9747b28c;
  constexpr std::uint32_t factor = 0x5bd1e995;
  const auto byte = [bytes](std::size_t at) { return static_cast<std::uint32_t>(bytes[at]); };
  std::uint32_t hash = seed ^ static_cast<std::uint32_t>(bytes.size());
  std::size_t at = 0;
  for (; at + 4 <= bytes.size(); at += 4) {
    std::uint32_t word = byte(at) | byte(at + 1) << 8 | byte(at + 2) << 16 | byte(at + 3) << 24;
    word *= factor;
    word ^= word >> 24;
    word *= factor;
    hash = hash * factor ^ word;
  }
  const std::size_t left = bytes.size() - at;
  if (left >= 3) hash ^= byte(at + 2) << 16;
  if (left >= 2) hash ^= byte(at + 1) << 8;
  if (left >= 1) hash = (hash ^ byte(at)) * factor;
  hash ^= hash >> 13;
  hash *= factor;
  hash ^= hash >> 15;
  return static_cast<std::int32_t>(hash);
}

}  // namespace highwater
