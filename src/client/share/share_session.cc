#include "client/share/share_session.h"

#include <algorithm>
#include <utility>

#include "common/protocol/messages/share_acknowledge_request.h"
#include "common/protocol/messages/share_acknowledge_response.h"
#include "common/protocol/messages/share_fetch_request.h"
#include "common/protocol/messages/share_fetch_response.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::client {
namespace {

constexpr std::int32_t closing_session_epoch = -1;

// The entry of a topic in a request that is filled in topic order.
template <class Topic>
Topic& share_topic_entry(std::vector<Topic>& topics, const Uuid& id) {
  if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
  return topics.back();
}

void add_partition(auto& topics, const SharePartition& partition, const Acknowledgements& acknowledgements) {
  auto& entry = share_topic_entry(topics, partition.topic_id).partitions.emplace_back();
  entry.partition_index = partition.index;
  for (const auto& [first, run] : acknowledgements.runs())
    entry.acknowledgement_batches.push_back({first, run.last, {std::to_underlying(run.type)}});
}

// Empty if the ranges are not ascending and disjoint.
std::optional<Acquisition> read_acquisition(const SharePartition& partition, const std::string& topic, const auto& data,
                                            const Slice& frame) {
  Acquisition acquisition{.fetch = {.partition = partition}};
  for (const auto& range : data.acquired_records)
    acquisition.ranges.push_back({range.first_offset, range.last_offset, range.delivery_count});
  std::ranges::sort(acquisition.ranges, {}, &AcquiredRange::first);
  Offset previous = no_offset;
  for (const AcquiredRange& range : acquisition.ranges) {
    if (range.first <= previous || range.last < range.first) return std::nullopt;
    previous = range.last;
  }
  FetchedBatches source{.topic = topic, .partition = partition.index, .frame = frame};
  records::BatchScanner scanner(data.records.view());
  std::optional<records::RawBatch> batch;
  while ((batch = scanner.next()) && FetchedBatch::is_well_formed(*batch)) source.batches.push_back(batch->bytes);
  if (batch || scanner.end() != records::ScanEnd::clean) acquisition.tail = AcquiredRecords::Tail::broken;
  acquisition.fetch.source = std::make_shared<const FetchedBatches>(std::move(source));
  return acquisition;
}

}  // namespace

void ShareSession::abandon() {
  is_lost_ = true;
  if (channel_ != nullptr) channel_->close();
}

std::unexpected<ClientError> ShareSession::lose(ClientError error) {
  abandon();
  return std::unexpected(std::move(error));
}

template <class Response, class Request>
io::Task<ClientResult<link::Answered<Response>>> ShareSession::exchange(Request request, Duration wait) {
  if (is_lost()) co_return lose(ClientError::of(api::ErrorCode::share_session_not_found));
  if (channel_ == nullptr) {
    const auto broker = cluster_->brokers().find(node_);
    if (broker == cluster_->brokers().end()) co_return lose(ClientError::of(link::LinkError::unreachable));
    auto channel = co_await cluster_->dedicated_channel(broker->second);
    if (!channel) co_return lose(channel.error());
    channel_ = std::move(*channel);
  }
  request.group_id = wire::Text(options_->group);
  request.member_id = wire::Text(member_);
  request.share_session_epoch = epoch_;
  const link::CallOptions options{.extra_time = wait};
  auto response = co_await link::call<Response>(channel_, std::move(request), options);
  if (!response) co_return lose(ClientError::of(response.error()));
  if (response->value.error_code != 0)
    co_return lose(ClientError::of(api::error_from_wire(response->value.error_code)));
  epoch_ = epoch_ == INT32_MAX ? 1 : epoch_ + 1;
  co_return ClientResult<link::Answered<Response>>(std::move(*response));
}

io::Task<ClientResult<SessionResponse>> ShareSession::fetch(SharePartitions wanted,
                                                            SessionAcknowledgements acknowledgements) {
  messages::ShareFetchRequest request;
  request.max_wait_ms = options_->wait_ms_max;
  request.min_bytes = options_->min_bytes;
  request.max_bytes = options_->max_bytes;
  request.max_records = options_->poll_records_max;
  request.batch_size = options_->poll_records_max;
  request.share_acquire_mode = std::to_underlying(options_->acquire);
  for (const auto& [partition, topic] : wanted)
    if (!partitions_.contains(partition) || acknowledgements.contains(partition))
      add_partition(request.topics, partition, acknowledgements[partition]);
  for (const auto& [partition, topic] : partitions_)
    if (!wanted.contains(partition))
      share_topic_entry(request.forgotten_topics_data, partition.topic_id).partitions.push_back(partition.index);
  partitions_ = std::move(wanted);
  const Instant requested = cluster_->reactor().now();
  std::map<SharePartition, Epoch> epochs;
  for (const auto& [partition, topic] : partitions_) {
    const auto leader = cluster_->leader(topic, partition.index);
    epochs[partition] = leader && leader->node == node_ ? leader->epoch : no_epoch;
  }

  const Duration wait = Duration::from_ms(options_->wait_ms_max);
  const auto response = co_await exchange<messages::ShareFetchResponse>(std::move(request), wait);
  if (!response) co_return std::unexpected(response.error());
  SessionResponse result{.lock_timeout_ms = response->value.acquisition_lock_timeout_ms};
  for (const auto& topic : response->value.responses) {
    for (const auto& data : topic.partitions) {
      const SharePartition partition{topic.topic_id, data.partition_index};
      const auto name = partitions_.find(partition);
      if (name == partitions_.end()) continue;
      result.acknowledged[partition] = api::error_from_wire(data.acknowledge_error_code);
      if (data.error_code != 0) result.fetch_errors[partition] = api::error_from_wire(data.error_code);
      if (data.error_code != 0 || data.acquired_records.empty()) continue;
      std::optional<Acquisition> acquisition = read_acquisition(partition, name->second, data, response->frame);
      if (!acquisition) co_return lose(ClientError::of(link::LinkError::malformed));
      acquisition->fetch.requested = requested;
      acquisition->fetch.leader = {node_, epochs[partition]};
      result.acquisitions.push_back(std::move(*acquisition));
    }
  }
  co_return result;
}

io::Task<ClientResult<SessionResponse>> ShareSession::acknowledge(SessionAcknowledgements acknowledgements) {
  messages::ShareAcknowledgeRequest request;
  for (const auto& [partition, runs] : acknowledgements) {
    add_partition(request.topics, partition, runs);
    if (runs.has(AcknowledgeType::renew)) request.is_renew_ack = true;
  }
  const Duration no_wait;
  const auto response = co_await exchange<messages::ShareAcknowledgeResponse>(std::move(request), no_wait);
  if (!response) co_return std::unexpected(response.error());
  SessionResponse result{.lock_timeout_ms = response->value.acquisition_lock_timeout_ms};
  for (const auto& topic : response->value.responses)
    for (const auto& data : topic.partitions)
      result.acknowledged[{topic.topic_id, data.partition_index}] = api::error_from_wire(data.error_code);
  co_return result;
}

io::Task<void> ShareSession::close() {
  if (is_open()) {
    epoch_ = closing_session_epoch;
    const SessionAcknowledgements none;
    co_await acknowledge(none);
  }
  abandon();
}

}  // namespace highwater::client
