#include "client/admin/transactions.h"

#include "client/admin/call.h"
#include "common/protocol/messages/describe_producers_request.h"
#include "common/protocol/messages/describe_producers_response.h"
#include "common/protocol/messages/describe_transactions_request.h"
#include "common/protocol/messages/describe_transactions_response.h"
#include "common/protocol/messages/init_producer_id_request.h"
#include "common/protocol/messages/init_producer_id_response.h"
#include "common/protocol/messages/list_transactions_request.h"
#include "common/protocol/messages/list_transactions_response.h"
#include "common/protocol/messages/write_txn_markers_request.h"
#include "common/protocol/messages/write_txn_markers_response.h"

namespace highwater::client::admin {

io::Task<Result<std::vector<ListedTransaction>>> list_transactions(Client client, const TransactionFilter& filter) {
  messages::ListTransactionsRequest request;
  request.producer_id_filters = filter.producers;
  for (const std::string& state : filter.states) request.state_filters.emplace_back(state);
  if (filter.longer_than_ms) request.duration_filter = *filter.longer_than_ms;
  if (!filter.id_pattern.empty()) request.transactional_id_pattern = wire::Text(filter.id_pattern);
  const auto parse = [](const auto& response, NodeId node) {
    std::vector<ListedTransaction> listed;
    for (const auto& one : response.transaction_states)
      listed.push_back({one.transactional_id.str(), node, one.producer_id, one.transaction_state.str()});
    return unless_failed(response, std::move(listed));
  };
  return call_all_brokers<messages::ListTransactionsResponse, ListedTransaction>(client, std::move(request), parse);
}

io::Task<Result<TransactionDescription>> describe_transaction(Client client, const std::string& id) {
  const messages::DescribeTransactionsRequest request{.transactional_ids = {wire::Text(id)}};
  const auto parse = [](const auto& response, NodeId node) -> Result<TransactionDescription> {
    if (response.transaction_states.size() != 1) return malformed();
    const auto& state = response.transaction_states[0];
    TransactionDescription description{.coordinator = node,
                                       .state = state.transaction_state.str(),
                                       .timeout_ms = state.transaction_timeout_ms,
                                       .started_ms = state.transaction_start_time_ms,
                                       .producer = state.producer_id,
                                       .epoch = state.producer_epoch};
    for (const auto& topic : state.topics)
      for (const std::int32_t index : topic.partitions) description.partitions.insert({topic.topic.str(), index});
    return unless_failed(state, std::move(description));
  };
  return call<messages::DescribeTransactionsResponse, TransactionDescription>(
      client, Target::transaction_coordinator(id), request, parse);
}

io::Task<Results<Partition, std::vector<ActiveProducer>>> describe_producers(Client client, Partitions partitions,
                                                                             std::optional<NodeId> broker) {
  using Response = messages::DescribeProducersResponse;
  using Producers = std::vector<ActiveProducer>;
  const auto build = [](const Partitions& pending) {
    messages::DescribeProducersRequest request;
    for (const auto& [topic, index] : pending) topic_entry(request.topics, topic).partition_indexes.push_back(index);
    return request;
  };
  const auto parse = [broker](const Response& response, NodeId) {
    Results<Partition, Producers> results;
    for (const auto& topic : response.topics)
      for (const auto& partition : topic.partitions) {
        Producers producers;
        for (const auto& one : partition.active_producers)
          producers.push_back({one.producer_id, one.producer_epoch, one.last_sequence, one.last_timestamp,
                               one.coordinator_epoch, one.current_txn_start_offset});
        Result<Producers> result = unless_failed(partition, std::move(producers));
        if (!result && broker) result.error().is_final = true;  // there is no other node to try
        results[{topic.name.str(), partition.partition_index}] = std::move(result);
      }
    return results;
  };
  if (broker)
    return call_batch<Response, Producers>(client, Target::node(*broker), std::move(partitions), build, parse);
  return call_leaders<Response, Producers>(client, std::move(partitions), Leaderless::fail, build, parse);
}

io::Task<Status> abort_transaction(Client client, const AbortSpec& spec) {
  const auto build = [spec](const Partitions&) {
    messages::WriteTxnMarkersRequest request;
    auto& marker = request.markers.emplace_back();
    marker.producer_id = spec.producer;
    marker.producer_epoch = spec.epoch;
    marker.coordinator_epoch = spec.coordinator_epoch;
    marker.transaction_result = false;
    topic_entry(marker.topics, spec.partition.topic).partition_indexes.push_back(spec.partition.index);
    return request;
  };
  const auto parse = [](const auto& response, NodeId) {
    Results<Partition> results;
    for (const auto& marker : response.markers)
      for (const auto& topic : marker.topics)
        for (const auto& one : topic.partitions) results[{topic.name.str(), one.partition_index}] = status_of(one);
    return results;
  };
  return single(
      call_leaders<messages::WriteTxnMarkersResponse>(client, {spec.partition}, Leaderless::wait, build, parse));
}

io::Task<Status> fence_producer(Client client, const std::string& id) {
  messages::InitProducerIdRequest request;
  request.transactional_id = wire::Text(id);
  request.transaction_timeout_ms = client.operation_timeout_ms();
  return call<messages::InitProducerIdResponse>(client, Target::transaction_coordinator(id), std::move(request));
}

}  // namespace highwater::client::admin
