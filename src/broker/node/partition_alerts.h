// Logs the partition changes that an operator must know about: unclean leader elections, and tiered topics that get a
// replica on this node although it has no tiered storage. One per node, on core 0.
#pragma once

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "common/foundation/base/log.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

bool is_unclean_election(const metadata::PartitionImage& before, const metadata::PartitionImage& after);

class PartitionAlerts final : public engine::MetadataListener {
 public:
  // The publisher outlives this.
  PartitionAlerts(engine::MetadataPublisher& publisher, const configs::BrokerSettings& settings, Logger log);
  ~PartitionAlerts() override;
  PartitionAlerts(const PartitionAlerts&) = delete;
  PartitionAlerts& operator=(const PartitionAlerts&) = delete;

  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

 private:
  void report_unclean_elections(const metadata::TopicImage& before, const metadata::TopicImage& topic,
                                const metadata::TopicChange& change) const;
  void report_if_newly_tiered(const metadata::MetadataImage& before, const metadata::MetadataImage& image,
                              const metadata::TopicImage& topic) const;

  engine::MetadataPublisher& publisher_;
  NodeId node_;
  bool has_tiered_storage_;
  Logger log_;
};

}  // namespace highwater::node
