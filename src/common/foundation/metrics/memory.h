// The metrics of a process's memory governor, which nodes and services share.
#pragma once

#include <utility>

#include "common/foundation/base/memory_gauge.h"
#include "common/foundation/metrics/text_writer.h"

namespace highwater::metrics {

inline void write_memory_gauge(const MemoryGauge& memory, TextWriter& out) {
  out.gauge("highwater_memory_limit_bytes",
            "Memory of the cgroup or the machine, from which the memory budget is derived.")
      .add(memory.limit());
  out.gauge("highwater_memory_total_bytes", "Memory that counts against the limit and cannot be reclaimed.")
      .add(memory.used());
  out.gauge("highwater_memory_pressure",
            "The level of memory pressure, from 0 for none to 5. From 4, the process refuses new state.")
      .add(std::to_underlying(memory.pressure()));
}

}  // namespace highwater::metrics
