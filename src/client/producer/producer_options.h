// The options of a producer; producer_settings.h fills them from Kafka's settings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "client/producer/record_accumulator.h"
#include "client/producer/transactions.h"

namespace highwater::client {

enum class Idempotence : std::uint8_t { off, on };

struct ProducerOptions {
  std::int16_t acks = -1;  // 0, 1, or -1 for all in-sync replicas; idempotence needs -1
  Idempotence idempotence = Idempotence::on;
  records::Codec codec = records::Codec::none;
  bool compresses_refused = false;  // without a codec: a record that is too large is sent again with zstd
  compress::Levels levels = {};
  BatchLimits limits;
  Partitioning partitioning = Partitioning::by_key;
  std::size_t request_bytes_max = 32 << 20;  // of the batches in one request; a single batch may be larger
  std::int32_t retries = INT32_MAX;
  Duration block_max = Duration::from_seconds(60);  // for a topic's metadata, or for memory
  Duration delivery_timeout = Duration::from_seconds(120);
  std::int32_t request_timeout_ms = 30'000;  // what the broker may take for acks=all
  Duration backoff_min = Duration::from_ms(100);
  Duration backoff_max = Duration::from_seconds(1);
  Duration topic_idle_max = Duration::from_seconds(300);  // then its metadata is no longer refreshed
  TransactionOptions transactions = {};                   // without an id there are none
  std::string preferred_rack = {};                        // sticky partitioning prefers the leaders in it (KIP-1123)
};

}  // namespace highwater::client
