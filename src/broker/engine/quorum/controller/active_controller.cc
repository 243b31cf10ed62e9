#include "broker/engine/quorum/controller/active_controller.h"

#include <algorithm>

#include "common/machines/metadata/groups_feature.h"
#include "common/machines/metadata/placement_features.h"
#include "common/machines/metadata/snapshot.h"
#include "common/machines/metadata/unstable_features.h"

namespace highwater::engine {

namespace {

// On a full disk, NoOp records would only fail again. Requests are still attempted.
constexpr Duration no_op_pause = Duration::from_ms(10'000);

enum class Outcome : std::uint8_t { decided, rejected };

constexpr Duration tick_retry_delay = Duration::from_ms(100);
constexpr Duration min_tick_interval = Duration::from_ms(1);

class TickEvent final : public ControllerEvent {
 public:
  TickEvent(BrokerConnections::Changes changes, Instant now, const Logger& log, io::Promise<Outcome> done)
      : changes_(std::move(changes)), created_(now), log_(log), done_(std::move(done)) {}

  bool is_long(const controller::Controller& controller) const override { return controller.tick_is_long(created_); }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    const Instant now = context.moment.now;
    for (const NodeId broker : changes_.lost) {
      const metadata::BrokerImage* known = controller.image().find_broker(broker);
      if (known != nullptr) controller.on_connection_lost(broker, known->epoch, now, changes_.setup_times.at(broker));
    }
    for (const NodeId broker : changes_.reconnected) controller.on_contact(broker);
    const std::vector<NodeId> running = controller.heartbeats().running_disconnected();
    controller.set_reached(changes_.reached, now);
    metadata::Records records = controller.tick(now);
    for (const NodeId broker : controller.heartbeats().running_disconnected()) {
      if (!std::ranges::binary_search(running, broker))
        log_.warn(
            "Broker {} has lost its connections to the controller, but other brokers still reach it. It is fenced "
            "only if it sends no heartbeat for broker.session.timeout.ms",
            broker);
    }
    for (const metadata::MetadataRecord& record : records) {
      const auto* const change = std::get_if<messages::BrokerRegistrationChangeRecord>(&record.value);
      if (change != nullptr && change->fenced == 1) log_fencing(controller, change->broker_id);
    }
    if (records.empty()) records = controller.tokens().sweep(controller.image(), now, context.expiry_now);
    return {std::move(records), controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override { outcome_ = Outcome::rejected; }
  void respond() override { done_.complete(outcome_); }

 private:
  void log_fencing(const controller::Controller& controller, NodeId broker) {
    if (controller.heartbeats().has_expired_early(broker)) {
      log_.warn(
          "Fencing broker {}: its connections have closed, and no other broker reports reaching it. If it was still "
          "running, for example behind a proxy that restarted, raise highwater.lost.connection.grace.ms",
          broker);
    } else {
      log_.warn("Fencing broker {}: it has sent no heartbeat for broker.session.timeout.ms", broker);
    }
  }

  BrokerConnections::Changes changes_;
  Instant created_;
  Logger log_;
  Outcome outcome_ = Outcome::decided;
  io::Promise<Outcome> done_;
};

class NoOpEvent final : public ControllerEvent {
 public:
  Proposal decide(controller::Controller&, EventContext&) override {
    return {{{messages::NoOpRecord{}, 0}}, controller::Atomicity::atomic};
  }
  void reject(const controller::Refusal&) override {}
  void respond() override {}
};

}  // namespace

ActiveController::ActiveController(Deps deps, Duration idle_interval)
    : reactor_(deps.reactor),
      options_(deps.options),
      driver_(deps.driver),
      leader_(deps.leader),
      replayer_(deps.replayer),
      events_(deps.events),
      log_(std::move(deps.log)),
      idle_interval_(idle_interval),
      tick_due_(reactor_),
      brokers_(tick_due_, options_.node),
      tasks_(reactor_.ready()) {}

Result<void> ActiveController::on_elected() {
  auto activation = controller::activation_records(replayer_.loader(), bootstrap_.source,
                                                   events_.settings().topic_defaults.min_insync_replicas);
  if (!activation.has_value()) return std::unexpected(activation.error());
  log_.info("{}", activation->sentence);
  if (!activation->records.empty()) {
    BatchBytes bytes = encode_records_batch(leader_.next_place(), activation->records);
    const records::BatchView view(bytes);
    auto applied = replayer_.loader().on_batch(activation->records,
                                               {view.last_offset(), view.leader_epoch(), view.max_timestamp()});
    if (!applied.has_value()) return applied;
    leader_.append(bytes);
  }
  auto publication = replayer_.loader().publish();
  HW_CHECK(publication.has_value());
  events_.machine().activate(publication->image, reactor_.now());
  leader_.activate(std::move(*publication));
  brokers_.on_elected();
  // If the former leader was also a broker, that broker is probably dead. A live one reconnects at once.
  if (const auto former = driver_.take_disconnected_leader()) brokers_.presume_lost(*former);
  register_self();
  leader_.start_flush();
  tasks_.spawn(run_ticks(leader_.generation()));
  tasks_.spawn(write_no_ops(leader_.generation()));
  return {};
}

void ActiveController::on_rolled_back() {
  events_.roll_back();
  no_ops_paused_until_ = reactor_.now() + no_op_pause;
}

void ActiveController::register_self() {
  if (!metadata::has_controller_registration(events_.machine().image().metadata_version())) return;
  metadata::ControllerImage self;
  self.id = options_.node;
  self.incarnation = options_.incarnation;
  self.listeners = options_.listeners;
  self.features = metadata::supported_ranges({.with_unstable = options_.unstable_features});
  self.features[std::string(metadata::groups_feature)] = {0, 1};
  if (options_.is_broker) self.features[std::string(metadata::broker_role_feature)] = {0, 1};
  events_.propose({{metadata::register_controller_record(self)}, controller::Atomicity::atomic});
}

io::Task<void> ActiveController::run_ticks(std::uint64_t generation) {
  Instant earliest = reactor_.now();
  while (leader_.is_current(generation)) {
    while (events_.busy()) {
      auto idle = events_.wait_idle();
      co_await std::move(idle);
    }
    // metadata.version may have been raised since the election, and only now support the registration of controllers.
    if (events_.machine().image().controllers().find(options_.node) == nullptr) register_self();
    const Instant due = events_.machine().next_deadline() + min_tick_interval;
    // Tick at least once per session timeout, even if nothing is due.
    const Instant wake = std::min(std::max(due, earliest), reactor_.now() + events_.settings().session_timeout);
    if (!brokers_.has_changes()) co_await tick_due_.wait(wake);
    if (!leader_.is_current(generation)) break;
    auto [promise, decided] = reactor_.make_future<Outcome>();
    events_.submit(std::make_unique<TickEvent>(brokers_.take_changes(), reactor_.now(), log_, std::move(promise)));
    const Outcome outcome = co_await std::move(decided);
    earliest = reactor_.now() + (outcome == Outcome::rejected ? tick_retry_delay : min_tick_interval);
  }
}

// NoOp records advance an idle log, so that the lag of its followers stays measurable.
io::Task<void> ActiveController::write_no_ops(std::uint64_t generation) {
  if (idle_interval_.nanoseconds <= 0) co_return;
  while (leader_.is_current(generation)) {
    co_await reactor_.sleep_until(reactor_.now() + idle_interval_);
    if (leader_.is_current(generation) && reactor_.now() >= no_ops_paused_until_)
      events_.submit(std::make_unique<NoOpEvent>());
  }
}

}  // namespace highwater::engine
