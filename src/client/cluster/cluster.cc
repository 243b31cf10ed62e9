#include "client/cluster/cluster.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "common/foundation/base/backoff.h"
#include "common/io/staggered_attempts.h"
#include "common/link/call.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::client {

namespace {

constexpr std::size_t partitions_max = 100'000;
constexpr std::int8_t controller_endpoints = 2;
// Long enough for TLS and a login on most links, so that an ordinary start opens one connection.
constexpr Duration next_server_delay = Duration::from_ms(500);

TopicFacts facts_of(const messages::MetadataResponse::MetadataResponseTopic& topic) {
  TopicFacts facts{.error = api::error_from_wire(topic.error_code),
                   .id = topic.topic_id,
                   .partitions = {},
                   .is_internal = topic.is_internal};
  for (const auto& partition : topic.partitions) {
    const auto index = static_cast<std::size_t>(partition.partition_index);
    if (partition.partition_index < 0 || index >= partitions_max) continue;
    if (facts.partitions.size() <= index) facts.partitions.resize(index + 1);
    facts.partitions[index] = {partition.leader_id, partition.leader_epoch};
  }
  return facts;
}

// A broker that was cut off may still take itself for the leader and say so: what is known of a later epoch stands
// (KIP-320, Metadata.updateLatestMetadata). Its log may end before what a reader has seen already.
void keep_later_leaders(const TopicFacts& known, TopicFacts& told) {
  if (known.id != told.id) return;
  const std::size_t count = std::min(known.partitions.size(), told.partitions.size());
  for (std::size_t i = 0; i < count; ++i)
    if (told.partitions[i].epoch < known.partitions[i].epoch) told.partitions[i] = known.partitions[i];
}

ClusterOptions completed(ClusterOptions options, const SharedCluster* shared) {
  if (shared != nullptr) options.channel.security = shared->security;
  options.identity = std::string();  // it contains secrets
  options.channel.failure_count = std::make_shared<std::uint64_t>(0);
  return options;
}

}  // namespace

std::shared_ptr<SharedCluster> share_cluster(io::Reactor& reactor, const ClusterOptions& options) {
  auto shared = std::make_shared<SharedCluster>();
  shared->pool = std::make_unique<ConnectionPool>(reactor);
  shared->security = options.channel.security;
  return shared;
}

Cluster::Cluster(io::Reactor& reactor, ClusterOptions options, std::shared_ptr<SharedCluster> shared)
    : reactor_(&reactor),
      options_(completed(std::move(options), shared.get())),
      shared_(shared != nullptr ? std::move(shared) : std::make_shared<SharedCluster>()),
      peers_(reactor, options_.channel, shared_->pool.get()),
      fetched_from_(reactor, options_.channel, nullptr) {}

const TopicFacts* Cluster::topic(const std::string& name) const {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

std::optional<PartitionLeader> Cluster::leader(const std::string& name, std::int32_t partition) const {
  const TopicFacts* facts = topic(name);
  if (facts == nullptr || partition < 0 || static_cast<std::size_t>(partition) >= facts->partitions.size()) {
    return std::nullopt;
  }
  const auto index = static_cast<std::size_t>(partition);
  PartitionLeader leader = facts->partitions[index];
  if (facts->shared_leaders != nullptr && (*facts->shared_leaders)[index].epoch > leader.epoch)
    leader = (*facts->shared_leaders)[index];
  if (leader.node == no_node) return std::nullopt;
  return leader;
}

void Cluster::disconnect() {
  peers_.disconnect();
  fetched_from_.disconnect();
}

bool Cluster::metadata_is_stale(const std::string& name) const {
  const TopicFacts* facts = topic(name);
  return facts == nullptr || facts->updated + options_.metadata_age_max <= reactor_->now() ||
         facts->connection_failures != *options_.channel.failure_count;
}

io::Task<Cluster::Dialled> Cluster::dial(Connections& connections, io::Address address) {
  if (auto open = connections.open_channel(address); open != nullptr) co_return Dialled(std::move(open));
  const std::pair key(address.host, address.port);
  if (const auto found = shared_->reconnects.find(key);
      found != shared_->reconnects.end() && found->second.not_before > reactor_->now()) {
    ++*options_.channel.failure_count;
    co_return std::unexpected(found->second.error);
  }
  auto dialled = co_await connections.channel(std::move(address));
  if (dialled.has_value()) {
    shared_->reconnects.erase(key);
    co_return dialled;
  }
  SharedCluster::Reconnect& reconnect = shared_->reconnects[key];
  reconnect.error = dialled.error();
  // The clients that waited for one attempt count as one failure.
  if (reconnect.not_before > reactor_->now()) co_return dialled;
  reconnect.not_before =
      reactor_->now() + exponential_backoff(options_.reconnect_backoff_min, options_.reconnect_backoff_max,
                                            ++reconnect.failures, reactor_->random());
  co_return dialled;
}

std::unique_ptr<Connections> Cluster::separate_connections() {
  return std::make_unique<Connections>(*reactor_, options_.channel, shared_->pool.get());
}

io::Task<Cluster::Dialled> Cluster::dedicated_channel(io::Address address) {
  Connections unshared(*reactor_, options_.channel, nullptr);
  Dialled dialled = co_await dial(unshared, std::move(address));
  co_return dialled;
}

io::Task<Cluster::Dialled> Cluster::channel(NodeId node) {
  const auto found = shared_->brokers.find(node);
  if (found == shared_->brokers.end()) co_return std::unexpected(ClientError::of(link::LinkError::unreachable));
  Dialled dialled = co_await dial(peers_, found->second);
  co_return dialled;
}

std::shared_ptr<link::Channel> Cluster::open_channel(NodeId node) const {
  const auto found = shared_->brokers.find(node);
  return found == shared_->brokers.end() ? nullptr : peers_.open_channel(found->second);
}

io::Task<Cluster::Dialled> Cluster::fetch_channel(NodeId node) {
  const auto found = shared_->brokers.find(node);
  if (found == shared_->brokers.end()) co_return std::unexpected(ClientError::of(link::LinkError::unreachable));
  Dialled dialled = co_await dial(fetched_from_, found->second);
  co_return dialled;
}

io::Task<Cluster::Dialled> Cluster::any_channel() {
  if (auto open = peers_.any_open(); open != nullptr) co_return Dialled(std::move(open));
  std::vector<io::Address> candidates;
  for (const auto& [node, address] : shared_->brokers) candidates.push_back(address);
  if (candidates.empty() || options_.rebootstrap_after) {
    for (const io::Address& address : options_.bootstrap)
      if (std::ranges::find(candidates, address) == candidates.end()) candidates.push_back(address);
  }
  if (candidates.empty()) co_return std::unexpected(ClientError::of(link::LinkError::unreachable));
  io::StaggeredAttempts<Dialled> attempts{.count = candidates.size(), .delay = next_server_delay};
  attempts.start = [this, &candidates, first = next_candidate_](std::size_t index) {
    ++next_candidate_;
    return dial(peers_, candidates[(first + index) % candidates.size()]);
  };
  attempts.is_final = [](const Dialled& dialled) {
    return dialled.has_value() || dialled.error().link == link::LinkError::authentication;
  };
  Dialled dialled = co_await io::run_staggered(*reactor_, std::move(attempts));
  co_return dialled;
}

io::Task<ClientResult<void>> Cluster::refresh_controllers() {
  Dialled channel = co_await any_channel();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  messages::DescribeClusterRequest request;
  request.endpoint_type = controller_endpoints;
  const link::CallOptions call_options;
  auto answer = co_await link::call<messages::DescribeClusterResponse>(*channel, std::move(request), call_options);
  if (!answer.has_value()) co_return std::unexpected(ClientError::of(answer.error()));
  const messages::DescribeClusterResponse& response = answer->value;
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  if (error != api::ErrorCode::none) co_return std::unexpected(ClientError::of(error));
  shared_->brokers.clear();
  for (const auto& node : response.brokers)
    shared_->brokers[node.broker_id] = {node.host.str(), static_cast<std::uint16_t>(node.port)};
  shared_->controller = response.controller_id;
  shared_->cluster_id = response.cluster_id.str();
  co_return ClientResult<void>{};
}

io::Task<ClientResult<void>> Cluster::refresh(std::vector<std::string> topics) {
  if (options_.nodes == ClusterOptions::Nodes::controllers) return refresh_controllers();
  return load_metadata(std::move(topics), ClusterOptions::Creation::allowed);
}

io::Task<ClientResult<void>> Cluster::refresh_existing(std::vector<std::string> topics) {
  return load_metadata(std::move(topics), ClusterOptions::Creation::forbidden);
}

io::Task<ClientResult<void>> Cluster::refresh_all() {
  return load_metadata(std::nullopt, ClusterOptions::Creation::allowed);
}

void Cluster::rebootstrap() {
  disconnect();
  if (shared_->pool != nullptr) shared_->pool->close_free();
  shared_->brokers.clear();
  shared_->reconnects.clear();
  shared_->rebootstrap_at = Instant::never();
  ++*options_.channel.failure_count;
}

io::Task<ClientResult<void>> Cluster::load_metadata(TopicNames topics, ClusterOptions::Creation creation) {
  if (shared_->rebootstrap_at <= reactor_->now()) rebootstrap();
  if (options_.rebootstrap_after)
    shared_->rebootstrap_at = std::min(shared_->rebootstrap_at, reactor_->now() + *options_.rebootstrap_after);
  Dialled channel = co_await any_channel();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  messages::MetadataRequest request;
  if (topics) {
    for (const std::string& name : *topics) request.topics->emplace_back().name = name;
  } else {
    request.topics.reset();
  }
  request.allow_auto_topic_creation = creation == ClusterOptions::Creation::allowed && options_.auto_create == creation;
  const std::uint64_t connection_failures = *options_.channel.failure_count;
  const link::CallOptions call_options;
  auto answer = co_await link::call<messages::MetadataResponse>(*channel, std::move(request), call_options);
  if (!answer.has_value()) co_return std::unexpected(ClientError::of(answer.error()));
  const messages::MetadataResponse& response = answer->value;
  const api::ErrorCode code = api::error_from_wire(response.error_code);
  if (code == api::ErrorCode::rebootstrap_required && options_.rebootstrap_after) {
    rebootstrap();
    co_return std::unexpected(ClientError::of(link::LinkError::disconnected));
  }
  if (code != api::ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  // A broker that is starting knows no brokers yet. What is known stays, and another broker is asked next.
  if (response.brokers.empty()) {
    if ((*channel)->in_flight() == 0) (*channel)->close();
    co_return std::unexpected(ClientError::of(link::LinkError::unreachable));
  }
  store(response, connection_failures);
  if (!topics) {
    std::set<std::string> listed;
    for (const auto& each : response.topics)
      if (each.name.has_value()) listed.insert(each.name->str());
    std::erase_if(topics_, [&](const auto& known) { return !listed.contains(known.first); });
  }
  co_return ClientResult<void>{};
}

void Cluster::store(const messages::MetadataResponse& response, std::uint64_t connection_failures) {
  shared_->rebootstrap_at = Instant::never();
  shared_->brokers.clear();
  shared_->racks.clear();
  for (const auto& broker : response.brokers) {
    shared_->brokers[broker.node_id] = {broker.host.str(), static_cast<std::uint16_t>(broker.port)};
    if (broker.rack) shared_->racks[broker.node_id] = broker.rack->str();
  }
  shared_->controller = response.controller_id;
  if (response.cluster_id.has_value()) shared_->cluster_id = response.cluster_id->str();
  for (const auto& each : response.topics) {
    if (!each.name.has_value()) continue;
    TopicFacts received = facts_of(each);
    received.updated = reactor_->now();
    received.connection_failures = connection_failures;
    TopicFacts& known = topics_[each.name->str()];
    keep_later_leaders(known, received);
    share_leaders(received);
    known = std::move(received);
  }
}

void Cluster::share_leaders(TopicFacts& facts) {
  if (shared_->pool == nullptr || facts.id == Uuid()) return;
  if (shared_->leaders.size() > shared_->sweep_leaders_at) {
    std::erase_if(shared_->leaders, [](const auto& each) { return each.second.expired(); });
    shared_->sweep_leaders_at = shared_->leaders.size() * 2;
  }
  auto& entry = shared_->leaders[facts.id];
  facts.shared_leaders = entry.lock();
  if (facts.shared_leaders == nullptr) entry = facts.shared_leaders = std::make_shared<std::vector<PartitionLeader>>();
  std::vector<PartitionLeader>& leaders = *facts.shared_leaders;
  leaders.resize(std::max(leaders.size(), facts.partitions.size()));
  for (std::size_t i = 0; i < facts.partitions.size(); ++i)
    if (facts.partitions[i].epoch >= leaders[i].epoch) leaders[i] = facts.partitions[i];
}

}  // namespace highwater::client
