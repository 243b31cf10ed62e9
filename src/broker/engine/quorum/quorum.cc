#include "broker/engine/quorum/quorum.h"

#include <optional>
#include <utility>

#include "broker/engine/quorum/controller/active_controller.h"
#include "broker/engine/quorum/controller/event_queue.h"
#include "broker/engine/quorum/controller/voter_changes.h"
#include "broker/engine/quorum/liveness/liveness_monitor.h"
#include "broker/engine/quorum/membership/controller_registration.h"
#include "broker/engine/quorum/membership/controller_router.h"
#include "broker/engine/quorum/metadata_log/bootstrap_levels.h"
#include "broker/engine/quorum/metadata_log/compaction_changes.h"
#include "broker/engine/quorum/quorum_metrics.h"
#include "broker/engine/quorum/raft/disk_monitor.h"
#include "broker/engine/quorum/raft/quorum_watch.h"
#include "broker/engine/quorum/raft/raft_recovery.h"
#include "broker/engine/quorum/raft/raft_service.h"
#include "broker/engine/quorum/raft/replication_loop.h"

namespace highwater::engine {

namespace {

std::string_view raft_state_name(const raft::Raft& raft) {
  switch (raft.role()) {
    case raft::Raft::Role::unattached:
      return "unattached";
    case raft::Raft::Role::prospective:
      return "prospective";
    case raft::Raft::Role::candidate:
      return "candidate";
    case raft::Raft::Role::leader:
      return "leader";
    case raft::Raft::Role::resigned:
      return "resigned";
    case raft::Raft::Role::follower:
      break;
  }
  return raft.is_voter() ? "follower" : "observer";
}

RaftOptions to_raft_options(const QuorumOptions& options) {
  return {.node = options.controller.node,
          .cluster_id = options.controller.cluster_id,
          .directory_id = options.directory_id,
          .incarnation = options.incarnation,
          .is_controller = options.is_controller,
          .is_broker = options.is_broker,
          .auto_join = options.joins_by_itself,
          .listeners = options.controller_listeners,
          .static_voters = options.static_voters,
          .has_bootstrap_servers = !options.controllers.controllers.empty(),
          .times = options.times,
          .request_timeout = options.controllers.request_timeout,
          .unstable_features = options.unstable_features,
          .start_timeout = options.start_timeout};
}

controller::ControllerSettings with_voters(controller::ControllerSettings settings, const RaftOptions& options) {
  for (const KnownController& voter : options.static_voters) settings.static_voters.push_back(voter.id);
  return settings;
}

}  // namespace

// Each member depends only on those above it. Calls in the other direction use the constructor's callbacks.
struct Quorum::Impl {
  Impl(Cores& cores, std::vector<MetadataPublisher*> publishers, QuorumOptions config, Logger logger);

  io::Task<Result<void>> start();
  void give_up();
  io::Task<void> stop();
  void on_failure();

  io::Reactor& reactor;
  Logger log;
  RaftOptions options;
  LivenessOptions liveness_options;
  std::function<void(const raft::QuorumFinding&)> on_finding;
  bool given_up = false;
  io::Promise<std::string> failure_waiter;

  MetadataPublisher& publisher;  // of core 0
  QuorumStatus status;
  MetadataLog metadata_log;
  CompactionChanges compaction_changes{reactor, metadata_log};
  ImageDistributor images;
  ControllerLink link;
  RaftDriver driver;
  LogReplayer replayer;
  SnapshotGenerator snapshots;
  RaftLeader leader;
  RaftFollower follower;
  ReplicationLoop replication;
  RaftService service;
  ControllerEventQueue events;
  ActiveController active_controller;
  VoterChanges voters;
  ControllerRouter router;
  ControllerRegistration registration;
  std::optional<LivenessMonitor> liveness;
  std::optional<MetadataDiskMonitor> disk_monitor;
  std::optional<QuorumWatch> watch;
  std::optional<BootstrapLevels> bootstrap_levels;
};

Quorum::Impl::Impl(Cores& cores, std::vector<MetadataPublisher*> publishers, QuorumOptions config, Logger logger)
    : reactor(cores.reactor(0)),
      log(std::move(logger)),
      options(to_raft_options(config)),
      liveness_options(std::move(config.liveness)),
      on_finding(std::move(config.on_finding)),
      publisher(*publishers[0]),
      status([this] { on_failure(); }),
      metadata_log(reactor, {config.metadata_directory, config.segment_bytes, config.segment_ms, config.is_controller},
                   {.on_rolled_back = [this](Offset end) { replication.on_rolled_back(end); },
                    .on_failed = [this](std::string reason) { status.fail(std::move(reason)); }},
                   log),
      images(cores, std::move(publishers)),
      link(reactor, std::move(config.controllers), log),
      driver({reactor, options, status, metadata_log, link, log}, [this] { leader.step_down(); }),
      replayer(options, status, metadata_log, driver),
      snapshots({reactor, status, metadata_log, images, driver, log}, config.snapshots),
      leader({reactor, status, metadata_log, images, driver, replayer, snapshots, log}),
      follower({reactor, options, status, metadata_log, images, link, driver, replayer, snapshots, log},
               [this] { registration.register_if_missing(*images.image()); }),
      replication(reactor, status, driver, leader, follower),
      service({reactor, options, status, metadata_log, driver, leader, log}),
      events({reactor, driver, leader, replayer, log, config.precise_clock},
             with_voters(std::move(config.controller), options)),
      active_controller({reactor, options, driver, leader, replayer, events, log}, config.idle_interval),
      voters({reactor, options, status, driver, leader, events}),
      router(reactor, link, driver, {leader, events, voters}),
      registration(cores, options, router, log) {
  leader.set_listener(active_controller);
  metadata_log.snapshots().set_deletion_delay(config.snapshot_deletion_delay);
}

io::Task<Result<void>> Quorum::Impl::start() {
  auto recovered = co_await recover_raft(reactor, options, metadata_log, replayer, log);
  if (!recovered.has_value()) co_return std::unexpected(recovered.error());
  driver.initialize(std::move(recovered->raft));
  if (const BootstrapMetadata& bootstrap = recovered->bootstrap; options.is_controller && !bootstrap.is_in_snapshot)
    bootstrap_levels.emplace(reactor, publisher, metadata_log.bootstrap_path(), bootstrap.source.records,
                             bootstrap.bytes, log);
  active_controller.set_bootstrap(std::move(recovered->bootstrap));
  snapshots.add_bytes(recovered->replayed_bytes);

  const bool is_only_voter = driver.raft().is_only_voter();
  auto caught_up = replication.start();
  if (options.is_controller) driver.start_timer();
  disk_monitor.emplace(MetadataDiskMonitor::Deps{reactor, options, metadata_log, driver, follower, log});
  watch.emplace(QuorumWatch::Deps{reactor, options, status, link, driver, log, on_finding});
  if (liveness_options.floor > Duration{}) {
    liveness.emplace(
        LivenessMonitor::Deps{reactor, options, images, link, driver, events, active_controller.broker_connections(),
                              log.named("highwater.FailureDetector")},
        liveness_options);
  }
  if (given_up) give_up();
  auto outcome = co_await std::move(caught_up);
  if (outcome.has_value()) outcome = replayer.check_features();
  if (!outcome.has_value()) co_return outcome;

  const Offset target = is_only_voter ? metadata_log.next_offset() - 1 : images.image()->offset();
  if (!status.failed()) co_await images.wait_applied(target);
  if (status.failed()) co_return failure(status.failure_reason());
  snapshots.start_cleaner();
  co_return Result<void>{};
}

void Quorum::Impl::give_up() {
  given_up = true;
  status.end_catch_up(failure("the node was stopped before a controller responded"));
}

io::Task<void> Quorum::Impl::stop() {
  liveness.reset();
  disk_monitor.reset();
  watch.reset();
  if (driver.leads() && !driver.leads_alone() && status.running()) co_await driver.resign();
  status.begin_stop();
  metadata_log.begin_stop();
  leader.stop();
  voters.stop();
  metadata_log.snapshots().give_up();
  registration.stop();
  follower.stop();
  driver.stop();
  link.close();

  co_await router.drained();
  metadata_log.release_waiter();
  co_await replication.drained();
  co_await driver.wait_persisted();
  co_await voters.drained();
  co_await events.wait_idle();
  co_await snapshots.drained();
  co_await leader.drained();
  co_await compaction_changes.stop();
  if (bootstrap_levels.has_value()) co_await bootstrap_levels->drained();
  bootstrap_levels.reset();

  // A log that was not recovered is left untouched.
  if (!driver.initialized()) co_return;
  const LogStore& store = metadata_log.store();
  if (store.ready() || (driver.leads() && !store.fenced())) co_await metadata_log.close();
}

// Releases everything that waits, and lets another voter take over.
void Quorum::Impl::on_failure() {
  log.error("The {} is stopping: {}", options.is_controller ? "controller" : "broker", status.failure_reason());
  leader.abort();
  images.release_waiters();
  metadata_log.release_waiter();
  if (failure_waiter.pending()) failure_waiter.complete(status.failure_reason());
  driver.role_changed().notify();
  if (!driver.initialized() || driver.leads_alone()) return;
  driver.raft().resign(reactor.now());
  driver.advance();
}

Quorum::Quorum(Cores& cores, std::vector<MetadataPublisher*> publishers, QuorumOptions options, Logger log)
    : impl_(std::make_unique<Impl>(cores, std::move(publishers), std::move(options), std::move(log))) {}
Quorum::~Quorum() = default;

io::Task<Result<void>> Quorum::start() { return impl_->start(); }
io::Task<void> Quorum::stop() { return impl_->stop(); }
void Quorum::give_up() { impl_->give_up(); }
void Quorum::unsubscribe() { impl_->bootstrap_levels.reset(); }

Offset Quorum::applied() const { return impl_->images.applied(); }
Offset Quorum::high_watermark() const { return impl_->driver.high_watermark(); }
Epoch Quorum::leader_epoch() const { return impl_->driver.initialized() ? impl_->driver.raft().epoch() : no_epoch; }
NodeId Quorum::leader() const { return impl_->driver.leader(); }
const std::string& Quorum::fenced() const { return impl_->status.failure_reason(); }

QuorumMetrics Quorum::metrics() const {
  const raft::Raft& raft = impl_->driver.raft();
  const auto& vote = raft.election().voted;
  return {.state = raft_state_name(raft),
          .is_active_controller = impl_->leader.is_active(),
          .leader = raft.leader_in_reach(),
          .vote = vote ? vote->id : no_node,
          .epoch = raft.epoch(),
          .high_watermark = high_watermark(),
          .log_end = impl_->metadata_log.next_offset(),
          .tail_bytes = impl_->metadata_log.tail_memory(),
          .appended_records = impl_->leader.appended_records(),
          .fetched_records = impl_->follower.fetched_records(),
          .last_election = impl_->driver.last_election(),
          .traffic = impl_->link.raft_traffic(),
          .commit_latency = impl_->leader.commit_latency(),
          .event_queue_time = impl_->events.queue_time(),
          .event_processing_time = impl_->events.processing_time(),
          .liveness = impl_->liveness.has_value() ? impl_->liveness->metrics() : LivenessMetrics{}};
}

io::Future<std::string> Quorum::wait_fenced() {
  if (impl_->status.failed()) return io::Future<std::string>::ready(fenced());
  auto [promise, future] = impl_->reactor.make_future<std::string>();
  impl_->failure_waiter = std::move(promise);
  return std::move(future);
}

ControllerRouter& Quorum::router() { return impl_->router; }
ControllerEventQueue& Quorum::controller_events() { return impl_->events; }
RaftService& Quorum::raft_service() { return impl_->service; }
BrokerConnections& Quorum::broker_connections() { return impl_->active_controller.broker_connections(); }
CompactionChanges& Quorum::compaction_changes() { return impl_->compaction_changes; }
const ImageDistributor& Quorum::images() const { return impl_->images; }
const QuorumStatus& Quorum::status() const { return impl_->status; }

}  // namespace highwater::engine
