// InitProducerId: an id for an idempotent producer, or the next epoch for a transactional one.
// v3 the producer names the id it had (KIP-360) · v4 PRODUCER_FENCED · v6, unstable: two-phase commit (KIP-939)
#include <utility>

#include "broker/engine/coordination/txn_door.h"
#include "broker/engine/quorum/membership/producer_ids.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/txn_handlers.h"
#include "broker/server/network/authorizer.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/init_producer_id_request.h"
#include "common/protocol/messages/init_producer_id_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::InitProducerIdRequest;
using messages::InitProducerIdResponse;

bool may_use_two_phases(const InitProducerIdRequest& request, const RequestContext& context) {
  const configs::ConfigReader config(configs::Scope::broker, context.doors.settings->text);
  return config.boolean("transaction.two.phase.commit.enable") &&
         context.allows(Operation::two_phase_commit, Resource::transactional_id, request.transactional_id->view());
}

ErrorCode transactional_refusal(const InitProducerIdRequest& request, const RequestContext& context) {
  if (request.transactional_id->empty()) return ErrorCode::invalid_request;
  if (request.enable2_pc && !may_use_two_phases(request, context))
    return ErrorCode::transactional_id_authorization_failed;
  if (request.keep_prepared_txn) return ErrorCode::unsupported_version;
  if (request.enable2_pc) return ErrorCode::none;
  const std::int32_t timeout_max_ms = context.doors.settings->transaction_max_timeout_ms;
  if (request.transaction_timeout_ms <= 0 || request.transaction_timeout_ms > timeout_max_ms) {
    return ErrorCode::invalid_transaction_timeout;
  }
  return ErrorCode::none;
}

// KIP-679: WRITE on any topic is enough.
bool may_write_idempotently(const RequestContext& context) {
  Authorizer* const authorizer = context.doors.authorizer;
  return authorizer == nullptr || authorizer->allows_any(context.peer, Operation::write, Resource::topic) ||
         context.allows(Operation::idempotent_write, Resource::cluster, cluster_resource);
}

ErrorCode refusal(const InitProducerIdRequest& request, const RequestContext& context) {
  const bool transactional = request.transactional_id.has_value();
  if (transactional &&
      !context.allows(Operation::write, Resource::transactional_id, request.transactional_id->view())) {
    return ErrorCode::transactional_id_authorization_failed;
  }
  if (!transactional && !may_write_idempotently(context)) {
    return ErrorCode::cluster_authorization_failed;
  }
  const bool names_id = request.producer_id != no_producer_id;
  const bool names_epoch = request.producer_epoch != -1;
  if (names_id != names_epoch) return ErrorCode::invalid_request;
  return transactional ? transactional_refusal(request, context) : ErrorCode::none;
}

io::Task<engine::Coordinated<txn::Producer>> producer_for(const InitProducerIdRequest& request,
                                                          RequestContext& context) {
  if (!request.transactional_id) {
    // Without a transactional id there is nothing to bump: a new id, whatever the producer had before.
    const Result<ProducerId, ErrorCode> id = co_await context.doors.producer_ids->next();
    if (!id.has_value()) co_return std::unexpected(id.error());
    co_return txn::Producer{*id, 0};
  }
  // The largest timeout marks a two-phase transaction, which never times out.
  const std::int32_t timeout_ms = request.enable2_pc ? INT32_MAX : request.transaction_timeout_ms;
  txn::InitProducer wish{.timeout_ms = timeout_ms, .expected = std::nullopt};
  if (request.producer_id != no_producer_id) wish.expected = txn::Producer{request.producer_id, request.producer_epoch};
  auto asked = context.doors.transactions->ask(request.transactional_id->view(), wish);
  const engine::Coordinated<txn::Answer> answer = co_await std::move(asked);
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  if (answer->error != ErrorCode::none) co_return std::unexpected(answer->error);
  co_return answer->producer;
}

}  // namespace

io::Task<InitProducerIdResponse> init_producer_id(const InitProducerIdRequest& request, RequestContext& context) {
  InitProducerIdResponse response;
  response.producer_id = no_producer_id;
  response.producer_epoch = -1;
  ErrorCode error = refusal(request, context);
  if (error == ErrorCode::none) {
    const engine::Coordinated<txn::Producer> producer = co_await producer_for(request, context);
    if (producer.has_value()) {
      response.producer_id = producer->id;
      response.producer_epoch = producer->epoch;
    } else {
      error = producer.error();
      if (!api::init_producer_id_knows_fenced(context.version())) error = without_fence(error);
    }
  }
  response.error_code = api::wire_code(error);
  co_return response;
}

}  // namespace highwater::server
