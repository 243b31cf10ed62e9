#include "streams/runtime/topic_limits.h"

#include <fmt/format.h>

#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::streams {
namespace {

constexpr const char* bytes_setting = "max.message.bytes";
constexpr const char* past_setting = "message.timestamp.before.max.ms";
constexpr const char* future_setting = "message.timestamp.after.max.ms";
constexpr const char* type_setting = "message.timestamp.type";
constexpr const char* policy_setting = "cleanup.policy";
constexpr const char* retention_setting = "retention.ms";

Error refused_with(api::ErrorCode code, std::string text) {
  return {Error::Kind::refused, api::wire_code(code), std::move(text)};
}

// Allows for the framing, and for data that compression makes larger.
std::int64_t batch_bytes_at_most(const kafka::Record& record) {
  std::int64_t bytes = std::ssize(record.key.value_or("")) + std::ssize(record.value.value_or(""));
  for (const Header& header : record.headers)
    bytes += 10 + std::ssize(header.key) + std::ssize(header.value.value_or(""));
  return bytes + bytes / 64 + 192;
}

std::int64_t batch_bytes_of(const kafka::Record& record, records::Codec codec) {
  const auto nullable = [](NullableBytes bytes) {
    return bytes ? records::Nullable::of(as_bytes(*bytes)) : records::Nullable::none();
  };
  std::vector<records::Header> headers;
  headers.reserve(record.headers.size());
  for (const Header& header : record.headers) headers.push_back({as_bytes(header.key), nullable(header.value)});
  return std::ssize(
      records::single_record_batch({.codec = codec}, {0, nullable(record.key), nullable(record.value), headers}));
}

}  // namespace

std::vector<std::string> TopicLimits::setting_names() {
  return {bytes_setting, past_setting, future_setting, type_setting, policy_setting, retention_setting};
}

TopicLimits TopicLimits::of(const kafka::Settings& settings) {
  const auto text = [&](const char* name) {
    return settings.contains(name) ? settings.at(name).value.value_or("") : "";
  };
  const auto number = [&](const char* name) { return whole_number<std::int64_t>(text(name)).value_or(max_time); };
  TopicLimits limits{.batch_bytes = number(bytes_setting), .needs_key = text(policy_setting).contains("compact")};
  if (text(type_setting) == "LogAppendTime") return limits;
  limits.past_ms = number(past_setting);
  limits.future_ms = number(future_setting);
  if (text(policy_setting).contains("delete") && number(retention_setting) >= 0)
    limits.retention_ms = number(retention_setting);
  return limits;
}

std::optional<Error> TopicLimits::refusal(const kafka::Record& record, std::int64_t wall_clock,
                                          records::Codec codec) const {
  if (needs_key && !record.key)
    return refused_with(api::ErrorCode::invalid_record, "The topic is compacted, and the record has no key");
  const std::int64_t timestamp = record.timestamp.value_or(wall_clock);
  const bool is_ahead = timestamp - wall_clock > future_ms;
  if (is_ahead || wall_clock - timestamp > past_ms)
    return refused_with(api::ErrorCode::invalid_timestamp,
                        fmt::format("The timestamp {} is too far in the {}: the topic has {}={}", timestamp,
                                    is_ahead ? "future" : "past", is_ahead ? future_setting : past_setting,
                                    is_ahead ? future_ms : past_ms));
  if (batch_bytes_at_most(record) <= batch_bytes) return std::nullopt;
  const std::int64_t bytes = batch_bytes_of(record, codec);
  if (bytes <= batch_bytes) return std::nullopt;
  return refused_with(
      api::ErrorCode::message_too_large,
      fmt::format("The record takes {} bytes, and the topic has {}={}", bytes, bytes_setting, batch_bytes));
}

}  // namespace highwater::streams
