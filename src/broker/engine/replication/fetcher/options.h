// The keys of Kafka that say how a broker follows, with their defaults.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/link/security.h"

namespace highwater::engine {

struct FetcherOptions {
  NodeId node_id = no_node;
  link::Security security = {};
  std::string listener = "PLAINTEXT";                   // inter.broker.listener.name
  Duration wait_max = Duration::from_ms(500);           // replica.fetch.wait.max.ms
  std::int32_t min_bytes = 1;                           // replica.fetch.min.bytes
  std::optional<std::int32_t> partition_bytes_max;      // replica.fetch.max.bytes, if it is set
  std::int32_t response_bytes_max = 10 << 20;           // replica.fetch.response.max.bytes
  Duration backoff_max = Duration::from_ms(1000);       // replica.fetch.backoff.ms: the first pauses are much shorter
  Duration answer_timeout = Duration::from_ms(30'000);  // replica.socket.timeout.ms
  bool starts_at_last_tiered_offset = false;  // follower.fetch.last.tiered.offset.enable, unless the cluster sets it
};

}  // namespace highwater::engine
