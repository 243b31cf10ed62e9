#include "broker/node/format/running_quorum.h"

#include <algorithm>

#include "broker/engine/quorum/raft/controller_probe.h"
#include "broker/node/security.h"
#include "common/io/address_text.h"
#include "common/io/linux/linux_reactor.h"
#include "common/link/call.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::node {
namespace {

constexpr Duration search_time_max = Duration::from_seconds(3);

RunningController undecided(const std::string& address, std::string_view cause) {
  return {.address = address,
          .problem = "could not be asked whether the cluster already exists: " + std::string(cause)};
}

void add_answer(const std::string& address, const messages::FetchResponse& response,
                std::vector<RunningController>& found) {
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  if (error == api::ErrorCode::inconsistent_cluster_id)
    return found.push_back({.address = address, .problem = "belongs to another cluster"});
  if (error != api::ErrorCode::none) return found.push_back(undecided(address, api::error_name(error)));
  for (const auto& topic : response.responses)
    for (const auto& partition : topic.partitions)
      if (partition.current_leader.leader_epoch > 0)
        return found.push_back({address, partition.current_leader.leader_id});
}

io::Task<void> ask_controller(std::shared_ptr<link::Channel> channel, messages::FetchRequest request,
                              std::vector<RunningController>& found, std::size_t& pending) {
  const std::string address = io::address_text(channel->address());
  const auto opened = co_await channel->open();
  if (opened) {
    const link::CallOptions options;
    const auto response = co_await link::call<messages::FetchResponse>(channel, std::move(request), options);
    if (response) add_answer(address, response->value, found);
    if (!response) found.push_back(undecided(address, "the request failed"));
  } else if (opened.error() == link::LinkError::authentication) {
    found.push_back(undecided(address, channel->failure_text()));
  }
  --pending;
}

}  // namespace

std::vector<RunningController> find_running_controllers(io::LinuxReactor& reactor,
                                                        const configs::BrokerSettings& settings,
                                                        const std::string& cluster_id) {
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
    if (!security) return {undecided(io::address_text(others.front()), security.error().text)};
    options.security = (*security)->controller();
  }
  std::vector<RunningController> found;
  std::size_t pending = others.size();
  io::TaskGroup tasks(reactor.ready());
  for (const io::Address& address : others)
    tasks.spawn(ask_controller(std::make_shared<link::Channel>(reactor, address, options),
                               engine::epoch_probe(cluster_id), found, pending));
  reactor.run_until([&pending] { return pending == 0; }, search_time_max);
  return found;
}

}  // namespace highwater::node
