// Looks up the names of the other nodes before they are needed, so that a failover never waits for a name server.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "common/foundation/base/log.h"
#include "common/io/linux/cores.h"
#include "common/io/linux/resolver.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

class PeerNames final : private engine::MetadataListener {
 public:
  // Gives all cores one resolver, and looks up the names in the settings. Waits for those of the node's own listeners,
  // so that no core does later.
  PeerNames(const configs::BrokerSettings& settings, io::Cores& cores, const Logger& log);

  // Looks up each node's name when it registers, since a restart may change its address. On the publisher's core.
  void follow(engine::MetadataPublisher& publisher);
  void stop_following();

 private:
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  void look_up_new(const metadata::MetadataImage& image);

  const configs::BrokerSettings& settings_;
  std::shared_ptr<io::Resolver> resolver_;
  engine::MetadataPublisher* publisher_ = nullptr;
  std::set<std::pair<std::string, Uuid>> registered_;  // hosts, with the incarnation of their node
};

}  // namespace highwater::node
