#include "broker/node/monitoring/collector.h"

#include <sys/resource.h>

#include <algorithm>

#include "broker/engine/cleaner/log_cleaner.h"
#include "broker/engine/coordination/coordination_host.h"
#include "broker/engine/quorum/quorum.h"
#include "broker/engine/remote/reads/remote_reads.h"
#include "broker/engine/remote/tiering/remote_log_manager.h"
#include "broker/engine/replication/fetcher/fetcher.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/schema_validator.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/node/fencing_watch.h"
#include "broker/node/monitoring/group_samples.h"
#include "broker/node/monitoring/replica_sync.h"
#include "broker/node/partition_alerts.h"
#include "broker/recovery/repair/disk_monitor.h"
#include "broker/recovery/repair/repairer.h"
#include "broker/server/handlers/fetch_sessions.h"
#include "broker/server/network/process_source.h"
#include "broker/server/network/server.h"
#include "common/foundation/base/try.h"
#include "common/foundation/metrics/process.h"

namespace highwater::node::monitoring {
namespace {

constexpr std::size_t slice_items = 256;
// Clients choose these label values.
constexpr std::size_t software_kinds_max = 1000;
constexpr std::size_t software_name_bytes_max = 100;
// Kafka: ProducerStateManager.LATE_TRANSACTION_BUFFER_MS.
constexpr std::int64_t late_transaction_margin_ms = 300'000;

// Visits the next entries of a map that may have changed since the last slice. `visit` returns its cost in items.
// Returns whether entries remain.
template <class Map, class Key, class Visit>
bool visit_slice(const Map& map, std::optional<Key>& next, Visit visit) {
  auto at = next ? map.lower_bound(*next) : map.begin();
  for (std::size_t cost = 0; at != map.end() && cost < slice_items; ++at) cost += visit(at->first, at->second);
  next = at != map.end() ? std::optional<Key>(at->first) : std::nullopt;
  return next.has_value();
}

void add_server_counters(const server::ServerMetrics& source, Snapshot& out) {
  for (std::size_t kind = 0; kind < server::unknown_kind; ++kind)
    if (source.requests[kind]) out.requests[static_cast<server::RequestKind>(kind)] += *source.requests[kind];
  for (const auto& [key, count] : source.errors) out.errors[key] += count;
  for (const auto& [name, counters] : source.listeners) {
    ListenerSample& sum = out.listeners[name];
    sum.opened += counters.opened;
    sum.closed += counters.closed;
    sum.blocked = std::max(sum.blocked, counters.blocked);
  }
  out.all_topics += source.all_topics;
  out.replication_bytes_out += source.replication_bytes_out;
}

void add_schema_counters(const engine::SchemaValidator& core, SchemaSample& out) {
  out.rejected_records += core.counters().rejected_records;
  out.deferred_batches += core.counters().deferred_batches;
  out.lookups += core.counters().lookups;
  out.failed_lookups += core.counters().failed_lookups;
  out.cache_entries += core.cached();
}

void add_tiering_counters(const CoreComponents& core, TieringSample& out) {
  out.add_core(core.tiering->counters());
  out.add_core(core.remote_reads->counters());
  out.rebuilds += core.fetcher->counters().remote_rebuilds;
  out.rebuild_errors += core.fetcher->counters().remote_rebuild_errors;
  const engine::RemoteStorageStats storage = core.remote_storage->stats();
  out.cached_bytes += storage.cached_bytes;
  out.downloaded_bytes += storage.bytes_downloaded;
}

void add_cleaner(const CoreComponents& core, CleanerSample& out) {
  const engine::LogCleaner& cleaner = core.replicas->cleaner();
  out.dirty_ratio_max = std::max(out.dirty_ratio_max, cleaner.stats().dirty_ratio_max);
  out.since_search_max = std::max(out.since_search_max, core.reactor->now() - cleaner.stats().last_search);
  out.pass_max = std::max(out.pass_max, cleaner.stats().last_pass);
  out.passes += cleaner.compactions();
  for (const auto& directory : core.replicas->directories()) out.uncleanable.try_emplace(directory.path);
}

void add_memory(const CoreComponents& core, Snapshot& out) {
  for (const server::Server* each : core.servers) {
    out.memory["requests"] += each->request_memory();
    out.memory["responses"] += each->response_memory();
    out.memory["send_buffers"] += each->send_buffer_memory();
    out.memory["listings"] += each->listing_memory();
  }
  if (core.replicas == nullptr) return;
  const engine::ReplicaManagerCounters counters = core.replicas->counters();
  out.memory["responses"].bytes += counters.fetch_bytes;
  out.memory["scans"] += counters.scans;
  out.memory["tails"] += counters.tails;
  out.memory["indexes"] += counters.indexes;
}

void add_core_counters(const CoreComponents& core, Snapshot& out) {
  out.core_cpu_seconds.push_back(metrics::cpu_seconds(RUSAGE_THREAD));
  add_memory(core, out);
  for (const server::Server* each : core.servers)
    if (each->metrics() != nullptr) add_server_counters(*each->metrics(), out);
  if (core.replicas == nullptr) return;
  out.core_messages += core.messages_received() + core.replicas->counters().journal.messages;
  out.sync_latency += core.replicas->counters().store.sync_latency;
  out.journal += core.replicas->counters().journal;
  out.group_syncs += core.replicas->counters().store.group_syncs;
  out.set_asides += core.replicas->counters().set_asides;
  out.set_aside_failures += core.replicas->counters().set_aside_failures;
  out.replication_bytes_in += core.fetcher->counters().copied_bytes;
  out.repair.push_back(core.repairer->counters());
  out.disk_handovers += core.disks->handovers();
  for (std::size_t i = 0; i < core.replicas->directories().size(); ++i)
    out.is_unwritable[core.replicas->directories()[i].path] |= core.disks->is_unwritable(i);
  add_cleaner(core, out.cleaner);
  add_schema_counters(core.replicas->schemas(), out.schemas);
  out.fetch_sessions += core.fetch_sessions->size();
  out.fetch_session_evictions += core.fetch_sessions->evictions();
  out.shares += core.shares->leader().counters();
  out.share_sessions = core.shares->node().sample();
  if (core.tiering != nullptr) add_tiering_counters(core, out.tiering ? *out.tiering : out.tiering.emplace());
}

std::size_t add_share_partition(const share_state::Key& key, const engine::ShareDriver& driver, Snapshot& out) {
  if (!take_group_bytes(sizeof(SharePartitionEntry) + key.group.size(), out)) return 1;
  out.share_partitions.push_back({key.group, key.partition, driver.sample()});
  return 1;
}

void add_connection(const server::Connection& connection, Snapshot& out) {
  out.queued_requests += connection.queued_requests();
  out.queued_responses += connection.queued_responses();
  const server::Peer& peer = connection.peer();
  ListenerSample& listener = out.listeners[peer.listener->name];
  ++listener.connections;
  std::pair software(peer.software_name.substr(0, software_name_bytes_max),
                     peer.software_version.substr(0, software_name_bytes_max));
  if (software.first.empty() ||
      (listener.software.size() >= software_kinds_max && !listener.software.contains(software)))
    software = {"unknown", "unknown"};
  ++listener.software[software];
}

std::size_t add_replica(const TopicPartition& id, const engine::HostedPartition& hosted, Snapshot& out) {
  if (!hosted.is_online()) {
    if (!hosted.is_opening() && !hosted.is_being_removed()) ++out.offline_replicas;
    if (hosted.closed.has_value()) ++out.unchecked_replicas;
    return 1;
  }
  const engine::Partition& partition = *hosted.partition;
  const engine::LogStore& store = partition.store();
  const auto& producers = store.admission().producers();
  out.replicas.push_back({id, partition.leads(), hosted.settings.min_insync_replicas, store.start(),
                          partition.high_watermark(), store.end(), store.segments().size_bytes(),
                          store.segments().count(), partition.last_stable_offset(), producers.size(),
                          producers.oldest_open_txn_timestamp()});
  const engine::Segment& active = store.segments().holding(store.end());
  out.memory["active_indexes"].bytes += active.offsets.memory() + active.times.memory();
  out.follower_lag_max = std::max(out.follower_lag_max, partition.follower_lag());
  return 1 + store.segments().count() / 8;
}

}  // namespace

Collector::Collector(Components components, const configs::BrokerSettings& settings, const link::Security& security)
    : node_(std::move(components)), settings_(settings), end_offsets_(first_core(), caller_, settings, security) {
  node_.publisher->subscribe(*this);
}

void Collector::close() {
  caller_.close();
  end_offsets_.close();
  node_.publisher->unsubscribe(*this);
}

// Each change of a partition is counted by one node: the partition's leader, or the active controller.
void Collector::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  for (const NodeId broker : unplanned_fencings(*image, delta)) ++changes_.fencings[broker];
  std::erase_if(changes_.fencings, [&](const auto& entry) { return image->find_broker(entry.first) == nullptr; });
  for (const auto& [topic, change] : delta.topics()) {
    for (const std::int32_t index : change.partitions) {
      const metadata::PartitionImage* before = delta.base()->find_partition({topic, index});
      const metadata::PartitionImage* after = image->find_partition({topic, index});
      if (before == nullptr || after == nullptr) continue;
      if (node_.quorum->leader() == settings_.node_id && is_unclean_election(*before, *after))
        ++changes_.unclean_elections;
      if (after->leader != settings_.node_id) continue;
      if (after->isr.size() < before->isr.size()) ++changes_.isr_shrinks;
      if (after->isr.size() > before->isr.size()) ++changes_.isr_expands;
    }
  }
}

std::optional<Snapshot> Collector::collect() {
  Snapshot out;
  out.group_bytes_left = node_.memory->limit() != 0 ? static_cast<std::size_t>(node_.memory->limit() / 16) : SIZE_MAX;
  // Committed offsets are read before end offsets, so that a consumer never seems to be ahead.
  for (const CoreComponents& core : node_.cores)
    if (settings_.is_broker && !copy_groups(core, out)) return std::nullopt;
  for (const CoreComponents& core : node_.cores) {
    if (!caller_.call(*core.reactor, [&] { add_core_counters(core, out); })) return std::nullopt;
    for (const server::Server* each : core.servers)
      if (!copy_server(*core.reactor, *each, out)) return std::nullopt;
    if (settings_.is_broker && !copy_replicas(core, out)) return std::nullopt;
  }
  if (!caller_.call(first_core(), [&] { copy_node(out); })) return std::nullopt;
  // A counter must not fall while a standby thread runs the loop.
  std::ranges::transform(out.core_cpu_seconds, core_cpu_seconds_, core_cpu_seconds_.begin(), std::ranges::max);
  out.core_cpu_seconds = core_cpu_seconds_;
  // A counter that starts at zero lets rate() see the first records of a topic.
  for (const ReplicaSample& replica : out.replicas) out.topics.try_emplace(replica.id.topic_id);
  add_uncommitted_partitions(out);
  out.end_offsets = end_offsets_.read(out);
  return out;
}

void Collector::copy_node(Snapshot& out) const {
  out.image = node_.publisher->image();
  out.quorum = node_.quorum->metrics();
  out.memory["metadata_tail"].bytes = out.quorum.tail_bytes;
  if (node_.process != nullptr) out.memory["recent_log"].bytes = node_.process->recent_log_bytes();
  out.changes = changes_;
  out.late_transaction_before =
      node_.cores.front().reactor->wall_now().ms - settings_.transaction_max_timeout_ms - late_transaction_margin_ms;
  if (node_.reserves != nullptr) out.reserves = node_.reserves->samples();
  if (node_.directories == nullptr) return;
  const auto& all = node_.directories->all();
  for (std::size_t i = 0; i < all.size(); ++i)
    (node_.directories->is_offline(i) ? out.offline_directories : out.online_directories).push_back(all[i].path);
}

bool Collector::copy_server(io::Reactor& reactor, const server::Server& source, Snapshot& out) {
  std::size_t next_connection = 0;
  const auto connections = [&] {
    const std::size_t end = std::min(next_connection + slice_items, source.connection_count());
    while (next_connection < end) add_connection(source.connection(next_connection++), out);
    return next_connection < source.connection_count();
  };
  std::optional<Uuid> next_topic;
  const auto topics = [&] {
    return visit_slice(source.metrics()->topics(), next_topic,
                       [&](const Uuid& id, const server::TopicTraffic& traffic) {
                         out.topics[id] += traffic;
                         return std::size_t{1};
                       });
  };
  return caller_.repeat(reactor, connections) && (source.metrics() == nullptr || caller_.repeat(reactor, topics));
}

bool Collector::copy_replicas(const CoreComponents& core, Snapshot& out) {
  std::optional<TopicPartition> next;
  const auto replicas = [&] {
    return visit_slice(core.replicas->hosted().all(), next, [&](const auto& id, const auto& hosted) {
      if (const auto stats = core.tiering != nullptr ? core.tiering->stats(id) : std::nullopt)
        out.tiering->add_replica(id.topic_id, *stats, core.reactor->now());
      if (hosted.is_online() && core.replicas->cleaner().is_uncleanable(*hosted.partition))
        ++out.cleaner.uncleanable[core.replicas->directories()[hosted.partition->identity().directory].path];
      return add_replica(id, hosted, out);
    });
  };
  std::optional<share_state::Key> next_share;
  const auto shares = [&] {
    return visit_slice(core.shares->leader().drivers(), next_share,
                       [&](const auto& key, const auto& driver) { return add_share_partition(key, *driver, out); });
  };
  return caller_.repeat(*core.reactor, replicas) && caller_.repeat(*core.reactor, shares);
}

bool Collector::copy_groups(const CoreComponents& core, Snapshot& out) {
  std::vector<TopicPartition> pending;
  const bool listed = caller_.call(*core.reactor, [&] {
    out.share_rebalances += core.coordination->rebalances().share;
    out.streams_rebalances += core.coordination->rebalances().streams;
    out.consumer_rebalances += core.coordination->rebalances().consumer;
    out.classic_rebalances += core.coordination->rebalances().classic;
    for (const auto& [id, coordinator] : core.coordination->group_coordinators()) {
      const group::GroupMachine* machine = coordinator->loaded_groups();
      if (machine == nullptr) continue;
      ++out.loaded_group_partitions;
      out.committed_offsets += machine->offsets().size();
      if (!machine->groups().empty()) pending.push_back(id);
    }
  });
  return listed && std::ranges::all_of(pending, [&](const TopicPartition& id) {
           std::optional<std::string> next;
           return caller_.repeat(*core.reactor, [&] {
             const auto& all = core.coordination->group_coordinators();
             const group::GroupMachine* machine = all.contains(id) ? all.at(id)->loaded_groups() : nullptr;
             if (machine == nullptr) {
               --out.loaded_group_partitions;
               return false;
             }
             return visit_slice(machine->groups(), next, [&](const auto&, const auto& each) {
               return add_group(*each, machine->offsets(), out);
             });
           });
         });
}

Result<void> Collector::check_alive() {
  for (const CoreComponents& core : node_.cores)
    if (!caller_.call(*core.reactor, [] {})) return failure("an event loop does not respond");
  return {};
}

Result<void> Collector::check_ready() {
  if (auto alive = check_alive(); !alive) return alive;
  Snapshot state;
  if (!caller_.call(first_core(), [&] { copy_node(state); })) return failure("an event loop does not respond");
  // A broker keeps serving its partitions without a controller.
  if (!settings_.is_broker)
    return state.quorum.leader != no_node ? Result<void>() : failure("there is no active controller");
  const metadata::BrokerImage* self = state.image->find_broker(settings_.node_id);
  return self != nullptr && self->active() ? Result<void>() : failure("the broker is fenced");
}

Result<void> Collector::check_in_sync() {
  HW_TRY(check_ready());
  Snapshot state;
  if (!caller_.call(first_core(), [&] { copy_node(state); })) return failure("an event loop does not respond");
  // The image of a node that is cut off may list it in ISRs that it has left.
  if (state.quorum.leader == no_node) return failure("there is no active controller");
  return check_replicas_in_sync(*state.image, settings_.node_id);
}

}  // namespace highwater::node::monitoring
