#include "broker/node/monitoring/node_metrics.h"
#include "common/foundation/metrics/memory.h"
#include "common/foundation/metrics/process.h"

namespace highwater::node::monitoring {

void write_allocations(Report& out) {
  for (std::size_t kind = 0; kind < state_kind_names.size(); ++kind)
    out.gauge("highwater_memory_state_bytes", "Memory that the containers of a kind of client state have allocated.")
        .add({{"kind", state_kind_names[kind]}}, counted_bytes(static_cast<StateKind>(kind)).load());
  metrics::write_allocator_metrics(out);
}

void write_memory_metrics(const Snapshot& node, const MemoryGauge& memory, Report& out) {
  metrics::write_memory_gauge(memory, out);
  for (const auto& [part, use] : node.memory) {
    const metrics::Labels labels{{"part", part}};
    out.gauge("highwater_memory_used_bytes", "Memory that a component uses or has reserved.").add(labels, use.bytes);
    if (use.limit != 0)
      out.gauge("highwater_memory_budget_bytes", "A component's share of the memory budget.").add(labels, use.limit);
    if (part == "listings" || part == "scans")
      out.counter("highwater_memory_waits_total",
                  "Times that a request had to wait for memory to build a listing or to scan a log.")
          .add(labels, use.waits);
  }
}

}  // namespace highwater::node::monitoring
