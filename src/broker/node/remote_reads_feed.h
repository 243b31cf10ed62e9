// Owns a core's RemoteReads, and gives it the broker's dynamic settings.
#pragma once

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/remote/reads/remote_reads.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

class RemoteReadsFeed final : private engine::MetadataListener {
 public:
  // The publisher and `broker` outlive this.
  RemoteReadsFeed(engine::MetadataPublisher& publisher, const configs::BrokerSettings& broker,
                  engine::RemoteReads::Deps deps, const configs::TieringSettings& settings);
  ~RemoteReadsFeed() override;
  RemoteReadsFeed(const RemoteReadsFeed&) = delete;
  RemoteReadsFeed& operator=(const RemoteReadsFeed&) = delete;

  const engine::RemoteReads& reads() const { return reads_; }

 private:
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  void take_settings(const metadata::MetadataImage& image);

  engine::MetadataPublisher& publisher_;
  const configs::BrokerSettings& broker_;
  engine::RemoteReads reads_;
};

}  // namespace highwater::node
