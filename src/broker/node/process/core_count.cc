#include "broker/node/process/core_count.h"

#include <algorithm>
#include <string>

namespace highwater::node {
namespace {

constexpr std::size_t reactors_max = 64;
// The default limits of a node suit this many.
constexpr std::size_t small_node_reactors = 4;
// With this much, a reactor's caches keep their default sizes (memory_budgets.h).
constexpr std::uint64_t memory_bytes_per_reactor = std::uint64_t{512} << 20;
// Each reactor has connections of its own to and from every other broker, and its own pool of open files.
constexpr std::size_t descriptors_per_reactor = 1024;

}  // namespace

std::size_t core_count(const configs::BrokerSettings& settings, const MachineSize& machine) {
  if (settings.own.cores > 0) return static_cast<std::size_t>(settings.own.cores);
  if (!settings.is_broker) return 1;
  const std::size_t affordable = std::min<std::size_t>(machine.memory_bytes / memory_bytes_per_reactor,
                                                       machine.descriptors / descriptors_per_reactor);
  return std::clamp<std::size_t>(machine.cpus * 3 / 4, 1, std::clamp(affordable, small_node_reactors, reactors_max));
}

void scale_limits_to_cores(configs::BrokerSettings& settings, std::size_t cores) {
  if (cores <= small_node_reactors) return;
  // The text is changed too: DescribeConfigs shows it.
  const auto scale = [&]<class Number>(const std::string& key, Number& limit) {
    if (settings.text.contains(key)) return;
    limit = limit / static_cast<Number>(small_node_reactors) * static_cast<Number>(cores);
    settings.text[key] = std::to_string(limit);
  };
  scale("max.incremental.fetch.session.cache.slots", settings.fetch.session_slots);
  scale("queued.max.requests", settings.network.queued_max_requests);
  // A core syncs its logs, and the node writes a checkpoint, whenever that core has written its share.
  scale("highwater.recovery.bytes", settings.own.recovery_bytes);
}

}  // namespace highwater::node
