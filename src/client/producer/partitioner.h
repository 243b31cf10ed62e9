// Which partition a message goes to, as Kafka's producers choose it: equal keys share one, and messages without a key
// stay with one partition for a batch, so that batches fill. Kafka: BuiltInPartitioner (KIP-794), Utils.murmur2.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/random.h"

namespace highwater::client {

std::int32_t murmur2(ByteView bytes);

// `count` is how many partitions the topic has, at least 1.
std::int32_t partition_of_key(ByteView key, std::int32_t count);

class StickyPartitioner {
 public:
  // Another partition follows after this many bytes.
  explicit StickyPartitioner(std::size_t batch_bytes) : batch_bytes_(batch_bytes) {}

  std::int32_t next(std::size_t message_bytes, std::int32_t count, Random& random);

 private:
  std::size_t batch_bytes_;
  std::size_t bytes_ = 0;
  std::int32_t partition_ = -1;
};

}  // namespace highwater::client
