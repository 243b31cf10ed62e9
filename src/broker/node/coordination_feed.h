// The settings of one core's coordinators: the file of the broker, and above that what was set for all brokers or for
// this one while they run. One per core, on that core. Kafka: DynamicGroupCoordinatorConfig.
#pragma once

#include "broker/engine/coordination/coordination_host.h"
#include "broker/engine/coordination/txn_writes.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

engine::CoordinationSettings coordination_settings(const configs::ConfigMap& broker);
engine::TxnWrites::Options txn_write_options(const configs::ConfigMap& broker);

class CoordinationFeed final : public engine::MetadataListener {
 public:
  // All of them outlive this.
  CoordinationFeed(engine::MetadataPublisher& publisher, engine::CoordinationHost& host, engine::TxnWrites& writes,
                   const configs::BrokerSettings& settings);
  ~CoordinationFeed();
  CoordinationFeed(const CoordinationFeed&) = delete;
  CoordinationFeed& operator=(const CoordinationFeed&) = delete;

  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

 private:
  void take(const metadata::MetadataImage& image);
  void configure(const configs::ConfigMap& broker);

  engine::MetadataPublisher& publisher_;
  engine::CoordinationHost& host_;
  engine::TxnWrites& writes_;
  const configs::BrokerSettings& settings_;
  std::string self_;
};

}  // namespace highwater::node
