#include "broker/node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>

#include "broker/engine/cleaner/cleaner_slots.h"
#include "broker/engine/log/dirs/journal_replay.h"
#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/log/dirs/starting_notes.h"
#include "broker/engine/log/journal/journal_group.h"
#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/auto_balance/auto_balance.h"
#include "broker/engine/quorum/controller/recovery_driver.h"
#include "broker/engine/quorum/membership/broker_lifecycle.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/engine/quorum/quorum.h"
#include "broker/engine/quorum/quorum_metrics.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/engine/share/share_node.h"
#include "broker/node/access_control.h"
#include "broker/node/acl_monitor.h"
#include "broker/node/certificate_reloader.h"
#include "broker/node/checkpoints.h"
#include "broker/node/clock_watch.h"
#include "broker/node/connection_feed.h"
#include "broker/node/controller_listeners.h"
#include "broker/node/cordon_reporter.h"
#include "broker/node/core_rooms.h"
#include "broker/node/directory_locks.h"
#include "broker/node/directory_watch.h"
#include "broker/node/disk_reserves.h"
#include "broker/node/fencing_watch.h"
#include "broker/node/health_feed.h"
#include "broker/node/listening.h"
#include "broker/node/liveness_settings.h"
#include "broker/node/node_log.h"
#include "broker/node/partition_alerts.h"
#include "broker/node/quorum_options.h"
#include "broker/node/tiered_topics.h"
#include "broker/server/handlers/served_handlers.h"
#include "common/machines/configs/authorizer_settings.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/fsync_feature.h"

namespace highwater::node {
namespace {

io::Task<std::vector<std::string>> absent_starting_notes(io::FileSystem& files, const engine::LogDirs& directories) {
  std::vector<std::string> absent;
  for (const engine::LogDirs::Directory& directory : directories.all()) {
    for (const std::string_view name : engine::starting_note_names) {
      std::string path = engine::join_path(directory.path, name);
      const auto note = co_await files.open(path, io::OpenMode::read);
      if (!note.has_value() && note.error() == io::IoError::not_found) absent.push_back(std::move(path));
    }
  }
  co_return absent;
}

// A fresh identity of this process (KIP-631); version 4.
Uuid random_incarnation(Random& random) {
  const std::uint64_t high = (random.next() & 0xFFFFFFFFFFFF0FFFull) | 0x4000;
  const std::uint64_t low = (random.next() & 0x3FFFFFFFFFFFFFFFull) | 0x8000000000000000ull;
  return Uuid::from_halves(high, low);
}

std::vector<std::string> all_directories(const configs::BrokerSettings& settings) {
  std::set<std::string> all(settings.log_dirs.begin(), settings.log_dirs.end());
  all.insert(settings.metadata_log_dir);
  return {all.begin(), all.end()};
}

}  // namespace

struct Node::Body {
  configs::BrokerSettings settings;
  NodeLog log_sink;
  Logger log;
  engine::Cores cores;
  server::Diagnostics diagnostics{settings.node_id, cores, log_sink, log_sink.levels()};
  std::shared_ptr<const NodeSecurity> security;
  std::optional<CertificateReloader> certificates;
  server::HandlerTable handlers;
  server::NodeStatus node_status;
  server::ClientQuotas quotas;
  DirectoryLocks locks;
  std::optional<DiskReserves> reserves;
  engine::NodeIdentity identity;
  Uuid incarnation;
  std::vector<engine::LogDirectory> directories_read;
  std::vector<engine::LogDirs::Directory> log_directories;  // those that were away at the start behind the others
  std::vector<engine::LogDirs::Directory> directories_away;
  std::vector<BoundListener> listeners;
  std::optional<engine::LogDirs> directories;
  engine::CleanerSlots cleaner_slots;
  engine::JournalGroups journal_groups;
  engine::RemoteFetchQuota remote_fetch_quota;
  std::optional<ConnectionFeed> connections;
  server::ConnectionExchange exchange;
  engine::MetadataPublisher controller_publisher;  // of a node that is no broker
  HealthFeed health{cores, lease_times(settings)};
  std::optional<engine::Quorum> quorum;
  std::optional<ControllerListeners> controller_listeners;
  std::vector<std::unique_ptr<CoreRooms>> rooms;  // by core; none on a node that is no broker
  std::optional<engine::BrokerLifecycle> lifecycle;
  std::optional<CordonReporter> cordon_reporter;
  std::optional<Checkpoints> checkpoints;
  std::optional<PartitionAlerts> partition_alerts;
  std::optional<FencingWatch> fencing_watch;
  std::optional<AclMonitor> acl_monitor;
  std::optional<DirectoryWatch> directory_watch;
  std::optional<io::Promise<std::string>> mourner;  // of whoever waits in failed()
  std::optional<std::string> failed;                // when nobody waited yet
  std::size_t log_files;
  std::size_t eager_logs_max;
  std::int32_t connections_max;
  Instant (*metrics_clock)();
  engine::RemoteStorageDeps remote_storage;
  engine::RunOnThread (*make_validation_thread)();
  const MemoryGauge* memory;
  std::optional<recovery::ClockRecord> clock;
  bool listening = false;
  bool binds_late = false;
  bool loaded = false;
  bool registered = false;
  bool given_up = false;  // the start
  bool is_started = false;
  std::optional<io::TaskGroup> tasks;  // last: its frames go first

  Body(configs::BrokerSettings from, NodeDeps deps)
      : settings(std::move(from)),
        log_sink(deps.log),
        log(log_sink, "kafka.server.BrokerServer", fmt::format("[BrokerServer id={}] ", settings.node_id)),
        cores(settings.is_broker ? std::move(deps.reactors) : std::vector{deps.reactors[0]}),
        security(std::move(deps.security)),
        handlers(server::served_handlers(settings)),
        node_status(std::move(deps.host)),
        quotas(quota_options(settings, deps.precise_clock)),
        exchange(cores),
        log_files(deps.log_files_per_core),
        eager_logs_max(deps.eager_logs_max),
        connections_max(deps.connections_max),
        metrics_clock(deps.metrics_clock),
        remote_storage(std::move(deps.remote_storage)),
        make_validation_thread(deps.make_validation_thread),
        memory(deps.memory),
        clock(deps.clock) {
    incarnation = random_incarnation(reactor().random());
    if (deps.volume_calls.allocate_file != nullptr)
      reserves.emplace(reactor(), settings, deps.volume_calls,
                       log.named("highwater.DiskReserve", fmt::format("[DiskReserve id={}] ", settings.node_id)));
    tasks.emplace(reactor().ready());
  }

  // Without stop(), the rooms and their publishers are destroyed before the quorum.
  ~Body() {
    if (quorum) quorum->unsubscribe();
  }

  io::Reactor& reactor() { return cores.reactor(0); }
  engine::MetadataPublisher& publisher() { return rooms.empty() ? controller_publisher : rooms[0]->publisher(); }
  Uuid metadata_directory_id() const {
    for (const engine::LogDirectory& directory : directories_read)
      if (directory.path == settings.metadata_log_dir) return directory.properties.directory_id.value_or(Uuid{});
    return {};
  }

  // Runs `work(rooms of that core)` on a core and waits.
  template <class Work>
  io::Future<io::Done> on_core(engine::CoreIndex core, Work work) {
    return cores.call<io::Done>(0, core, [this, core, work = std::move(work)](engine::Reply<io::Done> reply) mutable {
      work(rooms[core]);
      reply.complete({});
    });
  }
  // Runs the task that `make(rooms of that core)` gives on that core and waits.
  template <class Make>
  io::Future<io::Done> task_on_core(engine::CoreIndex core, Make make) {
    return cores.call<io::Done>(0, core, [this, core, make = std::move(make)](engine::Reply<io::Done> reply) mutable {
      running[core]->spawn(finish(make(*rooms[core]), std::move(reply)));
    });
  }
  static io::Task<void> finish(io::Task<void> task, engine::Reply<io::Done> reply) {
    co_await std::move(task);
    reply.complete({});
  }

  std::vector<std::unique_ptr<io::TaskGroup>> running;  // by core; what task_on_core runs

  // The start, in this order.
  Result<void> prepare_security();
  io::Task<Result<void>> take_directories();
  io::Task<Result<void>> replay_journals();
  bool holds_logs(const engine::LogDirectory& directory) const;
  bool can_do_without(const engine::LogDirectory& directory) const;
  void leave_out(const std::string& path, const std::string& why);
  std::size_t first_away() const { return log_directories.size() - directories_away.size(); }
  io::Task<void> start_reserves();
  io::Task<Result<void>> make_rooms();
  void make_quorum();
  void publish_probe_results(const replica::ProbeResults& results);
  bool is_full();
  Result<void> serve_controllers();
  io::Task<Result<void>> prepare_listeners();
  io::Task<Result<void>> listen();
  io::Task<Result<void>> start_broker();
  io::Task<void> load_partitions(std::vector<engine::FoundLog> found);
  engine::CoreIndex owner(const engine::FoundLog& found);

  // What ends a node that runs.
  void fail(std::string why);
  io::Task<void> watch_directories();
  io::Task<void> watch_quorum();

  // The stop.
  io::Task<void> stop_serving();
  io::Task<Result<void>> close_partitions(BrokerEpoch epoch);
  io::Task<void> destroy_rooms();
};

Result<void> Node::Body::prepare_security() {
  if (security == nullptr) {
    auto own = NodeSecurity::load(settings, log);
    if (!own) return std::unexpected(own.error());
    security = std::move(*own);
  }
  for (const std::string& warning : security->warnings()) log.named("kafka.server.KafkaConfig").warn("{}", warning);
  certificates.emplace(reactor(), settings, *security, log.named("org.apache.kafka.common.security.ssl.SslFactory"));
  return {};
}

bool Node::Body::holds_logs(const engine::LogDirectory& directory) const {
  return std::ranges::find(settings.log_dirs, directory.path) != settings.log_dirs.end();
}

// A disk that fails or is not mounted takes no others along: the node starts without it, as long as another log
// directory is there, and the metadata log (LogManager.createAndValidateLogDirs).
void Node::Body::leave_out(const std::string& path, const std::string& why) {
  log.named("kafka.log.LogManager").error("The log directory {} is offline until the next start: {}", path, why);
  directories_away.push_back({path, engine::new_directory_id(reactor().random())});
  std::erase_if(directories_read, [&path](const engine::LogDirectory& one) { return one.path == path; });
}

bool Node::Body::can_do_without(const engine::LogDirectory& directory) const {
  const auto is_other = [&](const engine::LogDirectory& other) {
    return other.path != directory.path && holds_logs(other) && other.state == engine::DirectoryState::formatted;
  };
  return directory.path != settings.metadata_log_dir && std::ranges::any_of(directories_read, is_other);
}

io::Task<Result<void>> Node::Body::take_directories() {
  directories_read = co_await engine::read_log_directories(reactor().files(), all_directories(settings));
  for (const engine::LogDirectory& directory : std::vector(directories_read)) {
    if (directory.state == engine::DirectoryState::formatted || !can_do_without(directory)) continue;
    leave_out(directory.path, directory.state == engine::DirectoryState::unreadable
                                  ? directory.problem
                                  : "it is missing or not formatted; mount it, or format it with --ignore-formatted");
  }
  auto checked = engine::check_identity(directories_read, settings.node_id);
  if (!checked) co_return std::unexpected(checked.error());
  identity = *checked;
  // With a new metadata log, a sole voter would start an empty cluster and set all its partitions aside.
  for (const engine::LogDirectory& directory : directories_read) {
    if (!settings.is_controller || !directory.holds_metadata_log || directory.path == settings.metadata_log_dir)
      continue;
    co_return failure(
        fmt::format("{0} holds __cluster_metadata-0, but the metadata directory is {1}; set metadata.log.dir={0}, or "
                    "move that log away",
                    directory.path, settings.metadata_log_dir));
  }
  for (const engine::LogDirectory& directory : std::vector(directories_read)) {
    const io::IoStatus locked = co_await locks.take(reactor().files(), directory.path);
    if (locked) continue;
    std::string why = DirectoryLocks::refusal(directory.path, locked.error());
    if (locked.error() == io::IoError::locked || !can_do_without(directory)) co_return failure(std::move(why));
    leave_out(directory.path, why);
  }
  auto replayed = co_await replay_journals();
  if (!replayed) co_return replayed;
  auto given = co_await engine::give_directory_ids(reactor(), directories_read);
  if (!given) co_return given;
  for (const engine::LogDirectory& directory : directories_read)
    if (holds_logs(directory)) log_directories.push_back({directory.path, *directory.properties.directory_id});
  std::ranges::copy(directories_away, std::back_inserter(log_directories));
  co_return Result<void>();
}

// A directory whose journal cannot be replayed keeps it, and stays offline.
io::Task<Result<void>> Node::Body::replay_journals() {
  std::vector<std::string> roots;
  for (const engine::LogDirectory& directory : directories_read)
    if (settings.is_broker && holds_logs(directory)) roots.push_back(directory.path);
  for (const std::string& root : roots) {
    const auto report = co_await engine::replay_journal(reactor(), log.named("kafka.log.LogManager"), root,
                                                        engine::OnLoss::remove_journal, roots);
    if (report) continue;
    if (!can_do_without(*std::ranges::find(directories_read, root, &engine::LogDirectory::path)))
      co_return std::unexpected(report.error());
    leave_out(root, report.error().text);
  }
  co_return Result<void>();
}

io::Task<void> Node::Body::start_reserves() {
  std::vector<std::string> paths;
  for (const engine::LogDirectory& directory : directories_read)
    if (settings.is_broker || directory.path == settings.metadata_log_dir) paths.push_back(directory.path);
  co_await reserves->start(std::move(paths));
}

io::Task<Result<void>> Node::Body::make_rooms() {
  connections.emplace(cores, settings, ConnectionFeed::Descriptors{connections_max, log_files * cores.count()},
                      log.named("kafka.network.SocketServer"));
  if (!settings.is_broker) co_return Result<void>();
  directories.emplace(reactor(), log.named("kafka.log.LogManager"), log_directories);
  for (std::size_t i = first_away(); i < log_directories.size(); ++i) directories->set_offline(i);
  rooms.resize(cores.count());
  running.resize(cores.count());
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  const auto large_write_bytes = static_cast<std::uint64_t>(config.integer("highwater.large.write.bytes"));
  std::vector<std::shared_ptr<engine::SharedScheduler>> schedulers(first_away());
  for (auto& scheduler : schedulers) scheduler = std::make_shared<engine::SharedScheduler>(large_write_bytes);
  for (engine::CoreIndex core = 0; core < cores.count(); ++core) {
    auto made = on_core(core, [this, core, schedulers](std::unique_ptr<CoreRooms>& here) {
      running[core] = std::make_unique<io::TaskGroup>(cores.reactor(core).ready());
      here = std::make_unique<CoreRooms>(CoreDeps{cores,
                                                  core,
                                                  settings,
                                                  node_status,
                                                  *security,
                                                  *certificates,
                                                  handlers,
                                                  quotas,
                                                  *directories,
                                                  cleaner_slots,
                                                  journal_groups,
                                                  remote_fetch_quota,
                                                  *connections,
                                                  exchange,
                                                  log_files,
                                                  log_sink.levels(),
                                                  diagnostics,
                                                  log,
                                                  metrics_clock,
                                                  remote_storage,
                                                  make_validation_thread,
                                                  memory});
      here->host().set_eager_logs_max(eager_logs_max / cores.owner_count());
      for (std::size_t i = first_away(); i < log_directories.size(); ++i) here->host().mark_directory_missing(i);
      for (std::size_t i = 0; i < first_away() && reserves; ++i)
        here->host().disk_activity(i).budget = reserves->budget_of(log_directories[i].path);
      for (std::size_t i = 0; i < schedulers.size(); ++i)
        here->host().disk_activity(i).queue = std::make_shared<engine::DiskQueue>(cores.reactor(core), schedulers[i]);
    });
    co_await std::move(made);
  }
  co_return Result<void>();
}

void Node::Body::make_quorum() {
  engine::QuorumOptions options = quorum_options(settings, identity.cluster_id);
  options.directory_id = metadata_directory_id();
  options.incarnation = incarnation;
  options.precise_clock = metrics_clock;
  options.controllers.security = security->controller();
  node_status.update_membership([&](auto& own) { own.metadata_directory = options.directory_id; });
  options.on_finding = [this](const raft::QuorumFinding& finding) {
    node_status.update_membership([&](auto& own) {
      own.quorum_trouble = finding.text;
      own.other_quorums = finding.other_quorums;
      own.other_clusters = finding.other_clusters;
    });
  };
  options.liveness = liveness_options(settings);
  options.liveness.broker_security = security->inter_broker();
  options.liveness.on_probe_results = [this](const replica::ProbeResults& results) { publish_probe_results(results); };
  options.liveness.on_peer_disks = [this](const replica::PeerDisks& disks) { health.set_peer_disks(disks); };
  options.liveness.lease = health.lease();
  if (settings.is_broker && reserves) options.liveness.is_full = [this] { return is_full(); };
  std::vector<engine::MetadataPublisher*> publishers;
  for (const auto& core_rooms : rooms) publishers.push_back(&core_rooms->publisher());
  if (rooms.empty()) publishers.push_back(&controller_publisher);
  quorum.emplace(
      cores, std::move(publishers), std::move(options),
      log.named("org.apache.kafka.raft.KafkaRaftClient", fmt::format("[RaftManager id={}] ", settings.node_id)));
}

// Whether producers are refused in every log directory that could get a new partition.
bool Node::Body::is_full() {
  const auto refuses = [this](const engine::LogDirs::Directory& directory) {
    const engine::DiskBudget* const budget = reserves->budget_of(directory.path);
    return budget != nullptr && budget->refuses_producers();
  };
  if (std::ranges::none_of(log_directories, refuses)) return false;
  const std::vector<bool> cordoned = cordoned_directories(settings, *publisher().image(), log_directories);
  for (std::size_t i = 0; i < log_directories.size(); ++i)
    if (!cordoned[i] && !directories->is_offline(i) && !refuses(log_directories[i])) return false;
  return true;
}

void Node::Body::publish_probe_results(const replica::ProbeResults& results) {
  for (engine::CoreIndex core = 0; core < rooms.size(); ++core) {
    auto publish = [&host = rooms[core]->host(), results] { host.set_probe_results(results); };
    // Core 0 is destroyed without a message, so nothing for it may be left in its mailbox.
    if (core == 0) {
      publish();
    } else {
      cores.post(core, std::move(publish));
    }
  }
}

// Before the quorum leads: who votes with this node, or follows it, must reach it for that.
Result<void> Node::Body::serve_controllers() {
  controller_listeners.emplace(ControllerListeners::Deps{
      cores, settings, *security, *certificates, handlers, quotas, *connections, publisher(), *quorum,
      log_sink.levels(), diagnostics, node_status, identity.cluster_id, log, metrics_clock, memory});
  auto serving = controller_listeners->start();
  if (serving) add_bound_listeners(listeners, settings, controller_listeners->bound());
  return serving;
}

// Ports are bound before the broker registers, because registration tells them; nobody is served before the end.
// A broker that returns to a cluster binds its ports after registration and recovery, which can take seconds. Until
// then its clients are refused, and ask another broker. Any other binds now, so that a port in use fails the start
// early.
io::Task<Result<void>> Node::Body::prepare_listeners() {
  CoreRooms::Hosts hosts;
  hosts.shares = std::make_shared<engine::ShareNode>(cores, settings.text);
  for (const auto& core_rooms : rooms) {
    hosts.partitions.push_back(&core_rooms->host());
    hosts.coordination.push_back(&core_rooms->coordination());
  }
  listening = true;
  for (engine::CoreIndex core = 0; core < cores.count(); ++core) {
    auto opened =
        on_core(core, [&](std::unique_ptr<CoreRooms>& here) { here->open_doors(*quorum, hosts, identity.cluster_id); });
    co_await std::move(opened);
  }
  std::vector<server::Server::Bound> configured;
  for (const configs::Endpoint& endpoint : endpoints_of(settings, server::ListenerKind::broker))
    configured.push_back({endpoint.name, {endpoint.host, endpoint.port}});
  const metadata::ImageHandle image = publisher().image();
  binds_late = image->find_broker(settings.node_id) != nullptr && image->brokers().size() > 1 &&
               std::ranges::none_of(configured, [](const auto& one) { return one.address.port == 0; });
  Result<void> outcome;
  if (binds_late) {
    add_bound_listeners(listeners, settings, configured);
  } else {
    outcome = co_await listen();
  }
  co_return outcome;
}

io::Task<Result<void>> Node::Body::listen() {
  std::vector<configs::Endpoint> endpoints = endpoints_of(settings, server::ListenerKind::broker);
  for (engine::CoreIndex core = 0; core < cores.count(); ++core) {
    Result<void> outcome;
    std::vector<server::Server::Bound> bound;
    auto listened = on_core(core, [&](std::unique_ptr<CoreRooms>& here) {
      outcome = here->listen(endpoints);
      if (outcome) bound = here->bound();
    });
    co_await std::move(listened);
    if (!outcome) co_return outcome;
    // Port 0 was replaced by a real one on the first core; the others share that.
    if (core == 0 && !binds_late) add_bound_listeners(listeners, settings, bound);
    for (std::size_t i = 0; i < bound.size(); ++i) endpoints[i].port = bound[i].address.port;
  }
  co_return Result<void>();
}

// A directory belongs to the core of its partition; one without a topic id (from before Kafka 2.8, or cut short when it
// was made) to that of the topic of its name, and one that nothing is known of to the first.
engine::CoreIndex Node::Body::owner(const engine::FoundLog& found) {
  const metadata::MetadataImage& image = *rooms[0]->publisher().image();
  if (found.topic_id) return engine::owner_of(cores, image, {*found.topic_id, found.index});
  const metadata::TopicImage* named = image.find_topic(found.topic);
  return named != nullptr ? engine::owner_of(cores, *named, found.index) : 0;
}

io::Task<void> Node::Body::load_partitions(std::vector<engine::FoundLog> found) {
  std::vector<std::vector<engine::FoundLog>> by_core(cores.count());
  for (engine::CoreIndex core = cores.first_owner(); core < cores.count(); ++core)
    by_core[core].reserve(found.size() / cores.owner_count());
  for (engine::FoundLog& one : std::exchange(found, {})) by_core[owner(one)].push_back(std::move(one));
  std::vector<io::Future<io::Done>> loading;
  for (engine::CoreIndex core = 0; core < cores.count(); ++core)
    loading.push_back(task_on_core(
        core, [own = std::move(by_core[core])](CoreRooms& here) mutable { return here.load(std::move(own)); }));
  for (io::Future<io::Done>& one : loading) co_await std::move(one);
  co_await directories->end_start(lifecycle->epoch());
}

io::Task<Result<void>> Node::Body::start_broker() {
  engine::BrokerIdentity broker;
  broker.id = settings.node_id;
  broker.cluster_id = identity.cluster_id;
  broker.incarnation = incarnation;
  broker.listeners = broker_listeners(settings, listeners);
  broker.rack = settings.rack;
  broker.unstable_features = settings.unstable_feature_versions;
  broker.syncs_by_default = settings.topic_defaults.durability == configs::Durability::fsync;
  broker.replication_factor = stated_count(settings, "default.replication.factor");
  broker.min_insync = stated_count(settings, "min.insync.replicas");
  for (std::size_t i = 0; i < first_away(); ++i) broker.directories.push_back(log_directories[i].id);
  auto untiered = check_no_tiered_replicas(*publisher().image(), settings);
  if (!untiered) co_return untiered;
  std::optional<engine::PreviousRegistration> previous;
  if (const metadata::BrokerImage* own = publisher().image()->find_broker(settings.node_id))
    previous = {own->epoch, own->directories, own->features.contains(std::string(metadata::fsync_feature))};
  const auto new_notes = co_await absent_starting_notes(reactor().files(), *directories);
  auto found = co_await directories->open(std::move(previous));
  if (!found) co_return std::unexpected(found.error());
  broker.previous_epoch = directories->previous_broker_epoch().value_or(-1);

  const auto on_unreported_failure = [this] {
    fail("an offline log directory could not be reported to a controller within log.dir.failure.timeout.ms");
  };
  const auto set_id_in_use = [this](bool is_in_use) {
    node_status.update_membership([&](auto& own) { own.is_id_in_use = is_in_use; });
  };
  const auto has_controller = [this] {
    const engine::QuorumMetrics now = quorum->metrics();
    return now.leader == settings.node_id ? now.is_active_controller : now.leader != no_node;
  };
  lifecycle.emplace(
      engine::BrokerLifecycle::Deps{reactor(), rooms[0]->controller(), quorum->images(), quorum->status(),
                                    log.named("kafka.server.BrokerLifecycleManager",
                                              fmt::format("[BrokerLifecycleManager id={}] ", settings.node_id)),
                                    on_unreported_failure, std::bind_front(set_id_in_use, true), has_controller},
      std::move(broker), broker_times(settings));
  cordon_reporter.emplace(CordonReporter::Deps{publisher(), *lifecycle, settings, *directories});
  if (given_up) lifecycle->give_up();
  auto epoch = co_await lifecycle->start();
  // The notes of this start would excuse the directories once another process has run in this broker's place.
  if (lifecycle->was_refused())
    for (const std::string& note : new_notes) (void)co_await reactor().files().remove(note);
  if (!epoch) co_return std::unexpected(epoch.error());
  registered = true;
  set_id_in_use(false);

  loaded = true;
  co_await load_partitions(std::move(*found));
  if (binds_late) {
    auto bound = co_await listen();
    if (!bound) co_return bound;
  }
  std::vector<engine::ReplicaManager*> hosts;
  for (const auto& core_rooms : rooms) hosts.push_back(&core_rooms->host());
  directory_watch.emplace(DirectoryWatch::Deps{cores, hosts, *directories, *lifecycle, rooms[0]->controller(),
                                               settings.node_id, log.named("kafka.log.LogManager")});
  const Instant deadline = reactor().now() + settings.lifecycle.initial_registration_timeout;
  auto unfenced = co_await directory_watch->report_start(deadline, given_up);
  if (unfenced) unfenced = co_await lifecycle->unfence();
  if (!unfenced) co_return unfenced;
  checkpoints.emplace(Checkpoints::Deps{cores, std::move(hosts), *directories, settings.log,
                                        static_cast<std::uint64_t>(settings.own.recovery_bytes),
                                        log.named("kafka.log.LogManager")});
  tasks->spawn(checkpoints->run());
  for (engine::CoreIndex core = 0; core < cores.count(); ++core) tasks->spawn(checkpoints->follow_writes(core));
  tasks->spawn(watch_directories());
  tasks->spawn(rooms[0]->probe_remote_storage());
  const engine::ProducerIdOwner owner{settings.node_id, *epoch};
  const bool has_probes = liveness_options(settings).floor > Duration{};
  for (engine::CoreIndex core = 0; core < cores.count(); ++core) {
    if (has_probes) tasks->spawn(health.run(core, &rooms[core]->host(), &rooms[core]->disk_monitor()));
    auto serving = on_core(core, [owner](std::unique_ptr<CoreRooms>& here) {
      here->serve(owner);
      here->host().open_deferred();
    });
    co_await std::move(serving);
  }
  co_return Result<void>();
}

void Node::Body::fail(std::string why) {
  if (mourner) {
    std::exchange(mourner, std::nullopt)->complete(std::move(why));
  } else if (!failed) {
    failed = std::move(why);
  }
}

io::Task<void> Node::Body::watch_directories() {
  co_await directory_watch->run();
  fail("every log directory is offline");
}

io::Task<void> Node::Body::watch_quorum() {
  std::string why = co_await quorum->wait_fenced();
  fail(std::move(why));
}

io::Task<void> Node::Body::stop_serving() {
  // Without a controller, the ISR cannot shrink, so a record that waits for a stopped follower would wait in vain.
  const Duration patience =
      lifecycle && lifecycle->stopped_alone() ? Duration::from_ms(500) : server::Server::default_patience;
  std::vector<io::Future<io::Done>> stopping;
  for (engine::CoreIndex core = 0; core < cores.count(); ++core)
    stopping.push_back(task_on_core(core, [patience](CoreRooms& here) { return here.stop_serving(patience); }));
  for (io::Future<io::Done>& one : stopping) co_await std::move(one);
}

io::Task<Result<void>> Node::Body::close_partitions(BrokerEpoch epoch) {
  std::vector<io::Future<io::Done>> stopping;
  for (engine::CoreIndex core = 0; core < cores.count(); ++core)
    stopping.push_back(task_on_core(core, [](CoreRooms& here) { return here.stop_partitions(); }));
  for (io::Future<io::Done>& one : stopping) co_await std::move(one);
  if (!checkpoints) co_return Result<void>();
  auto written = co_await checkpoints->write_all();
  if (!written) co_return written;
  Result<void> all_closed;
  std::vector<engine::LogDirs::ClosedDirectory> closed;
  for (std::size_t i = 0; i < log_directories.size(); ++i) {
    const bool clean = std::ranges::all_of(rooms, [i](const auto& here) { return here->host().clean(i); });
    if (clean) {
      engine::LogDirs::ClosedDirectory& directory = closed.emplace_back();
      directory.number = i;
      for (const auto& here : rooms) directory.closed_lines += here->host().closed_lines(i);
    }
    if (!clean && !directories->is_offline(i))
      all_closed = failure(fmt::format(
          "a log in {} could not be closed cleanly; the next start recovers this directory", log_directories[i].path));
  }
  auto marked = co_await directories->mark_clean(epoch, std::move(closed));
  co_return marked.has_value() ? all_closed : marked;
}

io::Task<void> Node::Body::destroy_rooms() {
  for (engine::CoreIndex core = 0; core < rooms.size(); ++core) {
    auto destroyed = on_core(core, [this, core](std::unique_ptr<CoreRooms>& here) {
      running[core].reset();
      here.reset();
    });
    co_await std::move(destroyed);
  }
  rooms.clear();
}

Node::Node(configs::BrokerSettings settings, NodeDeps deps)
    : body_(std::make_unique<Body>(std::move(settings), std::move(deps))) {}

Node::~Node() = default;

io::Task<Result<void>> Node::start() {
  Body& body = *body_;
  body.log.info("Transition from SHUTDOWN to STARTING");
  const std::int64_t doubted_ms = body.reactor().wall_now().ms - body.reactor().expiry_now().ms;
  auto done = body.prepare_security();
  if (done) done = co_await body.take_directories();
  if (done && body.reserves) co_await body.start_reserves();
  if (done) done = co_await body.make_rooms();
  if (done) body.connections->follow(body.publisher());
  if (done) body.publisher().subscribe(*body.certificates);
  if (done) body.tasks->spawn(body.certificates->run(body.publisher().image()));
  if (done) body.make_quorum();
  if (done && body.settings.is_controller) done = body.serve_controllers();
  if (done) done = co_await body.quorum->start();
  if (done && configs::has_authorizer(body.settings.text))
    body.acl_monitor.emplace(AclMonitor::Deps{body.reactor(), body.publisher(), body.quorum->raft_service(),
                                              *body.security->group_sources(), body.settings,
                                              body.log.named("highwater.Groups")});
  if (done && body.controller_listeners) body.controller_listeners->on_metadata_loaded();
  if (done) warn_if_acls_are_ignored(body.settings, *body.publisher().image(), body.log);
  if (done) done = co_await body.certificates->finish_start(body.publisher().image());
  if (done) body.partition_alerts.emplace(body.publisher(), body.settings, body.log.named("state.change.logger"));
  if (done && body.settings.is_controller)
    body.tasks->spawn(
        engine::run_unclean_recovery({body.reactor(), body.quorum->controller_events(), body.quorum->images(),
                                      body.settings.inter_broker_listener_name, body.security->inter_broker(),
                                      body.log.named("highwater.UncleanRecovery")}));
  if (done && body.settings.is_broker) done = co_await body.prepare_listeners();
  if (done && body.settings.is_broker) done = co_await body.start_broker();
  if (!done) co_return done;
  if (body.settings.is_broker) body.fencing_watch.emplace(body.reactor(), body.publisher(), body.node_status);
  body.tasks->spawn(watch_clock(body.reactor(), body.log, doubted_ms));
  if (body.clock && body.directories) body.tasks->spawn(record_clock(body.reactor(), *body.directories, *body.clock));
  if (body.settings.is_controller)
    body.tasks->spawn(engine::run_auto_balance(
        {body.reactor(), body.quorum->controller_events(), body.quorum->images(),
         body.settings.inter_broker_listener_name, body.security->inter_broker(),
         body.log.named("highwater.AutoBalancer", fmt::format("[AutoBalancer id={}] ", body.settings.node_id))}));
  if (body.reserves) body.reserves->allow_growth();
  body.is_started = true;
  body.log.info("Transition from STARTING to STARTED");
  co_return done;
}

io::Task<Result<void>> Node::stop() {
  Body& body = *body_;
  body.log.info("Transition from {} to SHUTTING_DOWN", body.is_started ? "STARTED" : "STARTING");
  BrokerEpoch epoch = -1;
  if (body.registered) epoch = co_await body.lifecycle->stop();
  if (body.listening) co_await body.stop_serving();
  body.tasks.emplace(body.reactor().ready());  // ends the rounds of checkpoints
  Result<void> closed;
  if (body.loaded) closed = co_await body.close_partitions(epoch);
  if (body.controller_listeners) co_await body.controller_listeners->stop();
  body.acl_monitor.reset();
  if (body.quorum) co_await body.quorum->stop();
  body.partition_alerts.reset();
  body.fencing_watch.reset();
  body.cordon_reporter.reset();
  body.lifecycle.reset();
  body.controller_listeners.reset();
  co_await body.destroy_rooms();
  body.quorum.reset();
  if (body.reserves) body.reserves->stop();
  body.locks.release();
  body.log.info("Transition from SHUTTING_DOWN to SHUTDOWN");
  co_return closed;
}

void Node::give_up_start() {
  body_->given_up = true;
  if (body_->quorum) body_->quorum->give_up();
  if (body_->lifecycle) body_->lifecycle->give_up();
}

const std::vector<BoundListener>& Node::listeners() const { return body_->listeners; }

const server::NodeStatus& Node::status() const { return body_->node_status; }

void Node::set_process_source(server::ProcessSource& source) { body_->diagnostics.process = &source; }

Components Node::components() {
  Body& body = *body_;
  Components all{
      body.identity.cluster_id, {}, &*body.quorum, &body.publisher(), body.directories ? &*body.directories : nullptr};
  all.process = body.diagnostics.process;
  all.memory = body.memory;
  if (body.reserves) all.reserves = &*body.reserves;
  for (const auto& core : body.rooms) all.cores.push_back(core->components());
  if (all.cores.empty()) all.cores.emplace_back().reactor = &body.reactor();
  if (body.controller_listeners) all.cores[0].servers.push_back(&body.controller_listeners->network());
  return all;
}

io::Future<std::string> Node::failed() {
  Body& body = *body_;
  auto [promise, future] = body.reactor().make_future<std::string>();
  body.mourner.emplace(std::move(promise));
  body.tasks->spawn(body.watch_quorum());
  if (body.failed) body.fail(std::move(*body.failed));
  return std::move(future);
}

}  // namespace highwater::node
