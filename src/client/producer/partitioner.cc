#include "client/producer/partitioner.h"

namespace highwater::client {

// Austin Appleby's MurmurHash2 with Kafka's seed.
std::int32_t murmur2(ByteView bytes) {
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

std::int32_t partition_of_key(ByteView key, std::int32_t count) { return (murmur2(key) & INT32_MAX) % count; }

std::int32_t StickyPartitioner::next(std::size_t message_bytes, std::int32_t count, Random& random) {
  if (partition_ < 0 || partition_ >= count || bytes_ >= batch_bytes_) {
    partition_ = static_cast<std::int32_t>(random.below(static_cast<std::uint64_t>(count)));
    bytes_ = 0;
  }
  bytes_ += message_bytes;
  return partition_;
}

}  // namespace highwater::client
