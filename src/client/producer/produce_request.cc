#include "client/producer/produce_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/link/call.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"

namespace highwater::client {
namespace {

using messages::ProduceRequest;

constexpr std::size_t max_reason_bytes = 2000;

Slice seal_entry(const ProduceEntry& entry, const ProduceParameters& parameters) {
  records::BatchOptions options = parameters.batch;
  options.transactional = !parameters.transactional_id.empty();
  if (entry.batch->base_sequence.has_value()) {
    options.producer_id = entry.queue->identity().id;
    options.producer_epoch = entry.queue->identity().epoch;
    options.base_sequence = *entry.batch->base_sequence;
  }
  return entry.batch->records.seal(options);
}

ProduceRequest build_request(const ProduceParameters& parameters, std::span<ProduceEntry> entries) {
  ProduceRequest request;
  request.acks = parameters.acks;
  request.timeout_ms = parameters.timeout_ms;
  if (!parameters.transactional_id.empty())
    request.transactional_id = wire::Text(std::string(parameters.transactional_id));
  std::ranges::sort(entries, {},
                    [](const ProduceEntry& entry) { return std::pair(entry.batch->topic, entry.batch->partition); });
  for (const ProduceEntry& entry : entries) {
    if (request.topic_data.empty() || request.topic_data.back().name != entry.queue->topic())
      request.topic_data.push_back({.name = entry.queue->topic(), .topic_id = entry.topic_id, .partition_data = {}});
    request.topic_data.back().partition_data.push_back(
        {.index = entry.queue->index(), .records = wire::Records(seal_entry(entry, parameters))});
  }
  return request;
}

// The first refused record's own message is shorter than the summary of the batch.
std::string reason_of(const messages::ProduceResponse::PartitionProduceResponse& partition, std::int32_t records) {
  if (partition.record_errors.empty() || !partition.record_errors.front().batch_index_error_message)
    return partition.error_message.value_or("").str().substr(0, max_reason_bytes);
  const auto& first = partition.record_errors.front();
  std::string reason = first.batch_index_error_message->str().substr(0, max_reason_bytes);
  if (records > 1)
    reason += fmt::format(" (record {} of a batch of {}; none of them was written)",
                          std::int64_t{first.batch_index} + 1, records);
  return reason;
}

void read_result(const link::Answered<messages::ProduceResponse>& response, ProduceEntry& entry) {
  const bool by_id = api::produce_uses_topic_ids(response.version);
  for (const auto& topic : response.value.responses) {
    if (by_id ? topic.topic_id != entry.topic_id : topic.name != entry.queue->topic()) continue;
    for (const auto& partition : topic.partition_responses) {
      if (partition.index != entry.queue->index()) continue;
      entry.result = partition.base_offset;
      if (partition.error_code == 0) continue;
      ClientError error = ClientError::of(api::error_from_wire(partition.error_code));
      error.detail = reason_of(partition, entry.batch->count());
      entry.result = std::unexpected(std::move(error));
    }
  }
}

io::Future<link::LinkResult<void>> send_unacknowledged(link::Channel& channel, const ProduceRequest& request) {
  using Sent = io::Future<link::LinkResult<void>>;
  const auto version =
      channel.version_of(api::ApiKey::produce, ProduceRequest::lowest_version, ProduceRequest::highest_version);
  if (!version.has_value()) return Sent::ready(std::unexpected(link::LinkError::unsupported));
  link::Channel::Outgoing outgoing = channel.begin(api::ApiKey::produce, *version);
  encode(outgoing.writer, request, *version);
  const link::LinkResult<void> queued = channel.send_only(std::move(outgoing));
  return queued.has_value() ? channel.flushed() : Sent::ready(queued);
}

}  // namespace

io::Task<void> send_produce_request(std::shared_ptr<link::Channel> channel, ProduceParameters parameters,
                                    std::span<ProduceEntry> entries) {
  ProduceRequest request = build_request(parameters, entries);
  if (parameters.acks == 0) {
    const link::LinkResult<void> sent = co_await send_unacknowledged(*channel, request);
    for (ProduceEntry& entry : entries) {
      entry.result = no_offset;
      if (!sent.has_value()) entry.result = std::unexpected(ClientError::of(sent.error()));
    }
    co_return;
  }
  const link::CallOptions options{.highest_version = parameters.highest_version};
  const auto response = co_await link::call<messages::ProduceResponse>(channel, std::move(request), options);
  for (ProduceEntry& entry : entries) {
    if (response.has_value()) {
      read_result(*response, entry);
    } else {
      entry.result = std::unexpected(ClientError::of(response.error()));
    }
  }
}

}  // namespace highwater::client
