// DescribeTransactions (KIP-664): the state of transactional ids that this broker coordinates.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/coordination/txn_door.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/protocol/messages/describe_transactions_request.h"
#include "common/protocol/messages/describe_transactions_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::DescribeTransactionsResponse;
using Described = DescribeTransactionsResponse::TransactionState;
using Found = std::optional<txn::Transaction>;

ErrorCode refusal_of(std::string_view id, const RequestContext& context) {
  if (!context.allows(Operation::describe, Resource::transactional_id, id))
    return ErrorCode::transactional_id_authorization_failed;
  return id.empty() ? ErrorCode::invalid_request : ErrorCode::none;
}

void fill_answer(Described& described, const txn::Transaction& transaction, const RequestContext& context) {
  described.producer_id = transaction.producer.id;
  described.producer_epoch = transaction.producer.epoch;
  described.transaction_state = wire::Text(std::string(txn::state_name(transaction.state)));
  described.transaction_timeout_ms = transaction.timeout_ms;
  described.transaction_start_time_ms = transaction.started_ms;
  for (const auto& [topic, indexes] : transaction.partitions)
    if (context.allows(Operation::describe, Resource::topic, topic))
      described.topics.push_back({wire::Text(topic), {indexes.begin(), indexes.end()}});
}

}  // namespace

io::Task<DescribeTransactionsResponse> describe_transactions(const messages::DescribeTransactionsRequest& request,
                                                             RequestContext& context) {
  DescribeTransactionsResponse response;
  std::vector<std::optional<io::Future<engine::Coordinated<Found>>>> asked;
  for (const wire::Text& id : request.transactional_ids) {
    Described& described = response.transaction_states.emplace_back();
    described.transactional_id = id;
    described.error_code = api::wire_code(refusal_of(id.view(), context));
    asked.emplace_back();
    if (described.error_code != 0) continue;
    auto question = [id = id.str()](const txn::TxnMachine& machine) -> Found {
      const txn::Transaction* const found = machine.find(id);
      return found == nullptr ? std::nullopt : Found(*found);
    };
    asked.back() =
        context.doors.transactions->query<Found>(id.view(), context.within_listing_budget(std::move(question)));
  }
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (!asked[i]) continue;
    const engine::Coordinated<Found> found = co_await std::move(*asked[i]);
    Described& described = response.transaction_states[i];
    if (!found.has_value()) {
      described.error_code = api::wire_code(found.error());
    } else if (!found->has_value()) {
      described.error_code = api::wire_code(ErrorCode::transactional_id_not_found);
    } else {
      fill_answer(described, **found, context);
    }
  }
  co_return response;
}

}  // namespace highwater::server
