// EndTxn: commits or aborts a transaction.
// v2 PRODUCER_FENCED (KIP-360) · v3 flexible · v5 the answer tells the next epoch (KIP-890)
#include "broker/engine/coordination/txn_door.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/end_txn_request.h"
#include "common/protocol/messages/end_txn_response.h"

namespace highwater::server {

using api::ErrorCode;

io::Task<messages::EndTxnResponse> end_txn(const messages::EndTxnRequest& request, RequestContext& context) {
  messages::EndTxnResponse response;
  const std::string_view id = request.transactional_id.view();
  ErrorCode error = id.empty() ? ErrorCode::invalid_request : ErrorCode::none;
  if (!context.allows(Operation::write, Resource::transactional_id, id))
    error = ErrorCode::transactional_id_authorization_failed;
  if (error == ErrorCode::none) {
    txn::EndTransaction end;
    end.producer = {request.producer_id, request.producer_epoch};
    end.end = request.committed ? coordination::TransactionEnd::committed : coordination::TransactionEnd::aborted;
    end.client_version = api::end_txn_raises_epoch(context.version()) ? 2 : 0;
    end.connection = context.peer.since;
    // KafkaJS never repeats an EndTxn. It has the old versions only, and does not name its software.
    end.client_retries = api::txn_request_knows_fenced(context.version()) || !context.peer.software_name.empty();
    auto asked = context.doors.transactions->ask(id, end);
    const engine::Coordinated<txn::Answer> answer = co_await std::move(asked);
    error = answer.has_value() ? answer->error : answer.error();
    if (error == ErrorCode::network_exception) context.answer = AnswerKind::hang_up;
    if (answer.has_value() && error == ErrorCode::none) {
      response.producer_id = answer->producer.id;
      response.producer_epoch = answer->producer.epoch;
    }
  }
  if (!api::txn_request_knows_fenced(context.version())) error = without_fence(error);
  response.error_code = api::wire_code(error);
  co_return response;
}

}  // namespace highwater::server
