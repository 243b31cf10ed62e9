#include "broker/node/remote_reads_feed.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/machines/configs/dynamic_broker.h"

namespace highwater::node {

RemoteReadsFeed::RemoteReadsFeed(engine::MetadataPublisher& publisher, const configs::BrokerSettings& broker,
                                 engine::RemoteReads::Deps deps, const configs::TieringSettings& settings)
    : publisher_(publisher), broker_(broker), reads_(std::move(deps), settings) {
  take_settings(*publisher_.image());
  publisher_.subscribe(*this);
}

RemoteReadsFeed::~RemoteReadsFeed() { publisher_.unsubscribe(*this); }

void RemoteReadsFeed::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  const auto is_broker = [](const metadata::ConfigResource& resource) {
    return resource.type == metadata::ResourceType::broker;
  };
  if (std::ranges::any_of(delta.configs(), is_broker)) take_settings(*image);
}

// The RemoteLogManager logs invalid settings.
void RemoteReadsFeed::take_settings(const metadata::MetadataImage& image) {
  const auto settings = configs::resolve_tiering_settings(configs::effective_broker_configs(
      {broker_.text, image.configs(metadata::ResourceType::broker, ""),
       image.configs(metadata::ResourceType::broker, std::to_string(broker_.node_id))}));
  if (settings.has_value()) reads_.configure(*settings);
}

}  // namespace highwater::node
