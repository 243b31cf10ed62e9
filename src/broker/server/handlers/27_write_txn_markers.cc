// WriteTxnMarkers: transactions have ended, say their coordinator, or an operator who aborts one that hangs (KIP-664).
// v1 flexible · v2 the transaction.version of each (KIP-1228)
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "broker/engine/coordination/markers.h"
#include "broker/server/handlers/txn_handlers.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/write_txn_markers_request.h"
#include "common/protocol/messages/write_txn_markers_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::WriteTxnMarkersRequest;
using messages::WriteTxnMarkersResponse;

std::vector<engine::MarkerTask> tasks_of(const WriteTxnMarkersRequest& request, const RequestContext& context) {
  std::vector<engine::MarkerTask> tasks;
  for (const auto& asked : request.markers) {
    engine::MarkerTask& task = tasks.emplace_back();
    task.marker = {.producer_id = asked.producer_id,
                   .producer_epoch = asked.producer_epoch,
                   .coordinator_epoch = asked.coordinator_epoch,
                   .end = asked.transaction_result ? coordination::TransactionEnd::committed
                                                   : coordination::TransactionEnd::aborted,
                   .transaction_version = asked.transaction_version,
                   .connection = context.peer.since};
    for (const auto& topic : asked.topics)
      task.partitions[topic.name.str()].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
  }
  return tasks;
}

bool has_late_marker(const engine::PartitionErrors& errors) {
  return std::ranges::any_of(errors, [](const auto& topic) {
    return std::ranges::any_of(topic.second,
                               [](const auto& one) { return one.second == ErrorCode::network_exception; });
  });
}

}  // namespace

io::Task<WriteTxnMarkersResponse> write_txn_markers(const WriteTxnMarkersRequest& request, RequestContext& context) {
  WriteTxnMarkersResponse response;
  const std::vector<engine::MarkerTask> tasks = tasks_of(request, context);
  std::vector<engine::PartitionErrors> errors;
  if (context.allows(Operation::alter, Resource::cluster, cluster_resource, Audit::quiet) ||
      context.allows(Operation::cluster_action, Resource::cluster, cluster_resource)) {
    context.exempt_from_request_quota();
    errors = co_await context.doors.markers->write_here(tasks);
  } else {
    for (const engine::MarkerTask& task : tasks)
      errors.push_back(engine::all_failed(task.partitions, ErrorCode::cluster_authorization_failed));
  }
  if (std::ranges::any_of(errors, has_late_marker)) {
    context.answer = AnswerKind::hang_up;  // whoever still wants the marker written asks again
    co_return response;
  }
  // One answer for each producer, and none where nothing was to be written.
  std::map<ProducerId, engine::PartitionErrors> by_producer;
  for (std::size_t i = 0; i < tasks.size(); ++i)
    for (const auto& [name, partitions] : errors[i])
      for (const auto& [index, error] : partitions) by_producer[tasks[i].marker.producer_id][name][index] = error;
  for (const auto& [producer, topics] : by_producer) {
    auto& marker = response.markers.emplace_back();
    marker.producer_id = producer;
    for (const auto& [name, partitions] : topics) {
      auto& topic = marker.topics.emplace_back();
      topic.name = wire::Text(name);
      for (const auto& [index, error] : partitions) topic.partitions.push_back({index, api::wire_code(error)});
    }
  }
  co_return response;
}

}  // namespace highwater::server
