#include "broker/engine/quorum/liveness/full_brokers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/quorum/controller/event_queue.h"

namespace highwater::engine {

namespace {

class FullBrokersEvent final : public ControllerEvent {
 public:
  // `done` tells whether the controller has taken the list.
  FullBrokersEvent(const std::set<NodeId>& brokers, io::Promise<bool> done)
      : brokers_(brokers.begin(), brokers.end()), done_(std::move(done)) {}

  Proposal decide(controller::Controller& controller, EventContext&) override {
    controller.set_full_brokers(brokers_);
    is_taken_ = true;
    return {{}, controller::Atomicity::divisible};
  }
  void reject(const controller::Refusal&) override {}
  void respond() override { done_.complete(is_taken_); }

 private:
  std::vector<NodeId> brokers_;
  bool is_taken_ = false;
  io::Promise<bool> done_;
};

}  // namespace

FullBrokers::FullBrokers(io::Reactor& reactor, ControllerEventQueue& events, Logger log)
    : reactor_(reactor), events_(events), log_(std::move(log)), tasks_(reactor.ready()) {}

// Reports are repeated, so the next one makes up for a rejected event.
void FullBrokers::on_report(const liveness::Report& report) {
  if (report.is_full) {
    reported_.insert(report.sender.node);
  } else {
    reported_.erase(report.sender.node);
  }
  if (reported_ != told_ && !std::exchange(is_telling_, true)) tasks_.spawn(tell());
}

io::Task<void> FullBrokers::tell() {
  std::set<NodeId> brokers = reported_;
  auto [promise, taken] = reactor_.make_future<bool>();
  events_.submit(std::make_unique<FullBrokersEvent>(brokers, std::move(promise)));
  const bool is_taken = co_await std::move(taken);
  is_telling_ = false;
  if (!is_taken) co_return;
  for (const NodeId broker : brokers)
    if (!told_.contains(broker)) log_.info("New partitions avoid broker {}, whose disks are full", broker);
  for (const NodeId broker : told_)
    if (!brokers.contains(broker)) log_.info("Broker {} has disk space for new partitions again", broker);
  told_ = std::move(brokers);
}

}  // namespace highwater::engine
