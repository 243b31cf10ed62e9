#include "broker/engine/coordination/markers.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/engine/coordination/coordination_host.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

using api::ErrorCode;

namespace {

constexpr Duration append_timeout = Duration::from_seconds(30);  // request.timeout.ms

// Where a marker belongs in the answer.
struct MarkerIndex {
  std::size_t task;
  std::string topic;
  std::int32_t partition;
};

// The coordinator of the transaction knows what to do when a partition has no leader here; of groups it knows nothing.
ErrorCode told_to_coordinator(ErrorCode of_groups) {
  const bool is_elsewhere = of_groups == ErrorCode::coordinator_not_available ||
                            of_groups == ErrorCode::coordinator_load_in_progress ||
                            of_groups == ErrorCode::not_coordinator;
  return is_elsewhere ? ErrorCode::not_leader_or_follower : of_groups;
}

// Whether that partition is done with the transaction. A newer epoch of the producer has written there: the marker was
// written before, and its answer lost.
bool is_done(ErrorCode error) {
  return error == ErrorCode::none || error == ErrorCode::invalid_producer_epoch ||
         error == ErrorCode::unsupported_for_message_format || error == ErrorCode::unsupported_version;
}

}  // namespace

io::Future<ErrorCode> Markers::end_offsets(const TopicPartition& partition, CoreIndex core, const Marker& marker) {
  return deps_.cores.call<ErrorCode>(
      deps_.self, core, [host = deps_.hosts[core], partition, marker](Reply<ErrorCode> reply) mutable {
        GroupCoordinator* const groups = host->find_groups(partition);
        if (groups == nullptr) return reply.complete(ErrorCode::not_leader_or_follower);
        groups->end_transaction(marker, [reply = std::move(reply)](ErrorCode error) mutable {
          reply.complete(told_to_coordinator(error));
        });
      });
}

io::Task<std::vector<PartitionErrors>> Markers::write_here(std::vector<MarkerTask> tasks) {
  const metadata::ImageHandle image = deps_.image;
  io::Reactor& reactor = deps_.cores.reactor(deps_.self);
  std::vector<PartitionErrors> errors(tasks.size());
  std::vector<AppendPart> parts;
  std::vector<MarkerIndex> appended;
  std::vector<io::Future<ErrorCode>> ended;  // of transactions in committed offsets
  std::vector<MarkerIndex> of_ended;
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    const Marker& marker = tasks[i].marker;
    for (const auto& [name, indexes] : tasks[i].partitions) {
      const metadata::TopicImage* const topic = image->find_topic(name);
      for (const std::int32_t index : indexes) {
        const metadata::PartitionImage* const partition = topic == nullptr ? nullptr : topic->find_partition(index);
        if (partition == nullptr || std::ranges::count(partition->replicas, deps_.node_id) == 0) {
          errors[i][name][index] = ErrorCode::unknown_topic_or_partition;
        } else if (marker.producer_id < 0 || marker.producer_epoch < 0) {
          errors[i][name][index] = ErrorCode::unknown_server_error;  // as Kafka, which fails on it
        } else if (name == api::group_offsets_topic) {
          ended.push_back(end_offsets({topic->id, index}, owner_of(deps_.cores, *topic, index), marker));
          of_ended.push_back({i, name, index});
        } else {
          // Each partition stamps its own copy.
          AppendPart part{{topic->id, index}, Slice::copy_of(batch_of(marker, reactor.wall_now().ms))};
          part.right.origin = records::AppendOrigin::coordinator;
          part.right.marker_version = marker.transaction_version;
          part.right.marker_connection = marker.connection;
          parts.push_back(std::move(part));
          appended.push_back({i, name, index});
        }
      }
    }
  }
  auto appending = deps_.partitions.append(std::move(parts), {.deadline = reactor.now() + append_timeout});
  const std::vector<AppendOutcome> outcomes = co_await std::move(appending);
  for (std::size_t i = 0; i < appended.size(); ++i)
    errors[appended[i].task][appended[i].topic][appended[i].partition] = outcomes[i].error;
  for (std::size_t i = 0; i < ended.size(); ++i)
    errors[of_ended[i].task][of_ended[i].topic][of_ended[i].partition] = co_await std::move(ended[i]);
  note_late_ones(tasks, errors);
  co_return errors;
}

void Markers::note_late_ones(const std::vector<MarkerTask>& tasks, const std::vector<PartitionErrors>& errors) {
  for (std::size_t i = 0; i < tasks.size(); ++i)
    for (const auto& [topic, partitions] : errors[i])
      for (const auto& [index, error] : partitions) {
        if (error != ErrorCode::network_exception) continue;
        ++late_markers_;
        deps_.logger.info(
            "A transaction marker of producer {} for {}-{} arrived on an old connection, and may belong to an earlier "
            "transaction: the marker is not written, and the connection is closed ({} such markers since startup)",
            tasks[i].marker.producer_id, topic, index, late_markers_);
      }
}

io::Task<PartitionErrors> Markers::write_one_here(MarkerTask task) {
  std::vector<MarkerTask> tasks;
  tasks.push_back(std::move(task));
  auto errors = co_await write_here(std::move(tasks));
  co_return std::move(errors.front());
}

io::Task<txn::Partitions> Markers::write_everywhere(MarkerTask task) {
  const metadata::ImageHandle image = deps_.image;
  txn::Partitions again;
  std::map<NodeId, txn::Partitions> by_leader;
  for (const auto& [name, indexes] : task.partitions) {
    const metadata::TopicImage* const topic = image->find_topic(name);
    if (topic == nullptr) continue;
    for (const std::int32_t index : indexes) {
      const metadata::PartitionImage* const partition = topic->find_partition(index);
      if (partition == nullptr) continue;
      (partition->leader == no_node ? again : by_leader[partition->leader])[name].insert(index);
    }
  }
  std::vector<io::Future<PartitionErrors>> elsewhere;
  txn::Partitions here;
  for (auto& [leader, partitions] : by_leader) {
    if (leader == deps_.node_id) {
      here = std::move(partitions);
    } else {
      elsewhere.push_back(deps_.peers.write_marker(leader, {task.marker, std::move(partitions)}));
    }
  }
  const auto note = [&again](const PartitionErrors& errors) {
    for (const auto& [topic, partitions] : errors)
      for (const auto& [index, error] : partitions)
        if (!is_done(error)) again[topic].insert(index);
  };
  if (!here.empty()) {
    MarkerTask own{task.marker, std::move(here)};
    const PartitionErrors errors = co_await write_one_here(std::move(own));
    note(errors);
  }
  for (io::Future<PartitionErrors>& one : elsewhere) {
    const PartitionErrors errors = co_await std::move(one);
    note(errors);
  }
  co_return again;
}

}  // namespace highwater::engine
