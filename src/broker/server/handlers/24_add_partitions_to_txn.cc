// AddPartitionsToTxn: a producer says which partitions its transaction writes to.
// v2 PRODUCER_FENCED (KIP-360) · v3 flexible · v4 several transactions, asked by brokers (KIP-890)
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/coordination/txn_door.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/add_partitions_to_txn_request.h"
#include "common/protocol/messages/add_partitions_to_txn_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using engine::JoinAnswer;
using engine::JoinQuery;
using messages::AddPartitionsToTxnRequest;
using messages::AddPartitionsToTxnResponse;
using Topics = std::vector<AddPartitionsToTxnResponse::AddPartitionsToTxnTopicResult>;

// An older request is one about a single transaction.
std::vector<JoinQuery> queries_of(const AddPartitionsToTxnRequest& request, std::int16_t version) {
  std::vector<JoinQuery> queries;
  const auto add = [](JoinQuery& query, const auto& topics) {
    for (const auto& topic : topics)
      query.partitions[topic.name.str()].insert(topic.partitions.begin(), topic.partitions.end());
  };
  if (!api::add_partitions_to_txn_is_batched(version)) {
    JoinQuery& only = queries.emplace_back();
    only.transactional_id = request.v3_and_below_transactional_id.str();
    only.producer = {request.v3_and_below_producer_id, request.v3_and_below_producer_epoch};
    only.adds = true;
    add(only, request.v3_and_below_topics);
    return queries;
  }
  for (const auto& transaction : request.transactions) {
    JoinQuery& query = queries.emplace_back();
    query.transactional_id = transaction.transactional_id.str();
    query.producer = {transaction.producer_id, transaction.producer_epoch};
    query.adds = !transaction.verify_only;
    add(query, transaction.topics);
  }
  return queries;
}

template <class ErrorOf>
Topics answers_of(const txn::Partitions& partitions, ErrorOf error_of) {
  Topics topics;
  for (const auto& [name, indexes] : partitions) {
    auto& topic = topics.emplace_back();
    topic.name = wire::Text(name);
    for (const std::int32_t index : indexes)
      topic.results_by_partition.push_back({index, api::wire_code(error_of(name, index))});
  }
  return topics;
}

// One partition that cannot be added keeps all others from it.
class Refusals {
 public:
  Refusals(const JoinQuery& query, const RequestContext& context)
      : context_(context), from_client_(!api::add_partitions_to_txn_is_batched(context.version())) {
    for (const auto& [name, indexes] : query.partitions)
      for (const std::int32_t index : indexes) any_ |= error_of(name, index) != ErrorCode::operation_not_attempted;
  }
  bool any() const { return any_; }
  ErrorCode error_of(const std::string& name, std::int32_t index) const {
    const bool allowed =
        !from_client_ || (!api::is_internal_topic(name) && context_.allows(Operation::write, Resource::topic, name));
    if (!allowed) return ErrorCode::topic_authorization_failed;
    const metadata::TopicImage* const topic = context_.image->find_topic(name);
    const bool exists = topic != nullptr && topic->find_partition(index) != nullptr;
    return exists ? ErrorCode::operation_not_attempted : ErrorCode::unknown_topic_or_partition;
  }

 private:
  const RequestContext& context_;
  bool from_client_;
  bool any_ = false;
};

ErrorCode refusal_of(const JoinQuery& query, const RequestContext& context) {
  const bool from_client = !api::add_partitions_to_txn_is_batched(context.version());
  const bool allowed =
      !from_client || context.allows(Operation::write, Resource::transactional_id, query.transactional_id);
  return allowed ? ErrorCode::none : ErrorCode::transactional_id_authorization_failed;
}

// Old clients add their partitions in requests of their own, and speak no newer transaction.version.
io::Task<JoinAnswer> join(JoinQuery query, RequestContext& context) {
  engine::TxnDoor& door = *context.doors.transactions;
  if (api::add_partitions_to_txn_is_batched(context.version())) {
    auto joined = co_await door.join_here(std::move(query));
    co_return joined;
  }
  auto asked = door.ask(query.transactional_id,
                        txn::AddPartitions{query.producer, std::move(query.partitions), 0, context.peer.since});
  const engine::Coordinated<txn::Answer> answer = co_await std::move(asked);
  const ErrorCode error = answer.has_value() ? answer->error : answer.error();
  co_return JoinAnswer{api::txn_request_knows_fenced(context.version()) ? error : without_fence(error), {}};
}

io::Task<Topics> serve_one(JoinQuery query, RequestContext& context) {
  const txn::Partitions partitions = query.partitions;
  if (const ErrorCode error = refusal_of(query, context); error != ErrorCode::none)
    co_return answers_of(partitions, [error](const std::string&, std::int32_t) { return error; });
  const Refusals refusals(query, context);
  if (refusals.any())
    co_return answers_of(partitions,
                         [&](const std::string& name, std::int32_t index) { return refusals.error_of(name, index); });
  if (query.transactional_id.empty())
    co_return answers_of(partitions, [](const std::string&, std::int32_t) { return ErrorCode::invalid_request; });
  const JoinAnswer joined = co_await join(std::move(query), context);
  co_return answers_of(partitions, [&](const std::string& name, std::int32_t index) {
    const auto topic = joined.missing.find(name);
    const bool is_missing = topic != joined.missing.end() && topic->second.contains(index);
    return is_missing ? ErrorCode::transaction_abortable : joined.error;
  });
}

// Each in a task of its own: one transaction may wait for its end, and the others not for it.
io::Task<void> answer_one(JoinQuery query, RequestContext& context, Topics& topics) {
  topics = co_await serve_one(std::move(query), context);
}

}  // namespace

io::Task<AddPartitionsToTxnResponse> add_partitions_to_txn(const AddPartitionsToTxnRequest& request,
                                                           RequestContext& context) {
  AddPartitionsToTxnResponse response;
  const bool is_batched = api::add_partitions_to_txn_is_batched(context.version());
  if (is_batched && !context.allows(Operation::cluster_action, Resource::cluster, cluster_resource)) {
    response.error_code = api::wire_code(ErrorCode::cluster_authorization_failed);
    co_return response;
  }
  if (is_batched) context.exempt_from_request_quota();
  std::vector<JoinQuery> queries = queries_of(request, context.version());
  std::vector<Topics> answers(queries.size());
  io::TaskGroup tasks(context.doors.reactor->ready());
  for (std::size_t i = 0; i < queries.size(); ++i) tasks.spawn(answer_one(queries[i], context, answers[i]));
  co_await tasks.drained();
  if (!is_batched) {
    response.results_by_topic_v3_and_below = std::move(answers.front());
    co_return response;
  }
  for (std::size_t i = 0; i < queries.size(); ++i)
    response.results_by_transaction.push_back({wire::Text(queries[i].transactional_id), std::move(answers[i])});
  co_return response;
}

}  // namespace highwater::server
