#include "client/balance/running_moves.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/try.h"

namespace highwater::balance {

namespace {

// Null if the topic was deleted or may not be described.
const admin::PartitionDescription* description_of(const admin::Metadata& metadata, const PartitionName& name) {
  const auto topic = metadata.topics.find(name.topic);
  if (topic == metadata.topics.end() || !topic->second) return nullptr;
  const auto& partitions = topic->second->partitions;
  const auto found = std::ranges::lower_bound(partitions, name.index, {}, &admin::PartitionDescription::index);
  return found == partitions.end() || found->index != name.index ? nullptr : &*found;
}

io::Task<admin::Status> await_origins(admin::Client client, RunningMoves cancelled) {
  io::Reactor& reactor = client.cluster->reactor();
  const Instant deadline = reactor.now() + metadata_delay_max;
  admin::TopicNames topics;
  for (const RunningMove& each : cancelled) topics.insert(each.move.partition.topic);
  while (!cancelled.empty() && reactor.now() < deadline) {
    co_await reactor.sleep_until(reactor.now() + Duration::from_ms(100));
    HW_CO_ASSIGN(const auto metadata, co_await admin::fetch_metadata(client, topics));
    std::erase_if(cancelled, [&](const RunningMove& each) {
      const admin::PartitionDescription* now = description_of(metadata, each.move.partition);
      return now == nullptr || now->replicas == each.move.from || now->replicas == each.move.to;
    });
  }
  co_return admin::Status();
}

}  // namespace

io::Task<admin::Result<RunningMoves>> running_moves(admin::Client client) {
  HW_CO_ASSIGN(const auto running, co_await admin::list_reassignments(client));
  RunningMoves moves;
  if (running.empty()) co_return moves;
  admin::TopicNames topics;
  for (const auto& [partition, reassignment] : running) topics.insert(partition.topic);
  HW_CO_ASSIGN(const auto metadata, co_await admin::fetch_metadata(client, std::move(topics)));
  const std::set<NodeId> live = live_brokers(metadata);
  for (const auto& [key, reassignment] : running) {
    RunningMove& each = moves.emplace_back();
    each.move = move_of(key, reassignment);
    const admin::PartitionDescription* described = description_of(metadata, each.move.partition);
    Partition partition = described != nullptr ? partition_of(key.topic, *described, live) : Partition();
    partition.origin = each.move.from;
    each.can_be_cancelled = partition.can_cancel_move();
    for (const NodeId id : reassignment.adding)
      if (!live.contains(id) || partition.offline_on(id) != nullptr) each.unavailable.push_back(id);
  }
  co_return moves;
}

Replicas unavailable_destinations(const RunningMoves& moves) {
  std::set<NodeId> brokers;
  for (const RunningMove& each : moves) brokers.insert(each.unavailable.begin(), each.unavailable.end());
  return {brokers.begin(), brokers.end()};
}

io::Task<admin::Status> cancel_moves(admin::Client client, RunningMoves moves) {
  admin::Status status;
  admin::ReplicaTargets targets;
  for (const RunningMove& each : moves) {
    const PartitionName& name = each.move.partition;
    if (each.can_be_cancelled) {
      targets[{name.topic, name.index}] = std::nullopt;
    } else if (status) {
      status =
          final_error(fmt::format("The reassignment of {} continues: none of its former replicas is in sync, so "
                                  "cancelling it could lose records.",
                                  name.text()));
    }
  }
  if (targets.empty()) co_return status;
  const auto results = co_await admin::alter_reassignments(client, targets);
  for (const auto& [partition, result] : results)
    if (!result && !result.error().is(api::ErrorCode::no_reassignment_in_progress) &&
        !result.error().is(api::ErrorCode::unknown_topic_or_partition))
      co_return result;
  if (status) status = co_await await_origins(client, std::move(moves));
  co_return status;
}

std::optional<NodeId> Absences::update(const Replicas& unavailable, Instant now) {
  std::erase_if(since_, [&](const auto& entry) { return !names(unavailable, entry.first); });
  for (const NodeId id : unavailable) since_.try_emplace(id, now);
  for (const auto& [id, since] : since_)
    if (now - since >= dead_after_) return id;
  return std::nullopt;
}

}  // namespace highwater::balance
