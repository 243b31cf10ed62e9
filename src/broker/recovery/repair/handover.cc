#include "broker/recovery/repair/handover.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"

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

bool Handover::is_successor(const metadata::PartitionImage& partition, NodeId node) const {
  const metadata::BrokerImage* broker = deps_.image->find_broker(node);
  return node != deps_.self && broker != nullptr && broker->active() && !is_reported_lost(partition, node);
}

bool Handover::begin(const TopicPartition& id, const std::string& name, const Uuid& directory, Successors successors) {
  const metadata::PartitionImage* partition = deps_.image->find_partition(id);
  if (broker_epoch_ < 0 || partition == nullptr || partition->leader != deps_.self) return false;
  const auto can_take_over = [&](NodeId node) { return is_successor(*partition, node); };
  const bool has_successor = std::ranges::any_of(partition->isr, can_take_over) ||
                             (successors == Successors::eligible && std::ranges::any_of(partition->elr, can_take_over));
  if (!has_successor || !asking_.insert(id).second) return false;
  deps_.logger.warn("Giving up the leadership of {}, because its log is damaged", name);
  tasks_.spawn(give_up_one(id, directory));
  return true;
}

io::Task<void> Handover::give_up_one(TopicPartition id, Uuid directory) {
  std::vector<TopicPartition> ids{id};
  (void)co_await give_up(std::move(ids), directory);
  co_await deps_.reactor.sleep_until(deps_.reactor.now() + watch_pause);
  asking_.erase(id);
}

io::Task<Handover::Outcome> Handover::give_up(std::vector<TopicPartition> ids, Uuid directory) {
  const Outcome outcome = co_await assign(ids, metadata::lost_directory);
  for (const TopicPartition& id : ids) watched_[id] = {directory, deps_.reactor.now() + watch_time};
  if (!std::exchange(is_watching_, true)) tasks_.spawn(watch());
  co_return outcome;
}

io::Task<void> Handover::watch() {
  while (!watched_.empty()) {
    const std::map<Uuid, std::vector<TopicPartition>> due = take_due();
    for (const auto& [directory, ids] : due) {
      const Outcome outcome = co_await assign(ids, directory);
      if (outcome != Outcome::unknown) continue;
      for (const TopicPartition& id : ids) watched_.at(id).is_restored = false;
    }
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + watch_pause);
  }
  is_watching_ = false;
}

// Returns the replicas whose real directory must be reported, by directory, and forgets those that are done.
std::map<Uuid, std::vector<TopicPartition>> Handover::take_due() {
  std::map<Uuid, std::vector<TopicPartition>> due;
  for (auto at = watched_.begin(); at != watched_.end();) {
    auto& [id, watched] = *at;
    const metadata::PartitionImage* partition = deps_.image->find_partition(id);
    const bool is_done = watched.is_restored && deps_.reactor.now() >= watched.until;
    const HostedPartition* hosted = deps_.partitions.find(id);
    // A replica that may have lost records must stay in the lost directory.
    if (partition == nullptr || is_done || (hosted != nullptr && hosted->is_suspect())) {
      at = watched_.erase(at);
      continue;
    }
    const bool is_lost = !watched.is_restored || is_reported_lost(*partition, deps_.self);
    const bool is_due = is_lost || (watched.may_be_leaderless && partition->leader == no_node);
    if (is_due && due[watched.directory].size() < partitions_max) {
      due[watched.directory].push_back(id);
      watched.is_restored = true;
      watched.may_be_leaderless = is_lost;
    }
    ++at;
  }
  return due;
}

io::Task<Handover::Outcome> Handover::assign(std::vector<TopicPartition> ids, Uuid directory) {
  messages::AssignReplicasToDirsRequest request;
  request.broker_id = deps_.self;
  request.broker_epoch = broker_epoch_;
  auto& assigned = request.directories.emplace_back();
  assigned.id = directory;
  for (const TopicPartition& id : ids) {
    if (assigned.topics.empty() || assigned.topics.back().topic_id != id.topic_id)
      assigned.topics.emplace_back().topic_id = id.topic_id;
    assigned.topics.back().partitions.push_back({id.index});
  }
  ControllerCaller caller;
  caller.deadline = deps_.reactor.now() + controller_timeout;
  const auto response =
      co_await deps_.controller.ask<messages::AssignReplicasToDirsResponse>(request, std::move(caller));
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  if (error == api::ErrorCode::unsupported_version) co_return Outcome::unsupported;
  co_return error == api::ErrorCode::none ? Outcome::accepted : Outcome::unknown;
}

}  // namespace highwater::engine
