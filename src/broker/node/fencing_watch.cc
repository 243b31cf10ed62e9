#include "broker/node/fencing_watch.h"

namespace highwater::node {

std::vector<NodeId> unplanned_fencings(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta) {
  std::vector<NodeId> fenced;
  for (const auto& [id, change] : delta.brokers()) {
    const metadata::BrokerImage* before = delta.base()->find_broker(id);
    const metadata::BrokerImage* after = image.find_broker(id);
    if (before != nullptr && after != nullptr && before->active() && after->fenced && !after->in_controlled_shutdown)
      fenced.push_back(id);
  }
  return fenced;
}

FencingWatch::FencingWatch(io::Reactor& reactor, engine::MetadataPublisher& publisher, server::NodeStatus& status)
    : reactor_(reactor), publisher_(publisher), status_(status) {
  publisher_.subscribe(*this);
}

FencingWatch::~FencingWatch() { publisher_.unsubscribe(*this); }

void FencingWatch::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  for (const NodeId broker : unplanned_fencings(*image, delta)) status_.note_fencing(broker, reactor_.now());
}

}  // namespace highwater::node
