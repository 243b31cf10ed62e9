#include "client/admin/diagnostics.h"

#include <algorithm>
#include <utility>

#include "client/admin/call.h"
#include "client/admin/timed_calls.h"
#include "common/protocol/activity/report_json.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"

namespace highwater::client::admin {
namespace {

using messages::DescribeClusterRequest;
using messages::DescribeClusterResponse;

std::unexpected<Error> report_error(link::LinkError cause, NodeId node) {
  return std::unexpected(
      Error{.cause = ClientError::of(cause), .node = node, .request = api::ApiKey::describe_cluster, .is_final = true});
}

Result<activity::Report> parse_activity(const DescribeClusterResponse& response, NodeId node) {
  if (const Status status = status_of(response); !status) return std::unexpected(status.error());
  if (response.activity.empty()) return report_error(link::LinkError::unsupported, node);
  const auto json = Json::parse(as_text(response.activity.view()));
  if (!json) return malformed();
  return activity::report_from_json(*json);
}

Result<NodeDiagnostics> parse_diagnostics(const DescribeClusterResponse& response, NodeId node) {
  if (const Status status = status_of(response); !status) return std::unexpected(status.error());
  if (response.release.empty()) return report_error(link::LinkError::unsupported, node);
  return NodeDiagnostics{response.release.str(), std::string(as_text(response.log.view())),
                         std::string(as_text(response.metrics.view()))};
}

template <class T>
io::Task<Result<Results<NodeId, T>>> ask_each_node(Client client, DescribeClusterRequest request,
                                                   Result<T> (*parse)(const DescribeClusterResponse&, NodeId),
                                                   Duration timeout) {
  constexpr std::int8_t controller_endpoints = 2;
  if (client.talks_to_controllers()) request.endpoint_type = controller_endpoints;
  io::Reactor& reactor = client.cluster->reactor();
  Status listed = report_error(link::LinkError::timed_out, no_node);
  {
    // The node that is asked for the list may be the silent one. Then the known nodes will do.
    TimedCalls listing(reactor);
    const Duration patience = client.cluster->brokers().empty() ? client.options.call_timeout : timeout;
    listing.add(with_retries<void>(client, api::ApiKey::metadata, [client] { return refresh_nodes(client); }), listed);
    co_await listing.wait(patience);
  }
  if (!listed && client.cluster->brokers().empty()) co_return std::unexpected(listed.error());
  client.options.retries = 1;  // for a connection that the node has closed
  Results<NodeId, T> results;
  TimedCalls calls(reactor);
  for (const NodeId node : keys_of(client.cluster->brokers()))
    calls.add(call<DescribeClusterResponse, T>(client, Target::node(node), request, parse),
              results.emplace(node, report_error(link::LinkError::timed_out, node)).first->second);
  co_await calls.wait(timeout);
  co_return results;
}

}  // namespace

io::Task<Result<ClusterActivity>> describe_activity(Client client, Duration window, Duration timeout) {
  DescribeClusterRequest request;
  request.activity_window_ms =
      static_cast<std::int32_t>(std::clamp<std::int64_t>(window.ms(), 1, activity::window_max.ms()));
  auto nodes = co_await ask_each_node(client, request, parse_activity, timeout);
  if (!nodes) co_return std::unexpected(nodes.error());
  ClusterActivity cluster{.nodes = std::move(*nodes)};
  for (const auto& [node, report] : cluster.nodes)
    if (report) cluster.total += *report;
  co_return cluster;
}

io::Task<Result<Results<NodeId, NodeDiagnostics>>> describe_diagnostics(Client client, Duration timeout) {
  DescribeClusterRequest request;
  request.include_diagnostics = true;
  return ask_each_node(client, std::move(request), parse_diagnostics, timeout);
}

}  // namespace highwater::client::admin
