#include "client/health/other_servers.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "client/admin/timed_calls.h"

namespace highwater::client::health {
namespace {

constexpr std::size_t servers_max = 8;

struct AskedServer {
  AskedServer(const admin::Client& model, io::Address where, NodeId advertiser)
      : address(std::move(where)), broker(advertiser), server(model, address) {}

  io::Address address;
  NodeId broker;  // that advertises the address, if any
  OneServer server;
  admin::Result<admin::NodeReport> report = no_response();
  bool has_controller = false;
};

io::Address endpoint_of(const admin::Node& node) { return {node.host, static_cast<std::uint16_t>(node.port)}; }

enum class Brokers : std::uint8_t { fenced, unfenced };

std::deque<AskedServer> choose_servers(const admin::Client& client, const std::vector<io::Address>& bootstrap,
                                       const admin::ClusterDescription& cluster, Brokers brokers) {
  std::deque<AskedServer> servers;
  for (const admin::Node& node : cluster.nodes)
    if (node.is_fenced == (brokers == Brokers::fenced) && servers.size() < servers_max)
      servers.emplace_back(client, endpoint_of(node), node.id);
  const std::size_t limit = servers.size() + servers_max;
  for (const io::Address& address : bootstrap)
    if (servers.size() < limit && std::ranges::count(cluster.nodes, address, endpoint_of) == 0)
      servers.emplace_back(client, address, no_node);
  return servers;
}

io::Task<void> ask_for_controller(AskedServer& asked, const std::string& cluster_id, io::Promise<io::Address>& first) {
  asked.report = co_await describe_node_once(asked.server.client());
  if (asked.report && asked.report->cluster.id != cluster_id) asked.report = no_response();
  if (!asked.report) co_return;
  const auto quorum = co_await admin::describe_quorum(asked.server.client());
  asked.has_controller = quorum && quorum->leader != no_node;
  if (asked.has_controller && first.pending()) first.complete(asked.address);
}

}  // namespace

OneServer::OneServer(const admin::Client& model, const io::Address& address) : options_(model.options) {
  ClusterOptions options = model.cluster->options();
  options.bootstrap = {address};
  cluster_ = std::make_unique<Cluster>(model.cluster->reactor(), std::move(options));
}

io::Task<admin::Result<admin::NodeReport>> describe_node_once(admin::Client client, NodeId node) {
  client.options.retries = 0;
  return admin::describe_node(client, node);
}

io::Task<void> observe_other_servers(admin::Client client, std::vector<io::Address> bootstrap, Duration timeout,
                                     Observation& seen) {
  std::deque<AskedServer> servers = choose_servers(client, bootstrap, seen.cluster, Brokers::fenced);
  {
    admin::TimedCalls calls(client.cluster->reactor());
    for (AskedServer& asked : servers) calls.add(describe_node_once(asked.server.client()), asked.report);
    co_await calls.wait(timeout);
  }
  for (AskedServer& asked : servers) {
    if (!asked.report) continue;
    if (asked.broker != no_node) seen.reports[asked.broker] = *asked.report;
    if (std::ranges::count(bootstrap, asked.address) > 0) seen.listed[io::address_text(asked.address)] = *asked.report;
  }
}

io::Task<ControllerSearch> search_controller(admin::Client client, const Observation& seen, Duration patience) {
  io::Reactor& reactor = client.cluster->reactor();
  std::deque<AskedServer> servers =
      choose_servers(client, client.cluster->options().bootstrap, seen.cluster, Brokers::unfenced);
  auto [first, found] = reactor.make_future<io::Address>();
  io::TaskGroup running(reactor.ready());
  for (AskedServer& asked : servers) running.spawn(ask_for_controller(asked, seen.cluster.id, first));
  ControllerSearch search;
  search.working = co_await std::move(found);
  co_await reactor.sleep_until(reactor.now() + patience);
  for (const AskedServer& asked : servers)
    if (asked.report && !asked.has_controller)
      search.without_controller.insert(asked.report->id != no_node ? asked.report->id : asked.broker);
  co_return search;
}

}  // namespace highwater::client::health
