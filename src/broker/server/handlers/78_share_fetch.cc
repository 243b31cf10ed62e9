// ShareFetch: acquires records for a member of a share group, and may carry its acknowledgements (KIP-932).
// v2 acquire mode (KIP-1206), renewal (KIP-1222)
#include <algorithm>
#include <map>
#include <utility>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/server/handlers/leader_hint.h"
#include "broker/server/handlers/share_call.h"
#include "broker/server/network/client_usage.h"
#include "broker/server/network/server_metrics.h"
#include "common/io/reactor.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/messages/share_fetch_request.h"
#include "common/protocol/messages/share_fetch_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::ShareFetchRequest;
using messages::ShareFetchResponse;

engine::ShareError check_share_fetch(const ShareFetchRequest& request, const ShareAcknowledging& acknowledging,
                                     const RequestContext& context) {
  engine::ShareError error = check_share_member(request.group_id, request.member_id, context);
  if (error.code != ErrorCode::none) return error;
  if (request.is_renew_ack && (request.max_bytes | request.min_bytes | request.max_records | request.max_wait_ms) != 0)
    return {ErrorCode::invalid_request,
            "MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 when IsRenewAck is true."};
  if (request.share_acquire_mode != 0 && request.share_acquire_mode != 1)
    return {ErrorCode::invalid_request, "ShareAcquireMode must be 0 or 1."};
  if (request.share_session_epoch == share::opening_epoch && acknowledging.has_batches())
    return {ErrorCode::invalid_request, "The request that opens a share session cannot acknowledge records."};
  return {};
}

Result<share::SessionFetch, ErrorCode> update_share_session(const ShareFetchRequest& request, RequestContext& context) {
  std::vector<TopicPartition> added;
  for (const auto& topic : request.topics)
    for (const auto& partition : topic.partitions) added.push_back({topic.topic_id, partition.partition_index});
  std::vector<TopicPartition> forgotten;
  for (const auto& topic : request.forgotten_topics_data)
    for (const std::int32_t index : topic.partitions) forgotten.push_back({topic.topic_id, index});
  // Only the listeners of controllers have another use for the badge.
  return context.doors.share_partitions->node().begin_fetch({.group = request.group_id->view(),
                                                             .member = request.member_id->view(),
                                                             .epoch = request.share_session_epoch,
                                                             .added = added,
                                                             .forgotten = forgotten},
                                                            context.peer.badge);
}

engine::ShareFetchOptions share_fetch_options(const ShareFetchRequest& request, RequestContext& context) {
  std::int32_t max_bytes = std::max(std::min(request.max_bytes, context.doors.settings->fetch.max_bytes), 0);
  if (const QuotaShare* bytes = context.quota(QuotaType::fetch)) {
    const double headroom = std::clamp<double>(bytes->headroom(context.received), 1, INT32_MAX);
    max_bytes = std::min(max_bytes, static_cast<std::int32_t>(headroom));
  }
  const share::AcquireLimits limits{static_cast<share::AcquireMode>(request.share_acquire_mode), request.max_records,
                                    request.batch_size};
  return {.budget = {limits, static_cast<std::size_t>(max_bytes)},
          .min_bytes = static_cast<std::size_t>(std::clamp(request.min_bytes, 0, max_bytes)),
          .deadline = context.received + Duration::from_ms(std::max(request.max_wait_ms, 0)),
          .reservation = &context.fetch_lease};
}

// Collects what the response says of each partition.
class ShareFetchAnswer {
 public:
  ShareFetchAnswer(const engine::ShareCaller& caller, RequestContext& context) : caller_(caller), context_(context) {}

  void add_error(const TopicPartition& partition, ErrorCode error) {
    entry(partition).error_code = api::wire_code(error);
    if (names_new_leader(error)) hint(partition);
    context_.doors.share_partitions->node().note_error(*caller_.member, partition);
  }

  void add_outcome(const share::SessionPartition& partition, engine::ShareFetchOutcome outcome) {
    engine::ShareTraffic& traffic = context_.doors.share_partitions->leader().counters().traffic;
    ++traffic.fetches;
    if (outcome.error != ErrorCode::none) {
      ++traffic.failed_fetches;
      return add_error(partition.id, outcome.error);
    }
    if (outcome.acquired.empty() && (!partition.must_report || outcome.next_offset == no_offset)) return;
    ShareFetchResponse::PartitionData& data = entry(partition.id);
    for (const share::Acquired& range : outcome.acquired)
      data.acquired_records.push_back({range.first, range.last, range.delivery_count});
    data.records = wire::Records(std::move(outcome.records));
    bytes_ += outcome.bytes;
    if (context_.usage != nullptr) context_.usage->traffic(partition.id).bytes_out += outcome.bytes;
    if (ServerMetrics* metrics = context_.doors.metrics)
      metrics->add(partition.id.topic_id, {.bytes_out = outcome.bytes});
  }

  void add_acknowledged(const TopicPartition& partition, const engine::ShareError& error) {
    ShareFetchResponse::PartitionData& data = entry(partition);
    data.acknowledge_error_code = api::wire_code(error.code);
    data.acknowledge_error_message = message_of(error);
    if (names_new_leader(error.code)) hint(partition);
  }

  ShareFetchResponse finish() {
    // Over the quota Kafka drops the records, which stay locked and lose a delivery. Here the client gets them and
    // then pauses.
    if (const QuotaShare* quota = context_.quota(QuotaType::fetch); quota != nullptr && bytes_ > 0)
      context_.throttle_for(quota->record(static_cast<double>(bytes_), context_.doors.reactor->now()));
    response_.acquisition_lock_timeout_ms = static_cast<std::int32_t>(caller_.settings.lock_duration.ms());
    for (auto& [partition, data] : partitions_)
      last_topic(response_.responses, partition.topic_id).partitions.push_back(std::move(data));
    return std::move(response_);
  }

 private:
  ShareFetchResponse::PartitionData& entry(const TopicPartition& partition) {
    ShareFetchResponse::PartitionData& data = partitions_[partition];
    data.partition_index = partition.index;
    return data;
  }
  void hint(const TopicPartition& partition) {
    hint_leader(context_, partition, entry(partition).current_leader, response_.node_endpoints);
  }

  const engine::ShareCaller& caller_;
  RequestContext& context_;
  std::map<TopicPartition, ShareFetchResponse::PartitionData> partitions_;
  ShareFetchResponse response_;
  std::size_t bytes_ = 0;
};

io::Task<void> fetch_shared_records(const engine::ShareCaller& caller, std::vector<share::SessionPartition> partitions,
                                    engine::ShareFetchOptions options, ShareFetchAnswer& answer,
                                    RequestContext& context) {
  std::vector<TopicPartition> parts;
  std::erase_if(partitions, [&](const share::SessionPartition& partition) {
    const ErrorCode error = check_share_partition(partition.id, context);
    if (error != ErrorCode::none) answer.add_error(partition.id, error);
    return error != ErrorCode::none;
  });
  if (partitions.empty() || options.budget.is_spent()) co_return;
  for (const share::SessionPartition& partition : partitions) parts.push_back(partition.id);
  engine::SharePartitions& shares = *context.doors.share_partitions;
  context.peer.affinity.note(shares.owner_of_all(parts));
  auto outcomes = co_await shares.fetch(caller, std::move(parts), options);

  // A right that was revoked during the wait takes effect on the response.
  const metadata::ImageHandle before = std::exchange(context.image, context.doors.metadata->image());
  const bool rights_changed =
      !before->acl_index().is_same_as(context.image->acl_index()) || context.peer.groups_changed >= context.received;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    if (rights_changed || outcomes[i].error != ErrorCode::none) {
      const ErrorCode error = check_share_partition(partitions[i].id, context);
      if (error != ErrorCode::none) outcomes[i] = {.error = error};
    }
    answer.add_outcome(partitions[i], std::move(outcomes[i]));
  }
}

}  // namespace

io::Task<ShareFetchResponse> share_fetch(const ShareFetchRequest& request, RequestContext& context) {
  ShareAcknowledging acknowledging(request);
  const engine::ShareError refusal = check_share_fetch(request, acknowledging, context);
  if (refusal.code != ErrorCode::none) co_return share_refusal<ShareFetchResponse>(refusal);
  const engine::ShareFetchOptions options = share_fetch_options(request, context);
  auto session = update_share_session(request, context);
  if (!session) {
    // The client retries at once, so this refusal takes as long as an empty fetch.
    if (session.error() == ErrorCode::share_session_limit_reached)
      co_await context.doors.reactor->sleep_until(options.deadline);
    co_return share_refusal<ShareFetchResponse>({session.error()});
  }

  const engine::ShareCaller caller = share_caller(std::move(session->member), context);
  if (acknowledging.has_batches()) acknowledging.start(caller, context);
  ShareFetchAnswer answer(caller, context);
  if (!request.is_renew_ack)
    co_await fetch_shared_records(caller, std::move(session->partitions), options, answer, context);
  const ShareAcknowledging::Results results = co_await acknowledging.finish(context);
  for (const auto& [partition, error] : results) answer.add_acknowledged(partition, error);
  if (request.share_session_epoch == share::closing_epoch) context.doors.share_partitions->node().close(caller.member);
  co_return answer.finish();
}

}  // namespace highwater::server
