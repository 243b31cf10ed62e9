#include "broker/engine/coordination/txn_peers.h"

#include <fmt/format.h>

#include <utility>

#include "broker/engine/quorum/membership/broker_channel.h"
#include "common/link/call.h"
#include "common/protocol/messages/add_partitions_to_txn_request.h"
#include "common/protocol/messages/add_partitions_to_txn_response.h"
#include "common/protocol/messages/write_txn_markers_request.h"
#include "common/protocol/messages/write_txn_markers_response.h"

namespace highwater::engine {

using api::ErrorCode;

namespace {

link::ChannelOptions channel_options(const TxnPeers::Options& options) {
  link::ChannelOptions channel;
  channel.client_id = fmt::format("broker-{}-txn-marker-sender", options.node_id);
  channel.connect_timeout = channel.request_timeout = options.answer_timeout;
  channel.security = options.security;
  return channel;
}

}  // namespace

PartitionErrors all_failed(const txn::Partitions& partitions, ErrorCode error) {
  PartitionErrors errors;
  for (const auto& [topic, indexes] : partitions)
    for (const std::int32_t index : indexes) errors[topic][index] = error;
  return errors;
}

TxnPeers::TxnPeers(io::Reactor& reactor, const metadata::ImageHandle& image, Options options)
    : image_(image),
      options_(std::move(options)),
      peers_(reactor, channel_options(options_)),
      markers_(reactor,
               [this](NodeId node, std::vector<MarkerTask> tasks) { return send_markers(node, std::move(tasks)); }),
      joins_(reactor,
             [this](NodeId node, std::vector<JoinQuery> queries) { return send_joins(node, std::move(queries)); }) {}

io::Task<link::Peers::Dialled> TxnPeers::dial(NodeId node) {
  return broker_channel(peers_, image_, options_.listener, node);
}

io::Task<std::vector<PartitionErrors>> TxnPeers::send_markers(NodeId node, std::vector<MarkerTask> tasks) {
  using messages::WriteTxnMarkersResponse;
  std::vector<PartitionErrors> errors;
  messages::WriteTxnMarkersRequest request;
  for (const MarkerTask& task : tasks) {
    errors.push_back(all_failed(task.partitions, ErrorCode::network_exception));
    auto& marker = request.markers.emplace_back();
    marker.producer_id = task.marker.producer_id;
    marker.producer_epoch = task.marker.producer_epoch;
    marker.transaction_result = task.marker.end == coordination::TransactionEnd::committed;
    marker.coordinator_epoch = task.marker.coordinator_epoch;
    marker.transaction_version = static_cast<std::int8_t>(task.marker.transaction_version);
    for (const auto& [topic, indexes] : task.partitions)
      marker.topics.push_back({wire::Text::borrow(topic), {indexes.begin(), indexes.end()}});
  }
  auto dialled = co_await dial(node);
  if (!dialled.has_value()) co_return errors;
  const link::CallOptions options;
  auto answer = co_await link::call<WriteTxnMarkersResponse>(std::move(*dialled), std::move(request), options);
  if (!answer.has_value()) co_return errors;
  // Answers are told apart by the producer alone, which ends one transaction at a time.
  for (const auto& marker : answer->value.markers) {
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      if (tasks[i].marker.producer_id != marker.producer_id) continue;
      for (const auto& topic : marker.topics) {
        const auto known = errors[i].find(topic.name.view());
        if (known == errors[i].end()) continue;
        for (const auto& partition : topic.partitions)
          known->second[partition.partition_index] = api::error_from_wire(partition.error_code);
      }
    }
  }
  co_return errors;
}

namespace {

// A transaction may be named once: records and offsets of one may ask at the same time.
messages::AddPartitionsToTxnRequest request_of(const std::vector<JoinQuery>& queries) {
  std::map<std::string_view, JoinQuery> merged;
  for (const JoinQuery& query : queries) {
    const auto [at, is_first] = merged.try_emplace(query.transactional_id, query);
    // Of two epochs the higher one lives.
    if (is_first || query.producer.epoch < at->second.producer.epoch) continue;
    if (query.producer != at->second.producer) at->second = query;
    at->second.adds |= query.adds;
    for (const auto& [topic, indexes] : query.partitions)
      at->second.partitions[topic].insert(indexes.begin(), indexes.end());
  }
  messages::AddPartitionsToTxnRequest request;
  for (const auto& [id, query] : merged) {
    auto& transaction = request.transactions.emplace_back();
    transaction.transactional_id = wire::Text::borrow(id);  // of `queries`
    transaction.producer_id = query.producer.id;
    transaction.producer_epoch = query.producer.epoch;
    transaction.verify_only = !query.adds;
    for (const auto& [topic, indexes] : query.partitions)
      transaction.topics.push_back({wire::Text(topic), {indexes.begin(), indexes.end()}});
  }
  return request;
}

}  // namespace

io::Task<std::vector<JoinAnswer>> TxnPeers::send_joins(NodeId node, std::vector<JoinQuery> queries) {
  using messages::AddPartitionsToTxnResponse;
  std::vector<JoinAnswer> answers(queries.size(), JoinAnswer{ErrorCode::network_exception, {}});
  messages::AddPartitionsToTxnRequest request = request_of(queries);
  std::map<std::string, txn::Producer> sent;
  for (const auto& transaction : request.transactions)
    sent[transaction.transactional_id.str()] = {transaction.producer_id, transaction.producer_epoch};
  auto dialled = co_await dial(node);
  if (!dialled.has_value()) co_return answers;
  const link::CallOptions options;
  auto answer = co_await link::call<AddPartitionsToTxnResponse>(std::move(*dialled), std::move(request), options);
  if (!answer.has_value()) co_return answers;
  const ErrorCode of_request = api::error_from_wire(answer->value.error_code);
  if (of_request != ErrorCode::none) co_return std::vector<JoinAnswer>(queries.size(), JoinAnswer{of_request, {}});
  for (const auto& result : answer->value.results_by_transaction) {
    for (std::size_t i = 0; i < queries.size(); ++i) {
      if (result.transactional_id != wire::Text::borrow(queries[i].transactional_id)) continue;
      // The result for another epoch must not admit a fenced producer, which is verified when it retries.
      if (sent.at(queries[i].transactional_id) != queries[i].producer) continue;
      answers[i] = {};
      for (const auto& topic : result.topic_results) {
        for (const auto& partition : topic.results_by_partition) {
          if (!txn::contains_all(queries[i].partitions, {{topic.name.str(), {partition.partition_index}}})) continue;
          const ErrorCode error = api::error_from_wire(partition.partition_error_code);
          if (error == ErrorCode::transaction_abortable) {
            answers[i].missing[topic.name.str()].insert(partition.partition_index);
          } else if (error != ErrorCode::none) {
            answers[i].error = error;
          }
        }
      }
    }
  }
  co_return answers;
}

}  // namespace highwater::engine
