#include "broker/node/health_feed.h"

#include <algorithm>

#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/recovery/repair/disk_monitor.h"

namespace highwater::node {

namespace {

constexpr Duration health_interval = Duration::from_ms(100);
// For a broker without peers.
constexpr Duration idle_health_interval = Duration::from_ms(500);

struct CoreHealth {
  std::vector<Uuid> acks_one_topics;
  replica::DiskState disks = replica::DiskState::unchecked;
};

struct HealthExchange {
  engine::ReplicaManager* host;
  engine::DiskMonitor* monitor;
  Instant lease_end;
  std::vector<Uuid> protected_topics;
  replica::DiskState own_disks;
  replica::PeerDisks peer_disks;

  void operator()(engine::Reply<CoreHealth> reply) {
    host->set_disk_state(own_disks);
    monitor->set_peer_disks(std::move(peer_disks));
    reply.complete({host->lease().renew(lease_end, protected_topics), monitor->state()});
  }
};

}  // namespace

io::Task<void> HealthFeed::run(engine::CoreIndex core, engine::ReplicaManager* host, engine::DiskMonitor* monitor) {
  io::Reactor& reactor = cores_.reactor(0);
  lease_.begin(reactor.now());
  for (;;) {
    HealthExchange exchange{
        host, monitor, lease_.end(), lease_.protected_topics(core, reactor.now()), std::ranges::max(disks_), peers_};
    auto asked = cores_.call<CoreHealth>(0, core, std::move(exchange));
    CoreHealth health = co_await std::move(asked);
    lease_.set_topics(core, std::move(health.acks_one_topics), reactor.now());
    disks_[core] = health.disks;
    const bool is_alone = peers_.empty() && lease_.end() == Instant::never();
    const Duration interval = is_alone ? idle_health_interval : health_interval;
    co_await reactor.next_tick(interval);
  }
}

}  // namespace highwater::node
