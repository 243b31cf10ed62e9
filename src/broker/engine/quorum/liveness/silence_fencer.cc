#include "broker/engine/quorum/liveness/silence_fencer.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/quorum/controller/event_queue.h"

namespace highwater::engine {

namespace {

enum class FenceOutcome : std::uint8_t {
  fenced,
  demoted,  // it keeps only the partitions that take acks=1 writes or need it for their minimum ISR
  kept,     // it has nothing else left
  unchanged,
  declined,
  unknown,  // the records may still be committed by the next controller
};

class FenceEvent final : public ControllerEvent {
 public:
  FenceEvent(liveness::BrokerId broker, liveness::AcksOneTopics kept, Instant deadline, io::Promise<FenceOutcome> done)
      : broker_(broker), kept_(std::move(kept)), deadline_(deadline), done_(std::move(done)) {}

  Instant deadline() const override { return deadline_; }
  bool is_long(const controller::Controller& controller) const override {
    return controller.fencing_is_long(broker_.node);
  }
  Proposal decide(controller::Controller& controller, EventContext&) override {
    if (auto moved = controller.demote_silent(broker_.node, broker_.epoch, kept_)) {
      outcome_ = moved->empty() ? FenceOutcome::kept : FenceOutcome::demoted;
      return {std::move(*moved), controller::Atomicity::divisible};
    }
    auto records = controller.fence_silent(broker_.node, broker_.epoch);
    if (!records.has_value()) {
      outcome_ = FenceOutcome::declined;
      return {{}, controller::Atomicity::divisible};
    }
    if (!records->empty()) outcome_ = FenceOutcome::fenced;
    return {std::move(*records), controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override {
    const bool has_records = outcome_ == FenceOutcome::fenced || outcome_ == FenceOutcome::demoted;
    outcome_ = has_records ? FenceOutcome::unknown : FenceOutcome::unchanged;
  }
  void respond() override { done_.complete(outcome_); }

 private:
  liveness::BrokerId broker_;
  liveness::AcksOneTopics kept_;
  Instant deadline_;
  FenceOutcome outcome_ = FenceOutcome::unchanged;
  io::Promise<FenceOutcome> done_;
};

class UnreachableEvent final : public ControllerEvent {
 public:
  // `affected` also has those that are reachable again. `done` tells whether the controller has decided.
  UnreachableEvent(std::vector<NodeId> brokers, std::vector<NodeId> affected, std::vector<Uuid> kept,
                   io::Promise<bool> done)
      : brokers_(std::move(brokers)), affected_(std::move(affected)), kept_(std::move(kept)), done_(std::move(done)) {}

  bool is_long(const controller::Controller& controller) const override {
    return std::ranges::any_of(affected_, [&](NodeId broker) { return controller.fencing_is_long(broker); });
  }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    return {controller.set_unreachable(brokers_, context.moment.now, kept_), controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override { is_decided_ = false; }
  void respond() override { done_.complete(is_decided_); }

 private:
  std::vector<NodeId> brokers_;
  std::vector<NodeId> affected_;
  std::vector<Uuid> kept_;
  bool is_decided_ = true;
  io::Promise<bool> done_;
};

// The peers wait at least the floor before they report a broker. Without early replacement, no pause that a session
// outlasts may make it unreachable.
Duration unreachable_after(const LivenessOptions& options, Duration session_timeout) {
  return options.replaces_brokers ? options.floor : std::max(options.floor, session_timeout - options.floor);
}

}  // namespace

SilenceFencer::SilenceFencer(Deps deps, NodeId self, const LivenessOptions& options)
    : deps_(std::move(deps)),
      floor_(options.floor),
      replaces_brokers_(options.replaces_brokers),
      agreement_(self, floor_, unreachable_after(options, deps_.events.settings().session_timeout)),
      tasks_(deps_.reactor.ready()) {}

void SilenceFencer::set_brokers(const metadata::MetadataImage& image) {
  std::vector<liveness::SilenceAgreement::Registration> brokers;
  for (const auto& [id, broker] : image.brokers()) brokers.push_back({{id, broker.epoch}, broker.fenced});
  agreement_.set_brokers(brokers, deps_.reactor.now());
}

void SilenceFencer::tick() {
  for (auto& verdict : agreement_.tick(deps_.reactor.now()))
    if (replaces_brokers_ && in_progress_.insert(verdict.broker.node).second) tasks_.spawn(fence(std::move(verdict)));
  std::vector<NodeId> unreachable = agreement_.unreachable();
  // Repeated, because new partitions and other elections may give such a broker leaderships again.
  const bool is_due = unreachable != unreachable_ || (!unreachable.empty() && deps_.reactor.now() >= next_demotion_);
  if (is_due && !std::exchange(is_demoting_, true)) tasks_.spawn(demote(std::move(unreachable)));
}

// Returns the topics that keep their leaders: those with acks=1 writes, for as long as a session would last
// from the beginning of the silence. Makes the next demotion due when that time ends.
std::vector<Uuid> SilenceFencer::begin_demoting(const std::vector<NodeId>& unreachable) {
  const Instant now = deps_.reactor.now();
  std::erase_if(unreachable_since_,
                [&](const auto& entry) { return !std::ranges::binary_search(unreachable, entry.first); });
  // The peers wait at least `floor_` before they report a broker, and must then agree for as long again.
  const Duration silent_before = floor_ * 2;
  next_demotion_ = now + floor_;
  std::set<Uuid> kept;
  for (const NodeId broker : unreachable) {
    const liveness::AcksOneTopics topics = deps_.leases.begin_replacing(broker, deps_.epoch, now);
    const Instant since = unreachable_since_.try_emplace(broker, now).first->second;
    const Instant kept_until = since + (deps_.events.settings().session_timeout - silent_before);
    if (now >= kept_until || !replaces_brokers_) continue;
    kept.insert(topics.ids.begin(), topics.ids.end());
    next_demotion_ = std::min(next_demotion_, kept_until);
  }
  return {kept.begin(), kept.end()};
}

io::Task<void> SilenceFencer::demote(std::vector<NodeId> unreachable) {
  std::vector<NodeId> affected;
  std::ranges::set_union(unreachable, unreachable_, std::back_inserter(affected));
  auto [promise, decided] = deps_.reactor.make_future<bool>();
  deps_.events.submit(
      std::make_unique<UnreachableEvent>(unreachable, affected, begin_demoting(unreachable), std::move(promise)));
  const bool is_decided = co_await std::move(decided);
  is_demoting_ = false;
  if (!is_decided) co_return;
  for (const NodeId broker : unreachable) deps_.leases.end_replacing(broker);
  for (const NodeId broker : affected) {
    if (!std::ranges::binary_search(unreachable_, broker)) {
      deps_.log.warn(
          "Broker {} is running, but no other broker gets a response from its listener: moving its leaderships to "
          "in-sync replicas. Check its network and firewall",
          broker);
    } else if (!std::ranges::binary_search(unreachable, broker)) {
      deps_.log.info("Broker {} is no longer considered unreachable, and may lead again", broker);
    }
  }
  unreachable_ = std::move(unreachable);
}

io::Task<void> SilenceFencer::fence(liveness::SilenceAgreement::Verdict verdict) {
  const NodeId broker = verdict.broker.node;
  auto [promise, decided] = deps_.reactor.make_future<FenceOutcome>();
  // A verdict that has waited in the queue may be wrong by now. If it is not, the next tick repeats it.
  const Instant deadline = deps_.reactor.now() + liveness::FailureDetector::tick_interval;
  liveness::AcksOneTopics kept = deps_.leases.begin_replacing(broker, deps_.epoch, deps_.reactor.now());
  deps_.events.submit(std::make_unique<FenceEvent>(verdict.broker, std::move(kept), deadline, std::move(promise)));
  const FenceOutcome outcome = co_await std::move(decided);
  if (outcome != FenceOutcome::unknown) deps_.leases.end_replacing(broker);
  if (outcome == FenceOutcome::fenced) {
    ++deps_.fenced_count;
    deps_.log.warn(
        "Fenced broker {}: it has sent no report for {} ms, and does not respond to these brokers either: {}", broker,
        verdict.limit.ms(), fmt::to_string(fmt::join(verdict.witnesses, ", ")));
  } else if (outcome == FenceOutcome::demoted || outcome == FenceOutcome::kept) {
    deps_.log.warn(
        "Broker {} is unresponsive, but until its session expires it stays in the ISR of partitions that receive "
        "acks=1 writes, and of partitions that would fall below min.insync.replicas without this broker{}",
        broker, outcome == FenceOutcome::demoted ? "; it was removed from all other ISRs" : "");
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + floor_);
  } else if (outcome == FenceOutcome::declined) {
    deps_.log.warn("Broker {} is unresponsive, but keeps its session: fencing it would cause an unclean election",
                   broker);
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + floor_);
  }
  in_progress_.erase(broker);
}

}  // namespace highwater::engine
