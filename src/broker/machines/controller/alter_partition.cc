// AlterPartition: the leader of a partition proposes its next ISR, with the epochs on which the proposal stands.
// Whoever may have lost what the leader counts on stays out: a broker that is fenced, leaves, or has started anew since
// it was in sync. Kafka: ReplicationControlManager.alterPartition (KIP-497, KIP-704, KIP-841, KIP-903).
#include <algorithm>
#include <utility>

#include "broker/machines/controller/controller.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"
#include "common/machines/configs/restore_keys.h"
#include "common/machines/metadata/partition_merge.h"
#include "common/machines/metadata/snapshot.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"

namespace highwater::controller {

namespace {

using api::ErrorCode;
using metadata::LeaderRecovery;
using metadata::PartitionImage;
using Request = messages::AlterPartitionRequest;
using Response = messages::AlterPartitionResponse;
using Proposal = messages::alter_partition_request_parts::PartitionData;
using Proposed = messages::alter_partition_request_parts::BrokerState;

constexpr BrokerEpoch any_epoch = -1;

// Until version 2 a leader did not say which life of a follower it means.
std::vector<Proposed> isr_of(const Proposal& proposal) {
  if (proposal.new_isr.empty()) return proposal.new_isr_with_epochs;
  std::vector<Proposed> isr;
  for (const NodeId node : proposal.new_isr) isr.push_back({node, any_epoch});
  return isr;
}

// An epoch beyond ours: a newer controller than this one must have given it out.
ErrorCode check_epochs(NodeId caller, const PartitionImage& partition, const Proposal& proposal) {
  if (proposal.leader_epoch > partition.leader_epoch) return ErrorCode::not_controller;
  if (proposal.partition_epoch > partition.partition_epoch) return ErrorCode::not_controller;
  if (proposal.leader_epoch < partition.leader_epoch) return ErrorCode::fenced_leader_epoch;
  if (caller != partition.leader) return ErrorCode::invalid_request;
  if (proposal.partition_epoch < partition.partition_epoch) return ErrorCode::invalid_update_version;
  return ErrorCode::none;
}

// Replicas of this partition, each once, the leader among them.
bool is_possible(const PartitionImage& partition, const std::vector<NodeId>& isr) {
  auto sorted = isr;
  std::ranges::sort(sorted);
  if (std::ranges::adjacent_find(sorted) != sorted.end()) return false;
  if (!std::ranges::binary_search(sorted, partition.leader)) return false;
  return std::ranges::all_of(
      isr, [&](NodeId node) { return std::ranges::find(partition.replicas, node) != partition.replicas.end(); });
}

// A leader that was elected uncleanly recovers alone, and once.
bool recovery_fits(const PartitionImage& partition, const Proposal& proposal, std::size_t isr_size) {
  switch (static_cast<LeaderRecovery>(proposal.leader_recovery_state)) {
    case LeaderRecovery::recovered:
      return true;
    case LeaderRecovery::recovering:
      return isr_size == 1 && partition.leader_recovery == LeaderRecovery::recovering;
  }
  return false;
}

bool is_eligible(const metadata::MetadataImage& image, const Proposed& replica) {
  const metadata::BrokerImage* broker = image.find_broker(replica.broker_id);
  return broker != nullptr && broker->active() &&
         (replica.broker_epoch == any_epoch || replica.broker_epoch == broker->epoch ||
          HW_PLANTED("former_life_joins"));
}

// Kafka accepts such a replica, and the leader then waits for it. A replica that is reported as LOST becomes usable by
// joining.
bool joins_from_offline_directory(const metadata::BrokerImage& broker, NodeId node, const PartitionImage& partition) {
  if (std::ranges::find(partition.isr, node) != partition.isr.end()) return false;
  const auto place = static_cast<std::size_t>(std::ranges::find(partition.replicas, node) - partition.replicas.begin());
  if (place >= partition.directories.size()) return false;
  const Uuid& directory = partition.directories[place];
  return directory != metadata::lost_directory && !is_online(directory, broker.directories);
}

void describe(const PartitionImage& partition, Response::PartitionData& result) {
  result.leader_id = partition.leader;
  result.leader_epoch = partition.leader_epoch;
  result.isr = partition.isr;
  result.leader_recovery_state = static_cast<std::int8_t>(partition.leader_recovery);
  result.partition_epoch = partition.partition_epoch;
}

}  // namespace

ErrorCode Controller::propose_isr(const Leadership& leadership, const Proposal& proposal, PartitionImage& partition,
                                  metadata::Records& records) const {
  if (const ErrorCode error = check_epochs(leadership.leader, partition, proposal); error != ErrorCode::none) {
    return error;
  }
  // Restored metadata may be older than the leader epochs in remote storage, and the epochs of a log must rise.
  if (proposal.raised_leader_epoch != no_epoch) {
    if (proposal.raised_leader_epoch <= partition.leader_epoch ||
        proposal.raised_leader_epoch > configs::restored_epoch_max)
      return ErrorCode::invalid_request;
    partition.leader_epoch = proposal.raised_leader_epoch;
    ++partition.partition_epoch;
    records.push_back(metadata::partition_record(leadership.topic.id, proposal.partition_index, partition,
                                                 image_->metadata_version()));
    return ErrorCode::none;
  }
  const std::vector<Proposed> proposed = isr_of(proposal);
  PartitionShift shift;
  for (const Proposed& replica : proposed) shift.target_isr.push_back(replica.broker_id);
  if (!is_possible(partition, shift.target_isr)) return ErrorCode::invalid_request;
  if (!recovery_fits(partition, proposal, proposed.size())) return ErrorCode::invalid_request;
  const auto eligible = [&](const Proposed& replica) {
    return is_eligible(*image_, replica) &&
           !joins_from_offline_directory(*image_->find_broker(replica.broker_id), replica.broker_id, partition);
  };
  if (!std::ranges::all_of(proposed, eligible)) return ErrorCode::ineligible_replica;
  shift.recovery = static_cast<LeaderRecovery>(proposal.leader_recovery_state);

  auto change = change_partition({leadership.topic.id, proposal.partition_index}, partition,
                                 rules_for(leadership.topic, proposal.partition_index, partition),
                                 Electorate{*image_, no_node, no_node}, shift);
  if (!change.has_value()) return ErrorCode::none;
  HW_CHECK(metadata::merge(std::get<messages::PartitionChangeRecord>(change->value), partition).has_value());
  records.push_back(std::move(*change));
  // The proposal completed a reassignment that takes the leader itself away: it stands, and the caller learns who leads
  // from its next image.
  return partition.leader == leadership.leader ? ErrorCode::none : ErrorCode::new_leader_elected;
}

Decision<Response> Controller::alter_partition(const Request& request) const {
  Decision<Response> decision;
  decision.atomicity = Atomicity::divisible;
  decision.answer.error_code = check_epoch(request.broker_id, request.broker_epoch);
  if (decision.answer.error_code != 0) return decision;
  std::map<TopicPartition, PartitionImage> changed;  // a partition that is named twice is decided twice
  for (const auto& wanted : request.topics) {
    const metadata::TopicImage* topic = image_->find_topic(wanted.topic_id);
    auto& answered = decision.answer.topics.emplace_back();
    answered.topic_id = wanted.topic_id;
    for (const Proposal& proposal : wanted.partitions) {
      auto& result = answered.partitions.emplace_back();
      result.partition_index = proposal.partition_index;
      ErrorCode error = ErrorCode::unknown_topic_id;
      if (topic != nullptr) {
        const PartitionImage* present = topic->find_partition(proposal.partition_index);
        error = ErrorCode::unknown_topic_or_partition;
        if (present != nullptr) {
          PartitionImage& partition =
              changed.try_emplace({topic->id, proposal.partition_index}, *present).first->second;
          error = propose_isr({request.broker_id, *topic}, proposal, partition, decision.records);
          if (error == ErrorCode::none) describe(partition, result);
        }
      }
      result.error_code = api::wire_code(error);
    }
  }
  return decision;
}

}  // namespace highwater::controller
