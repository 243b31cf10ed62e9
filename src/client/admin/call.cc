#include "client/admin/call.h"

#include <algorithm>

#include "client/admin/topics.h"
#include "client/cluster/coordinator.h"

namespace highwater::client::admin {

namespace {

io::Task<Result<Route>> route_to_node(Client client, NodeId node) {
  if (!client.cluster->brokers().contains(node)) {
    const Status refreshed = co_await refresh_nodes(client);
    if (!refreshed) co_return std::unexpected(refreshed.error());
  }
  auto channel = co_await client.cluster->channel(node);
  if (!channel) co_return std::unexpected(Error{.cause = channel.error(), .node = node});
  co_return Route{std::move(*channel), node};
}

}  // namespace

io::Task<Status> refresh_nodes(Client client) {
  const std::vector<std::string> no_topics;
  const ClientResult<void> refreshed = co_await client.cluster->refresh(no_topics);
  if (!refreshed) co_return std::unexpected(Error{.cause = refreshed.error()});
  co_return Status{};
}

io::Task<Result<Route>> find_route(Client client, Target target) {
  using enum Target::Kind;
  if (target.kind == group || target.kind == transaction) {
    const CoordinatedKey kind = target.kind == group ? CoordinatedKey::group : CoordinatedKey::transactional_id;
    const auto found = co_await find_coordinator(*client.cluster, kind, target.key);
    if (!found) co_return std::unexpected(Error{.cause = found.error(), .request = api::ApiKey::find_coordinator});
    target.id = found->id;
  }
  if (target.id == no_node && !client.talks_to_controllers()) {
    auto channel = co_await client.cluster->any_channel();
    if (!channel) co_return std::unexpected(Error{.cause = channel.error()});
    // Every KRaft broker forwards to the controller. With ZooKeeper, one of the brokers is the controller.
    const bool forwards = (*channel)->feature_level("metadata.version") > 0;
    if (target.kind != controller || forwards) co_return Route{std::move(*channel), no_node};
  }
  if (target.id == no_node) {
    const Status refreshed = co_await refresh_nodes(client);
    if (!refreshed) co_return std::unexpected(refreshed.error());
    target.id = client.cluster->controller();
  }
  Result<Route> route = co_await route_to_node(client, target.id);
  co_return route;
}

io::Task<Result<Leaders>> find_leaders(Client client, Partitions partitions, Leaderless leaderless) {
  TopicNames topics;
  for (const Partition& partition : partitions) topics.insert(partition.topic);
  client.options.retries = 0;  // the caller retries
  const Result<Metadata> metadata = co_await fetch_metadata(client, std::move(topics));
  if (!metadata) co_return std::unexpected(metadata.error());
  Leaders leaders;
  for (const Partition& partition : partitions) {
    Result<NodeId> leader = metadata->leader(partition);
    if (leader) {
      leaders.by_node[*leader].insert(partition);
      continue;
    }
    leader.error().is_final =
        leaderless == Leaderless::fail || !leader.error().is(api::ErrorCode::leader_not_available);
    leaders.failed.emplace(partition, leader.error());
  }
  co_return leaders;
}

io::Task<Result<Received>> send_into(const Client& client, const Target& target, wire::RequestRef request,
                                     std::int32_t* timeout_ms, wire::ResponseRef response) {
  const Result<Route> route = co_await find_route(client, target);
  if (!route) co_return std::unexpected(route.error());
  link::CallOptions options;
  if (timeout_ms != nullptr) {
    *timeout_ms = client.operation_timeout_ms();
    options.extra_time = client.options.operation_timeout;
  }
  auto received = co_await link::call_into(*route->channel, request, response, options);
  if (received) co_return Received{std::move(received->frame), route->node};
  co_return std::unexpected(Error{.cause = ClientError::of(received.error()),
                                  .node = route->node,
                                  .request = static_cast<api::ApiKey>(request.type().key)});
}

CallRetry::CallRetry(Client client, api::ApiKey key)
    : client_(client),
      key_(key),
      retry_({client.options.backoff, client.options.backoff_max},
             client.cluster->reactor().now() + client.options.call_timeout),
      attempt_start_(client.cluster->reactor().now()) {}

bool CallRetry::is_retriable(const Error& error) const {
  // Any call may meet this code in the Metadata request that finds its node.
  const api::ApiKey key = error.is(api::ErrorCode::rebootstrap_required) ? api::ApiKey::metadata : key_;
  return !error.is_final && client::is_retriable(classify(key, error.cause));
}

io::Task<bool> CallRetry::wait(Error error) {
  if (!is_retriable(error) || retry_.failures() >= client_.options.retries) co_return false;
  io::Reactor& reactor = client_.cluster->reactor();
  const std::optional<Instant> next = retry_.next_attempt(reactor.now());
  unreachable_since_ = error.from_broker() ? std::nullopt : std::optional(unreachable_since_.value_or(attempt_start_));
  const std::optional<Duration> limit = client_.options.unreachable_timeout;
  if (!next || (unreachable_since_ && limit && *next >= *unreachable_since_ + *limit)) co_return false;
  if (client_.listener != nullptr) client_.listener->on_retry(error);
  co_await reactor.sleep_until(*next);
  attempt_start_ = *next;
  // The node may have a new address, or may have sent the client back to the bootstrap list. If the refresh fails, the
  // next attempt reports why.
  const bool lost_node = !error.from_broker() && error.node != no_node;
  if (lost_node || error.is(api::ErrorCode::rebootstrap_required)) co_await refresh_nodes(client_);
  co_return true;
}

std::unexpected<Error> fail(api::ErrorCode code) { return std::unexpected(Error{.cause = ClientError::of(code)}); }

std::unexpected<Error> malformed() {
  return std::unexpected(Error{.cause = ClientError::of(link::LinkError::malformed)});
}

Status status_of(std::int16_t code, const std::optional<wire::Text>& message) {
  if (code == 0) return {};
  return std::unexpected(Error{.cause = ClientError::of(api::error_from_wire(code)), .message = from_wire(message)});
}

std::optional<std::string> from_wire(const std::optional<wire::Text>& text) {
  return text ? std::optional(text->str()) : std::nullopt;
}

std::optional<wire::Text> to_wire(const std::optional<std::string>& text) {
  return text ? std::optional(wire::Text(*text)) : std::nullopt;
}

}  // namespace highwater::client::admin
