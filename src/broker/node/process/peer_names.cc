#include "broker/node/process/peer_names.h"

namespace highwater::node {

PeerNames::PeerNames(const configs::BrokerSettings& settings, io::Cores& cores, const Logger& log)
    : settings_(settings) {
  const auto warn = [own = log.named("highwater.Resolver")](const std::string& text) { own.warn("{}", text); };
  resolver_ = std::make_shared<io::Resolver>(io::Resolver::Options{.warn = warn});
  for (std::size_t core = 0; core < cores.size(); ++core) io::set_resolver(cores.reactor(core), resolver_);
  for (const auto& voter : settings.quorum.voters) resolver_->refresh(voter.host);
  for (const auto& server : settings.quorum.bootstrap_servers) resolver_->refresh(server.host);
  for (const auto& listener : settings.listeners) resolver_->refresh(listener.host);
  for (const auto& listener : settings.listeners) resolver_->wait_for(listener.host);
}

void PeerNames::follow(engine::MetadataPublisher& publisher) {
  publisher_ = &publisher;
  publisher.subscribe(*this);
  look_up_new(*publisher.image());
}

void PeerNames::stop_following() {
  if (publisher_ != nullptr) std::exchange(publisher_, nullptr)->unsubscribe(*this);
}

void PeerNames::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta&) { look_up_new(*image); }

void PeerNames::look_up_new(const metadata::MetadataImage& image) {
  std::set<std::pair<std::string, Uuid>> registered;
  for (const auto& [id, broker] : image.brokers()) {
    if (const auto* const listener = broker.find_listener(settings_.inter_broker_listener_name))
      registered.emplace(listener->host, broker.incarnation);
  }
  for (const auto& [id, controller] : image.controllers())
    for (const auto& listener : controller.listeners) registered.emplace(listener.host, controller.incarnation);
  for (const auto& each : registered)
    if (!registered_.contains(each)) resolver_->refresh(each.first);
  registered_ = std::move(registered);
}

}  // namespace highwater::node
