#include "serde/protobuf/json_mapping.h"

#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/time_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <memory>

#include "common/foundation/base/utf8.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::protobuf {
namespace {

const char* const type_url_prefix = "type.googleapis.com";

std::unique_ptr<pb::util::TypeResolver> resolver_of(const pb::DescriptorPool& pool) {
  return std::unique_ptr<pb::util::TypeResolver>(pb::util::NewTypeResolverForDescriptorPool(type_url_prefix, &pool));
}

std::string type_url(const pb::Descriptor& message) { return type_url_prefix + ("/" + message.full_name()); }

// Foreign text: libprotobuf quotes the input after a line break, or between "invalid value" and "for type".
std::unexpected<Error> mapping_error(const pb::util::Status& status) {
  std::string text = status.message().ToString();
  constexpr std::string_view invalid = "invalid value";
  const std::size_t value = text.find(invalid), type = text.rfind(" for type ");
  if (type != std::string::npos && value < type) text.erase(value + invalid.size(), type - value - invalid.size());
  return record_error(printable(text.substr(0, std::min<std::size_t>(text.find('\n'), 500))));
}

// Timestamps are frequent, and the general converter takes many microseconds to set up.
bool is_timestamp(const pb::Descriptor& message) {
  return message.well_known_type() == pb::Descriptor::WELLKNOWNTYPE_TIMESTAMP;
}

bool timestamp_from_json(std::string_view json, std::string& out) {
  pb::Timestamp time;
  return json.size() > 2 && json.starts_with('"') &&
         pb::util::TimeUtil::FromString(std::string(json.substr(1, json.size() - 2)), &time) &&
         time.AppendToString(&out);
}

bool timestamp_to_json(std::string_view payload, std::string& out) {
  using pb::util::TimeUtil;
  pb::Timestamp time;
  if (!time.ParseFromArray(payload.data(), static_cast<int>(payload.size())) ||
      time.seconds() < TimeUtil::kTimestampMinSeconds || time.seconds() > TimeUtil::kTimestampMaxSeconds ||
      time.nanos() < 0 || time.nanos() > 999'999'999)
    return false;
  out.append(1, '"').append(TimeUtil::ToString(time)).append(1, '"');
  return true;
}

}  // namespace

Result<void> from_standard_json(const pb::DescriptorPool& pool, const pb::Descriptor& message, std::string_view json,
                                std::string& out) {
  if (is_timestamp(message) && timestamp_from_json(json, out)) return {};
  const pb::LogSilencer silencer;
  std::string payload;
  const auto status =
      pb::util::JsonToBinaryString(resolver_of(pool).get(), type_url(message), {json.data(), json.size()}, &payload);
  if (!status.ok()) return mapping_error(status);
  out += payload;
  return {};
}

Result<void> to_standard_json(const pb::DescriptorPool& pool, const pb::Descriptor& message, std::string_view payload,
                              std::string& out) {
  if (is_timestamp(message) && timestamp_to_json(payload, out)) return {};
  const pb::LogSilencer silencer;
  // The converter neither checks its input nor merges repeated occurrences of a field, so the record is parsed first.
  pb::DynamicMessageFactory factory;
  const std::unique_ptr<pb::Message> record(factory.GetPrototype(&message)->New());
  if (!record->ParsePartialFromArray(payload.data(), static_cast<int>(payload.size())))
    return record_error("the record is not a valid " + message.full_name());
  if (!record->IsInitialized())
    return record_error("required fields are missing: " + record->InitializationErrorString());
  std::string json;
  const auto status =
      pb::util::BinaryToJsonString(resolver_of(pool).get(), type_url(message), record->SerializeAsString(), &json);
  if (!status.ok()) return mapping_error(status);
  out += json;
  return {};
}

}  // namespace highwater::serde::protobuf
