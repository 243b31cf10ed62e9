// TxnOffsetCommit: how far a group has read, which counts once the transaction is committed.
// v2 leader epochs · v3 flexible, the member of the group (KIP-447) · v4 TRANSACTION_ABORTABLE (KIP-1050) ·
// v5 the transaction gets the group's partition by this request (KIP-890) · v6 topic ids (KIP-1319)
#include <optional>
#include <utility>

#include "broker/engine/coordination/state_home.h"
#include "broker/engine/coordination/txn_writes.h"
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/txn_offset_commit_request.h"
#include "common/protocol/messages/txn_offset_commit_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::TxnOffsetCommitRequest;
using messages::TxnOffsetCommitResponse;

void set_error(const TxnOffsetCommitRequest::TxnOffsetCommitRequestTopic& asked, ErrorCode error,
               TxnOffsetCommitResponse& response) {
  auto& topic = response.topics.emplace_back();
  topic.name = asked.name;
  topic.topic_id = asked.topic_id;
  for (const auto& partition : asked.partitions)
    topic.partitions.push_back({partition.partition_index, api::wire_code(error)});
}

TxnOffsetCommitResponse refused(const TxnOffsetCommitRequest& request, ErrorCode error) {
  TxnOffsetCommitResponse response;
  for (const auto& topic : request.topics) set_error(topic, error, response);
  return response;
}

ErrorCode refusal_of(const TxnOffsetCommitRequest& request, const RequestContext& context) {
  if (!context.allows(Operation::write, Resource::transactional_id, request.transactional_id.view()))
    return ErrorCode::transactional_id_authorization_failed;
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    return ErrorCode::group_authorization_failed;
  return ErrorCode::none;
}

// What goes to the group: topics and partitions that exist, with name and id. All others are answered here.
TxnOffsetCommitRequest sift(const TxnOffsetCommitRequest& request, const RequestContext& context,
                            TxnOffsetCommitResponse& response) {
  TxnOffsetCommitRequest known = request;
  known.topics.clear();
  const bool by_id = api::txn_offset_commit_uses_topic_ids(context.version());
  for (auto asked : request.topics) {
    const metadata::TopicImage* const topic =
        by_id ? context.image->find_topic(asked.topic_id) : context.image->find_topic(asked.name.view());
    if (topic != nullptr) {
      asked.name = wire::Text(topic->name);
      asked.topic_id = topic->id;
    } else if (by_id) {
      set_error(asked, ErrorCode::unknown_topic_id, response);
      continue;
    }
    if (!context.allows(Operation::read, Resource::topic, asked.name.view())) {
      set_error(asked, ErrorCode::topic_authorization_failed, response);
      continue;
    }
    auto there = asked;
    auto gone = asked;
    const auto exists = [topic](const auto& partition) {
      return topic != nullptr && topic->find_partition(partition.partition_index) != nullptr;
    };
    std::erase_if(there.partitions, [&](const auto& partition) { return !exists(partition); });
    std::erase_if(gone.partitions, exists);
    if (!gone.partitions.empty()) set_error(gone, ErrorCode::unknown_topic_or_partition, response);
    if (!there.partitions.empty()) known.topics.push_back(std::move(there));
  }
  return known;
}

engine::ClientSupport support_of(std::int16_t version) {
  if (api::txn_offset_commit_joins_transaction(version)) return engine::ClientSupport::joins;
  return api::txn_offset_commit_knows_abortable(version) ? engine::ClientSupport::new_errors
                                                         : engine::ClientSupport::old_errors;
}

// As GroupCoordinatorService.handleOperationException, and for clients before 2.0, which stop at "loading".
ErrorCode commit_error(ErrorCode error, std::int16_t version) {
  const bool joins = api::txn_offset_commit_joins_transaction(version);
  if (error == ErrorCode::network_exception || (error == ErrorCode::concurrent_transactions && !joins))
    error = ErrorCode::coordinator_load_in_progress;
  error = engine::told_to_clients(error);
  const bool hides_loading =
      error == ErrorCode::coordinator_load_in_progress && !api::txn_offset_commit_knows_loading(version);
  return hides_loading ? ErrorCode::coordinator_not_available : error;
}

io::Task<engine::Coordinated<TxnOffsetCommitResponse>> commit(const TxnOffsetCommitRequest& known,
                                                              RequestContext& context) {
  const std::string_view group = known.group_id.view();
  if (group.empty()) co_return std::unexpected(ErrorCode::invalid_group_id);
  // The group's partition needs a right to be written to, as any other.
  const metadata::TopicImage* const offsets = context.image->find_topic(api::group_offsets_topic);
  if (offsets == nullptr || offsets->partitions.empty())
    co_return std::unexpected(ErrorCode::coordinator_not_available);
  const std::int32_t index = engine::state_partition_of(group, static_cast<std::int32_t>(offsets->partitions.size()));
  engine::TxnWriter who{
      known.transactional_id.str(), {known.producer_id, known.producer_epoch}, support_of(context.version())};
  const TopicPartition partition{offsets->id, index};
  const engine::TxnWrites::Begun begun = co_await context.doors.txn_writes->begin(std::move(who), partition);
  if (begun.error != ErrorCode::none) co_return std::unexpected(begun.error);
  group::Caller caller = group_caller(context);
  if (begun.right.verification == engine::Verification::required) caller.guard = begun.right.guard;
  auto asked = context.doors.groups->ask<TxnOffsetCommitResponse>(group, known, std::move(caller));
  auto answer = co_await std::move(asked);
  co_return answer;
}

}  // namespace

io::Task<TxnOffsetCommitResponse> txn_offset_commit(const TxnOffsetCommitRequest& request, RequestContext& context) {
  if (const ErrorCode error = refusal_of(request, context); error != ErrorCode::none) co_return refused(request, error);
  TxnOffsetCommitResponse response;
  const TxnOffsetCommitRequest known = sift(request, context, response);
  if (known.topics.empty()) co_return response;
  auto answer = co_await commit(known, context);
  TxnOffsetCommitResponse rest =
      answer.has_value() ? std::move(*answer) : refused(known, commit_error(answer.error(), context.version()));
  // A topic that is answered in part here is answered once.
  for (auto& topic : rest.topics) {
    const auto same = std::ranges::find(response.topics, topic.topic_id,
                                        &TxnOffsetCommitResponse::TxnOffsetCommitResponseTopic::topic_id);
    if (same == response.topics.end()) {
      response.topics.push_back(std::move(topic));
    } else {
      same->partitions.insert(same->partitions.end(), topic.partitions.begin(), topic.partitions.end());
    }
  }
  co_return response;
}

}  // namespace highwater::server
