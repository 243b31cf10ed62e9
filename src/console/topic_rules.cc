#include "console/topic_rules.h"

#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/wire/measure.h"

namespace highwater::console {
namespace {

constexpr std::size_t batch_header_bytes = 61;

std::size_t field_bytes(std::optional<std::string_view> field) {
  return field ? wire::size_of_varlong(std::ssize(*field)) + field->size() : 1;
}

std::int64_t lone_batch_bytes(const kafka::Record& record) {
  constexpr std::size_t attributes_and_deltas = 3;
  std::size_t bytes = attributes_and_deltas + field_bytes(record.key) + field_bytes(record.value) +
                      wire::size_of_varlong(std::ssize(record.headers));
  for (const kafka::Header& header : record.headers) bytes += field_bytes(header.key) + field_bytes(header.value);
  return static_cast<std::int64_t>(batch_header_bytes + wire::size_of_varlong(static_cast<std::int64_t>(bytes)) +
                                   bytes);
}

kafka::Result<kafka::Settings> topic_settings(const Call& call, const std::string& topic) {
  if (call.client) return call.admin().describe_settings(kafka::Owner::topic, topic);
  // A call that reads records has released its own client.
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(call.config, call.runtime));
  return admin.describe_settings(kafka::Owner::topic, topic);
}

}  // namespace

kafka::Error broken_rule(api::ErrorCode code, std::string text) {
  return {.kind = kafka::Error::Kind::refused, .code = api::wire_code(code), .text = std::move(text)};
}

TopicRules TopicRules::read(const Call& call, const std::string& topic) {
  TopicRules rules{topic};
  auto settings = topic_settings(call, topic);
  if (!settings) {
    rules.warnings.push_back(
        fmt::format("The settings of topic '{}' could not be read, so the broker may refuse records or replace their "
                    "timestamps. {}",
                    topic, settings.error().text));
    return rules;
  }
  const auto text = [&](const std::string& key) { return (*settings)[key].value.value_or(""); };
  const auto limit = [&](const char* key) { return whole_number<std::int64_t>(text(key)).value_or(INT64_MAX); };
  rules.mirror = text("highwater.mirror");
  rules.is_compacted = text("cleanup.policy").contains("compact");
  rules.replaces_timestamps = text("message.timestamp.type") == "LogAppendTime";
  rules.batch_bytes_max = limit("max.message.bytes");
  rules.before_ms_max = limit("message.timestamp.before.max.ms");
  rules.after_ms_max = limit("message.timestamp.after.max.ms");
  if (limit("retention.ms") >= 0 && text("cleanup.policy").contains("delete"))
    rules.retention_ms = limit("retention.ms");
  for (const auto& [part, name] : {std::pair{serde::RecordPart::key, "key"}, {serde::RecordPart::value, "value"}})
    if (http::equals_ignoring_case(text(fmt::format("confluent.{}.schema.validation", name)), "true"))
      rules.validation.at(std::to_underlying(part)) = text(fmt::format("confluent.{}.subject.name.strategy", name));
  if (const std::string context = text("confluent.schema.validation.context.name");
      !context.empty() && context != "default")
    rules.validation_context = (context.starts_with('.') ? "" : ".") + context;
  return rules;
}

kafka::Result<void> TopicRules::check_keeps_timestamps() const {
  if (!replaces_timestamps) return {};
  return std::unexpected(broken_rule(
      api::ErrorCode::invalid_timestamp,
      fmt::format("Topic '{}' cannot keep timestamps, because its message.timestamp.type is LogAppendTime. Set the "
                  "timestamps to now.",
                  topic)));
}

kafka::Result<void> TopicRules::check(const kafka::Record& record, std::int64_t now_ms) const {
  using enum api::ErrorCode;
  const auto broken = [](api::ErrorCode code, std::string text) {
    return std::unexpected(broken_rule(code, std::move(text)));
  };
  if (!mirror.empty())
    return broken(policy_violation, fmt::format("Only the mirror '{}' may write to topic '{}'.", mirror, topic));
  if (is_compacted && !record.key)
    return broken(invalid_record, fmt::format("The record has no key, but topic '{}' is compacted.", topic));
  if (const std::int64_t bytes = lone_batch_bytes(record); bytes > batch_bytes_max)
    return broken(message_too_large,
                  fmt::format("The record takes {} bytes, but max.message.bytes of topic '{}' is {}.", bytes, topic,
                              batch_bytes_max));
  if (!record.timestamp) return {};
  HW_TRY(check_keeps_timestamps());
  const std::int64_t age = now_ms - *record.timestamp;
  if (age <= before_ms_max && -age <= after_ms_max) return {};
  return broken(invalid_timestamp,
                fmt::format("The timestamp {} is too far in the {} for message.timestamp.{}.max.ms of topic '{}'. Set "
                            "the timestamps to now.",
                            *record.timestamp, age > 0 ? "past" : "future", age > 0 ? "before" : "after", topic));
}

}  // namespace highwater::console
