#include "client/library/bulk_sender.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/library/errors.h"

namespace highwater::kafka {
namespace {

constexpr Duration memory_retry = Duration::from_ms(2);
constexpr std::size_t loaded_topics_max = 100'000;

std::size_t serialized_bytes(const Record& record) {
  const auto field = [](const std::optional<std::string_view>& text) {
    return text ? records::Nullable::of(as_bytes(*text)) : records::Nullable::none();
  };
  std::vector<records::Header> headers;
  for (const Header& header : record.headers) headers.push_back({as_bytes(header.key), field(header.value)});
  return client::serialized_size(records::NewRecord{0, field(record.key), field(record.value), headers});
}

std::unexpected<Error> bad_record(api::ErrorCode code, std::string text) {
  return std::unexpected(Error{.kind = Error::Kind::config, .code = api::wire_code(code), .text = std::move(text)});
}

}  // namespace

BulkSend::BulkSend(std::span<const Record> records, BadRecord policy, std::function<void(Deliveries)> done)
    : records_(records),
      policy_(policy),
      done_(std::move(done)),
      results_(records.size()),
      is_settled_(records.size()),
      unsettled_(records.size()) {}

BulkSend::~BulkSend() {
  for (std::size_t i = 0; done_ && i < is_settled_.size(); ++i)
    if (!is_settled_[i])
      settle(i, error_of(Error::Kind::closed, "The producer was closed before it accepted the record"));
}

void BulkSend::settle(std::size_t index, Result<Delivered> result) {
  results_[index] = std::move(result);
  is_settled_[index] = true;
  if (--unsettled_ == 0) report(std::move(results_));
}

void BulkSend::report(Deliveries deliveries) {
  if (const auto done = std::exchange(done_, nullptr)) done(std::move(deliveries));
}

BulkSender::BulkSender(client::Cluster& cluster, client::Producer& producer, Send send)
    : cluster_(cluster), producer_(producer), send_(std::move(send)), tasks_(cluster.reactor().ready()) {}

void BulkSender::start(std::shared_ptr<BulkSend> call) { tasks_.spawn(run(std::move(call))); }

io::Task<void> BulkSender::run(std::shared_ptr<BulkSend> call) {
  const std::span<const Record> records = call->records();
  const std::int32_t highest = std::ranges::max_element(records, {}, &Record::partition)->partition.value_or(0);
  const Result<std::int32_t> partitions = co_await load_topic(std::string(records.front().topic), highest);
  if (!partitions) co_return call->report(std::unexpected(partitions.error()));
  for (std::size_t i = 0; i < records.size(); ++i) {
    Result<void> valid = check(records[i], *partitions);
    if (valid) continue;
    if (call->policy() == BadRecord::fails_all) {
      valid.error().text = fmt::format("record {}: {}", i + 1, valid.error().text);
      co_return call->report(std::unexpected(valid.error()));
    }
    call->settle(i, std::unexpected(valid.error()));
  }
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (call->is_settled(i)) continue;
    // Ends within delivery.timeout.ms.
    while (!producer_.has_memory(serialized_bytes(records[i])))
      co_await cluster_.reactor().sleep_until(cluster_.reactor().now() + memory_retry);
    const Result<void> taken =
        send_(records[i], [call, i](const Result<Delivered>& result) { call->settle(i, result); });
    if (!taken) call->settle(i, std::unexpected(taken.error()));
  }
}

io::Task<Result<std::int32_t>> BulkSender::load_topic(std::string topic, std::int32_t highest) {
  if (partition_count(topic) > std::max(highest, 0)) co_return partition_count(topic);
  loaded_topics_.erase(topic);
  const client::ClientResult<void> loaded = co_await producer_.wait_for_topic(topic);
  if (!loaded) {
    if (!loaded_topics_.contains(topic)) cluster_.forget_topic(topic);
    co_return std::unexpected(failed(loaded.error(), fmt::format("Topic '{}'", topic)));
  }
  if (loaded_topics_.size() >= loaded_topics_max) loaded_topics_.clear();
  loaded_topics_.insert(topic);
  co_return partition_count(topic);
}

std::int32_t BulkSender::partition_count(const std::string& topic) const {
  const client::TopicFacts* facts = cluster_.topic(topic);
  if (facts == nullptr || facts->error != api::ErrorCode::none || !loaded_topics_.contains(topic)) return 0;
  return static_cast<std::int32_t>(facts->partitions.size());
}

Result<void> BulkSender::check(const Record& record, std::int32_t partitions) const {
  if (record.partition && (*record.partition < 0 || *record.partition >= partitions))
    return bad_record(api::ErrorCode::unknown_topic_or_partition,
                      fmt::format("Topic '{}' has no partition {}", record.topic, *record.partition));
  const client::BatchLimits& limits = producer_.options().limits;
  const std::size_t bytes = serialized_bytes(record);
  const std::size_t limit = std::min(limits.record_bytes_max, limits.memory_bytes);
  if (bytes <= limit) return {};
  return bad_record(api::ErrorCode::message_too_large,
                    fmt::format("The record has {} bytes, and the limit is {}", bytes, limit));
}

}  // namespace highwater::kafka
