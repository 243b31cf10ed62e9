#include "client/producer/partitioner.h"

#include "common/foundation/base/murmur2.h"

namespace highwater::client {

std::int32_t murmur2(ByteView bytes) { return murmur2_hash(bytes); }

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
