#include "tools/transactions/producers.h"

#include <fmt/format.h>

#include "client/cluster/errors.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/messages/describe_transactions_request.h"
#include "protocol/messages/describe_transactions_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/list_transactions_request.h"
#include "protocol/messages/list_transactions_response.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"
#include "tools/questions/coordinators.h"

namespace highwater::tools {
namespace {

using api::ErrorCode;

constexpr std::int32_t fence_timeout_ms = 30'000;

std::unexpected<Refusal> refuse(ErrorCode code, const std::string& text) {
  return std::unexpected(refused_by_broker(code, text));
}

// Leaders of all partitions; refuses one that does not exist.
Outcome<std::map<NodeId, PartitionNames>> find_leaders(Session& session, const PartitionNames& partitions) {
  std::set<std::string> topics;
  for (const PartitionName& partition : partitions) topics.insert(partition.topic);
  for (Attempts attempts = session.attempts();;) {
    const Outcome<Catalog> catalog = ask_catalog(session, topics, "describeProducers(api=METADATA)");
    if (!catalog) return std::unexpected(catalog.error());
    std::map<NodeId, PartitionNames> leaders;
    for (const PartitionName& partition : partitions) {
      const auto topic = catalog->topics.find(partition.topic);
      if (topic == catalog->topics.end() || !topic->second.leaders.contains(partition.index))
        return refuse(ErrorCode::unknown_topic_or_partition, fmt::format("There is no partition {}", partition.text()));
      leaders[catalog->leader(partition)].insert(partition);
    }
    if (!leaders.contains(no_node)) return leaders;
    if (!attempts.again())
      return refuse(ErrorCode::leader_not_available, fmt::format("{} has no leader", leaders[no_node].begin()->text()));
  }
}

Outcome<void> ask_producers(Session& session, NodeId node, const PartitionNames& partitions, ActiveProducers& found) {
  messages::DescribeProducersRequest request;
  for (const PartitionName& partition : partitions) {
    if (request.topics.empty() || !(request.topics.back().name == partition.topic))
      request.topics.emplace_back().name = wire::Text(partition.topic);
    request.topics.back().partition_indexes.push_back(partition.index);
  }
  const auto reply = session.ask_node<messages::DescribeProducersResponse>(node, request, "describeProducers");
  if (!reply) return std::unexpected(reply.error());
  for (const auto& topic : reply->value.topics)
    for (const auto& one : topic.partitions) {
      const PartitionName partition{topic.name.str(), one.partition_index};
      const ErrorCode code = api::error_from_wire(one.error_code);
      if (code != ErrorCode::none)
        return refuse(code, fmt::format("Failed to describe active producers for partition {}: {}", partition.text(),
                                        refused_by_broker(code, one.error_message).text));
      std::vector<ActiveProducer>& producers = found[partition];
      for (const auto& producer : one.active_producers)
        producers.push_back({producer.producer_id, producer.producer_epoch, producer.last_sequence,
                             producer.last_timestamp, producer.coordinator_epoch, producer.current_txn_start_offset});
    }
  return {};
}

}  // namespace

std::string Abortion::text() const {
  return fmt::format("AbortTransactionSpec(topicPartition={}, producerId={}, producerEpoch={}, coordinatorEpoch={})",
                     partition.text(), producer, epoch, coordinator_epoch);
}

Outcome<std::vector<ListedTransaction>> list_transactions(Session& session, const TransactionFilter& filter) {
  const Outcome<Catalog> catalog = ask_brokers(session, "listTransactions(api=METADATA)");
  if (!catalog) return std::unexpected(catalog.error());
  messages::ListTransactionsRequest request;
  request.producer_id_filters = filter.producers;
  if (filter.longer_than_ms) request.duration_filter = *filter.longer_than_ms;
  if (!filter.id_pattern.empty()) request.transactional_id_pattern = wire::Text(filter.id_pattern);
  std::vector<ListedTransaction> transactions;
  for (const auto& [node, broker] : catalog->brokers) {
    for (Attempts attempts = session.attempts();;) {
      const auto reply = session.ask_node<messages::ListTransactionsResponse>(node, request, "listTransactions");
      if (!reply) return std::unexpected(reply.error());
      const ErrorCode code = api::error_from_wire(reply->value.error_code);
      if (code == ErrorCode::coordinator_load_in_progress && attempts.again()) continue;
      if (code != ErrorCode::none)
        return refuse(
            code, fmt::format("ListTransactions request sent to broker {} failed with an unexpected exception", node));
      for (const auto& one : reply->value.transaction_states)
        transactions.push_back({one.transactional_id.str(), node, one.producer_id, one.transaction_state.str()});
      break;
    }
  }
  return transactions;
}

Outcome<TransactionDescription> describe_transaction(Session& session, const std::string& id) {
  messages::DescribeTransactionsRequest request;
  request.transactional_ids.push_back(wire::Text(id));
  const auto code_of = [](const auto& value) {
    return value.transaction_states.empty() ? std::int16_t{0} : value.transaction_states.front().error_code;
  };
  const auto answer = ask_coordinator<messages::DescribeTransactionsResponse>(session, {id, Coordinates::transaction},
                                                                              request, "describeTransactions", code_of);
  if (!answer) return std::unexpected(answer.error());
  const auto& states = answer->reply.value.transaction_states;
  const ErrorCode code = api::error_from_wire(code_of(answer->reply.value));
  if (code != ErrorCode::none || states.empty())
    return refuse(
        code == ErrorCode::none ? ErrorCode::unknown_server_error : code,
        fmt::format("DescribeTransactions request for transactionalId `{}` failed {}", id,
                    code == ErrorCode::transactional_id_not_found              ? "because the ID could not be found"
                    : code == ErrorCode::transactional_id_authorization_failed ? "due to authorization failure"
                                                                               : "due to unexpected error"));
  const auto& state = states.front();
  TransactionDescription description{.coordinator = answer->coordinator,
                                     .state = state.transaction_state.str(),
                                     .timeout_ms = state.transaction_timeout_ms,
                                     .started_ms = state.transaction_start_time_ms,
                                     .producer = state.producer_id,
                                     .epoch = state.producer_epoch,
                                     .partitions = {}};
  for (const auto& topic : state.topics)
    for (const std::int32_t index : topic.partitions) description.partitions.insert({topic.topic.str(), index});
  return description;
}

Outcome<ActiveProducers> describe_producers(Session& session, const PartitionNames& partitions,
                                            std::optional<NodeId> broker) {
  for (Attempts attempts = session.attempts();;) {
    Outcome<std::map<NodeId, PartitionNames>> nodes = std::map<NodeId, PartitionNames>{};
    if (broker) {
      nodes->emplace(*broker, partitions);
    } else {
      nodes = find_leaders(session, partitions);
    }
    if (!nodes) return std::unexpected(nodes.error());
    ActiveProducers found;
    Outcome<void> asked;
    for (const auto& [node, theirs] : *nodes)
      if (asked) asked = ask_producers(session, node, theirs, found);
    if (asked) return found;
    // A leader may have moved.
    if (broker || !client::asks_for_metadata(asked.error().code) || !attempts.again())
      return std::unexpected(asked.error());
  }
}

Outcome<void> abort_transaction(Session& session, const Abortion& abortion) {
  messages::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = abortion.producer;
  marker.producer_epoch = abortion.epoch;
  marker.coordinator_epoch = abortion.coordinator_epoch;
  marker.transaction_result = false;
  auto& topic = marker.topics.emplace_back();
  topic.name = wire::Text(abortion.partition.topic);
  topic.partition_indexes.push_back(abortion.partition.index);
  for (Attempts attempts = session.attempts();;) {
    const auto leaders = find_leaders(session, {abortion.partition});
    if (!leaders) return std::unexpected(leaders.error());
    const auto reply =
        session.ask_node<messages::WriteTxnMarkersResponse>(leaders->begin()->first, request, "writeTxnMarkers");
    if (!reply) return std::unexpected(reply.error());
    ErrorCode code = ErrorCode::none;
    for (const auto& result : reply->value.markers)
      for (const auto& one : result.topics)
        for (const auto& partition : one.partitions) code = api::error_from_wire(partition.error_code);
    if (code == ErrorCode::none) return {};
    if (client::asks_for_metadata(code) && attempts.again()) continue;
    const std::string why =
        code == ErrorCode::invalid_producer_epoch         ? "due an invalid producer epoch"
        : code == ErrorCode::cluster_authorization_failed ? "due to cluster authorization error"
        : code == ErrorCode::transaction_coordinator_fenced
            ? fmt::format("since the provided coordinator epoch {} has been fenced by the active coordinator",
                          abortion.coordinator_epoch)
            : "due to unexpected error: " + refused_by_broker(code).text;
    return refuse(code, fmt::format("WriteTxnMarkers request with {} failed {}", abortion.text(), why));
  }
}

Outcome<void> fence_transactional_id(Session& session, const std::string& id) {
  messages::InitProducerIdRequest request;
  request.transactional_id = wire::Text(id);
  request.transaction_timeout_ms = fence_timeout_ms;
  for (Attempts attempts = session.attempts();;) {
    const auto answer = ask_coordinator<messages::InitProducerIdResponse>(
        session, {id, Coordinates::transaction}, request, "initProducerId",
        [](const auto& value) { return value.error_code; });
    if (!answer) return std::unexpected(answer.error());
    const ErrorCode code = api::error_from_wire(answer->reply.value.error_code);
    if (code == ErrorCode::none) return {};
    if (code == ErrorCode::concurrent_transactions && attempts.again()) continue;
    return refuse(code, fmt::format("InitProducerId request for transactionalId `{}` failed due to {}", id,
                                    code == ErrorCode::transactional_id_authorization_failed
                                        ? "transactional ID authorization failure"
                                    : code == ErrorCode::cluster_authorization_failed ? "cluster authorization failure"
                                                                                      : "unexpected error"));
  }
}

}  // namespace highwater::tools
