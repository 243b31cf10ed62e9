#include "broker/node/memory_relief.h"

#include <utility>

#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/server/handlers/fetch_sessions.h"
#include "broker/server/network/server.h"

namespace highwater::node {
namespace {

constexpr Duration calm_interval = Duration::from_seconds(1);
constexpr Duration alert_interval = Duration::from_ms(50);
// Shrinking relieves the pressure, so without a delay the sizes would alternate.
constexpr Duration recovery_delay = Duration::from_seconds(5);

}  // namespace

io::Task<void> relieve_memory(const server::Doors& doors, engine::ReplicaManager& replicas, server::Server& server) {
  const MemoryGauge& memory = *doors.memory;
  io::Reactor& reactor = *doors.reactor;
  MemoryPressure applied = MemoryPressure::none;
  Instant confirmed_at;
  while (memory.limit() != 0) {
    const MemoryPressure pressure = memory.pressure();
    if (pressure >= applied || reactor.now() - confirmed_at >= recovery_delay) {
      confirmed_at = reactor.now();
      if (std::exchange(applied, pressure) != pressure) {
        replicas.fit_to(pressure);
        server.fit_to(pressure);
      }
    }
    doors.fetch_sessions->evict_for_memory(reactor.now());
    for (const engine::ReadSession& ended : doors.fetch_sessions->take_ended_reads()) doors.partitions->end(ended);
    const Duration interval = memory.used() < memory.limit() / 3 ? calm_interval : alert_interval;
    co_await reactor.next_tick(interval);
  }
}

}  // namespace highwater::node
