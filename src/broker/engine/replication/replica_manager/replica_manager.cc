#include "broker/engine/replication/replica_manager/replica_manager.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "broker/engine/cleaner/log_cleaner.h"
#include "broker/engine/cleaner/log_retention.h"
#include "broker/engine/cleaner/producer_expiry.h"
#include "broker/engine/log/dirs/log_folders.h"
#include "broker/engine/log/journal/journal_group.h"
#include "broker/engine/log/journal/journal_spares.h"
#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "broker/engine/replication/partition/schema_validator.h"
#include "broker/engine/replication/replica_manager/append_processor.h"
#include "broker/engine/replication/replica_manager/deferred_logs.h"
#include "broker/engine/replication/replica_manager/delayed_fetches.h"
#include "broker/engine/replication/replica_manager/follower_monitor.h"
#include "broker/engine/replication/replica_manager/log_closer.h"
#include "broker/engine/replication/replica_manager/log_flusher.h"
#include "broker/engine/replication/replica_manager/log_start_updater.h"
#include "broker/engine/replication/replica_manager/log_truncator.h"
#include "broker/engine/replication/replica_manager/mirror_truncator.h"
#include "broker/engine/replication/replica_manager/query_processor.h"
#include "broker/engine/replication/replica_manager/read_processor.h"
#include "broker/engine/replication/replica_manager/replica_mover.h"
#include "broker/engine/replication/replica_manager/replica_opener.h"
#include "broker/engine/replication/replica_manager/replica_remover.h"
#include "common/foundation/base/allocator.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

constexpr std::size_t positions_per_slice = 500;  // between yields (rule L1)
constexpr std::size_t files_per_slice = 64;
// A log gives back its descriptors after one to two of these without use. Unsynced writes wait for
// OpenFiles::sweeps_before_sync of them, by when the journal or the kernel has usually sent them to the disk.
constexpr Duration sweep_interval = Duration::from_seconds(5);

LogRetention::Options retention_options(const ReplicaManagerOptions& options) {
  return {.initial_delay = options.initial_task_delay, .check_interval = options.retention_check_interval};
}

LogOpener::Options opener_options(const ReplicaManagerOptions& options) {
  return {.node_id = options.node_id,
          .max_decompressed_batch_bytes = options.max_decompressed_batch_bytes,
          .sets_aside = options.set_aside_retention > Duration{}};
}

SetAside::Options set_aside_options(const ReplicaManagerOptions& options, bool sweeps_directories) {
  SetAside::Options result{options.set_aside_retention, {}};
  if (sweeps_directories)
    for (const LogDirs::Directory& directory : options.directories) result.swept_directories.push_back(directory.path);
  return result;
}

// Returns an empty path while the log's directory is not chosen.
std::string_view path_of(const HostedPartition& hosted) {
  if (hosted.partition != nullptr) return hosted.partition->identity().path;
  return hosted.found.log.has_value() ? std::string_view(hosted.found.log->path) : std::string_view();
}

}  // namespace

// Owns and connects the components. Each is declared after those it depends on.
struct ReplicaManager::Impl final : PartitionEvents, ReplicaRemover::Listener {
  Impl(ReplicaManager& owner, const Deps& deps, ReplicaManagerOptions with_options)
      : reactor(deps.cores.reactor(deps.self)),
        self(deps.self),
        logger(deps.logger),
        options(std::move(with_options)),
        sweeps_directories(deps.self == 0),
        log_dirs(deps.cores, deps.self, deps.directories),
        cleaner(reactor, logger, partitions, log_dirs, {deps.cores, deps.self, deps.cleaner_slots}, brokers),
        mirror_truncator({deps.cores, deps.self, partitions, set_aside, truncator, cleaner}),
        fetches({deps.cores, deps.self, owner, reads, deferred, fetch_memory, deadlines}) {
    tasks.spawn(close_idle_files());
    store.producer_expiration_ms = options.producer_expiration_ms;
    store.files_per_directory /= std::max<std::size_t>(options.directories.size(), 1);
    store.large_write_bytes = options.large_write_bytes;
    for (std::size_t i = 0; i < options.directories.size(); ++i) add_journal(deps, i);
  }

  void add_journal(const Deps& deps, std::size_t directory) {
    const std::string& path = options.directories[directory].path;
    if (options.journal_bytes == 0) {
      if (sweeps_directories) tasks.spawn(remove_spares(reactor.files(), path, 0));
      return;
    }
    JournalOptions journal{.bytes = options.journal_bytes, .core = deps.self, .age_max = options.journal_age_max};
    journal.syncing_max = CommitSlots::background_syncs_max(options.open_files, options.directories.size());
    std::vector<io::Reactor*> reactors(deps.cores.count());
    for (CoreIndex core = 0; core < reactors.size(); ++core) reactors[core] = &deps.cores.reactor(core);
    if (reactors.size() > 1)
      journal.group =
          options.journal_groups->of(path, reactors, deps.cores.owner(static_cast<std::uint32_t>(directory)));
    store.journals.try_emplace(path, reactor, logger, path, std::move(journal));
  }

  void on_change(Partition& partition) override {
    partitions.note_changed(partition);
    reads.on_change(partition);
  }
  void on_offline(Partition& partition, const std::string& reason) override {
    health.note_offline(partition.identity().directory, reason);
  }
  void on_leading(Partition& partition) override {
    if (leadership != nullptr) leadership->on_leading(partition);
  }
  void on_not_leading(Partition& partition) override {
    if (leadership != nullptr) leadership->on_not_leading(partition);
  }
  void on_isr_proposal(Partition& partition, replica::InSyncWish wish) override {
    if (in_sync != nullptr) in_sync->submit({partition.identity().id, partition.leader_epoch(), std::move(wish)});
  }
  void on_leader_log_start(Partition& partition) override { log_starts.move(partition); }
  void on_following(Partition& partition) override {
    partitions.note_changed(partition);  // a truncation lowers the high watermark
    if (following != nullptr) following->on_following(partition);
  }
  bool checks_end(const Partition& partition) const override {
    const RemoteGuard* guard = partitions.remote_copies() != nullptr ? partitions.remote_copies()->guard() : nullptr;
    // A restored topic may have become tiered after its backup.
    if (guard != nullptr && partition.has_resume_note() && !partition.identity().topic.starts_with("__")) return true;
    return guard != nullptr && partition.store().is_tiered() && guard->is_tiered(partition.identity().id.topic_id);
  }
  void on_end_unchecked(Partition& partition) override {
    partitions.remote_copies()->guard()->check_end(partition.identity().id);
  }
  void on_resumed(Partition& partition) override {
    if (HostedPartition* const hosted = partitions.find(partition.identity().id)) hosted->resume_note.reset();
    log_dirs.note_resumed(partition.identity().id);
  }
  void on_reassigned(Assignment assignment, configs::TopicSettings settings) override {
    assign(std::move(assignment), settings);
  }
  Partition::Deps partition_deps() {
    return {.reactor = reactor,
            .shared = store,
            .store_counters = store_counters,
            .counters = partition_counters,
            .appends = appends,
            .events = *this,
            .logger = logger,
            .brokers = brokers,
            .lag_max = options.lag_max,
            .lease = lease,
            .schemas = schemas,
            .validation_thread = validation_thread};
  }
  void assign(Assignment assignment, configs::TopicSettings settings);
  // Returns the logs found at startup that no replica has claimed and whose paths were not reused.
  std::vector<const FoundLog*> unclaimed() const;
  io::Task<void> collect_positions(Reply<std::vector<LogPosition>> reply) const;
  io::Task<void> close_idle_files();
  bool has_many_logs() const { return partitions.all().size() > eager_logs_max; }
  // Calls `serve(parts)` when no log that they name is deferred.
  template <class Part, class Serve>
  void when_opened(std::vector<Part> parts, Serve serve) {
    std::vector<TopicPartition> awaited;
    for (std::size_t i = 0; i < parts.size() && deferred.has_any(); ++i)
      if (needs_log(parts[i]) && deferred.demand(parts[i].partition)) awaited.push_back(parts[i].partition);
    if (awaited.empty()) return serve(std::move(parts));
    deferred.when_opened(std::move(awaited),
                         [parts = std::move(parts), serve = std::move(serve)]() mutable { serve(std::move(parts)); });
  }
  static bool needs_log(const auto& /*part*/) { return true; }
  bool needs_log(const OffsetQuery& query) const { return !deferred.find_offset(query).has_value(); }

  std::size_t eager_logs_max = SIZE_MAX;
  LeadershipListener* leadership = nullptr;
  IsrChangeSender* in_sync = nullptr;
  FollowingListener* following = nullptr;
  io::Reactor& reactor;
  const CoreIndex self;
  Logger logger;
  const ReplicaManagerOptions options;
  const bool sweeps_directories;
  LogDirsProxy log_dirs;
  LogDirHealth health{options.directories, logger};
  PartitionCounters partition_counters;
  StoreCounters store_counters;
  StoreShared store{reactor, options.open_files, options.tail_bytes, options.index_bytes,
                    options.scan_bytes / std::max<std::size_t>(options.directories.size(), 1)};
  replica::Brokers brokers;
  quota::ReplicationThrottle follower_throttle;
  replica::DiskState disk_state = replica::DiskState::unchecked;
  SchemaValidator schemas{reactor, logger};
  ValidationThread validation_thread{reactor, options.validation_thread, *options.memory};
  HostedPartitions partitions;
  LeaderLease lease{reactor, partitions};
  Deadlines deadlines{reactor};
  LogFolders folders{reactor, logger, log_dirs, health, store.leaving, store.disks};
  MoveRecovery move_recovery{reactor, logger, log_dirs, health, folders};

  AppendProcessor appends{reactor, partitions, deadlines};
  FollowerMonitor followers{
      reactor, partitions, {.lag_max = options.lag_max, .silence_max = options.follower_silence_max}};
  FetchMemory fetch_memory{reactor.ready(), options.fetch_bytes};
  ReadProcessor reads{{reactor, self, logger, partitions, followers, lease}};
  SetAside set_aside{reactor, logger, partitions, set_aside_options(options, sweeps_directories)};
  LogStartUpdater log_starts{reactor, partitions, log_dirs};

  LogFlusher flusher{reactor, partitions, store.written};
  ProducerExpiry producer_expiry{
      reactor, partitions, {options.producer_expiration_ms, options.producer_check_interval}};
  LogCleaner cleaner;
  LogRetention retention{reactor, logger, partitions, log_dirs, cleaner, store.disks, retention_options(options)};

  LogOpener log_opener{partition_deps(), health, folders, move_recovery, opener_options(options)};
  ReplicaRemover remover{reactor, partitions, health, folders, reads, *this};
  ReplicaOpener opener{reactor, partitions, health, log_opener, reads, remover, options.open_files};
  DeferredLogs deferred{reactor, logger, options.node_id, partitions, health, opener};
  QueryProcessor queries{reactor, logger, partitions, log_dirs, lease, deferred};
  LogTruncator truncator{reactor, logger, partitions, folders, set_aside, opener.suspects()};
  MirrorTruncator mirror_truncator;
  DelayedFetches fetches;
  ReplicaMover mover{reactor, logger, partitions, log_dirs, health, folders, appends, reads, opener, cleaner};
  LogCloser closer{reactor, logger, partitions, health, log_dirs};
  io::TaskGroup tasks{reactor.ready()};
};

std::vector<const FoundLog*> ReplicaManager::Impl::unclaimed() const {
  if (folders.found().empty()) return {};
  std::set<std::string_view> taken;
  for (const auto& [id, hosted] : partitions.all())
    if (hosted.partition != nullptr) taken.insert(hosted.partition->identity().path);
  return folders.found().without(taken);
}

io::Task<void> ReplicaManager::Impl::close_idle_files() {
  for (;;) {
    co_await reactor.sleep_until(reactor.now() + sweep_interval);
    store.files.begin_sweep();
    while (store.files.continue_sweep(files_per_slice)) co_await reactor.sleep_until(reactor.now());
    // zstd's buffers stay as large as the largest batch has made them. Lent ones come back to the new shelf.
    std::destroy_at(&store.shelf);
    std::construct_at(&store.shelf);
    release_idle_memory();
  }
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> ReplicaManager::Impl::collect_positions(Reply<std::vector<LogPosition>> reply) const {
  const HostedPartitions::Map& all = partitions.all();
  std::vector<LogPosition> positions;
  positions.reserve(all.size());
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end(); ++at) {
    if (++visited % positions_per_slice == 0) {
      const TopicPartition id = at->first;
      co_await reactor.sleep_until(reactor.now());
      at = all.lower_bound(id);
      if (at == all.end()) break;
    }
    add_positions(at->second, positions);
  }
  reply.complete(std::move(positions));
}

ReplicaManager::ReplicaManager(Deps deps, ReplicaManagerOptions options)
    : impl_(std::make_unique<Impl>(*this, deps, std::move(options))) {}
ReplicaManager::~ReplicaManager() = default;

// -- Memory

const MemoryGauge& ReplicaManager::memory() const { return *impl_->options.memory; }

void ReplicaManager::fit_to(MemoryPressure pressure) {
  const std::size_t divisor = pressure >= MemoryPressure::shrink_caches ? 4 : 1;
  impl_->store.tails.set_limit(impl_->options.tail_bytes / divisor);
  impl_->store.indexes.set_limit(impl_->options.index_bytes / divisor);
  impl_->fetch_memory.fit_to(pressure);
}

// -- Lifecycle

void ReplicaManager::found(FoundLog log) { impl_->folders.found().add(std::move(log)); }

void ReplicaManager::retire_strays() {
  impl_->health.end_start();
  if (impl_->folders.found().empty()) return;
  LogFolders::HostedPaths paths;
  for (const auto& [id, hosted] : impl_->partitions.all())
    paths.emplace(std::pair(std::string_view(hosted.assignment.topic), id.index), path_of(hosted));
  impl_->folders.retire_strays(paths, impl_->partitions.operations());
}

void ReplicaManager::open_deferred() { impl_->deferred.open_in_background(); }

void ReplicaManager::set_eager_logs_max(std::size_t count) { impl_->eager_logs_max = count; }

void ReplicaManager::assign(Assignment assignment, configs::TopicSettings settings) {
  impl_->assign(std::move(assignment), settings);
}

void ReplicaManager::Impl::assign(Assignment assignment, configs::TopicSettings settings) {
  HostedPartitions& all = partitions;
  if (all.is_stopping()) return;
  const bool is_new = all.find(assignment.partition) == nullptr;
  HostedPartition& hosted = all.add(assignment.partition);
  hosted.assignment = std::move(assignment);
  all.configure(hosted, settings);
  if (is_new) {
    log_opener.claim_found(hosted);
    if (!deferred.defer(hosted)) opener.begin(hosted);
    return;
  }
  if (hosted.state == HostedPartition::State::deferred) return deferred.on_changed(hosted);
  hosted.is_reassigned = hosted.is_being_removed();
  opener.suspects().on_assigned(hosted);
  if (hosted.is_opening() || hosted.is_being_removed()) return;  // applied when that has finished
  hosted.partition->configure(settings);
  hosted.partition->assign(hosted.assignment);
}

void ReplicaManager::configure(const Uuid& topic, const configs::TopicSettings& settings) {
  if (HW_PLANTED("setting_without_effect")) return;
  HostedPartitions::Map& all = impl_->partitions.all();
  for (auto at = all.lower_bound({topic, 0}); at != all.end() && at->first.topic_id == topic; ++at) {
    HostedPartition& hosted = at->second;
    impl_->partitions.configure(hosted, settings);
    if (!hosted.is_opening() && !hosted.is_being_removed()) hosted.partition->configure(settings);
    impl_->deferred.on_changed(hosted);
  }
}

void ReplicaManager::remove(const TopicPartition& partition) { impl_->remover.remove(partition); }

io::Future<io::Done> ReplicaManager::settled() { return impl_->partitions.operations().ended(impl_->reactor); }

namespace {

io::Task<void> reply_when(io::Future<io::Done> done, Reply<io::Done> reply) {
  co_await std::move(done);
  reply.complete({});
}

}  // namespace

void ReplicaManager::when_settled(Reply<io::Done> reply) {
  impl_->tasks.spawn(reply_when(settled(), std::move(reply)));
}

io::Task<void> ReplicaManager::stop() {
  impl_->deferred.stop();
  co_await impl_->partitions.operations().wait(impl_->reactor);
  impl_->partitions.stop_serving();
  impl_->reads.end_all();
  for (auto& [path, journal] : impl_->store.journals) journal.begin_stop();
  impl_->store.closes_many = impl_->has_many_logs();
  impl_->closer.close_all();
  co_await impl_->partitions.operations().wait(impl_->reactor);
  for (auto& [path, journal] : impl_->store.journals) co_await journal.stop();
  co_await impl_->folders.remove_scheduled();
  // An unclaimed log that needed recovery still needs it.
  for (const FoundLog* log : impl_->unclaimed())
    if (log->shutdown == Shutdown::unclean) impl_->health.note_unclean(log->directory);
}

// -- State and settings

std::vector<LogPosition> ReplicaManager::positions() const {
  std::vector<LogPosition> positions = impl_->partitions.positions();
  for (const FoundLog* log : impl_->unclaimed()) positions.push_back(position_of(*log));
  return positions;
}

void ReplicaManager::collect_positions(Reply<std::vector<LogPosition>> reply) {
  // A log that is claimed between two slices could be missed.
  if (!impl_->folders.found().empty()) return reply.complete(positions());
  impl_->tasks.spawn(impl_->collect_positions(std::move(reply)));
}

bool ReplicaManager::clean(std::size_t directory) const { return impl_->health.is_clean(directory); }

std::string_view ReplicaManager::closed_lines(std::size_t directory) const {
  return impl_->has_many_logs() ? impl_->closer.closed_lines(directory) : std::string_view();
}

void ReplicaManager::when_written(std::uint64_t bytes, Reply<io::Done> reply) {
  impl_->flusher.when_written(bytes, std::move(reply));
}

std::vector<OfflineLog> ReplicaManager::take_offline() { return impl_->health.take_offline(); }

std::vector<MisplacedLog> ReplicaManager::take_misplaced() { return impl_->opener.take_misplaced(); }

void ReplicaManager::fail_directory(std::size_t number, const std::string& reason) {
  if (!impl_->health.fail(number)) return;
  for (auto& [id, hosted] : impl_->partitions.all())
    if (hosted.partition != nullptr && hosted.partition->identity().directory == number) hosted.partition->fail(reason);
}

void ReplicaManager::mark_directory_missing(std::size_t number) { impl_->health.mark_missing(number); }

bool ReplicaManager::directory_failed(std::size_t number) const { return impl_->health.has_failed(number); }

io::Future<io::Done> ReplicaManager::note_damage(const Partition& partition, std::vector<Offset> segments) {
  const Partition::Identity& identity = partition.identity();
  return impl_->log_dirs.note_damage({identity.directory, identity.topic, identity.id.index}, std::move(segments));
}

const std::vector<LogDirs::Directory>& ReplicaManager::directories() const { return impl_->options.directories; }

void ReplicaManager::set_leadership_listener(LeadershipListener* listener) { impl_->leadership = listener; }

void ReplicaManager::set_isr_change_sender(IsrChangeSender* sender) { impl_->in_sync = sender; }

void ReplicaManager::on_in_sync_answer(const TopicPartition& partition, Epoch asked_in,
                                       const replica::InSyncAnswer& answer) {
  const auto serving = impl_->partitions.serving(partition);
  if (serving.has_value()) (*serving)->partition->on_in_sync_answer(asked_in, answer);
}

void ReplicaManager::set_brokers(replica::Brokers brokers) { impl_->brokers = std::move(brokers); }

void ReplicaManager::set_following_listener(FollowingListener* listener) { impl_->following = listener; }

void ReplicaManager::set_probe_results(const replica::ProbeResults& results) {
  impl_->followers.set_probe_results(results);
}

LeaderLease& ReplicaManager::lease() { return impl_->lease; }

SchemaValidator& ReplicaManager::schemas() const { return impl_->schemas; }

const LogCleaner& ReplicaManager::cleaner() const { return impl_->cleaner; }

DiskActivity& ReplicaManager::disk_activity(std::size_t directory) {
  return impl_->store.disks[impl_->options.directories[directory].path];
}

void ReplicaManager::set_disk_state(replica::DiskState state) { impl_->disk_state = state; }
replica::DiskState ReplicaManager::disk_state() const { return impl_->disk_state; }

quota::ReplicationThrottle& ReplicaManager::leader_throttle() { return impl_->reads.leader_throttle(); }
quota::ReplicationThrottle& ReplicaManager::follower_throttle() { return impl_->follower_throttle; }
quota::ReplicationThrottle& ReplicaManager::move_throttle() { return impl_->mover.throttle(); }
void ReplicaManager::set_cordoned(std::vector<bool> cordoned) { impl_->health.set_cordoned(std::move(cordoned)); }

void ReplicaManager::set_compaction(const CompactionSettings& settings) { impl_->cleaner.configure(settings); }

const HostedPartitions& ReplicaManager::hosted() const { return impl_->partitions; }
HostedPartitions& ReplicaManager::hosted() { return impl_->partitions; }

void ReplicaManager::reopen(const TopicPartition& partition) { impl_->opener.reopen(partition); }

io::Future<Result<void>> ReplicaManager::note_compacted(const Partition& partition, Offset end) {
  const Partition::Identity& identity = partition.identity();
  return impl_->log_dirs.note_compacted({{identity.directory, identity.topic, identity.id.index}, end});
}

ReplicaManagerCounters ReplicaManager::counters() const {
  JournalCounters journals;
  for (const auto& [path, journal] : impl_->store.journals) journals += journal.counters();
  io::MemoryUse scans = impl_->store.scans.use();
  scans.limit = impl_->options.scan_bytes;
  return {.partitions = impl_->partition_counters,
          .store = impl_->store_counters,
          .journal = journals,
          .reads = impl_->reads.reads(),
          .partitions_read = impl_->reads.partitions_read(),
          .timeouts = impl_->appends.timeouts(),
          .producers_expired = impl_->producer_expiry.producers_expired(),
          .compactions = impl_->cleaner.compactions(),
          .set_asides = impl_->set_aside.counters().truncations,
          .set_aside_failures = impl_->set_aside.counters().failures,
          .open_files = impl_->store.files.open_count(),
          .fetch_bytes = impl_->fetch_memory.reserved(),
          .scans = scans,
          .tails = {impl_->store.tails.held(), impl_->options.tail_bytes},
          .indexes = {impl_->store.indexes.used(), impl_->options.index_bytes}};
}

Partition* ReplicaManager::find(const TopicPartition& partition) {
  HostedPartition* hosted = impl_->partitions.find(partition);
  return hosted == nullptr ? nullptr : hosted->partition.get();
}

// -- Requests

void ReplicaManager::append(std::vector<AppendPart> parts, AppendOptions options,
                            Reply<std::vector<AppendOutcome>> reply) {
  if (MirrorTruncator::is_asked_by(options))
    return impl_->when_opened(std::move(parts), [this, options, reply = std::move(reply)](auto opened) mutable {
      impl_->mirror_truncator.truncate(std::move(opened), options, std::move(reply));
    });
  DeferredLogs& deferred = impl_->deferred;
  bool must_wait = false;
  for (std::size_t i = 0; i < parts.size() && deferred.has_any(); ++i)
    if (deferred.demand(parts[i].partition) || deferred.holds(parts[i].partition)) must_wait = true;
  if (!must_wait) return impl_->appends.append(std::move(parts), options, std::move(reply));
  std::vector<TopicPartition> ids(parts.size());
  std::ranges::transform(parts, ids.begin(), &AppendPart::partition);
  deferred.when_opened_in_order(std::move(ids), options.deadline,
                                [this, parts = std::move(parts), options, reply = std::move(reply)]() mutable {
                                  impl_->appends.append(std::move(parts), options, std::move(reply));
                                });
}

bool ReplicaManager::append_here(AppendCall& call) {
  if (MirrorTruncator::is_asked_by(call.options)) return false;
  const auto is_held = [this](const AppendCall::Part& part) { return impl_->deferred.holds(part.id); };
  if (impl_->deferred.has_any() && std::ranges::any_of(call.parts, is_held)) return false;
  return impl_->appends.append_here(call);
}

const AppendWaits& ReplicaManager::append_waits() const { return impl_->appends.waits(); }

void ReplicaManager::begin_transactions(std::vector<TransactionQuery> queries,
                                        Reply<std::vector<TransactionResult>> reply) {
  impl_->when_opened(std::move(queries), [this, reply = std::move(reply)](auto opened) mutable {
    impl_->appends.begin_transactions(std::move(opened), std::move(reply));
  });
}

io::Future<std::vector<ReadOutcome>> ReplicaManager::read(std::vector<ReadPart> parts, ReadOptions options) {
  DelayedFetches::Request request{.options = std::move(options)};
  request.cores.push_back({impl_->self, std::move(parts)});
  return impl_->fetches.start(std::move(request));
}

void ReplicaManager::read(CoreRead read, Reply<CoreRead> reply) {
  std::vector<ReadPart> parts = std::move(read.parts);
  impl_->when_opened(std::move(parts), [this, read = std::move(read), reply = std::move(reply)](auto opened) mutable {
    read.parts = std::move(opened);
    impl_->reads.read_and_reply(std::move(read), std::move(reply));
  });
}

ReadProcessor& ReplicaManager::reads() { return impl_->reads; }

DelayedFetches& ReplicaManager::fetches() { return impl_->fetches; }

ReadSessions& ReplicaManager::read_sessions() { return impl_->reads.sessions(); }

FetchMemory& ReplicaManager::fetch_memory() const { return impl_->fetch_memory; }

io::TaskGroup& ReplicaManager::tasks() { return impl_->tasks; }

void ReplicaManager::find_offsets(std::vector<OffsetQuery> queries, Isolation isolation,
                                  Reply<std::vector<OffsetResult>> reply) {
  impl_->when_opened(std::move(queries), [this, isolation, reply = std::move(reply)](auto opened) mutable {
    impl_->queries.find_offsets(std::move(opened), isolation, std::move(reply));
  });
}

void ReplicaManager::delete_records(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply) {
  impl_->when_opened(std::move(queries), [this, reply = std::move(reply)](auto opened) mutable {
    impl_->queries.delete_records(std::move(opened), std::move(reply));
  });
}

void ReplicaManager::find_epoch_ends(std::vector<EpochQuery> queries, Reply<std::vector<EpochResult>> reply) {
  impl_->when_opened(std::move(queries), [this, reply = std::move(reply)](auto opened) mutable {
    impl_->queries.find_epoch_ends(std::move(opened), std::move(reply));
  });
}

void ReplicaManager::describe_producers(std::vector<ProducersQuery> queries,
                                        Reply<std::vector<ProducersResult>> reply) {
  impl_->when_opened(std::move(queries), [this, reply = std::move(reply)](auto opened) mutable {
    impl_->queries.describe_producers(std::move(opened), std::move(reply));
  });
}

void ReplicaManager::truncate(const TopicPartition& partition, Offset end, Reply<ErrorCode> reply) {
  impl_->truncator.truncate(partition, end, std::move(reply));
}

void ReplicaManager::restart(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply) {
  impl_->truncator.restart(partition, start, std::move(reply));
}

void ReplicaManager::copy_again(const TopicPartition& partition, Offset start, OldRecords old, Reply<ErrorCode> reply) {
  if (old == OldRecords::from_leader) return impl_->truncator.repeat_copy(partition, start, std::move(reply));
  impl_->truncator.copy_again(partition, start, std::move(reply));
}

void ReplicaManager::restart(const TopicPartition& partition, RemoteHistory history, Reply<ErrorCode> reply) {
  impl_->truncator.restart(partition, std::move(history), std::move(reply));
}

std::vector<LogDescription> ReplicaManager::describe_logs() const { return impl_->queries.describe_logs(); }

PreferredDirectories& ReplicaManager::preferred_directories() { return impl_->log_dirs.preferred(); }

void ReplicaManager::move_logs(std::vector<MoveQuery> queries, Reply<std::vector<ErrorCode>> reply) {
  impl_->when_opened(std::move(queries),
                     [this, reply = std::move(reply)](const std::vector<MoveQuery>& opened) mutable {
                       std::vector<ErrorCode> results;
                       results.reserve(opened.size());
                       for (const MoveQuery& query : opened) results.push_back(impl_->mover.begin(query));
                       reply.complete(std::move(results));
                     });
}

}  // namespace highwater::engine
