#include "client/consumer/consumer.h"

#include <algorithm>
#include <utility>

#include "link/call.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace highwater::client {

Consumer::Consumer(Cluster& cluster, ConsumerOptions options)
    : cluster_(&cluster), options_(std::move(options)), fetches_(cluster.reactor().ready()) {}

void Consumer::assign(std::string topic, std::int32_t partition, Offset position) {
  const Key key{std::move(topic), partition};
  forget_arrived(key);
  assigned_[key] = {.position = position};
  next_question_ = {};
}

void Consumer::unassign(const std::string& topic, std::int32_t partition) {
  const Key key{topic, partition};
  forget_arrived(key);
  assigned_.erase(key);
}

void Consumer::forget_arrived(const Key& key) {
  std::erase_if(arrived_.fetched, [&key](const FetchedBatches& fetched) {
    return fetched.partition == key.second && fetched.topic == key.first;
  });
}

Offset Consumer::position(const std::string& topic, std::int32_t partition) const {
  const auto found = assigned_.find({topic, partition});
  return found == assigned_.end() ? no_offset : found->second.position;
}

void Consumer::pause(const std::string& topic, std::int32_t partition) {
  if (const auto found = assigned_.find({topic, partition}); found != assigned_.end()) found->second.paused = true;
}

void Consumer::resume(const std::string& topic, std::int32_t partition) {
  if (const auto found = assigned_.find({topic, partition}); found != assigned_.end()) found->second.paused = false;
}

void Consumer::trouble(const Key& key, api::ErrorCode code) {
  if (asks_for_metadata(code)) metadata_wanted_ = true;
  meet({.topic = key.first, .partition = key.second, .kind = PollResult::Trouble::Kind::code, .code = code});
}

void Consumer::trouble(const Key& key, link::LinkError error) {
  meet({.topic = key.first, .partition = key.second, .kind = PollResult::Trouble::Kind::link, .link = error});
}

void Consumer::meet(PollResult::Trouble trouble) {
  ++troubles_met_;
  arrived_.troubles.push_back(std::move(trouble));
}

io::Task<PollResult> Consumer::poll() {
  co_await begin_fetches();
  if (asked_.empty()) {
    co_await pause_a_moment();
  } else {
    co_await fetches_.drained();
  }
  co_return std::exchange(arrived_, {});
}

io::Task<PollResult> Consumer::poll_any() {
  co_await begin_fetches();
  if (asked_.empty()) {
    co_await pause_a_moment();
  } else if (arrived_.fetched.empty() && arrived_.troubles.empty()) {
    auto [promise, future] = cluster_->reactor().make_future<io::Done>();
    answered_ = std::move(promise);
    co_await std::move(future);
  }
  co_return std::exchange(arrived_, {});
}

io::Task<void> Consumer::pause_a_moment() {
  co_await cluster_->reactor().sleep_until(cluster_->reactor().now() + options_.backoff);
}

io::Task<void> Consumer::begin_fetches() {
  if (cluster_->reactor().now() >= next_question_) {
    co_await find_leaders();
    co_await reset_positions();
  }
  std::set<NodeId> sources;
  for (const auto& [key, assigned] : assigned_) sources.insert(source_of(key, assigned));
  sources.erase(no_node);
  for (const NodeId node : sources)
    if (asked_.insert(node).second) fetches_.spawn(fetch_from(node));
}

NodeId Consumer::source_of(const Key& key, const Assigned& assigned) const {
  if (assigned.paused || assigned.position == no_offset) return no_node;
  const bool sent_on = assigned.replica != no_node && assigned.replica_until > cluster_->reactor().now();
  if (sent_on && cluster_->brokers().contains(assigned.replica)) return assigned.replica;
  const auto leader = cluster_->leader(key.first, key.second);
  return leader.has_value() ? leader->node : no_node;
}

io::Task<void> Consumer::find_leaders() {
  std::vector<std::string> topics;
  for (const auto& [key, assigned] : assigned_) {
    const bool known = cluster_->leader(key.first, key.second).has_value();
    if ((!known || metadata_wanted_) && (topics.empty() || topics.back() != key.first)) topics.push_back(key.first);
  }
  if (topics.empty()) co_return;
  const ClientResult<void> refreshed = co_await cluster_->refresh(topics);
  if (refreshed.has_value()) {
    metadata_wanted_ = false;
  } else {
    trouble({topics.front(), 0}, refreshed.error().link);
  }
  // A leader that is still missing is not asked for with every answer of the others.
  next_question_ = cluster_->reactor().now() + options_.backoff;
}

io::Task<void> Consumer::reset_positions() {
  std::vector<Key> lost;
  for (const auto& [key, assigned] : assigned_) {
    if (assigned.position == no_offset && cluster_->leader(key.first, key.second).has_value()) lost.push_back(key);
  }
  const std::int64_t timestamp =
      options_.reset == ConsumerOptions::Reset::latest ? latest_timestamp : earliest_timestamp;
  for (const Key& key : lost) {
    const ClientResult<Offset> found = co_await offset_for(key.first, key.second, timestamp);
    const auto assigned = assigned_.find(key);
    // It may have been taken away, or sent elsewhere, while we asked.
    if (assigned == assigned_.end() || assigned->second.position != no_offset) continue;
    if (!found.has_value()) next_question_ = cluster_->reactor().now() + options_.backoff;
    if (found.has_value()) {
      assigned->second.position = *found;
    } else if (found.error().origin == ClientError::Origin::broker) {
      trouble(key, found.error().code);
    } else {
      trouble(key, found.error().link);
    }
  }
}

io::Task<ClientResult<Offset>> Consumer::offset_for(std::string topic, std::int32_t partition, std::int64_t timestamp) {
  if (!cluster_->leader(topic, partition).has_value()) {
    const std::vector<std::string> wanted(1, topic);
    const ClientResult<void> refreshed = co_await cluster_->refresh(wanted);
    if (!refreshed.has_value()) co_return std::unexpected(refreshed.error());
  }
  const auto leader = cluster_->leader(topic, partition);
  if (!leader.has_value()) co_return std::unexpected(ClientError::of(api::ErrorCode::leader_not_available));
  auto channel = co_await cluster_->channel(leader->node);
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  messages::ListOffsetsRequest request;
  request.replica_id = -1;
  request.isolation_level = static_cast<std::int8_t>(options_.isolation);
  messages::ListOffsetsRequest::ListOffsetsTopic wanted;
  wanted.name = topic;
  wanted.partitions.push_back(
      {.partition_index = partition, .current_leader_epoch = leader->epoch, .timestamp = timestamp});
  request.topics.push_back(std::move(wanted));
  const link::CallOptions call_options;
  auto answer = co_await link::call<messages::ListOffsetsResponse>(*channel, std::move(request), call_options);
  if (!answer.has_value()) co_return std::unexpected(ClientError::of(answer.error()));
  const auto& topics = answer->value.topics;
  if (topics.size() != 1 || topics[0].partitions.size() != 1) {
    co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  }
  const auto code = api::error_from_wire(topics[0].partitions[0].error_code);
  if (asks_for_metadata(code)) metadata_wanted_ = true;
  if (code != api::ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  co_return ClientResult<Offset>(topics[0].partitions[0].offset);
}

}  // namespace highwater::client
