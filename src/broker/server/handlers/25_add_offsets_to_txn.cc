// AddOffsetsToTxn: a transaction is going to commit offsets of a group, which are kept in a partition like any other.
// v2 PRODUCER_FENCED (KIP-360) · v3 flexible
#include <utility>

#include "broker/engine/coordination/state_partition.h"
#include "broker/engine/coordination/txn_door.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/add_offsets_to_txn_request.h"
#include "common/protocol/messages/add_offsets_to_txn_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;

ErrorCode refusal_of(const messages::AddOffsetsToTxnRequest& request, const RequestContext& context) {
  const std::string_view id = request.transactional_id.view();
  if (!context.allows(Operation::write, Resource::transactional_id, id))
    return ErrorCode::transactional_id_authorization_failed;
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    return ErrorCode::group_authorization_failed;
  return id.empty() ? ErrorCode::invalid_request : ErrorCode::none;
}

// Clients add the offsets of a group before they ask for its coordinator, which is what makes the topic.
std::int32_t partitions_of_offsets(const RequestContext& context) {
  const metadata::TopicImage* const offsets = context.image->find_topic(api::group_offsets_topic);
  return offsets == nullptr || offsets->partitions.empty()
             ? context.doors.settings->state_topics.group_offsets.num_partitions
             : static_cast<std::int32_t>(offsets->partitions.size());
}

}  // namespace

io::Task<messages::AddOffsetsToTxnResponse> add_offsets_to_txn(const messages::AddOffsetsToTxnRequest& request,
                                                               RequestContext& context) {
  messages::AddOffsetsToTxnResponse response;
  ErrorCode error = refusal_of(request, context);
  if (error == ErrorCode::none) {
    txn::AddPartitions added;
    added.producer = {request.producer_id, request.producer_epoch};
    added.connection = context.peer.since;
    added.partitions[std::string(api::group_offsets_topic)] = {
        engine::state_partition_of(request.group_id.view(), partitions_of_offsets(context))};
    auto asked = context.doors.transactions->ask(request.transactional_id.view(), std::move(added));
    const engine::Coordinated<txn::Answer> answer = co_await std::move(asked);
    error = answer.has_value() ? answer->error : answer.error();
    if (!api::txn_request_knows_fenced(context.version())) error = without_fence(error);
  }
  response.error_code = api::wire_code(error);
  co_return response;
}

}  // namespace highwater::server
