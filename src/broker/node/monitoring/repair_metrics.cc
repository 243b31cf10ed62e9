#include <algorithm>

#include "broker/node/monitoring/node_metrics.h"

namespace highwater::node::monitoring {

void write_repair_metrics(const std::vector<engine::RepairCounters>& cores, Report& out) {
  using engine::RepairCounters;
  const auto sum = [&cores](std::uint64_t RepairCounters::* field) {
    std::uint64_t total = 0;
    for (const RepairCounters& core : cores) total += core.*field;
    return total;
  };
  std::uint64_t passes = cores.empty() ? 0 : UINT64_MAX;
  for (const RepairCounters& core : cores) passes = std::min(passes, core.scrub_passes);
  out.counter("highwater_scrub_bytes_total",
              "Bytes that the scrubber (the background check for damaged logs) has checked.")
      .add(sum(&RepairCounters::scrubbed_bytes));
  out.counter("highwater_scrub_passes_total",
              "Passes of the scrubber (the background check for damaged logs) over all logs.")
      .add(passes);
  out.counter("highwater_log_damage_found_total", "Segments that were found damaged.")
      .add(sum(&RepairCounters::damage_found));
  out.counter("highwater_log_repairs_total", "Times that a segment was repaired from other replicas.")
      .add(sum(&RepairCounters::repairs));
  out.counter("highwater_log_repair_bytes_total", "Batch bytes that repairs have copied from other replicas.")
      .add(sum(&RepairCounters::copied_bytes));
  out.gauge("highwater_log_damaged_segments", "Segments that are damaged now.").add(sum(&RepairCounters::damaged_now));
  out.gauge("highwater_log_unrepairable_segments", "Damaged segments of which no good copy is available.")
      .add(sum(&RepairCounters::without_good_copy_now));
}

}  // namespace highwater::node::monitoring
