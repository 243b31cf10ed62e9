#include "broker/engine/quorum/liveness/liveness_monitor.h"

#include <utility>
#include <vector>

#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "broker/engine/quorum/raft/raft_driver.h"

namespace highwater::engine {

namespace {

// For a node without peers.
constexpr Duration idle_tick_interval = Duration::from_ms(500);

liveness::ReachedBrokers::Epochs unfenced_brokers(const metadata::MetadataImage& image) {
  liveness::ReachedBrokers::Epochs brokers;
  for (const auto& [id, broker] : image.brokers())
    if (!broker.fenced) brokers.emplace(id, broker.epoch);
  return brokers;
}

}  // namespace

LivenessMonitor::LivenessMonitor(Deps deps, LivenessOptions options)
    : deps_(std::move(deps)),
      options_(std::move(options)),
      brokers_(deps_.reactor, options_, deps_.log),
      controller_(deps_.reactor, deps_.link, deps_.driver, options_, deps_.log),
      grants_(options_.floor),
      task_(deps_.reactor.ready()) {
  if (options_.lease != nullptr)
    renewer_.emplace(
        LeaseRenewer::Deps{deps_.reactor, deps_.driver, *options_.lease, deps_.link.options().security, deps_.log},
        options_.floor);
  deps_.connections.set_report_listener(this);
  task_.spawn(run());
}

LivenessMonitor::~LivenessMonitor() {
  deps_.connections.set_report_listener(nullptr);
  controller_.stop();
}

io::Task<void> LivenessMonitor::run() {
  for (;;) {
    follow_metadata();
    follow_role();
    brokers_.tick(deps_.images.applied());
    if (renewer_.has_value() && broker_epoch_ >= 0) renew_lease();
    liveness::Report report{
        {deps_.node.node, broker_epoch_}, brokers_.silent(), options_.is_full && options_.is_full(), brokers_.reach()};
    controller_.set_report(report);
    if (fencer_.has_value()) {
      on_report(std::move(report));
      fencer_->tick();
      deps_.connections.set_reached(reached_->tick(deps_.reactor.now()));
    } else {
      controller_.tick();
    }
    const bool is_alone = deps_.driver.leads_alone() && deps_.images.image()->brokers().size() <= 1;
    const Duration interval = is_alone ? idle_tick_interval : liveness::FailureDetector::tick_interval;
    co_await deps_.reactor.next_tick(interval);
  }
}

void LivenessMonitor::follow_metadata() {
  const metadata::MetadataImage& image = *deps_.images.image();
  if (std::exchange(image_offset_, image.offset()) == image.offset()) return;
  if (fencer_.has_value()) fencer_->set_brokers(image);
  if (reached_.has_value()) reached_->set_unfenced(unfenced_brokers(image));
  std::vector<liveness::LeaseGrants::Registration> registrations;
  for (const auto& [id, broker] : image.brokers()) registrations.push_back({{id, broker.epoch}, broker.fenced});
  grants_.set_brokers(registrations, image.epoch(), image.offset());
  // Until its own registration appears, a broker sees the past.
  const metadata::BrokerImage* own = image.find_broker(deps_.node.node);
  broker_epoch_ = own != nullptr && own->incarnation == deps_.node.incarnation ? own->epoch : -1;
  if (broker_epoch_ >= 0) brokers_.set_brokers(image, deps_.node.node);
}

void LivenessMonitor::renew_lease() {
  const liveness::BrokerId self{deps_.node.node, broker_epoch_};
  const Offset applied = deps_.images.applied();
  // The controller in this process must know the topics too.
  if (fencer_.has_value()) grants_.on_request(options_.lease->request(self, applied), {}, deps_.reactor.now());
  renewer_->tick(self, applied, brokers_.lease_contacts());
}

void LivenessMonitor::follow_role() {
  if (!deps_.driver.leads()) {
    full_brokers_.reset();
    reached_.reset();
    return fencer_.reset();
  }
  const Epoch epoch = deps_.driver.raft().epoch();
  if (std::exchange(led_epoch_, epoch) == epoch) return;
  fencer_.emplace(SilenceFencer::Deps{deps_.reactor, deps_.events, fenced_count_, deps_.log, grants_, epoch},
                  deps_.node.node, options_);
  fencer_->set_brokers(*deps_.images.image());
  full_brokers_.emplace(deps_.reactor, deps_.events, deps_.log);
  reached_.emplace().set_unfenced(unfenced_brokers(*deps_.images.image()));
  if (const auto former = controller_.stop()) fencer_->agreement().presume_silent(*former, deps_.reactor.now());
}

void LivenessMonitor::on_report(liveness::Report report) {
  follow_role();
  if (!fencer_.has_value()) return;
  const metadata::BrokerImage* sender = deps_.images.image()->find_broker(report.sender.node);
  if (sender != nullptr && sender->epoch == report.sender.epoch) full_brokers_->on_report(report);
  reached_->on_report(report, deps_.reactor.now());
  fencer_->agreement().on_report(std::move(report), deps_.reactor.now());
}

liveness::LeaseResponse LivenessMonitor::on_lease_request(liveness::LeaseRequest request) {
  follow_metadata();
  liveness::LeaseGrants::Role role;
  role.is_active = deps_.driver.leads() && deps_.images.image()->epoch() == deps_.driver.raft().epoch();
  if (!deps_.link.avoids(deps_.driver.leader())) role.followed = deps_.driver.leader();
  return grants_.on_request(std::move(request), role, deps_.reactor.now());
}

LivenessMetrics LivenessMonitor::metrics() const {
  LivenessMetrics metrics;
  metrics.holds_lease = !renewer_.has_value() || renewer_->is_held();
  metrics.fenced_brokers = fenced_count_;
  brokers_.add_metrics(metrics);
  controller_.add_metrics(metrics);
  return metrics;
}

}  // namespace highwater::engine
