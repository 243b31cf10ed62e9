#include "client/consumer/fetcher.h"

#include <algorithm>
#include <utility>

namespace highwater::client {

Fetcher::Fetcher(Cluster& cluster, FetchOptions options)
    : cluster_(&cluster),
      options_(std::move(options)),
      changed_(cluster.reactor()),
      lookups_(cluster.reactor().ready()),
      fetches_(cluster.reactor().ready()) {}

void Fetcher::assign(std::string topic, std::int32_t partition, Offset position, Epoch epoch) {
  assign({std::move(topic), partition}, {position, epoch}, options_.reset);
}

void Fetcher::assign(const GroupPartition& partition, FetchPosition position, FetchOptions::Reset reset) {
  drop_results(partition);
  assigned_[partition] = {.position = position, .reset = reset};
  changed_.notify();
}

void Fetcher::assign_paused(const GroupPartition& partition, FetchPosition position, FetchOptions::Reset reset) {
  drop_results(partition);
  (assigned_[partition] = {.position = position, .reset = reset}).paused = true;
  // Each wake-up looks at all partitions. Until resume(), this one needs at most a lookup of its position.
  if (position.offset == no_offset || position.epoch != no_epoch) changed_.notify();
}

void Fetcher::unassign(const std::string& topic, std::int32_t partition) {
  const GroupPartition key{topic, partition};
  drop_results(key);
  assigned_.erase(key);
}

void Fetcher::drop_results(const GroupPartition& partition) {
  std::erase_if(results_.fetched, [&](const FetchedBatches& fetched) {
    return fetched.partition == partition.index && fetched.topic == partition.topic;
  });
  std::erase_if(results_.problems, [&](const FetchProblem& problem) { return problem.partition == partition; });
  std::erase_if(results_.jumps, [&](const PositionJump& each) { return each.partition == partition; });
}

FetchPosition Fetcher::position(const GroupPartition& partition) const {
  const auto found = assigned_.find(partition);
  return found == assigned_.end() ? FetchPosition{} : found->second.position;
}

Offset Fetcher::position(const std::string& topic, std::int32_t partition) const {
  return position({topic, partition}).offset;
}

void Fetcher::pause(const std::string& topic, std::int32_t partition) {
  if (const auto found = assigned_.find({topic, partition}); found != assigned_.end()) found->second.paused = true;
}

void Fetcher::resume(const std::string& topic, std::int32_t partition) {
  if (const auto found = assigned_.find({topic, partition}); found != assigned_.end()) found->second.paused = false;
  changed_.notify();
}

void Fetcher::report(api::ApiKey api, const GroupPartition& partition, const ClientError& error) {
  const ErrorAction action = classify(api, error);
  if (action == ErrorAction::refresh_metadata) metadata_wanted_ = true;
  using enum FetchProblem::Kind;
  report({is_retriable(action) ? retriable : failed, partition, error, position(partition).offset});
}

void Fetcher::report(FetchProblem problem) { results_.problems.push_back(std::move(problem)); }

io::Task<FetchResult> Fetcher::poll() {
  // Leaders first, then the positions that depend on them.
  for (int stage = 0; stage < 2 && start_lookups(); ++stage) co_await lookups_.drained();
  start_fetches();
  if (fetches_.size() == 0) co_await cluster_->reactor().sleep_until(now() + options_.backoff);
  co_await fetches_.drained();
  co_return std::exchange(results_, {});
}

io::Task<FetchResult> Fetcher::poll_any(Work work) {
  const Instant deadline = start_lookups() ? now() + options_.backoff : Instant::never();
  if (work == Work::all) start_fetches();
  if (results_.empty()) co_await changed_.wait(deadline);
  co_return std::exchange(results_, {});
}

void Fetcher::start_fetches() {
  std::map<NodeId, bool> has_changed;
  for (const auto& [partition, state] : assigned_)
    if (const NodeId node = source_of(partition, state); node != no_node)
      has_changed[node] |= state.requested_from != node || state.requested_offset != state.position.offset;
  for (const auto& [node, is_changed] : has_changed) {
    Source& source = sources_[node];
    if (is_changed) source.empty_fetches = 0;
    if (!std::exchange(source.is_fetching, true)) {
      fetches_.spawn(fetch_from(node));
    } else if (is_changed && source.long_poll != nullptr) {
      // A broker reads no further request from a connection while a fetch waits there.
      source.is_interrupted = true;
      std::exchange(source.long_poll, nullptr)->close();
    }
  }
}

std::optional<PartitionLeader> Fetcher::leader_of(const GroupPartition& partition, const PartitionState& state) const {
  const auto leader = cluster_->leader(partition.topic, partition.index);
  if (!leader || state.position.topic_id.is_zero()) return leader;
  const Uuid& id = cluster_->topic(partition.topic)->id;
  return id.is_zero() || id == state.position.topic_id ? leader : std::nullopt;
}

NodeId Fetcher::source_of(const GroupPartition& partition, const PartitionState& state) const {
  if (state.paused || state.position.offset == no_offset) return no_node;
  const auto leader = leader_of(partition, state);
  if (!leader || needs_validation(state, *leader)) return no_node;
  const bool has_replica = state.replica != no_node && state.replica_until > now();
  return has_replica && cluster_->brokers().contains(state.replica) ? state.replica : leader->node;
}

io::Task<ClientResult<Offset>> Fetcher::offset_for(std::string topic, std::int32_t partition, std::int64_t timestamp) {
  const GroupPartitions one = {{topic, partition}};
  if (metadata_wanted_ || !cluster_->leader(topic, partition)) {
    const ClientResult<void> refreshed = co_await cluster_->refresh(topics_of(one));
    if (!refreshed) co_return std::unexpected(refreshed.error());
  }
  const ListedOffsets listed = co_await list_offsets(*cluster_, one, timestamp, options_.isolation);
  const ClientResult<Offset>& offset = listed.begin()->second;
  if (!offset && classify(api::ApiKey::list_offsets, offset.error()) == ErrorAction::refresh_metadata)
    metadata_wanted_ = true;
  co_return offset;
}

}  // namespace highwater::client
