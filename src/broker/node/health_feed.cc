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
  replica::DiskState own_disks;
  replica::PeerDisks peer_disks;
  std::optional<Instant> lease_end = std::nullopt;  // empty: nothing restricts the leaders
  std::vector<Uuid> protected_topics = {};

  void operator()(engine::Reply<CoreHealth> reply) {
    host->set_disk_state(own_disks);
    monitor->set_peer_disks(std::move(peer_disks));
    std::vector<Uuid> acks_one_topics;
    if (lease_end.has_value()) acks_one_topics = host->lease().renew(*lease_end, protected_topics);
    reply.complete({std::move(acks_one_topics), monitor->state()});
  }
};

}  // namespace

io::Task<void> HealthFeed::run(engine::CoreIndex core, engine::ReplicaManager* host, engine::DiskMonitor* monitor) {
  io::Reactor& reactor = cores_.reactor(0);
  if (lease_.has_value()) lease_->begin(reactor.now());
  for (;;) {
    HealthExchange exchange{host, monitor, std::ranges::max(disks_), peers_};
    if (lease_.has_value()) {
      exchange.lease_end = lease_->end();
      exchange.protected_topics = lease_->protected_topics(core, reactor.now());
    }
    auto asked = cores_.call<CoreHealth>(0, core, std::move(exchange));
    CoreHealth health = co_await std::move(asked);
    if (lease_.has_value()) lease_->set_topics(core, std::move(health.acks_one_topics), reactor.now());
    disks_[core] = health.disks;
    const bool is_alone = peers_.empty() && (!lease_.has_value() || lease_->end() == Instant::never());
    const Duration interval = is_alone ? idle_health_interval : health_interval;
    co_await reactor.next_tick(interval);
  }
}

}  // namespace highwater::node
