#include "broker/engine/quorum/auto_balance/auto_balance.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "broker/machines/auto_balance/batch_records.h"
#include "common/io/on_worker.h"
#include "common/link/call.h"
#include "common/protocol/messages/describe_log_dirs_request.h"
#include "common/protocol/messages/describe_log_dirs_response.h"

namespace highwater::engine {

namespace {

constexpr Duration look_interval_max = Duration::from_seconds(1);
constexpr Duration broker_timeout = Duration::from_seconds(10);
constexpr std::size_t concurrent_requests = 16;
// Reassignments and marked topics that the event loop handles in half a millisecond (rule L1).
constexpr std::size_t few_moves = 32;

using Step = balance::AutoBalancer::Step;

// The state of one term as controller. Events and the worker share it, because they may outlive the task.
struct Term {
  Epoch epoch = no_epoch;
  balance::AutoBalancer balancer;
  balance::Snapshot snapshot;
  Step step = Step::wait;
  balance::DiskReports reports;
  balance::Batch batch;
  std::string refusal;

  Proposal look(controller::Controller& controller, Instant now) {
    const controller::ControllerSettings& node = controller.settings();
    snapshot = {std::make_shared<metadata::MetadataImage>(controller.image()),
                balance::reassigning_partitions(controller),
                balance::auto_settings(node.broker_configs, controller.image(), node.node), now};
    step = balancer.look(snapshot);
    if (step != Step::release) return {};
    return {balance::release_records(controller), controller::Atomicity::divisible};
  }
  void decide() { batch = balancer.decide(snapshot, std::exchange(reports, {})); }
  Proposal start(controller::Controller& controller, Instant) {
    auto records = balance::batch_records(controller, *snapshot.image, batch);
    refusal = records ? "" : records.error().text;
    return {std::move(records).value_or(metadata::Records()), controller::Atomicity::atomic};
  }
};

class BalanceEvent final : public ControllerEvent {
 public:
  using Action = Proposal (Term::*)(controller::Controller&, Instant);

  // `done` says whether the action ran and its records are committed.
  BalanceEvent(std::shared_ptr<Term> term, Action action, io::Promise<bool> done)
      : term_(std::move(term)), action_(action), done_(std::move(done)) {}

  bool is_long(const controller::Controller&) const override {
    const balance::Batch& batch = term_->batch;
    return term_->snapshot.reassigning.size() + batch.moves.size() + batch.elections.size() > few_moves;
  }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    return std::invoke(action_, *term_, controller, context.moment.now);
  }
  void reject(const controller::Refusal&) override { is_rejected_ = true; }
  void respond() override { done_.complete(!is_rejected_); }

 private:
  std::shared_ptr<Term> term_;
  Action action_;
  bool is_rejected_ = false;
  io::Promise<bool> done_;
};

class AutoBalanceDriver {
 public:
  explicit AutoBalanceDriver(AutoBalanceDeps deps) : deps_(std::move(deps)) {}

  io::Task<void> run() {
    for (;;) {
      const metadata::MetadataImage& image = *deps_.images.image();
      const controller::ControllerSettings& node = deps_.events.settings();
      const balance::AutoSettings settings = balance::auto_settings(node.broker_configs, image, node.node);
      const bool has_work =
          settings.is_on || !balance::marks_in(image.configs(metadata::ResourceType::broker, "")).empty();
      if (!has_work || term_ == nullptr || term_->epoch != image.epoch()) {
        term_ = std::make_shared<Term>();
        term_->epoch = image.epoch();
      }
      if (has_work) co_await take_turn();
      co_await deps_.reactor.sleep_until(deps_.reactor.now() + std::min(settings.interval, look_interval_max));
    }
  }

 private:
  io::Future<bool> submit(BalanceEvent::Action action) {
    auto [promise, done] = deps_.reactor.make_future<bool>();
    deps_.events.submit(std::make_unique<BalanceEvent>(term_, action, std::move(promise)));
    return std::move(done);
  }

  io::Task<void> take_turn() {
    const bool is_active = co_await submit(&Term::look);
    if (!is_active) co_return;
    if (term_->step == Step::release)
      deps_.log.info("The reassignments have ended; their replication throttle is removed");
    if (term_->step != Step::survey) co_return;
    co_await survey();
    co_await io::on_worker(deps_.reactor, term_, &Term::decide);
    const balance::Batch& batch = term_->batch;
    for (const std::string& warning : batch.warnings) deps_.log.warn("{}", warning);
    if (batch.is_empty()) co_return;
    const bool is_written = co_await submit(&Term::start);
    if (!is_written) co_return;
    if (!term_->refusal.empty()) {
      deps_.log.info("Balancing is postponed: {}", term_->refusal);
      co_return;
    }
    term_->balancer.on_started(batch);
    log_batch(batch);
  }

  void log_batch(const balance::Batch& batch) const {
    std::int64_t bytes = 0;
    for (const balance::Move& move : batch.moves) bytes += move.bytes_to_copy();
    if (!batch.moves.empty())
      deps_.log.info("Reassigning {} partitions, which copies {} at {}/s per broker; {} more reassignments are planned",
                     batch.moves.size(), balance::bytes_text(bytes), balance::bytes_text(batch.throttle),
                     batch.moves_left);
    if (!batch.elections.empty())
      deps_.log.info("Electing the preferred leaders of {} partitions", batch.elections.size());
    if (!batch.cancellations.empty())
      deps_.log.warn("Cancelled {} reassignments, such as that of {}, which {}", batch.cancellations.size(),
                     batch.cancellations[0].text(), batch.cancellation_cause);
  }

  io::Task<void> survey() {
    for (const auto& [id, broker] : term_->snapshot.image->brokers())
      if (broker.active()) unasked_.push_back(id);
    io::TaskGroup requests(deps_.reactor.ready());
    for (std::size_t i = 0; i < concurrent_requests; ++i) requests.spawn(ask_brokers());
    co_await requests.drained();
  }

  io::Task<void> ask_brokers() {
    while (!unasked_.empty()) {
      const NodeId id = unasked_.back();
      unasked_.pop_back();
      auto report = co_await ask(*term_->snapshot.image->find_broker(id));
      if (report) {
        term_->reports[id] = std::move(*report);
        unreported_.erase(id);
      } else if (unreported_.insert(id).second) {
        deps_.log.warn(
            "Broker {} is treated as down for balancing, because DescribeLogDirs on its listener {} failed: {}", id,
            deps_.listener, report.error().text);
      }
    }
  }

  // On a connection of its own: surveys are rare.
  io::Task<Result<balance::DiskReport>> ask(const metadata::BrokerImage& broker) {
    const metadata::ListenerImage* listener = broker.find_listener(deps_.listener);
    if (listener == nullptr)
      co_return failure("the broker has no such listener; set inter.broker.listener.name on the controllers");
    const link::ChannelOptions options{.client_id = "highwater-balance",
                                       .connect_timeout = broker_timeout,
                                       .request_timeout = broker_timeout,
                                       .security = deps_.security};
    const auto channel =
        std::make_shared<link::Channel>(deps_.reactor, io::Address{listener->host, listener->port}, options);
    const auto opened = co_await channel->open();
    if (!opened) co_return failure(channel->failure_text().empty() ? "no connection" : channel->failure_text());
    messages::DescribeLogDirsRequest request;
    request.topics.reset();
    const link::CallOptions any_version;
    const auto response =
        co_await link::call<messages::DescribeLogDirsResponse>(channel, std::move(request), any_version);
    if (!response) co_return failure("no response");
    if (response->value.error_code != 0)
      co_return failure(std::string(api::error_name(api::error_from_wire(response->value.error_code))));
    co_return balance::read_disk_report(response->value, deps_.reactor.now());
  }

  AutoBalanceDeps deps_;
  std::shared_ptr<Term> term_;
  std::vector<NodeId> unasked_;
  std::set<NodeId> unreported_;  // each is logged once
};

}  // namespace

io::Task<void> run_auto_balance(AutoBalanceDeps deps) {
  AutoBalanceDriver driver(std::move(deps));
  co_await driver.run();
}

}  // namespace highwater::engine
