// What monitoring reads about one core's fetches from remote storage.
#pragma once

#include <cstdint>
#include <map>

#include "common/foundation/base/uuid.h"

namespace highwater::engine {

struct RemoteFetches {
  std::uint64_t requests = 0;  // ranges that were loaded, or failed to load
  std::uint64_t bytes = 0;
  std::uint64_t errors = 0;

  RemoteFetches& operator+=(const RemoteFetches& other) {
    requests += other.requests;
    bytes += other.bytes;
    errors += other.errors;
    return *this;
  }
};

struct RemoteReadCounters {
  RemoteFetches all_topics;
  std::map<Uuid, RemoteFetches> topics;  // those with a replica on the core, and a few that had one
  std::uint64_t damaged = 0;             // errors that found an object damaged
  std::uint64_t throttle_ms = 0;         // time in which the quota held loads back
  std::uint64_t expired_lookups = 0;     // by time
  std::uint64_t waiting_loads = 0;
  std::uint64_t memory_bytes = 0;
};

}  // namespace highwater::engine
