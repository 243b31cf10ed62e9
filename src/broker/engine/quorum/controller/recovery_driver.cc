#include "broker/engine/quorum/controller/recovery_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/engine/quorum/controller/event_queue.h"
#include "broker/engine/quorum/controller/log_queries.h"
#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "broker/engine/quorum/raft/notifier.h"
#include "common/link/call.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"

namespace highwater::engine {

namespace {

using controller::Choice;
using controller::LogQuery;
using controller::LogReport;
using Outcome = LogReport::Outcome;

constexpr Duration broker_timeout = Duration::from_seconds(5);
constexpr Duration rejected_step_delay = Duration::from_ms(100);
constexpr Duration idle_interval = Duration::from_seconds(10);
constexpr std::size_t queries_per_request_max = 1'000;  // rule L1, on both sides
constexpr std::uint32_t backoff_doublings_max = 7;      // from 10 ms
constexpr std::int16_t plaintext_protocol = 0;

// The event and the worker share it, because they may outlive the task.
struct Round {
  std::vector<LogReport> reports;
  controller::RecoveryStep step;
};

class RecoveryEvent final : public ControllerEvent {
 public:
  // `done` says whether the records are committed.
  RecoveryEvent(std::shared_ptr<Round> round, io::Promise<bool> done)
      : round_(std::move(round)), done_(std::move(done)) {}

  bool is_long(const controller::Controller& controller) const override { return controller.recovery_is_long(); }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    round_->step = controller.recover_partitions(std::exchange(round_->reports, {}), context.moment.now);
    return {std::move(round_->step.records), controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override { is_rejected_ = true; }
  void respond() override { done_.complete(!is_rejected_); }

 private:
  std::shared_ptr<Round> round_;
  bool is_rejected_ = false;
  io::Promise<bool> done_;
};

class RecoveryDriver {
 public:
  explicit RecoveryDriver(RecoveryDeps deps)
      : deps_(std::move(deps)), changed_(deps_.reactor), tasks_(deps_.reactor.ready()) {}

  io::Task<void> run() {
    tasks_.spawn(watch_metadata());
    for (;;) {
      while (deps_.events.busy()) {
        auto idle = deps_.events.wait_idle();
        co_await std::move(idle);
      }
      const controller::UncleanRecovery& recovery = deps_.events.machine().recovery();
      if (!recovery.expects_reports()) reports_.clear();
      const Instant now = deps_.reactor.now();
      if (recovery.is_due() || recovery.next_deadline() <= now || !reports_.empty()) {
        report_fetches();
        co_await take_step();
      } else {
        const Instant wake = std::min(now + idle_interval, recovery.next_deadline());
        co_await changed_.wait(wake);
      }
    }
  }

 private:
  struct Broker {
    std::vector<LogQuery> queued;
    bool is_being_asked = false;
    std::string logged_problem;
  };

  void report_fetches() {
    controller::Controller& machine = deps_.events.machine();
    for (const auto& [node, end] : deps_.events.sent_ends()) machine.on_metadata_fetch(node, end);
    machine.on_metadata_fetch(machine.settings().node, INT64_MAX);
  }

  io::Task<void> watch_metadata() {
    for (;;) {
      auto applied = deps_.images.wait_applied(deps_.images.applied() + 1);
      co_await std::move(applied);
      changed_.notify();
    }
  }

  io::Task<void> take_step() {
    const auto round = std::make_shared<Round>();
    round->reports = std::exchange(reports_, {});
    auto [promise, done] = deps_.reactor.make_future<bool>();
    deps_.events.submit(std::make_unique<RecoveryEvent>(round, std::move(promise)));
    const bool is_committed = co_await std::move(done);
    reports_.insert(reports_.end(), round->reports.begin(), round->reports.end());
    std::map<std::uint32_t, std::vector<LogQuery>> by_doublings;
    for (const LogQuery& query : round->step.queries)
      by_doublings[std::min(query.failures, backoff_doublings_max)].push_back(query);
    for (auto& [doublings, queries] : by_doublings) tasks_.spawn(enqueue(doublings, std::move(queries)));
    if (is_committed) log_changes(round->step);
    const Duration pause = is_committed ? Duration{} : rejected_step_delay;
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + pause);
  }

  io::Task<void> enqueue(std::uint32_t doublings, std::vector<LogQuery> queries) {
    if (doublings > 0) co_await deps_.reactor.sleep_until(deps_.reactor.now() + Duration::from_ms(5 << doublings));
    for (const LogQuery& query : queries) brokers_[query.broker].queued.push_back(query);
    for (auto& [id, broker] : brokers_)
      if (!broker.queued.empty() && !std::exchange(broker.is_being_asked, true)) tasks_.spawn(ask(id));
  }

  // A controller that is not a broker may not know the name of the inter-broker listener.
  const metadata::ListenerImage* find_listener(const metadata::BrokerImage& broker) const {
    if (const metadata::ListenerImage* named = broker.find_listener(deps_.listener)) return named;
    if (deps_.security.tls != nullptr || deps_.security.sasl != nullptr) return nullptr;
    const auto plain =
        std::ranges::find(broker.listeners, plaintext_protocol, &metadata::ListenerImage::security_protocol);
    return plain == broker.listeners.end() ? nullptr : &*plain;
  }

  io::Task<void> ask(NodeId id) {
    const metadata::ImageHandle image = deps_.images.image();
    const metadata::BrokerImage* registered = image->find_broker(id);
    const metadata::ListenerImage* listener = registered == nullptr ? nullptr : find_listener(*registered);
    if (listener == nullptr) {
      fail_queued(id, Outcome::unsupported,
                  "the broker has no such listener; set inter.broker.listener.name on controllers");
    } else {
      const io::Address address{listener->host, listener->port};
      co_await ask_at(id, registered->epoch, address);
    }
    brokers_.at(id).is_being_asked = false;
  }

  // On a connection of its own: recoveries are rare.
  io::Task<void> ask_at(NodeId id, BrokerEpoch epoch, io::Address address) {
    const link::ChannelOptions options{.client_id = "highwater-recovery",
                                       .connect_timeout = broker_timeout,
                                       .request_timeout = broker_timeout,
                                       .security = deps_.security};
    const auto channel = std::make_shared<link::Channel>(deps_.reactor, std::move(address), options);
    const auto opened = co_await channel->open();
    if (!opened) {
      const std::string& text = channel->failure_text();
      co_return fail_queued(id, Outcome::unreachable, text.empty() ? "no connection" : text);
    }
    std::vector<LogQuery>& queued = brokers_.at(id).queued;
    while (!queued.empty()) {
      const auto count = static_cast<std::ptrdiff_t>(std::min(queued.size(), queries_per_request_max));
      const std::vector<LogQuery> queries(queued.begin(), queued.begin() + count);
      const metadata::ImageHandle image = deps_.images.image();
      auto request = log_request(*image, queries);
      const link::CallOptions any_version;
      const auto response =
          co_await link::call<messages::OffsetForLeaderEpochResponse>(channel, std::move(request), any_version);
      if (!response) co_return fail_queued(id, Outcome::unreachable, "no response");
      queued.erase(queued.begin(), queued.begin() + count);
      take_reports(id, epoch, log_reports(*image, queries, response->value));
    }
  }

  void take_reports(NodeId id, BrokerEpoch epoch, std::vector<LogReport> reports) {
    for (LogReport& report : reports) {
      // The broker has restarted, perhaps at another address.
      if (report.query.broker_epoch != epoch) report.outcome = Outcome::unreachable;
      if (report.outcome == Outcome::unsupported) log_problem(id, "the broker does not support or allow the request");
      reports_.push_back(report);
    }
    changed_.notify();
  }

  void fail_queued(NodeId id, Outcome outcome, const std::string& problem) {
    log_problem(id, problem);
    for (const LogQuery& query : std::exchange(brokers_.at(id).queued, {})) reports_.push_back({query, outcome});
    changed_.notify();
  }

  void log_problem(NodeId id, const std::string& problem) {
    if (std::exchange(brokers_.at(id).logged_problem, problem) == problem) return;
    deps_.log.warn("Cannot ask broker {} for its log end offsets on listener {}: {}", id, deps_.listener, problem);
  }

  // One line for all partitions with the same result.
  void log_changes(const controller::RecoveryStep& step) const {
    std::map<std::tuple<Choice::Kind, NodeId, std::vector<NodeId>, bool>, std::vector<TopicPartition>> groups;
    for (const auto& [where, choice] : step.changes)
      groups[{choice.kind, choice.leader, choice.nodes, choice.is_lossless}].push_back(where);
    for (const auto& [key, partitions] : groups) {
      const metadata::TopicImage* topic = deps_.images.image()->find_topic(partitions[0].topic_id);
      std::string names =
          fmt::format("{}-{}", topic == nullptr ? partitions[0].topic_id.to_text() : topic->name, partitions[0].index);
      if (partitions.size() > 1) names += fmt::format(" and {} more partitions", partitions.size() - 1);
      const auto& [kind, leader, nodes, is_lossless] = key;
      log_choice(names, {.kind = kind, .leader = leader, .nodes = nodes, .is_lossless = is_lossless});
    }
  }

  void log_choice(const std::string& names, const Choice& choice) const {
    constexpr std::string_view command = "kafka-leader-election --election-type unclean";
    const std::string nodes = fmt::to_string(fmt::join(choice.nodes, ", "));
    if (choice.kind == Choice::Kind::elect && choice.is_lossless) {
      deps_.log.info("Elected broker {} for {}{}: a comparison of the logs shows that it has all committed records",
                     choice.leader, names, nodes.empty() ? "" : fmt::format(" without brokers {}", nodes));
    } else if (choice.kind == Choice::Kind::elect) {
      deps_.log.info("Elected broker {} for {}: no replica has reported a longer log", choice.leader, names);
    } else if (choice.kind == Choice::Kind::wait_eligible) {
      deps_.log.info("No leader for {}: waiting for one of the eligible brokers {}", names, nodes);
    } else if (choice.kind == Choice::Kind::wait) {
      deps_.log.warn(
          "No leader for {}: waiting for brokers {}, which may have records that the other replicas lack. Start those "
          "brokers, or accept a possible loss with {}",
          names, nodes, command);
    } else {
      deps_.log.error(
          "No leader for {}: no replica is known to have all committed records, and the logs on brokers {} are "
          "damaged, incomplete or of unknown length. Restore one of those logs, or accept a possible loss with {}",
          names, nodes, command);
    }
  }

  RecoveryDeps deps_;
  Notifier changed_;
  std::vector<LogReport> reports_;
  std::map<NodeId, Broker> brokers_;
  io::TaskGroup tasks_;  // last, so that the coroutines are destroyed before the members they use
};

}  // namespace

io::Task<void> run_unclean_recovery(RecoveryDeps deps) {
  RecoveryDriver driver(std::move(deps));
  co_await driver.run();
}

}  // namespace highwater::engine
