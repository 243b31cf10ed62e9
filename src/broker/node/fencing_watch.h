// Notes for `highwater status` which brokers were fenced without a clean stop. One per broker, on core 0.
#pragma once

#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/network/node_status.h"
#include "common/io/reactor.h"

namespace highwater::node {

// The brokers that `delta` fences although they have not begun a controlled shutdown, whatever the cause. That includes
// one whose next process has registered first.
std::vector<NodeId> unplanned_fencings(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta);

class FencingWatch final : public engine::MetadataListener {
 public:
  // All of these outlive the object. Create it once the broker has caught up, or old fencings would seem recent.
  FencingWatch(io::Reactor& reactor, engine::MetadataPublisher& publisher, server::NodeStatus& status);
  ~FencingWatch() override;
  FencingWatch(const FencingWatch&) = delete;
  FencingWatch& operator=(const FencingWatch&) = delete;

  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

 private:
  io::Reactor& reactor_;
  engine::MetadataPublisher& publisher_;
  server::NodeStatus& status_;
};

}  // namespace highwater::node
