#include "broker/node/format/running_quorum.h"

#include <algorithm>

#include "broker/node/security.h"
#include "common/io/address_text.h"
#include "common/io/linux/linux_reactor.h"
#include "common/link/call.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"

namespace highwater::node {
namespace {

constexpr Duration search_time_max = Duration::from_seconds(3);
constexpr std::int8_t controller_endpoint_type = 2;

io::Task<void> ask_controller(std::shared_ptr<link::Channel> channel, std::vector<RunningController>& found,
                              std::size_t& pending) {
  const std::string address = io::address_text(channel->address());
  const auto opened = co_await channel->open();
  if (opened) {
    messages::DescribeClusterRequest request;
    request.endpoint_type = controller_endpoint_type;
    const link::CallOptions options;
    const auto response = co_await link::call<messages::DescribeClusterResponse>(channel, request, options);
    if (response && !response->value.brokers.empty())
      found.push_back({address, response->value.cluster_id.str(), response->value.controller_id});
    if (response && response->value.error_code == api::wire_code(api::ErrorCode::cluster_authorization_failed))
      found.push_back({.address = address, .problem = "this node lacks the right to alter the cluster"});
  } else if (opened.error() == link::LinkError::authentication) {
    found.push_back({.address = address, .problem = "authentication failed: " + channel->failure_text()});
  }
  --pending;
}

}  // namespace

std::vector<RunningController> find_running_controllers(io::LinuxReactor& reactor,
                                                        const configs::BrokerSettings& settings) {
  const auto own = std::ranges::find_if(settings.advertised_listeners, [&](const configs::Endpoint& endpoint) {
    return settings.is_controller_listener(endpoint.name);
  });
  // Without a fixed port, a controller is no part of a larger quorum.
  if (own == settings.advertised_listeners.end() || own->port == 0) return {};
  std::vector<io::Address> others;
  for (const configs::QuorumVoter& each : settings.quorum.bootstrap_servers)
    if (each.port != own->port || (each.host != own->host && each.host != "localhost"))
      others.push_back({each.host, each.port});
  if (others.empty()) return {};
  Result<std::shared_ptr<const NodeSecurity>> security;
  link::ChannelOptions options;
  if (own->protocol != configs::SecurityProtocol::plaintext) {
    security = NodeSecurity::load(settings, Logger(silent_log_sink(), "kafka.server.StorageTool"));
    if (!security) return {{.address = io::address_text(others.front()), .problem = security.error().text}};
    options.security = (*security)->controller();
  }
  std::vector<RunningController> found;
  std::size_t pending = others.size();
  io::TaskGroup tasks(reactor.ready());
  for (const io::Address& address : others)
    tasks.spawn(ask_controller(std::make_shared<link::Channel>(reactor, address, options), found, pending));
  reactor.run_until([&pending] { return pending == 0; }, search_time_max);
  return found;
}

}  // namespace highwater::node
