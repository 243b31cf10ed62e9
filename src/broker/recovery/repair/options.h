// Settings and counters of scrubbing and repair, for one core.
#pragma once

#include <cstdint>
#include <string>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/link/security.h"

namespace highwater::engine {

struct ScrubOptions {
  double bytes_per_second = 0;  // this core's share of highwater.scrub.bytes.per.second; 0: off
  Duration interval;            // highwater.scrub.interval.ms
  Duration initial_delay;
};

struct RepairOptions {
  NodeId node_id = no_node;
  link::Security security = {};
  std::string listener;  // inter.broker.listener.name
  ScrubOptions scrub = {};
};

struct RepairCounters {
  std::uint64_t scrubbed_bytes = 0;
  std::uint64_t scrub_passes = 0;
  std::uint64_t damage_found = 0;  // segments
  std::uint64_t repairs = 0;       // segments
  std::uint64_t copied_bytes = 0;
  std::uint64_t damaged_now = 0;
  std::uint64_t without_good_copy_now = 0;
};

}  // namespace highwater::engine
