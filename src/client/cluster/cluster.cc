#include "client/cluster/cluster.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "foundation/base/backoff.h"
#include "link/call.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"

namespace highwater::client {

namespace {

constexpr std::size_t partitions_max = 100'000;
constexpr std::int8_t controller_endpoints = 2;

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

ClusterOptions with_failure_count(ClusterOptions options) {
  options.channel.failure_count = std::make_shared<std::uint64_t>(0);
  return options;
}

}  // namespace

Cluster::Cluster(io::Reactor& reactor, ClusterOptions options)
    : reactor_(&reactor),
      options_(with_failure_count(std::move(options))),
      peers_(reactor, options_.channel),
      fetched_from_(reactor, options_.channel) {}

const TopicFacts* Cluster::topic(const std::string& name) const {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

std::optional<PartitionLeader> Cluster::leader(const std::string& name, std::int32_t partition) const {
  const TopicFacts* facts = topic(name);
  if (facts == nullptr || partition < 0 || static_cast<std::size_t>(partition) >= facts->partitions.size()) {
    return std::nullopt;
  }
  const PartitionLeader& leader = facts->partitions[static_cast<std::size_t>(partition)];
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

io::Task<Cluster::Dialled> Cluster::dial(link::Peers& peers, io::Address address) {
  if (auto open = peers.open_channel(address); open != nullptr) co_return Dialled(std::move(open));
  const std::pair key(address.host, address.port);
  if (const auto found = reconnects_.find(key);
      found != reconnects_.end() && found->second.not_before > reactor_->now()) {
    ++*options_.channel.failure_count;
    co_return std::unexpected(found->second.error);
  }
  auto dialled = co_await peers.channel(std::move(address));
  if (dialled.has_value()) {
    reconnects_.erase(key);
    co_return Dialled(std::move(*dialled));
  }
  Reconnect& reconnect = reconnects_[key];
  reconnect.error = ClientError::of(dialled.error(), peers.failure_text());
  if (dialled.error() == link::LinkError::unreachable) reconnect.error.detail = peers.failure_text();
  reconnect.not_before =
      reactor_->now() + exponential_backoff(options_.reconnect_backoff_min, options_.reconnect_backoff_max,
                                            ++reconnect.failures, reactor_->random());
  co_return std::unexpected(reconnect.error);
}

io::Task<Cluster::Dialled> Cluster::dedicated_channel(io::Address address) {
  link::Peers unshared(*reactor_, options_.channel);
  Dialled dialled = co_await dial(unshared, std::move(address));
  co_return dialled;
}

io::Task<Cluster::Dialled> Cluster::channel(NodeId node) {
  const auto found = brokers_.find(node);
  if (found == brokers_.end()) co_return std::unexpected(ClientError::of(link::LinkError::unreachable));
  Dialled dialled = co_await dial(peers_, found->second);
  co_return dialled;
}

std::shared_ptr<link::Channel> Cluster::open_channel(NodeId node) const {
  const auto found = brokers_.find(node);
  return found == brokers_.end() ? nullptr : peers_.open_channel(found->second);
}

io::Task<Cluster::Dialled> Cluster::fetch_channel(NodeId node) {
  const auto found = brokers_.find(node);
  if (found == brokers_.end()) co_return std::unexpected(ClientError::of(link::LinkError::unreachable));
  Dialled dialled = co_await dial(fetched_from_, found->second);
  co_return dialled;
}

io::Task<Cluster::Dialled> Cluster::any_channel() {
  if (auto open = peers_.any_open(); open != nullptr) co_return Dialled(std::move(open));
  std::vector<io::Address> candidates;
  for (const auto& [node, address] : brokers_) candidates.push_back(address);
  if (candidates.empty() || options_.rebootstrap_after)
    for (const io::Address& address : options_.bootstrap) candidates.push_back(address);
  ClientError last = ClientError::of(link::LinkError::unreachable);
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    Dialled dialled = co_await dial(peers_, candidates[next_candidate_++ % candidates.size()]);
    if (dialled.has_value() || dialled.error().link == link::LinkError::authentication) co_return dialled;
    last = dialled.error();
  }
  co_return std::unexpected(last);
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
  brokers_.clear();
  for (const auto& node : response.brokers)
    brokers_[node.broker_id] = {node.host.str(), static_cast<std::uint16_t>(node.port)};
  controller_ = response.controller_id;
  cluster_id_ = response.cluster_id.str();
  co_return ClientResult<void>{};
}

io::Task<ClientResult<void>> Cluster::refresh(std::vector<std::string> topics) {
  if (options_.nodes == ClusterOptions::Nodes::controllers) return refresh_controllers();
  return load_metadata(std::move(topics));
}

io::Task<ClientResult<void>> Cluster::refresh_all() { return load_metadata(std::nullopt); }

void Cluster::rebootstrap() {
  disconnect();
  brokers_.clear();
  reconnects_.clear();
  rebootstrap_at_ = Instant::never();
  ++*options_.channel.failure_count;
}

io::Task<ClientResult<void>> Cluster::load_metadata(TopicNames topics) {
  if (rebootstrap_at_ <= reactor_->now()) rebootstrap();
  if (options_.rebootstrap_after)
    rebootstrap_at_ = std::min(rebootstrap_at_, reactor_->now() + *options_.rebootstrap_after);
  Dialled channel = co_await any_channel();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  messages::MetadataRequest request;
  if (topics) {
    for (const std::string& name : *topics) request.topics->emplace_back().name = name;
  } else {
    request.topics.reset();
  }
  request.allow_auto_topic_creation = options_.auto_create == ClusterOptions::Creation::allowed;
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
  rebootstrap_at_ = Instant::never();
  brokers_.clear();
  for (const auto& broker : response.brokers)
    brokers_[broker.node_id] = {broker.host.str(), static_cast<std::uint16_t>(broker.port)};
  controller_ = response.controller_id;
  if (response.cluster_id.has_value()) cluster_id_ = response.cluster_id->str();
  for (const auto& each : response.topics) {
    if (!each.name.has_value()) continue;
    TopicFacts received = facts_of(each);
    received.updated = reactor_->now();
    received.connection_failures = connection_failures;
    TopicFacts& known = topics_[each.name->str()];
    keep_later_leaders(known, received);
    known = std::move(received);
  }
}

}  // namespace highwater::client
