#include "broker/engine/quorum/membership/broker_channel.h"

namespace highwater::engine {

io::Task<link::Peers::Dialled> broker_channel(link::Peers& peers, const metadata::ImageHandle& image,
                                              const std::string& listener, NodeId node) {
  const metadata::BrokerImage* const broker = image->find_broker(node);
  const metadata::ListenerImage* const place = broker == nullptr ? nullptr : broker->find_listener(listener);
  if (place == nullptr) co_return std::unexpected(link::LinkError::unreachable);
  peers.place(node, listener, {place->host, place->port});
  auto dialled = co_await peers.channel(node, listener);
  co_return dialled;
}

}  // namespace highwater::engine
