#include "console/topic_reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "client/internal/read_to_end.h"
#include "common/protocol/api/error_code.h"
#include "console/connector_secrets.h"

namespace highwater::console {
namespace {

// By the record's form, because Connect's configuration topic can have any name, and so can a mirror's copy of it.
bool is_connect_secret(const kafka::Received& record) {
  const std::string_view key = record.key.value_or(""), value = record.value.value_or("");
  if (key == "session-key") return value.contains(R"("creation-timestamp":)");
  return (key.starts_with("connector-") || key.starts_with("task-")) && has_stored_connector_config(value);
}

}  // namespace

std::int64_t offset_count(const OffsetRanges& ranges) {
  std::int64_t count = 0;
  // A cursor from a client may have any numbers.
  for (const auto& [index, range] : ranges)
    if (!range.empty()) count += std::min(range.end - range.first, INT64_MAX - count);
  return count;
}

kafka::Error topic_is_gone(std::string_view topic, kafka::TopicEvent::Kind change) {
  const bool is_recreated = change == kafka::TopicEvent::Kind::recreated;
  return {.kind = kafka::Error::Kind::refused,
          .code = api::wire_code(api::ErrorCode::unknown_topic_id),
          .text = fmt::format("Topic '{}' was deleted{}.", topic, is_recreated ? " and created again" : "")};
}

bool is_topic_gone(const kafka::Error& error) { return error.code == api::wire_code(api::ErrorCode::unknown_topic_id); }

kafka::Result<TopicReader> TopicReader::open(kafka::Config config, const kafka::Runtime& runtime,
                                             const kafka::TopicFacts& topic, OnRemoval on_removal) {
  config.erase("group.id");
  config["enable.auto.commit"] = "false";
  config["allow.auto.create.topics"] = "false";
  config["auto.offset.reset"] = "earliest";  // retention may delete a range while it is read
  config.emplace("fetch.max.bytes", "8388608");
  config.emplace("max.partition.fetch.bytes", "262144");
  config.emplace("max.poll.records", "5000");
  auto consumer = kafka::Consumer::open(config, runtime);
  if (!consumer) return std::unexpected(consumer.error());
  consumer->on_topic_event([on_removal](const kafka::TopicEvent& event) -> kafka::Result<void> {
    using enum kafka::TopicEvent::Kind;
    if (on_removal == OnRemoval::fail && (event.kind == records_removed || event.kind == log_truncated))
      return std::unexpected(kafka::Error{
          .kind = kafka::Error::Kind::refused,
          .code = api::wire_code(api::ErrorCode::offset_out_of_range),
          .text = fmt::format("Records of partition {} were removed before they were read.", event.partition.index)});
    if (event.kind != deleted && event.kind != recreated) return {};
    return std::unexpected(topic_is_gone(event.partition.topic, event.kind));
  });
  return TopicReader(std::move(*consumer), topic);
}

kafka::Partitions TopicReader::unread(const OffsetRanges& ranges) const {
  kafka::Partitions partitions;
  for (const auto& [index, range] : ranges)
    if (!range.empty()) partitions.insert({topic_, index});
  return partitions;
}

kafka::Result<void> TopicReader::read(OffsetRanges& ranges, const OnRecord& on_record,
                                      const std::function<bool()>& should_stop) {
  // A live view waits for records without a limit, and the other callers have their own.
  kafka::TopicRead reading{.stall_limit = std::nullopt, .poll_time = kafka::Milliseconds(100)};
  for (const auto& [index, range] : ranges) reading.ranges[{topic_, index}] = {range.first, range.end, topic_id_};
  // After an offset that the log does not have, the consumer starts again at the earliest one.
  const auto advance = [&] {
    for (const auto& [partition, range] : reading.ranges)
      ranges[partition.index].first = std::max(ranges[partition.index].first, range.next.value_or(0));
  };
  bool has_secrets = false;
  reading.should_stop = [&] {
    advance();
    return has_secrets || should_stop();
  };
  kafka::Result<void> done = kafka::read_to_end(consumer_, reading, [&](const kafka::Received& record) {
    OffsetRange& range = ranges[record.partition];
    if (record.offset < range.first) return kafka::AfterRecord::go_on;
    has_secrets = has_secrets || is_connect_secret(record);
    if (has_secrets) return kafka::AfterRecord::skip_partition;
    range.first = record.offset + 1;
    return on_record(record) ? kafka::AfterRecord::go_on : kafka::AfterRecord::skip_partition;
  });
  advance();
  if (!has_secrets) return done;
  return std::unexpected(kafka::Error{.kind = kafka::Error::Kind::refused,
                                      .code = api::wire_code(api::ErrorCode::topic_authorization_failed),
                                      .text = std::string(config_topic_refusal)});
}

kafka::Result<void> TopicReader::limit_to_stable(OffsetRanges& ranges) {
  const auto stable = consumer_.offsets_for(unread(ranges), kafka::latest);
  if (!stable) return std::unexpected(stable.error());
  for (const auto& [partition, offset] : *stable)
    ranges[partition.index].end = std::min(ranges[partition.index].end, offset);
  return {};
}

}  // namespace highwater::console
