// The node's connection counts and what limits them: static settings, below what was set for all brokers, below what
// was set for this one, and the quotas of addresses. Follows the metadata on core 0; the limits of the moment go to the
// owners. Kafka: SocketServer's reconfigure(), DynamicBrokerConfig, IpConfigHandler (ClientQuotaMetadataManager).
#pragma once

#include <string>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/quota/connection_quotas.h"
#include "broker/server/network/connection_owner.h"
#include "common/foundation/base/log.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Names of machines: what was looked up at the start, and who was asked for and is not there. What limits those does
// not act.
struct KnownHosts {
  const configs::ConfigMap& addresses;
  std::vector<std::string> unknown;
};

// The limits of the listeners of these names, in this order. A value that cannot be read counts as not set.
quota::ConnectionLimits connection_limits(const configs::ConfigMap& values, const std::vector<std::string>& listeners,
                                          KnownHosts& hosts);
// Adds the quotas of addresses (connection_creation_rate of entity type `ip`).
void add_address_rates(const metadata::MetadataImage& image, quota::ConnectionLimits& limits, KnownHosts& hosts);

class ConnectionFeed final : public engine::MetadataListener, private server::ConnectionOwner::WaitListener {
 public:
  // They bound the connections of brokers whatever the settings say.
  struct Descriptors {
    std::int32_t shared = quota::unlimited;  // by connections and log files
    std::size_t log_files_max = 0;
  };
  ConnectionFeed(engine::Cores& cores, const configs::BrokerSettings& settings, Descriptors descriptors, Logger log);

  // The publisher of core 0, which is destroyed before this: messages of connections may come to the last.
  void follow(engine::MetadataPublisher& publisher);
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

  // Who counts the connections of that listener, and its number there.
  struct Counter {
    server::ConnectionOwner* owner;
    std::uint32_t number;
  };
  Counter counter_of(const std::string& listener);

 private:
  struct Side {
    std::vector<std::string> listeners;
    server::ConnectionOwner owner;
    std::int32_t most;                      // for which there are descriptors
    std::int32_t limit = quota::unlimited;  // in effect
  };
  void take(const metadata::MetadataImage& image);
  std::int32_t descriptors_for_connections() const;
  void on_connection_waits(Instant now) override;

  const configs::BrokerSettings& settings_;
  Logger log_;
  Side brokers_;
  Side controllers_;
  std::vector<std::string> told_hosts_;
  Descriptors descriptors_;
  std::int64_t replicas_ = 0;  // of this broker
  Instant next_warning_;
};

}  // namespace highwater::node
