// kafka-avro-console-consumer, and its forms for Protobuf and JSON Schema. Confluent: SchemaMessageFormatter.
#include <fmt/core.h>
#include <google/protobuf/descriptor.h>
#include <highwater/serde/serializer.h>

#include <csignal>

#include "cli/kafka/console_consumer/console_consumer.h"
#include "cli/schema_records/schema_properties.h"
#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "serde/avro/schema.h"
#include "serde/protobuf/schema.h"
#include "serde/registry/framing.h"

namespace highwater::services {
namespace {

using serde::Format;
using tools::Outcome;

// Confluent's formatter prints the chosen branch of an outermost union without its name.
void unwrap_outer_union(const serde::ParsedSchema& schema, std::string& json) {
  const serde::avro::Node& root = static_cast<const serde::avro::AvroSchema&>(schema).root();
  if (root.kind != serde::avro::Kind::union_of || json == "null") return;
  json.pop_back();
  json.erase(0, json.find(':') + 1);
}

// Replaces lowerCamelCase names. Well-known types have forms of their own.
void use_declared_names(const google::protobuf::Descriptor& type, Json& message) {
  if (type.file()->package() == "google.protobuf") return;
  for (Json::Member& member : message.members()) {
    for (int index = 0; index < type.field_count(); ++index) {
      const google::protobuf::FieldDescriptor& field = *type.field(index);
      if (field.json_name() != member.key) continue;
      member.key = field.name();
      const auto* inner = field.is_map() ? field.message_type()->map_value()->message_type() : field.message_type();
      if (inner == nullptr) break;
      if (!field.is_repeated()) use_declared_names(*inner, member.value);
      for (Json& item : member.value.items()) use_declared_names(*inner, item);
      if (field.is_map())
        for (Json::Member& entry : member.value.members()) use_declared_names(*inner, entry.value);
      break;
    }
  }
}

class RegistryDecoder final : public tools::SchemaDecoder {
 public:
  struct Options {
    std::optional<Format> key_format;  // none: any
    Format value_format;
    bool validates = false;
    bool uses_declared_names = false;
  };

  RegistryDecoder(const std::shared_ptr<serde::Registry>& registry, Options options)
      : options_(options),
        keys_(registry, {.format = options.key_format}),
        values_(registry, {.format = options.value_format}) {}

  Outcome<Decoded> decode(Part part, std::string_view topic, std::string_view bytes, std::string_view header) override {
    const bool is_key = part == Part::key;
    std::string_view rest = header.empty() ? bytes : header;
    const auto identifier = serde::take_schema_identifier(rest);
    if (!identifier)
      return serialization_exception(
          is_key ? "Unknown magic byte! The key has no schema ID. To print keys as text, add --property "
                   "key.deserializer=org.apache.kafka.common.serialization.StringDeserializer"
                 : "Unknown magic byte! The value has no schema ID; --skip-message-on-error skips such records");
    const auto id = serde::schema_id_of(*identifier);
    Decoded decoded{{}, id ? std::to_string(*id) : serde::guid_text(*identifier)};
    auto json = to_json({topic, is_key ? serde::RecordPart::key : serde::RecordPart::value}, bytes, header, rest);
    if (!json)
      return serialization_exception(
          fmt::format("Error deserializing the {} with schema {}", is_key ? "key" : "value", decoded.schema_id),
          json.error());
    decoded.json = std::move(*json);
    return decoded;
  }

  std::string_view header_name(Part part) const override {
    return part == Part::key ? serde::key_schema_header : serde::value_schema_header;
  }

 private:
  // `indexes` begins with Protobuf's message indexes.
  serde::Result<std::string> to_json(serde::RecordOrigin origin, std::string_view bytes, std::string_view header,
                                     std::string_view indexes) {
    serde::Deserializer& deserializer = origin.part == serde::RecordPart::key ? keys_ : values_;
    HW_ASSIGN(const serde::RegisteredSchema writer, deserializer.schema_of(bytes, header, origin));
    HW_ASSIGN(std::string json, deserializer.to_json(bytes, serde::JsonStyle::standard, header, origin));
    const serde::ParsedSchema& schema = *writer.schema;
    if (schema.format() == Format::avro) unwrap_outer_union(schema, json);
    if (std::string unused; schema.format() == Format::json_schema && options_.validates)
      HW_TRY(schema.from_json(json, unused));
    if (schema.format() != Format::protobuf || !options_.uses_declared_names) return json;
    HW_ASSIGN(const std::string_view name, schema.read_message_indexes(indexes));
    HW_ASSIGN(const auto* type, static_cast<const serde::protobuf::ProtobufSchema&>(schema).find_message(name));
    auto message = Json::parse(json);
    if (!message) return std::unexpected(serde::Error{.text = message.error().text});
    use_declared_names(*type, *message);
    return message->dump();
  }

  Options options_;
  serde::Deserializer keys_;
  serde::Deserializer values_;
};

template <Format format>
Outcome<std::shared_ptr<tools::SchemaDecoder>> open_decoder(const Properties& given) {
  SchemaProperties properties(given);
  HW_ASSIGN(const auto registry, properties.take_registry());
  RegistryDecoder::Options options{format, format};
  // One of Confluent's classes, which may be of another format.
  if (properties.take("key.deserializer")) options.key_format.reset();
  if (format == Format::json_schema) {
    HW_ASSIGN(const auto validates, properties.take_flag("json.fail.invalid.schema"));
    options.validates = validates.value_or(true);
  } else if (format == Format::protobuf) {
    HW_ASSIGN(const auto preserves, properties.take_flag("preserve.json.field.name"));
    options.uses_declared_names = preserves.value_or(false);
  }
  properties.warn_of_unread();
  return std::make_shared<RegistryDecoder>(registry, options);
}

template <Format format>
int run_consumer(std::span<const std::string> words, std::string_view purpose, std::string_view formatter_class) {
  std::signal(SIGPIPE, SIG_IGN);
  return tools::run_schema_consumer(words, {purpose, formatter_class, open_decoder<format>, find_console_registry});
}

}  // namespace

int avro_console_consumer_command(std::span<const std::string> words) {
  return run_consumer<Format::avro>(words, "Prints Avro records in Avro's JSON encoding.",
                                    "io.confluent.kafka.formatter.AvroMessageFormatter");
}

int json_schema_console_consumer_command(std::span<const std::string> words) {
  return run_consumer<Format::json_schema>(words, "Prints records that have a JSON schema.",
                                           "io.confluent.kafka.formatter.json.JsonSchemaMessageFormatter");
}

int protobuf_console_consumer_command(std::span<const std::string> words) {
  return run_consumer<Format::protobuf>(words, "Prints Protobuf records as JSON.",
                                        "io.confluent.kafka.formatter.protobuf.ProtobufMessageFormatter");
}

}  // namespace highwater::services
