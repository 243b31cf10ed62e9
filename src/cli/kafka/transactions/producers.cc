#include "cli/kafka/transactions/producers.h"

#include <fmt/format.h>

namespace highwater::tools {

namespace {

using api::ErrorCode;

// Apache's client replaces the message of an error that the responsible broker returned.
std::unexpected<Refusal> reworded(const Session& session, const admin::Error& error, std::string_view call,
                                  const std::string& text) {
  if (!error.from_broker() || error.node == no_node) return std::unexpected(session.refusal(error, call));
  return std::unexpected(refused_by_broker(error.cause.code, text));
}

std::unexpected<Refusal> partition_error(const Session& session, const admin::Error& error,
                                         const PartitionName& partition, std::string_view call, std::string text) {
  if (!error.from_broker()) return std::unexpected(session.refusal(error, call));
  if (error.is(ErrorCode::unknown_topic_or_partition)) text = "There is no partition " + partition.text();
  if (error.is(ErrorCode::leader_not_available)) text = partition.text() + " has no leader";
  return std::unexpected(refused_by_broker(error.cause.code, text));
}

}  // namespace

Outcome<std::vector<ListedTransaction>> list_transactions(Session& session, const TransactionFilter& filter) {
  auto listed = session.wait(admin::list_transactions(session.admin(), filter));
  if (listed) return std::move(*listed);
  return reworded(session, listed.error(), "listTransactions(api=METADATA)",
                  fmt::format("ListTransactions request sent to broker {} failed with an unexpected exception",
                              listed.error().node));
}

Outcome<TransactionDescription> describe_transaction(Session& session, const std::string& id) {
  auto described = session.wait(admin::describe_transaction(session.admin(), id));
  if (described) return std::move(*described);
  const admin::Error& error = described.error();
  std::string_view why = "due to unexpected error";
  if (error.is(ErrorCode::transactional_id_not_found)) why = "because the ID could not be found";
  if (error.is(ErrorCode::transactional_id_authorization_failed)) why = "due to authorization failure";
  return reworded(session, error, "describeTransactions",
                  fmt::format("DescribeTransactions request for transactionalId `{}` failed {}", id, why));
}

Outcome<ActiveProducers> describe_producers(Session& session, const PartitionNames& partitions,
                                            std::optional<NodeId> broker) {
  constexpr std::string_view call = "describeProducers";
  ActiveProducers found;
  for (auto& [partition, producers] : session.wait(admin::describe_producers(session.admin(), partitions, broker))) {
    if (!producers)
      return partition_error(session, producers.error(), partition, call,
                             fmt::format("Failed to describe active producers for partition {}: {}", partition.text(),
                                         session.refusal(producers.error(), call).text));
    found[partition] = std::move(*producers);
  }
  return found;
}

std::string spec_text(const AbortSpec& spec) {
  return fmt::format("AbortTransactionSpec(topicPartition={}, producerId={}, producerEpoch={}, coordinatorEpoch={})",
                     spec.partition.text(), spec.producer, spec.epoch, spec.coordinator_epoch);
}

Outcome<void> abort_transaction(Session& session, const AbortSpec& spec) {
  constexpr std::string_view call = "writeTxnMarkers";
  const admin::Status status = session.wait(admin::abort_transaction(session.admin(), spec));
  if (status) return {};
  const admin::Error& error = status.error();
  std::string why = "due to unexpected error: " + session.refusal(error, call).text;
  if (error.is(ErrorCode::invalid_producer_epoch)) why = "due an invalid producer epoch";
  if (error.is(ErrorCode::cluster_authorization_failed)) why = "due to cluster authorization error";
  if (error.is(ErrorCode::transaction_coordinator_fenced))
    why = fmt::format("since the provided coordinator epoch {} has been fenced by the active coordinator",
                      spec.coordinator_epoch);
  return partition_error(session, error, spec.partition, call,
                         fmt::format("WriteTxnMarkers request with {} failed {}", spec_text(spec), why));
}

Outcome<void> fence_transactional_id(Session& session, const std::string& id) {
  const admin::Status status = session.wait(admin::fence_producer(session.admin(), id));
  if (status) return {};
  const admin::Error& error = status.error();
  std::string_view why = "unexpected error";
  if (error.is(ErrorCode::transactional_id_authorization_failed)) why = "transactional ID authorization failure";
  if (error.is(ErrorCode::cluster_authorization_failed)) why = "cluster authorization failure";
  return reworded(session, error, "initProducerId",
                  fmt::format("InitProducerId request for transactionalId `{}` failed due to {}", id, why));
}

}  // namespace highwater::tools
