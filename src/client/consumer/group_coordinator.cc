#include "client/consumer/group_coordinator.h"

#include <algorithm>
#include <array>

#include "client/cluster/topic_id_check.h"
#include "common/foundation/base/planted.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_commit_response.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"

namespace highwater::client {

namespace {

using api::ErrorCode;

// Later versions name topics by their ids.
constexpr std::int16_t commit_by_name_highest = 9;
constexpr std::int16_t fetch_by_name_highest = 9;
constexpr std::int16_t by_id_lowest = 10;

// The coordinator decided about these before it wrote anything.
constexpr std::array commit_refused = {
    ErrorCode::unknown_member_id,
    ErrorCode::illegal_generation,
    ErrorCode::stale_member_epoch,
    ErrorCode::fenced_member_epoch,
    ErrorCode::fenced_instance_id,
    ErrorCode::rebalance_in_progress,
    ErrorCode::group_id_not_found,
    ErrorCode::invalid_group_id,
    ErrorCode::coordinator_load_in_progress,
    ErrorCode::unknown_topic_or_partition,
    ErrorCode::unknown_topic_id,
    ErrorCode::offset_metadata_too_large,
    ErrorCode::invalid_commit_offset_size,
    ErrorCode::topic_authorization_failed,
    ErrorCode::group_authorization_failed,
};

template <class Topic>
std::string name_of(const Topic& topic, const std::map<Uuid, std::string>& names) {
  if constexpr (requires { topic.topic_id; })
    if (const auto found = names.find(topic.topic_id); found != names.end()) return found->second;
  return topic.name.str();
}

template <class Topic>
void name_partitions(std::optional<std::vector<Topic>>& topics, const std::optional<GroupPartitions>& partitions) {
  if (!partitions) return topics.reset();
  for (const auto& [topic, index] : *partitions) {
    if (topics->empty() || topics->back().name != topic) topics->emplace_back().name = topic;
    topics->back().partition_indexes.push_back(index);
  }
}

// `group` is a response of the single-group form, or one group of the batched form.
template <class Group>
ClientResult<CommittedOffsets> read_committed_offsets(const Group& group, Coordinator& coordinator,
                                                      const std::map<Uuid, std::string>& names) {
  const ErrorCode group_code = api::error_from_wire(group.error_code);
  coordinator.heard(group_code);
  if (group_code != ErrorCode::none) return std::unexpected(ClientError::of(group_code));
  CommittedOffsets offsets;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      ClientResult<CommittedOffset>& result = offsets[{name_of(topic, names), partition.partition_index}];
      const ErrorCode code = api::error_from_wire(partition.error_code);
      coordinator.heard(code);
      if (code != ErrorCode::none && !HW_PLANTED("pending_offset_taken_for_none")) {
        result = std::unexpected(ClientError::of(code));
      } else {
        result = CommittedOffset{.offset = std::max(partition.committed_offset, no_offset),
                                 .metadata = partition.metadata ? partition.metadata->str() : std::string(),
                                 .leader_epoch = partition.committed_leader_epoch};
      }
    }
  }
  return offsets;
}

}  // namespace

Certainty certainty_of_commit(ErrorCode code) {
  if (code == ErrorCode::none) return Certainty::written;
  return std::ranges::count(commit_refused, code) > 0 ? Certainty::not_written : Certainty::unknown;
}

io::Task<ClientResult<std::map<GroupPartition, ErrorCode>>> GroupCoordinator::commit(MemberIdentity who,
                                                                                     OffsetsToCommit offsets) {
  std::map<Uuid, std::string> names;
  for (const auto& [partition, offset] : offsets) names.try_emplace(offset.topic_id, partition.topic);
  bool by_id = names.erase(Uuid()) == 0 && !names.empty();
  if (by_id) {
    const auto channel = co_await connected();
    if (!channel) co_return std::unexpected(channel.error());
    const auto version = (*channel)->version_of(api::ApiKey::offset_commit, 0, by_id_lowest);
    by_id = version && api::offset_commit_uses_topic_ids(*version);
  }
  std::map<GroupPartition, ErrorCode> codes;
  if (!by_id && !names.empty()) {
    names.clear();
    const link::CallOptions check_options;
    auto request = topic_id_request(offsets);
    auto topics = co_await ask<messages::MetadataResponse>(std::move(request), check_options);
    if (!topics) co_return std::unexpected(topics.error());
    codes = outdated_offsets(offsets, topics->value);
    for (const auto& [partition, code] : codes) offsets.erase(partition);
    if (offsets.empty()) co_return codes;
  }
  messages::OffsetCommitRequest request;
  request.group_id = group();
  request.generation_id_or_member_epoch = who.generation;
  request.member_id = who.member_id;
  if (who.instance_id.has_value()) request.group_instance_id = wire::Text(*who.instance_id);
  for (const auto& [partition, offset] : offsets) {
    const Uuid id = by_id ? offset.topic_id : Uuid();
    if (request.topics.empty() || request.topics.back().name != partition.topic || request.topics.back().topic_id != id)
      request.topics.push_back({.name = wire::Text(partition.topic), .topic_id = id, .partitions = {}});
    request.topics.back().partitions.push_back({.partition_index = partition.index,
                                                .committed_offset = offset.offset,
                                                .committed_leader_epoch = offset.leader_epoch,
                                                .committed_metadata = wire::Text(offset.metadata)});
  }
  const link::CallOptions options{.highest_version = by_id ? by_id_lowest : commit_by_name_highest};
  auto response = co_await ask<messages::OffsetCommitResponse>(std::move(request), options);
  if (!response.has_value()) co_return std::unexpected(response.error());
  for (const auto& topic : response->value.topics) {
    for (const auto& partition : topic.partitions) {
      const ErrorCode code = api::error_from_wire(partition.error_code);
      heard(code);
      codes[{name_of(topic, names), partition.partition_index}] = code;
    }
  }
  for (const auto& [partition, offset] : offsets)
    if (!codes.contains(partition)) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  co_return ClientResult<std::map<GroupPartition, ErrorCode>>(std::move(codes));
}

io::Task<ClientResult<CommittedOffsets>> GroupCoordinator::committed(MemberIdentity who,
                                                                     std::optional<GroupPartitions> partitions,
                                                                     Stability stability) {
  return fetch(std::move(who), std::move(partitions), stability, {});
}

io::Task<ClientResult<CommittedOffsets>> GroupCoordinator::committed_by_id(GroupPartitions partitions, TopicIds ids) {
  if (std::ranges::any_of(ids, [](const auto& each) { return each.second.is_zero(); })) ids.clear();
  return fetch({}, std::move(partitions), Stability::required, std::move(ids));
}

io::Task<ClientResult<CommittedOffsets>> GroupCoordinator::fetch(MemberIdentity who,
                                                                 std::optional<GroupPartitions> partitions,
                                                                 Stability stability, TopicIds ids) {
  const auto channel = co_await connected();
  if (!channel) co_return std::unexpected(channel.error());
  const auto version =
      (*channel)->version_of(api::ApiKey::offset_fetch, 0, ids.empty() ? fetch_by_name_highest : by_id_lowest);
  if (!version) co_return std::unexpected(ClientError::of(link::LinkError::unsupported));
  const bool is_batched = api::offset_fetch_names_groups(*version);
  std::map<Uuid, std::string> names;
  messages::OffsetFetchRequest request;
  request.require_stable = stability == Stability::required;
  if (is_batched) {
    auto& entry = request.groups.emplace_back();
    entry.group_id = group();
    if (!who.member_id.empty()) entry.member_id = wire::Text(who.member_id);
    entry.member_epoch = who.generation;
    name_partitions(entry.topics, partitions);
    if (entry.topics && api::offset_fetch_uses_topic_ids(*version)) {
      for (auto& topic : *entry.topics) {
        topic.topic_id = ids.at(topic.name.str());
        names[topic.topic_id] = topic.name.str();
      }
    }
  } else {
    request.group_id = group();
    name_partitions(request.topics, partitions);
  }
  const link::CallOptions options{.highest_version = *version};
  auto response = co_await ask<messages::OffsetFetchResponse>(std::move(request), options);
  if (!response) co_return std::unexpected(response.error());
  const auto malformed = std::unexpected(ClientError::of(link::LinkError::malformed));
  if (is_batched && response->value.groups.size() != 1) co_return malformed;
  ClientResult<CommittedOffsets> offsets = is_batched ? read_committed_offsets(response->value.groups[0], *this, names)
                                                      : read_committed_offsets(response->value, *this, names);
  if (offsets && partitions)
    for (const GroupPartition& partition : *partitions)
      if (!offsets->contains(partition)) co_return malformed;
  co_return offsets;
}

}  // namespace highwater::client
