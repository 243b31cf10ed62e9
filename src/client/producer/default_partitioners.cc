#include "client/producer/default_partitioners.h"

#include <zlib.h>

#include <cstdlib>

#include "client/producer/partitioner.h"

namespace highwater::client {
namespace {

// librdkafka's `consistent`.
std::int64_t crc_hash(std::string_view key) {
  return static_cast<std::int64_t>(crc32_z(0, reinterpret_cast<const Bytef*>(key.data()), key.size()));
}

// Sarama's and kafka-go's: FNV-1a, as a signed number without its sign.
std::int64_t fnv_hash(std::string_view key) {
  std::uint32_t hash = 0x811c9dc5;
  for (const char byte : key) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x01000193;
  return std::abs(std::int64_t{static_cast<std::int32_t>(hash)});
}

}  // namespace

std::int32_t java_partition(std::string_view key, std::int32_t count) { return partition_of_key(as_bytes(key), count); }

std::int32_t librdkafka_partition(std::string_view key, std::int32_t count) {
  return static_cast<std::int32_t>(crc_hash(key) % count);
}

std::int32_t sarama_partition(std::string_view key, std::int32_t count) {
  return static_cast<std::int32_t>(fnv_hash(key) % count);
}

}  // namespace highwater::client
