#include "client/consumer/group_coordinator.h"

#include <algorithm>
#include <array>

#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"

namespace highwater::client {

namespace {

using api::ErrorCode;

// Later versions name topics by their ids.
constexpr std::int16_t commit_by_name_highest = 9;
constexpr std::int16_t fetch_by_name_highest = 9;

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

template <class Codes>
bool has(const Codes& codes, ErrorCode code) {
  return std::ranges::find(codes, code) != codes.end();
}

}  // namespace

Certainty certainty_of_commit(ErrorCode code) {
  if (code == ErrorCode::none) return Certainty::written;
  return has(commit_refused, code) ? Certainty::not_written : Certainty::unknown;
}

io::Task<ClientResult<std::map<GroupPartition, ErrorCode>>> GroupCoordinator::commit(
    MemberIdentity who, std::map<GroupPartition, OffsetToCommit> offsets) {
  messages::OffsetCommitRequest request;
  request.group_id = group();
  request.generation_id_or_member_epoch = who.generation;
  request.member_id = who.member_id;
  if (who.instance_id.has_value()) request.group_instance_id = wire::Text(*who.instance_id);
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name != partition.topic) {
      request.topics.push_back({.name = wire::Text(partition.topic), .topic_id = {}, .partitions = {}});
    }
    request.topics.back().partitions.push_back({.partition_index = partition.index,
                                                .committed_offset = offset.offset,
                                                .committed_metadata = wire::Text(offset.metadata)});
  }
  const link::CallOptions options{.highest_version = commit_by_name_highest};
  auto answer = co_await ask<messages::OffsetCommitResponse>(std::move(request), options);
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  std::map<GroupPartition, ErrorCode> codes;
  for (const auto& topic : answer->value.topics) {
    for (const auto& partition : topic.partitions) {
      const ErrorCode code = api::error_from_wire(partition.error_code);
      heard(code);
      codes[{topic.name.str(), partition.partition_index}] = code;
    }
  }
  if (codes.size() != offsets.size()) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  co_return ClientResult<std::map<GroupPartition, ErrorCode>>(std::move(codes));
}

io::Task<ClientResult<std::map<GroupPartition, CommittedOffset>>> GroupCoordinator::committed(
    MemberIdentity who, GroupPartitions partitions) {
  messages::OffsetFetchRequest request;
  messages::OffsetFetchRequest::OffsetFetchRequestGroup group;
  group.group_id = this->group();
  if (!who.member_id.empty()) group.member_id = wire::Text(who.member_id);
  group.member_epoch = who.generation;
  for (const auto& [topic, index] : partitions) {
    if (group.topics->empty() || group.topics->back().name != topic) {
      group.topics->push_back({.name = wire::Text(topic), .topic_id = {}, .partition_indexes = {}});
    }
    group.topics->back().partition_indexes.push_back(index);
  }
  request.groups.push_back(std::move(group));
  request.require_stable = true;
  const link::CallOptions options{.highest_version = fetch_by_name_highest};
  auto answer = co_await ask<messages::OffsetFetchResponse>(std::move(request), options);
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  if (answer->value.groups.size() != 1) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  const auto& told = answer->value.groups[0];
  const ErrorCode failed = api::error_from_wire(told.error_code);
  heard(failed);
  if (failed != ErrorCode::none) co_return std::unexpected(ClientError::of(failed));
  std::map<GroupPartition, CommittedOffset> offsets;
  for (const auto& topic : told.topics) {
    for (const auto& partition : topic.partitions) {
      offsets[{topic.name.str(), partition.partition_index}] = {
          .offset = partition.committed_offset,
          .metadata = partition.metadata.has_value() ? partition.metadata->str() : std::string(),
          .code = api::error_from_wire(partition.error_code)};
    }
  }
  if (offsets.size() != partitions.size()) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  co_return ClientResult<std::map<GroupPartition, CommittedOffset>>(std::move(offsets));
}

}  // namespace highwater::client
