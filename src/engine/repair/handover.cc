#include "engine/repair/handover.h"

#include <algorithm>
#include <utility>

#include "protocol/api/error_code.h"
#include "protocol/messages/assign_replicas_to_dirs_request.h"
#include "protocol/messages/assign_replicas_to_dirs_response.h"

namespace highwater::engine {

namespace {

constexpr Duration controller_timeout = Duration::from_seconds(5);
constexpr Duration watch_pause = Duration::from_ms(500);
// A request that timed out may still take effect, so the metadata is watched for this long.
constexpr Duration watch_time = Duration::from_seconds(60);

bool is_reported_lost(const metadata::PartitionImage& partition, NodeId node) {
  const auto place = static_cast<std::size_t>(std::ranges::find(partition.replicas, node) - partition.replicas.begin());
  return place < partition.directories.size() && partition.directories[place] == metadata::lost_directory;
}

}  // namespace

bool Handover::has_successor(const metadata::PartitionImage& partition) const {
  return std::ranges::any_of(partition.isr, [&](NodeId node) {
    const metadata::BrokerImage* broker = deps_.image->find_broker(node);
    return node != deps_.self && broker != nullptr && broker->active() && !is_reported_lost(partition, node);
  });
}

bool Handover::begin(const TopicPartition& id, const std::string& name, const Uuid& directory) {
  const metadata::PartitionImage* partition = deps_.image->find_partition(id);
  if (broker_epoch_ < 0 || partition == nullptr || partition->leader != deps_.self) return false;
  if (!has_successor(*partition) || !asking_.insert(id).second) return false;
  deps_.logger.warn("Giving up the leadership of {}, because its log is damaged", name);
  tasks_.spawn(run(id, directory));
  return true;
}

io::Task<void> Handover::run(TopicPartition id, Uuid directory) {
  (void)co_await assign(id, metadata::lost_directory);
  bool is_restored = co_await assign(id, directory);
  // If the successor failed at the same moment, only a request after the directory is restored elects this replica.
  bool may_be_leaderless = true;
  for (const Instant end = deps_.reactor.now() + watch_time; !is_restored || deps_.reactor.now() < end;) {
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + watch_pause);
    asking_.erase(id);
    const metadata::PartitionImage* partition = deps_.image->find_partition(id);
    if (partition == nullptr) break;
    const bool is_lost = !is_restored || is_reported_lost(*partition, deps_.self);
    if (!is_lost && !(may_be_leaderless && partition->leader == no_node)) continue;
    is_restored = co_await assign(id, directory);
    may_be_leaderless = is_lost || !is_restored;
  }
}

// Whether the controller has decided.
io::Task<bool> Handover::assign(TopicPartition id, Uuid directory) {
  messages::AssignReplicasToDirsRequest request;
  request.broker_id = deps_.self;
  request.broker_epoch = broker_epoch_;
  auto& assigned = request.directories.emplace_back();
  assigned.id = directory;
  auto& topic = assigned.topics.emplace_back();
  topic.topic_id = id.topic_id;
  topic.partitions.push_back({id.index});
  ControllerCaller caller;
  caller.deadline = deps_.reactor.now() + controller_timeout;
  const auto response =
      co_await deps_.controller.ask<messages::AssignReplicasToDirsResponse>(request, std::move(caller));
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  co_return error == api::ErrorCode::none || error == api::ErrorCode::unsupported_version;
}

}  // namespace highwater::engine
