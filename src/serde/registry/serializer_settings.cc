// Reads the keys of Confluent's serializers and converters.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "serde/registry/errors.h"

namespace highwater::serde {
namespace {

using Options = SerializerOptions;
using Nullable = TranslationOptions::Nullable;

struct Flag {
  std::string_view key;
  void (*apply)(Options& options, bool on);
};

constexpr std::array flags{
    Flag{"auto.register.schemas", [](Options& options, bool on) { options.auto_register = on; }},
    Flag{"use.latest.version", [](Options& options, bool on) { options.use_latest = on; }},
    Flag{"normalize.schemas", [](Options& options, bool on) { options.normalize = on; }},
    Flag{"connect.meta.data", [](Options& options, bool on) { options.translation.connect_metadata = on; }},
    Flag{"enhanced.avro.schema.support",
         [](Options& options, bool on) { options.translation.qualified_branches = on; }},
    Flag{"generalized.sum.type.support", [](Options& options, bool on) { options.translation.numbered_branches = on; }},
    Flag{"scrub.invalid.names", [](Options& options, bool on) { options.translation.scrub_names = on; }},
    Flag{"wrapper.for.raw.primitives", [](Options& options, bool on) { options.translation.unwrap_primitives = on; }},
    Flag{"optional.for.nullables",
         [](Options& options, bool on) {
           if (on) options.translation.nullable = Nullable::as_optional;
         }},
    Flag{"wrapper.for.nullables",
         [](Options& options, bool on) {
           if (on) options.translation.nullable = Nullable::as_wrapper;
         }},
    Flag{"json.fail.invalid.schema", [](Options& options, bool on) { options.codec.validate = on; }},
    Flag{"replace.null.with.default", [](Options& options, bool on) { options.codec.null_as_default = on; }},
    Flag{"ignore.default.for.nullables", [](Options& options, bool on) { options.codec.null_as_default = !on; }},
};

// Keys of which only one value describes what the serializers do.
struct FixedKey {
  std::string_view key;
  std::string_view value;
  std::string_view reason;
};

constexpr std::string_view checks_records =
    "each record is validated against the registered schema; the schemas are not compared";
constexpr std::string_view reads_both =
    "schema ids are always read from a record header if present, and otherwise from the payload prefix";
constexpr std::array fixed_keys{
    FixedKey{"latest.compatibility.strict", "false", checks_records},
    FixedKey{"id.compatibility.strict", "false", checks_records},
    FixedKey{"key.schema.id.deserializer", "DualSchemaIdDeserializer", reads_both},
    FixedKey{"value.schema.id.deserializer", "DualSchemaIdDeserializer", reads_both},
    FixedKey{"enhanced.protobuf.schema.support", "false",
             "the converter never includes the Protobuf package in the names of Connect schemas"},
};

// These change no record in Confluent's converters either, and most configurations of Connect have one.
constexpr std::array<std::string_view, 4> neutral_keys{"schemas.cache.config", "schemas.cache.size", "schemas.enable",
                                                       "converter.type"};

std::unexpected<Error> expected_value(std::string_view key, std::string_view choices) {
  return error_of(Error::Kind::config, fmt::format("{} must be {}", key, choices));
}

std::string_view class_name(std::string_view qualified) { return qualified.substr(qualified.rfind('.') + 1); }

Result<void> apply_strategy(Options& options, std::string_view key, std::string_view name) {
  if (name == "TopicNameStrategy") {
    options.strategy = SubjectStrategy::topic;
  } else if (name == "RecordNameStrategy") {
    options.strategy = SubjectStrategy::record;
  } else if (name == "TopicRecordNameStrategy") {
    options.strategy = SubjectStrategy::topic_record;
  } else {
    return expected_value(key, "TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy");
  }
  return {};
}

Result<void> apply_key(Options& options, std::string_view key, std::string_view value) {
  if (const auto* flag = std::ranges::find(flags, key, &Flag::key); flag != flags.end()) {
    const bool on = http::equals_ignoring_case(value, "true");
    if (!on && !http::equals_ignoring_case(value, "false")) return expected_value(key, "true or false");
    flag->apply(options, on);
    return {};
  }
  const bool is_own_part = key.starts_with(options.part == RecordPart::key ? "key." : "value.");
  if (key == "key.subject.name.strategy" || key == "value.subject.name.strategy") {
    if (is_own_part) return apply_strategy(options, key, class_name(value));
  } else if (key == "key.schema.id.serializer" || key == "value.schema.id.serializer") {
    const bool uses_header = class_name(value) == "HeaderSchemaIdSerializer";
    if (!uses_header && class_name(value) != "PrefixSchemaIdSerializer")
      return expected_value(key, "PrefixSchemaIdSerializer or HeaderSchemaIdSerializer");
    if (is_own_part) options.guid_in_header = uses_header;
  } else if (key == "use.schema.id") {
    const auto id = whole_number<std::int32_t>(value);
    if (!id) return expected_value(key, "a number");
    if (*id >= 0) options.schema_id = id;
  } else if (key == "decimal.format") {
    options.codec.decimals_as_base64 = http::equals_ignoring_case(value, "BASE64");
    if (!options.codec.decimals_as_base64 && !http::equals_ignoring_case(value, "NUMERIC"))
      return expected_value(key, "BASE64 or NUMERIC");
  } else if (const auto* fixed = std::ranges::find(fixed_keys, key, &FixedKey::key); fixed != fixed_keys.end()) {
    if (!http::equals_ignoring_case(class_name(value), fixed->value))
      return expected_value(key, fmt::format("{} or unset: {}", fixed->value, fixed->reason));
  } else if (!Registry::is_setting(key) && std::ranges::find(neutral_keys, key) == neutral_keys.end()) {
    return error_of(Error::Kind::config, fmt::format("{} is not a supported setting of a serializer", key));
  }
  return {};
}

}  // namespace

Result<SerializerOptions> SerializerOptions::from_config(Format format, RecordPart part, const Config& config) {
  Options options{.format = format, .part = part};
  for (const auto& [key, value] : config)
    if (auto applied = apply_key(options, key, value); !applied) return std::unexpected(applied.error());
  return options;
}

}  // namespace highwater::serde
