#include "broker/machines/auto_balance/batch_records.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"
#include "common/protocol/messages/list_partition_reassignments_request.h"
#include "common/protocol/messages/list_partition_reassignments_response.h"

namespace highwater::balance {

namespace {

using metadata::ResourceType;

ThrottleConfigs configs_of(const metadata::MetadataImage& image, const std::vector<Move>& moves) {
  ThrottleConfigs configs{image.configs(ResourceType::broker, ""), {}};
  const auto add = [&](const std::string& topic) {
    configs.topics.try_emplace(topic, image.configs(ResourceType::topic, topic));
  };
  for (const PartitionName& partition : marked_partitions(configs.cluster)) add(partition.topic);
  for (const Move& move : moves) add(move.partition.topic);
  return configs;
}

std::unexpected<Failure> refusal_of(std::string_view what, const auto& result) {
  return failure(fmt::format(
      "the controller rejected {}: {}", what,
      result.error_message ? result.error_message->view() : api::error_name(api::error_from_wire(result.error_code))));
}

// Goes on after a refusal, and returns the last.
Result<void> add_config_records(const controller::Controller& controller, const ConfigEdits& edits,
                                metadata::Records& records) {
  Result<void> outcome;
  for (const auto& request : config_requests(edits)) {
    auto decision = controller.alter_configs(request);
    for (const auto& result : decision.answer.responses)
      if (result.error_code != 0) outcome = refusal_of("the throttle", result);
    std::ranges::move(decision.records, std::back_inserter(records));
  }
  return outcome;
}

// A cancellation also depends on who is in sync. A replica that has gone offline must stay, one that is back may.
bool is_unchanged(const metadata::MetadataImage& now, const metadata::MetadataImage& then, const PartitionName& name) {
  const TopicPartition id{then.find_topic(name.topic)->id, name.index};
  const metadata::PartitionImage* partition = now.find_partition(id);
  const metadata::PartitionImage& planned = *then.find_partition(id);
  return partition != nullptr && partition->replicas == planned.replicas && partition->adding == planned.adding &&
         partition->directories == planned.directories && (planned.adding.empty() || partition->isr == planned.isr);
}

}  // namespace

std::vector<PartitionName> reassigning_partitions(const controller::Controller& controller) {
  messages::ListPartitionReassignmentsRequest request;
  request.topics.reset();
  const auto decision = controller.list_reassignments(request);
  std::vector<PartitionName> names;
  for (const auto& topic : decision.answer.topics)
    for (const auto& partition : topic.partitions) names.push_back({topic.name.str(), partition.partition_index});
  return names;
}

Result<metadata::Records> batch_records(controller::Controller& controller, const metadata::MetadataImage& planned_on,
                                        const Batch& batch) {
  const metadata::MetadataImage& image = controller.image();
  const ThrottleConfigs configs = configs_of(image, batch.moves);
  if (!batch.moves.empty() && (!reassigning_partitions(controller).empty() || !marks_in(configs.cluster).empty()))
    return failure("a manual reassignment has started");
  messages::AlterPartitionReassignmentsRequest request;
  const auto add = [&](const PartitionName& name, std::optional<Replicas> target) {
    request.topics.push_back({wire::Text(name.topic), {{name.index, std::move(target)}}});
    return is_unchanged(image, planned_on, name);
  };
  bool is_current = true;
  for (const Move& move : batch.moves) is_current = add(move.partition, move.to) && is_current;
  for (const PartitionName& name : batch.cancellations) is_current = add(name, std::nullopt) && is_current;
  if (!is_current) return failure("partitions have changed since they were planned");

  metadata::Records records;
  const ConfigEdits edits = throttle_edits(configs, batch.moves, batch.throttle, Owner::automatic);
  if (auto added = add_config_records(controller, edits, records); !added) return std::unexpected(added.error());
  auto reassigned = controller.alter_reassignments(request);
  for (const auto& topic : reassigned.answer.responses)
    if (topic.partitions[0].error_code != 0) return refusal_of(topic.name.view(), topic.partitions[0]);
  std::ranges::move(reassigned.records, std::back_inserter(records));

  messages::ElectLeadersRequest election;
  election.topic_partitions.emplace();
  for (const PartitionName& name : batch.elections)
    election.topic_partitions->push_back({wire::Text(name.topic), {name.index}});
  auto elected = controller.elect_leaders(election);
  std::ranges::move(elected.records, std::back_inserter(records));
  return records;
}

metadata::Records release_records(const controller::Controller& controller) {
  metadata::Records records;
  // A topic whose configuration is refused keeps its list, which has no effect without a rate.
  [[maybe_unused]] const auto added =
      add_config_records(controller, release_edits(configs_of(controller.image(), {})), records);
  // The marks go last.
  const auto is_mark = [](const metadata::MetadataRecord& record) {
    return std::get<messages::ConfigRecord>(record.value).name.view().starts_with(mark_prefix);
  };
  std::ranges::partition(records, [&](const metadata::MetadataRecord& record) { return !is_mark(record); });
  return records;
}

}  // namespace highwater::balance
