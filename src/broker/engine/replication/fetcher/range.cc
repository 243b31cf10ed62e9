// Back into the leader's range: a follower that was away for too long, or whose leader lost records in an unclean
// election. Kafka: AbstractFetcherThread.fetchOffsetAndTruncate.
#include <algorithm>
#include <utility>

#include "broker/engine/replication/fetcher/leader_loop.h"
#include "common/link/call.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"

namespace highwater::engine {

io::Task<void> LeaderLoop::come_back_into_range() {
  Ranges ranges;
  for (const TopicPartition& id : std::exchange(out_of_range_, {}))
    if (find(id) != nullptr) ranges[id] = {};
  // The end first: while both are asked the start may only come closer to it.
  bool told = co_await ask_offsets(latest_timestamp, &LeadersRange::end, ranges);
  if (told) told = co_await ask_offsets(earliest_timestamp, &LeadersRange::start, ranges);
  std::vector<std::pair<TopicPartition, io::Future<ErrorCode>>> moves;
  for (const auto& [id, leaders] : ranges) {
    const Partition* const partition = find(id);
    if (partition == nullptr) continue;
    const Offset end = partition->store().end();
    const auto last = partition->store().admission().epochs().latest();
    if (leaders.end == no_offset || leaders.start == no_offset) {
      rest(id);
    } else if (leaders.end < end) {
      logger_.warn("Reset fetch offset for partition {}-{} from {} to current leader's latest offset {}",
                   partition->identity().topic, id.index, end, leaders.end);
      if (!needs_rebuild_for_cut(*partition, leaders.end)) moves.emplace_back(id, truncate(id, leaders.end));
    } else if (leaders.start > end) {
      logger_.warn(
          "Truncate fully and reset fetch offset for partition {}-{} from {} to the current leader's start offset {} "
          "because the local replica's end offset is smaller than the current leader's start offsets.",
          partition->identity().topic, id.index, end, leaders.start);
      moves.emplace_back(id, restart(id, leaders.start));
    } else if (last.has_value() && last->epoch > partition->leader_epoch() && last->start_offset < end) {
      // No checksum covers a batch's leader epoch. The leader refuses every fetch that names one above its own.
      logger_.warn(
          "{}-{} is truncated to offset {}, because the leader epoch of the batch at that offset is damaged: the local "
          "log has epoch {}, which is higher than the current leader epoch, {}",
          partition->identity().topic, id.index, last->start_offset, last->epoch, partition->leader_epoch());
      moves.emplace_back(id, truncate(id, last->start_offset));
    } else {
      rest(id);  // the leader has come further meanwhile
    }
  }
  for (auto& [id, move] : moves) {
    const ErrorCode error = co_await std::move(move);
    settle_cut(id, error);
  }
}

io::Task<bool> LeaderLoop::ask_offsets(std::int64_t timestamp, Offset LeadersRange::* which, Ranges& ranges) {
  using messages::ListOffsetsRequest;
  ListOffsetsRequest request;
  request.replica_id = shared_.options.node_id;
  std::map<std::string, Uuid, std::less<>> topics;
  for (const auto& [id, range] : ranges) {
    const Partition* const partition = find(id);
    if (partition == nullptr) continue;
    const std::string& name = partition->identity().topic;
    if (topics.emplace(name, id.topic_id).second) request.topics.emplace_back().name = wire::Text(name);
    ListOffsetsRequest::ListOffsetsPartition asked;
    asked.partition_index = id.index;
    asked.current_leader_epoch = partition->leader_epoch();
    asked.timestamp = timestamp;
    request.topics.back().partitions.push_back(asked);
  }
  if (topics.empty()) co_return false;
  const link::CallOptions options;
  auto answer = co_await link::call<messages::ListOffsetsResponse>(channel_, std::move(request), options);
  if (!answer.has_value()) co_return false;
  for (const auto& topic : answer->value.topics) {
    const auto id = topics.find(topic.name.str());
    if (id == topics.end()) continue;
    for (const auto& partition : topic.partitions) {
      const auto range = ranges.find({id->second, partition.partition_index});
      if (range == ranges.end() || partition.error_code != 0) continue;
      range->second.*which = partition.offset;
      range->second.epoch = partition.leader_epoch;
    }
  }
  co_return true;
}

}  // namespace highwater::engine
