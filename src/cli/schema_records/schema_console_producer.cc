// kafka-avro-console-producer, and its forms for Protobuf and JSON Schema. Confluent: SchemaMessageReader.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <algorithm>
#include <csignal>

#include "cli/kafka/console_producer/console_producer.h"
#include "cli/schema_records/schema_properties.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"
#include "serde/registry/framing.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/text_file.h"
#include "toolkit/framework/words.h"

namespace highwater::services {
namespace {

using serde::Format;
using serde::RecordPart;
using tools::Outcome;

// What the properties say about keys and values alike.
struct Shared {
  Format format;
  std::string topic;
  std::shared_ptr<serde::Registry> registry = {};
  serde::Config serializer = {};
  bool validates = true;  // JSON Schema only
};

Outcome<std::vector<serde::SchemaReference>> read_references(const std::string& key, std::string_view text) {
  const auto list = Json::parse(text);
  const auto is_reference = [](const Json& item) {
    const std::int64_t number = item["version"].as_int().value_or(0);
    return item["name"].is_string() && item["subject"].is_string() &&
           (number == serde::latest_version || (number > 0 && number <= INT32_MAX));
  };
  if (!list || !list->is_array() || !std::ranges::all_of(list->items(), is_reference))
    return config_exception(key + R"( must be a list such as [{"name":"Item","subject":"item","version":1}])");
  std::vector<serde::SchemaReference> references;
  for (const Json& item : list->items())
    references.push_back({item["name"].text(), item["subject"].text(), static_cast<int>(*item["version"].as_int())});
  return references;
}

// Serializes the keys or the values.
class PartWriter {
 public:
  static Outcome<PartWriter> make(const Shared& shared, RecordPart part, SchemaProperties& properties) {
    auto options = serde::SerializerOptions::from_config(shared.format, part, shared.serializer);
    if (!options) return config_exception(options.error().text);
    PartWriter writer(shared, std::move(*options));
    HW_TRY(writer.read_schema(properties));
    if (shared.format == Format::protobuf)
      writer.message_ = trimmed(properties.take(writer.name_ + ".schema.full.name").value_or(""));
    HW_TRY(writer.choose_subject());
    return writer;
  }

  Outcome<void> write(std::optional<std::string>& content, std::vector<client::MessageHeader>& headers) {
    if (!content) return {};
    // Before the registration, so that a wrong first line leaves no version behind.
    if (!target_ && !uses_existing_schema()) HW_TRY(payload_of(*given_, *content));
    if (!target_) HW_TRY(find_target());
    HW_ASSIGN(const std::string payload, payload_of(*target_, *content));
    if (shared_.format == Format::avro && trimmed(*content) == "null") {
      content.reset();
    } else if (options_.guid_in_header) {
      const bool is_key = options_.part == RecordPart::key;
      headers.push_back({std::string(is_key ? serde::key_schema_header : serde::value_schema_header), identifier_});
      content = payload;
    } else {
      content = identifier_ + payload;
    }
    return {};
  }

 private:
  PartWriter(Shared shared, serde::SerializerOptions options)
      : shared_(std::move(shared)),
        options_(std::move(options)),
        name_(options_.part == RecordPart::key ? "key" : "value") {}

  // As in Confluent's serializers, a registration takes precedence.
  bool uses_existing_schema() const { return !options_.auto_register && (options_.schema_id || options_.use_latest); }

  Outcome<void> check_format(const serde::RegisteredSchema& found) const {
    if (found.schema->format() == shared_.format) return {};
    return serialization_exception(fmt::format("Schema {} is {}, not {}", found.id, format_name(found.schema->format()),
                                               format_name(shared_.format)));
  }

  Outcome<void> read_schema_by_id(std::string_view text) {
    const auto id = whole_number<std::int32_t>(text);
    if (!id) return config_exception(name_ + ".schema.id must be a whole number");
    auto found =
        shared_.registry->by_id(*id, subject_name(serde::SubjectStrategy::topic, shared_.topic, options_.part));
    if (!found) return serialization_exception(fmt::format("Error retrieving schema for id {}", *id), found.error());
    HW_TRY(check_format(*found));
    given_ = found->schema;
    text_.text = given_->canonical();
    text_.references = std::move(found->references);
    return {};
  }

  Outcome<std::optional<std::string>> take_schema_text(SchemaProperties& properties) const {
    if (auto text = properties.take(name_ + ".schema")) return text;
    const auto path = properties.take(name_ + ".schema.file");
    if (!path) return std::nullopt;
    const auto bytes = tools::read_text_file(*path);
    if (!bytes) return config_exception(fmt::format("Error reading schema from {}: {}", *path, bytes.error().type));
    const auto saved = decode_utf8_file(*bytes);
    if (!saved) return config_exception(fmt::format("Error reading schema from {}: {}", *path, saved.error().text));
    return *saved;
  }

  Outcome<void> read_schema(SchemaProperties& properties) {
    text_ = {.format = shared_.format, .normalize = options_.normalize};
    if (const auto id = properties.take(name_ + ".schema.id")) return read_schema_by_id(*id);
    HW_ASSIGN(std::optional<std::string> text, take_schema_text(properties));
    if (!text && uses_existing_schema()) return {};
    if (!text)
      return config_exception(
          fmt::format("Must provide the {0} schema in either {0}.schema, {0}.schema.id, or {0}.schema.file", name_));
    text_.text = std::move(*text);
    if (const auto references = properties.take(name_ + ".refs")) {
      HW_ASSIGN(text_.references, read_references(name_ + ".refs", *references));
    }
    auto parsed = shared_.registry->parse(text_);
    if (!parsed) return serialization_exception(fmt::format("Error parsing the {} schema", name_), parsed.error());
    given_ = std::move(*parsed);
    return {};
  }

  Outcome<void> choose_subject() {
    const std::string record = message_.empty() && given_ ? given_->name() : message_;
    if (record.empty() && options_.strategy != serde::SubjectStrategy::topic)
      return config_exception(name_ + ".subject.name.strategy needs a schema that has a record name");
    subject_ = subject_name(options_.strategy, shared_.topic, options_.part, record);
    // Another version of the file may begin with another message.
    if (shared_.format == Format::protobuf) message_ = record;
    return {};
  }

  serde::Result<serde::RegisteredSchema> ask_registry() const {
    serde::Registry& registry = *shared_.registry;
    if (options_.auto_register) return registry.add(subject_, text_);
    if (options_.schema_id) return registry.by_id(*options_.schema_id, subject_);
    return options_.use_latest ? registry.by_version(subject_) : registry.lookup(subject_, text_);
  }

  Outcome<void> find_target() {
    auto found = ask_registry();
    if (found && options_.guid_in_header && found->guid.empty()) found = shared_.registry->by_id(found->id, subject_);
    const std::string context =
        fmt::format("Error {} the schema of {}", options_.auto_register ? "registering" : "retrieving", subject_);
    if (!found) return serialization_exception(context, found.error());
    HW_TRY(check_format(*found));
    serde::Result<void> written;
    if (options_.guid_in_header) {
      written = serde::append_schema_guid(identifier_, found->guid);
    } else {
      serde::append_schema_id(identifier_, found->id);
    }
    // The registry may hold the same schema with its messages in another order, and readers use that one.
    if (written && shared_.format == Format::protobuf) found = shared_.registry->by_id(found->id, subject_);
    if (!found) return serialization_exception(context, found.error());
    if (written) written = found->schema->write_message_indexes(message_, identifier_);
    if (!written) return serialization_exception(context, written.error());
    target_ = std::move(found->schema);
    return {};
  }

  Outcome<std::string> payload_of(const serde::ParsedSchema& schema, std::string_view json) const {
    if (!shared_.validates) {
      const auto parsed = Json::parse(json);
      if (!parsed) return serialization_exception(fmt::format("the {} is not JSON: {}", name_, parsed.error().text));
      return parsed->dump();
    }
    std::string payload;
    if (const auto written = schema.from_json(json, payload, serde::JsonStyle::standard, message_); !written)
      return serialization_exception(fmt::format("the {} does not match its schema", name_), written.error());
    if (serde::omits_length(schema)) serde::remove_length(payload, 0);
    return payload;
  }

  Shared shared_;
  serde::SerializerOptions options_;
  std::string name_;  // key or value
  std::string message_;
  std::string subject_;
  serde::SchemaText text_;
  serde::ParsedSchemaPtr given_;   // may be null if uses_existing_schema()
  serde::ParsedSchemaPtr target_;  // the registry's schema, from the first record on
  std::string identifier_;         // of target_, with the message indexes
};

// The size of a key in bytes, or 0 for text.
Outcome<std::size_t> key_size_of(std::string_view serializer) {
  constexpr std::pair<std::string_view, std::size_t> known[] = {
      {"String", 0}, {"Short", 2}, {"Integer", 4}, {"Long", 8}};
  for (const auto& [stem, size] : known)
    if (trimmed(serializer) == fmt::format("org.apache.kafka.common.serialization.{}Serializer", stem)) return size;
  return config_exception(
      "key.serializer must be StringSerializer, ShortSerializer, IntegerSerializer or LongSerializer of "
      "org.apache.kafka.common.serialization. For a key with a schema, set key.schema instead");
}

Outcome<void> write_number(std::string& key, std::size_t size) {
  const auto number = whole_number<std::int64_t>(key);
  const std::int64_t max = INT64_MAX >> (64 - 8 * size);
  if (!number || *number > max || *number < -max - 1)
    return serialization_exception(fmt::format("the key is not a whole number of {} bits", 8 * size));
  key.clear();
  for (std::size_t left = size; left-- > 0;) key += static_cast<char>(*number >> (8 * left));
  return {};
}

Outcome<Shared> read_shared(Format format, const std::string& topic, SchemaProperties& properties) {
  // Without its rules, a record could be written unencrypted.
  for (const char* key :
       {"key.rule.set", "value.rule.set", "key.metadata", "value.metadata", "use.latest.with.metadata"})
    if (properties.take(key)) return config_exception(fmt::format("{} is not supported", key));
  Shared shared{format, topic};
  HW_ASSIGN(shared.registry, properties.take_registry());
  for (const char* key : {"auto.register.schemas", "use.latest.version", "use.schema.id", "normalize.schemas",
                          "key.subject.name.strategy", "value.subject.name.strategy", "key.schema.id.serializer",
                          "value.schema.id.serializer"})
    if (const auto value = properties.take(key)) shared.serializer[key] = trimmed(*value);
  if (const auto value = properties.take("auto.register")) shared.serializer["auto.register.schemas"] = trimmed(*value);
  // Either way, each line is checked against the schema that it is written with.
  for (const char* key : {"latest.compatibility.strict", "id.compatibility.strict"}) HW_TRY(properties.take_flag(key));
  if (format == Format::json_schema) {
    HW_ASSIGN(const auto validates, properties.take_flag("json.fail.invalid.schema"));
    shared.validates = validates.value_or(true);
  }
  const auto options = serde::SerializerOptions::from_config(format, RecordPart::value, shared.serializer);
  if (options && options->auto_register && (options->use_latest || options->schema_id))
    tools::complain("Warning: use.latest.version and use.schema.id have no effect without auto.register=false.\n");
  return shared;
}

class SchemaEncoder final : public tools::MessageEncoder {
 public:
  SchemaEncoder(std::optional<PartWriter> keys, std::size_t key_size, PartWriter values)
      : keys_(std::move(keys)), key_size_(key_size), values_(std::move(values)) {}

  Outcome<void> encode(client::Message& message) override {
    if (keys_) HW_TRY(keys_->write(message.key, message.headers));
    if (key_size_ > 0 && message.key) HW_TRY(write_number(*message.key, key_size_));
    return values_.write(message.value, message.headers);
  }

 private:
  std::optional<PartWriter> keys_;
  std::size_t key_size_;  // of a number without a schema, or 0
  PartWriter values_;
};

Outcome<std::unique_ptr<tools::MessageEncoder>> open_encoder(Format format, const std::string& topic,
                                                             const tools::LineReader& lines, const Properties& given) {
  SchemaProperties properties(given);
  HW_ASSIGN(const Shared shared, read_shared(format, topic, properties));
  HW_ASSIGN(PartWriter values, PartWriter::make(shared, RecordPart::value, properties));
  std::optional<PartWriter> keys;
  std::size_t key_size = 0;
  if (const auto serializer = lines.has_keys() ? properties.take("key.serializer") : std::nullopt) {
    HW_ASSIGN(key_size, key_size_of(*serializer));
  } else if (lines.has_keys()) {
    HW_ASSIGN(keys, PartWriter::make(shared, RecordPart::key, properties));
  }
  properties.warn_of_unread();
  return std::make_unique<SchemaEncoder>(std::move(keys), key_size, std::move(values));
}

template <Format format>
int run_producer(std::span<const std::string> words, std::string_view purpose, std::string_view reader_class) {
  std::signal(SIGPIPE, SIG_IGN);
  const auto open = [](const std::string& topic, const tools::LineReader& lines, const Properties& properties) {
    return open_encoder(format, topic, lines, properties);
  };
  return tools::run_schema_producer(words, {purpose, reader_class, open, find_console_registry});
}

}  // namespace

int avro_console_producer_command(std::span<const std::string> words) {
  return run_producer<Format::avro>(words, "Writes lines in Avro's JSON encoding to a topic, as Avro records.",
                                    "io.confluent.kafka.formatter.AvroMessageReader");
}

int json_schema_console_producer_command(std::span<const std::string> words) {
  return run_producer<Format::json_schema>(words, "Writes lines of JSON to a topic, as records with a JSON schema.",
                                           "io.confluent.kafka.formatter.json.JsonSchemaMessageReader");
}

int protobuf_console_producer_command(std::span<const std::string> words) {
  return run_producer<Format::protobuf>(words, "Writes lines of JSON to a topic, as Protobuf records.",
                                        "io.confluent.kafka.formatter.protobuf.ProtobufMessageReader");
}

}  // namespace highwater::services
