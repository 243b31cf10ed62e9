#include "engine/liveness/silence_fencer.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "engine/controller/event_queue.h"

namespace highwater::engine {

namespace {

enum class FenceOutcome : std::uint8_t { fenced, unchanged, declined };

class FenceEvent final : public ControllerEvent {
 public:
  FenceEvent(liveness::BrokerId broker, Instant deadline, io::Promise<FenceOutcome> done)
      : broker_(broker), deadline_(deadline), done_(std::move(done)) {}

  Instant deadline() const override { return deadline_; }
  bool is_long(const controller::Controller& controller) const override {
    return controller.fencing_is_long(broker_.node);
  }
  Proposal decide(controller::Controller& controller, EventContext&) override {
    auto records = controller.fence_silent(broker_.node, broker_.epoch);
    if (!records.has_value()) {
      outcome_ = FenceOutcome::declined;
      return {{}, controller::Atomicity::divisible};
    }
    if (!records->empty()) outcome_ = FenceOutcome::fenced;
    return {std::move(*records), controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override { outcome_ = FenceOutcome::unchanged; }
  void respond() override { done_.complete(outcome_); }

 private:
  liveness::BrokerId broker_;
  Instant deadline_;
  FenceOutcome outcome_ = FenceOutcome::unchanged;
  io::Promise<FenceOutcome> done_;
};

class UnreachableEvent final : public ControllerEvent {
 public:
  // `affected` also has those that are reachable again. `done` tells whether the controller has decided.
  UnreachableEvent(std::vector<NodeId> brokers, std::vector<NodeId> affected, io::Promise<bool> done)
      : brokers_(std::move(brokers)), affected_(std::move(affected)), done_(std::move(done)) {}

  bool is_long(const controller::Controller& controller) const override {
    return std::ranges::any_of(affected_, [&](NodeId broker) { return controller.fencing_is_long(broker); });
  }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    return {controller.set_unreachable(brokers_, context.moment.now), controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override { is_decided_ = false; }
  void respond() override { done_.complete(is_decided_); }

 private:
  std::vector<NodeId> brokers_;
  std::vector<NodeId> affected_;
  bool is_decided_ = true;
  io::Promise<bool> done_;
};

}  // namespace

SilenceFencer::SilenceFencer(Deps deps, NodeId self, Duration floor)
    : deps_(std::move(deps)), floor_(floor), agreement_(self, floor), tasks_(deps_.reactor.ready()) {}

void SilenceFencer::set_brokers(const metadata::MetadataImage& image) {
  std::vector<liveness::SilenceAgreement::Registration> brokers;
  for (const auto& [id, broker] : image.brokers()) brokers.push_back({{id, broker.epoch}, broker.fenced});
  agreement_.set_brokers(brokers, deps_.reactor.now());
}

void SilenceFencer::tick() {
  for (auto& verdict : agreement_.tick(deps_.reactor.now()))
    if (in_progress_.insert(verdict.broker.node).second) tasks_.spawn(fence(std::move(verdict)));
  std::vector<NodeId> unreachable = agreement_.unreachable();
  // Repeated, because new partitions and other elections may give such a broker leaderships again.
  const bool is_due = unreachable != unreachable_ || (!unreachable.empty() && deps_.reactor.now() >= next_demotion_);
  if (is_due && !std::exchange(is_demoting_, true)) tasks_.spawn(demote(std::move(unreachable)));
}

io::Task<void> SilenceFencer::demote(std::vector<NodeId> unreachable) {
  std::vector<NodeId> affected;
  std::ranges::set_union(unreachable, unreachable_, std::back_inserter(affected));
  auto [promise, decided] = deps_.reactor.make_future<bool>();
  deps_.events.submit(std::make_unique<UnreachableEvent>(unreachable, affected, std::move(promise)));
  const bool is_decided = co_await std::move(decided);
  is_demoting_ = false;
  next_demotion_ = deps_.reactor.now() + floor_;
  if (!is_decided) co_return;
  for (const NodeId broker : affected) {
    if (!std::ranges::binary_search(unreachable_, broker)) {
      deps_.log.warn(
          "Broker {} runs, but all other brokers find its listener silent: in-sync replicas take its leaderships. "
          "Check the network and the firewall in front of it",
          broker);
    } else if (!std::ranges::binary_search(unreachable, broker)) {
      deps_.log.info("Broker {} is no longer taken for unreachable, and may lead again", broker);
    }
  }
  unreachable_ = std::move(unreachable);
}

io::Task<void> SilenceFencer::fence(liveness::SilenceAgreement::Verdict verdict) {
  const NodeId broker = verdict.broker.node;
  auto [promise, decided] = deps_.reactor.make_future<FenceOutcome>();
  // A verdict that has waited in the queue may be wrong by now. If it is not, the next tick repeats it.
  const Instant deadline = deps_.reactor.now() + liveness::FailureDetector::tick_interval;
  deps_.events.submit(std::make_unique<FenceEvent>(verdict.broker, deadline, std::move(promise)));
  const FenceOutcome outcome = co_await std::move(decided);
  if (outcome == FenceOutcome::fenced) {
    ++deps_.fenced_count;
    deps_.log.warn("Fenced broker {}: it has sent no report for {} ms, and is silent to these brokers too: {}", broker,
                   verdict.limit.ms(), fmt::to_string(fmt::join(verdict.witnesses, ", ")));
  } else if (outcome == FenceOutcome::declined) {
    deps_.log.warn("Broker {} is silent, but keeps its session: fencing it would cause an unclean election", broker);
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + floor_);
  }
  in_progress_.erase(broker);
}

}  // namespace highwater::engine
