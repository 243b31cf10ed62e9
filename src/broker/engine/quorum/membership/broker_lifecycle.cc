#include "broker/engine/quorum/membership/broker_lifecycle.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "broker/engine/quorum/raft/notifier.h"
#include "broker/engine/quorum/raft/quorum_status.h"
#include "common/foundation/base/retry.h"
#include "common/io/reactor.h"
#include "common/machines/metadata/fsync_feature.h"
#include "common/machines/metadata/groups_feature.h"
#include "common/machines/metadata/placement_features.h"
#include "common/machines/metadata/unstable_features.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/broker_heartbeat_request.h"
#include "common/protocol/messages/broker_heartbeat_response.h"
#include "common/protocol/messages/broker_registration_request.h"
#include "common/protocol/messages/broker_registration_response.h"

namespace highwater::engine {

namespace {

constexpr int unfence_attempts = 20;
constexpr Duration unfence_pause = Duration::from_ms(250);

using api::ErrorCode;

// Short delays, for steps that are expected to succeed soon.
constexpr Retry::Delays short_delays{Duration::from_ms(10), Duration::from_ms(160)};
// Used if the controller was already unresponsive when the shutdown began.
constexpr Duration final_heartbeat_timeout = Duration::from_seconds(1);
constexpr Duration election_check_interval = Duration::from_ms(100);
constexpr Duration redirection_time_max = Duration::from_seconds(2);

bool is_transient(ErrorCode error) {
  return error == ErrorCode::duplicate_broker_registration || error == ErrorCode::not_controller ||
         error == ErrorCode::request_timed_out;
}

}  // namespace

struct BrokerLifecycle::State {
  enum class Target : std::uint8_t { stay_fenced, serve, leave };

  State(Deps deps, BrokerIdentity who, BrokerTimes when)
      : reactor(deps.reactor),
        channel(deps.channel),
        images(deps.images),
        quorum_status(deps.quorum_status),
        log(std::move(deps.log)),
        on_unreported_failure(std::move(deps.on_unreported_failure)),
        on_id_in_use(std::move(deps.on_id_in_use)),
        has_controller(std::move(deps.has_controller)),
        identity(std::move(who)),
        times(when),
        on_left(deps.reactor),
        tasks(deps.reactor.ready()) {}

  messages::BrokerRegistrationRequest registration() const;
  io::Task<void> register_broker();
  void finish_registration(Result<BrokerEpoch> outcome);
  io::Task<void> send_heartbeat();
  bool lacks_directories() const;
  io::Task<void> register_again();
  bool is_silent() const { return reactor.now() - last_heard >= times.session_timeout; }
  io::Task<void> heartbeats();
  io::Task<void> watch_fencing();
  bool is_fenced_in_metadata() const;
  bool has_active_peer() const;
  io::Task<void> let_clients_move(Instant deadline);
  io::Task<void> leave();
  void report_directories();
  io::Task<void> expect_offline_reported(std::size_t count);

  io::Reactor& reactor;
  ControllerChannel& channel;
  const ImageDistributor& images;
  const QuorumStatus& quorum_status;
  Logger log;
  std::function<void()> on_unreported_failure;
  std::function<void()> on_id_in_use;
  std::function<bool()> has_controller;
  BrokerIdentity identity;
  BrokerTimes times;
  BrokerEpoch epoch = -1;
  Target target = Target::stay_fenced;
  bool fenced = true;
  std::vector<Uuid> offline;         // log directories
  std::size_t offline_reported = 0;  // how many of them the controller knows
  std::vector<Uuid> cordoned;
  bool released = false;  // the controller has approved the shutdown, or the broker no longer waits for that
  bool has_left = false;  // leave() has ended
  bool stopped_alone = false;
  bool caught_up = false;
  ErrorCode last_error = ErrorCode::none;
  Instant last_heartbeat;
  Instant last_heard;
  bool given_up = false;
  bool was_refused = false;
  io::Promise<Result<BrokerEpoch>> registered;  // start()
  Notifier on_left;
  io::TaskGroup tasks;
};

messages::BrokerRegistrationRequest BrokerLifecycle::State::registration() const {
  messages::BrokerRegistrationRequest request;
  request.broker_id = identity.id;
  request.cluster_id = identity.cluster_id;
  request.incarnation_id = identity.incarnation;
  for (const auto& listener : identity.listeners) {
    request.listeners.push_back({listener.name, listener.host, listener.port, listener.security_protocol});
  }
  for (const auto& [name, range] : metadata::supported_ranges({.with_unstable = identity.unstable_features})) {
    request.features.push_back({name, range.lowest, range.highest});
  }
  request.features.push_back({metadata::fsync_feature, 0, static_cast<std::int16_t>(identity.syncs_by_default)});
  request.features.push_back({metadata::groups_feature, 0, 1});
  if (identity.replication_factor > 0)
    request.features.push_back({metadata::replication_factor_feature, 0, identity.replication_factor});
  if (identity.min_insync > 0) request.features.push_back({metadata::min_insync_feature, 0, identity.min_insync});
  request.rack = std::nullopt;
  if (identity.rack.has_value()) request.rack = *identity.rack;
  request.log_dirs = identity.directories;
  request.previous_broker_epoch = identity.previous_epoch;
  return request;
}

io::Task<void> BrokerLifecycle::State::send_heartbeat() {
  messages::BrokerHeartbeatRequest request;
  request.broker_id = identity.id;
  request.broker_epoch = epoch;
  request.current_metadata_offset = images.applied();
  request.want_fence = target == Target::stay_fenced;
  request.want_shut_down = target == Target::leave;
  // Known only once the broker has caught up with the metadata. Controllers before Kafka 4.3 lack the field.
  if (caught_up && metadata::has_cordoned_directories(images.image()->metadata_version()))
    request.cordoned_log_dirs = cordoned;
  request.offline_log_dirs = offline;
  const std::size_t offline_sent = offline.size();
  last_heartbeat = reactor.now();
  ControllerCaller caller;
  caller.deadline =
      last_heartbeat + (target == Target::leave && is_silent() ? final_heartbeat_timeout : times.session_timeout);
  auto response = co_await channel.ask<messages::BrokerHeartbeatResponse>(request, std::move(caller));
  last_error = api::error_from_wire(response.error_code);
  if (last_error != ErrorCode::request_timed_out) last_heard = reactor.now();
  if (last_error != ErrorCode::none) co_return;
  offline_reported = std::max(offline_reported, offline_sent);
  caught_up = response.is_caught_up;
  fenced = response.is_fenced;
  released = released || response.should_shut_down;
}

// Whether the controller still lacks the log directories, because the broker registered under a metadata.version
// without them. Kafka: BrokerRegistrationTracker.
bool BrokerLifecycle::State::lacks_directories() const {
  const metadata::MetadataImage& image = *images.image();
  const metadata::BrokerImage* own = image.find_broker(identity.id);
  return own != nullptr && own->epoch == epoch && own->directories.empty() &&
         metadata::has_directory_assignment(image.metadata_version());
}

// The controller knows by the incarnation id that the broker did not restart: it keeps the broker's epoch, and leaves
// it fenced or unfenced as it is.
io::Task<void> BrokerLifecycle::State::register_again() {
  ControllerCaller caller;
  caller.deadline = reactor.now() + times.session_timeout;
  auto response = co_await channel.ask<messages::BrokerRegistrationResponse>(registration(), std::move(caller));
  const ErrorCode error = api::error_from_wire(response.error_code);
  if (error == ErrorCode::none) {
    log.info("Registered the log directories with the controller, since metadata.version now supports them");
  } else {
    log.warn("The controller did not register the log directories: {}; trying again", api::error_name(error));
  }
}

io::Task<void> BrokerLifecycle::State::heartbeats() {
  ErrorCode logged = ErrorCode::none;
  while (!released) {
    const Instant due = last_heartbeat + times.heartbeat_interval;
    if (reactor.now() < due) {
      co_await reactor.sleep_until(due);
      continue;
    }
    co_await send_heartbeat();
    if (target == Target::serve && last_error == ErrorCode::none && lacks_directories()) co_await register_again();
    const ErrorCode error = last_error;
    if (std::exchange(logged, error) == error) continue;
    if (error == ErrorCode::none) {
      log.info("The controller accepts heartbeats again");
    } else {
      log.warn("A heartbeat was rejected: {}; retrying", api::error_name(error));
    }
  }
}

// A heartbeat unfences a broker that the controller took for dead, so send one as soon as the metadata shows that.
io::Task<void> BrokerLifecycle::State::watch_fencing() {
  bool was_fenced = true;
  while (target == Target::serve) {
    const bool is_fenced = is_fenced_in_metadata();
    const bool newly_fenced = is_fenced && !was_fenced;
    was_fenced = is_fenced;
    if (newly_fenced) {
      log.info("The controller has fenced this broker; asking to be unfenced");
      // The metadata need not show the unfenced state at all if the broker is fenced again at once.
      for (int left = unfence_attempts; left > 0 && target == Target::serve && is_fenced_in_metadata(); --left) {
        co_await send_heartbeat();
        co_await reactor.sleep_until(reactor.now() + unfence_pause);
      }
    } else {
      auto applied = images.wait_applied(images.applied() + 1);
      co_await std::move(applied);
    }
  }
}

bool BrokerLifecycle::State::is_fenced_in_metadata() const {
  const metadata::BrokerImage* own = images.image()->find_broker(identity.id);
  return own == nullptr || own->epoch != epoch || own->fenced;
}

BrokerLifecycle::BrokerLifecycle(Deps deps, BrokerIdentity identity, BrokerTimes times)
    : state_(std::make_unique<State>(std::move(deps), std::move(identity), times)) {}
BrokerLifecycle::~BrokerLifecycle() = default;

void BrokerLifecycle::State::finish_registration(Result<BrokerEpoch> outcome) {
  if (registered.pending()) registered.complete(std::move(outcome));
}

io::Task<void> BrokerLifecycle::State::register_broker() {
  const Instant deadline = reactor.now() + times.registration_timeout;
  Retry retry(short_delays);
  ErrorCode logged = ErrorCode::none;
  while (!given_up) {
    ControllerCaller caller;
    caller.deadline = deadline;
    auto response = co_await channel.ask<messages::BrokerRegistrationResponse>(registration(), std::move(caller));
    const ErrorCode error = api::error_from_wire(response.error_code);
    if (error == ErrorCode::none) co_return finish_registration(response.broker_epoch);
    // The controller's previous error is more informative than the final timeout.
    const ErrorCode why = error == ErrorCode::request_timed_out && logged != ErrorCode::none ? logged : error;
    const bool is_final = !is_transient(error) || reactor.now() >= deadline;
    was_refused = is_final && why != ErrorCode::request_timed_out && why != ErrorCode::not_controller;
    if (is_final)
      co_return finish_registration(failure(fmt::format("broker {} could not register with the controller: {} ({})",
                                                        identity.id, api::error_name(why), api::error_text(why))));
    if (why != logged && why == ErrorCode::duplicate_broker_registration && on_id_in_use) on_id_in_use();
    if (std::exchange(logged, why) != why)
      log.warn("The controller has not registered broker {} yet: {}; retrying for {} ms{}", identity.id,
               api::error_name(why), (deadline - reactor.now()).ms(),
               why == ErrorCode::duplicate_broker_registration ? ". Check that no other node has this node.id" : "");
    co_await reactor.sleep_until(reactor.now() + retry.next_delay());
  }
}

io::Task<Result<BrokerEpoch>> BrokerLifecycle::start() {
  State& state = *state_;
  auto [promise, future] = state.reactor.make_future<Result<BrokerEpoch>>();
  state.registered = std::move(promise);
  state.tasks.spawn(state.register_broker());
  if (state.given_up) give_up();
  auto epoch = co_await std::move(future);
  if (!epoch.has_value()) co_return epoch;
  state.epoch = *epoch;
  state.last_heard = state.reactor.now();
  state.log.info("Successfully registered broker {} with broker epoch {}", state.identity.id, state.epoch);
  co_await state.send_heartbeat();
  state.tasks.spawn(state.heartbeats());
  co_return state.epoch;
}

void BrokerLifecycle::give_up() {
  state_->given_up = true;
  state_->finish_registration(failure("the node was stopped before a controller registered it"));
}

io::Task<Result<void>> BrokerLifecycle::unfence() {
  State& state = *state_;
  state.target = State::Target::serve;
  const Instant deadline = state.reactor.now() + state.times.registration_timeout;
  Retry retry(short_delays);
  while (state.fenced) {
    if (state.given_up) co_return failure("the node was stopped before a controller unfenced it");
    co_await state.send_heartbeat();
    if (!state.fenced) break;
    if (state.last_error != ErrorCode::none && !is_transient(state.last_error)) {
      co_return failure(
          fmt::format("broker {} was not unfenced: {}", state.identity.id, api::error_name(state.last_error)));
    }
    if (state.reactor.now() >= deadline) {
      co_return failure(fmt::format("broker {} was not unfenced within {} ms", state.identity.id,
                                    state.times.registration_timeout.ms()));
    }
    co_await state.reactor.sleep_until(state.reactor.now() + retry.next_delay());
  }
  state.log.info("The broker has been unfenced. Transitioning from RECOVERY to RUNNING.");
  state.tasks.spawn(state.watch_fencing());
  co_return Result<void>{};
}

bool BrokerLifecycle::State::has_active_peer() const {
  for (const auto& [id, broker] : images.image()->brokers())
    if (id != identity.id && broker.active()) return true;
  return false;
}

// The next heartbeat may remove this broker from the metadata. Apache's comes an interval after its leaderships have
// moved, so busy clients hear NOT_COORDINATOR first. librdkafka 2.10 and later can hang if they do not.
io::Task<void> BrokerLifecycle::State::let_clients_move(Instant deadline) {
  const Instant end = std::min(deadline, last_heartbeat + std::min(times.heartbeat_interval, redirection_time_max));
  for (Retry retry(short_delays); !released && reactor.now() < end && has_active_peer();) {
    const Instant next_check = std::min(end, reactor.now() + retry.next_delay());
    co_await reactor.sleep_until(next_check);
  }
}

io::Task<void> BrokerLifecycle::State::leave() {
  const Instant deadline = reactor.now() + times.shutdown_timeout;
  Retry retry(short_delays);
  bool has_handed_over = false;
  while (!released && reactor.now() < deadline) {
    co_await send_heartbeat();
    if (last_error != ErrorCode::none && !is_transient(last_error)) break;
    if (last_error == ErrorCode::not_controller && quorum_status.failed()) break;
    if (last_error == ErrorCode::none && !std::exchange(has_handed_over, true)) co_await let_clients_move(deadline);
    if (released) break;
    stopped_alone = is_silent();
    if (stopped_alone) break;
    co_await reactor.sleep_until(reactor.now() + retry.next_delay());
  }
  has_left = true;
  on_left.notify();
}

// A slow controller gets the whole session timeout, but a missing one only the time of an election. The heartbeats run
// in a task of their own, because a connection attempt may outlast its request's deadline.
io::Task<BrokerEpoch> BrokerLifecycle::stop() {
  State& state = *state_;
  if (state.epoch < 0) co_return state.epoch;
  state.target = State::Target::leave;
  const Instant begun = state.reactor.now();
  state.tasks.spawn(state.leave());
  while (!state.has_left && !state.stopped_alone) {
    co_await state.on_left.wait(state.reactor.now() + election_check_interval);
    const bool has_waited = state.reactor.now() >= std::max(begun, state.last_heard) + state.times.election_wait;
    if (!state.has_left && has_waited && !state.has_controller()) state.stopped_alone = true;
  }
  if (state.stopped_alone) state.log.warn("No controller responds; shutting down without a controlled shutdown");
  state.released = true;
  co_return state.epoch;
}

// Does not wait for the next regular heartbeat, because the controller's decisions depend on the directories.
void BrokerLifecycle::State::report_directories() {
  if (target == Target::serve && !fenced) tasks.spawn(send_heartbeat());
}

// The partitions of a failed directory get new leaders only if the controller hears of it, or the broker stops.
io::Task<void> BrokerLifecycle::State::expect_offline_reported(std::size_t count) {
  co_await reactor.sleep_until(reactor.now() + times.directory_failure_timeout);
  if (offline_reported < count && target == Target::serve && on_unreported_failure) on_unreported_failure();
}

void BrokerLifecycle::set_offline(std::vector<Uuid> directories) {
  state_->offline = std::move(directories);
  state_->tasks.spawn(state_->expect_offline_reported(state_->offline.size()));
  state_->report_directories();
}

void BrokerLifecycle::set_cordoned(std::vector<Uuid> directories) {
  if (directories == state_->cordoned) return;
  state_->cordoned = std::move(directories);
  state_->report_directories();
}

bool BrokerLifecycle::stopped_alone() const { return state_->stopped_alone; }
bool BrokerLifecycle::was_refused() const { return state_->was_refused; }
BrokerEpoch BrokerLifecycle::epoch() const { return state_->epoch; }
bool BrokerLifecycle::fenced() const { return state_->fenced; }

}  // namespace highwater::engine
