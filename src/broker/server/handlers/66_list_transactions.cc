// ListTransactions (KIP-664): the transactional ids that this broker coordinates.
// v1 those that are open for a time (KIP-994) · v2 those that a pattern matches (KIP-1152)
#include <re2/re2.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/coordination/txn_door.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/io/reactor.h"
#include "common/protocol/messages/list_transactions_request.h"
#include "common/protocol/messages/list_transactions_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::ListTransactionsRequest;
using messages::ListTransactionsResponse;

// Owns what it needs: the machines live on all cores.
struct Filter {
  bool by_state = false;
  std::set<txn::State> states;
  std::set<ProducerId> producers;
  std::int64_t duration_ms = -1;
  std::int64_t now_ms = 0;
  std::shared_ptr<const re2::RE2> pattern;

  bool passes(const std::string& id, const txn::Transaction& transaction) const {
    if (!producers.empty() && !producers.contains(transaction.producer.id)) return false;
    if (by_state && !states.contains(transaction.state)) return false;
    if (duration_ms >= 0 && now_ms - transaction.started_ms <= duration_ms) return false;
    return pattern == nullptr || re2::RE2::FullMatch({id.data(), id.size()}, *pattern);
  }
};

struct Listed {
  std::string id;
  ProducerId producer_id = no_producer_id;
  txn::State state = txn::State::empty;
};

}  // namespace

io::Task<ListTransactionsResponse> list_transactions(const ListTransactionsRequest& request, RequestContext& context) {
  ListTransactionsResponse response;
  Filter filter;
  filter.by_state = !request.state_filters.empty();
  for (const wire::Text& name : request.state_filters) {
    const auto known = txn::find_state(name.view());
    if (!known) response.unknown_state_filters.push_back(name);
    if (known && known->state) filter.states.insert(*known->state);
  }
  filter.producers.insert(request.producer_id_filters.begin(), request.producer_id_filters.end());
  filter.duration_ms = request.duration_filter;
  filter.now_ms = context.doors.reactor->wall_now().ms;
  if (request.transactional_id_pattern && !request.transactional_id_pattern->empty()) {
    filter.pattern =
        std::make_shared<const re2::RE2>(std::string(request.transactional_id_pattern->view()), re2::RE2::Quiet);
    if (!filter.pattern->ok()) {
      response = {};
      response.error_code = api::wire_code(ErrorCode::invalid_regular_expression);
      co_return response;
    }
  }
  std::function<std::vector<Listed>(const txn::TxnMachine&)> question = [filter](const txn::TxnMachine& machine) {
    std::vector<Listed> listed;
    machine.each([&](const std::string& id, const txn::Transaction& transaction) {
      if (filter.passes(id, transaction)) listed.push_back({id, transaction.producer.id, transaction.state});
    });
    return listed;
  };
  question = context.within_listing_budget(std::move(question));
  auto answers = co_await context.doors.transactions->query_all<std::vector<Listed>>(std::move(question));
  for (const auto& listed : answers) {
    // Also when a write has timed out: the list would be incomplete, and Java's admin client retries no other error.
    if (!listed.has_value() && listed.error() != ErrorCode::not_coordinator) {
      response = {};
      response.error_code = api::wire_code(ErrorCode::coordinator_load_in_progress);
      co_return response;
    }
    if (!listed.has_value()) continue;
    for (const Listed& one : *listed)
      if (context.allows(Operation::describe, Resource::transactional_id, one.id, Audit::quiet))
        response.transaction_states.push_back(
            {wire::Text(one.id), one.producer_id, wire::Text(txn::state_name(one.state))});
  }
  co_return response;
}

}  // namespace highwater::server
