// Avro, Protobuf and JSON Schema in Confluent's wire format, with their schemas in a registry.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <unordered_map>

#include "common/http/message.h"
#include "connect/runtime/converters/converter.h"
#include "connect/runtime/converters/protobuf_events.h"
#include "connect/runtime/converters/protobuf_types.h"
#include "serde/registry/table_schemas.h"

namespace highwater::connect {
namespace {

using serde::Format;
using serde::RecordPart;
using Nullable = serde::TranslationOptions::Nullable;

constexpr std::size_t max_renamed = 10'000;
constexpr std::size_t max_precise = 1000;
constexpr const char* optional_key = "optional.for.nullables";

// The first two are frequent misspellings of schemas.enable, which has no meaning here either.
constexpr const char* unused_keys[] = {"schema.enable", "schemas.enabled", "schema.cache.size",
                                       "json.fail.unknown.properties"};

std::unexpected<TaskError> task_error(const serde::Error& error) {
  return error.is_retriable() ? retriable(error.text) : fatal(error.text);
}

std::unexpected<TaskError> encoding_error(const serde::Error& error, std::string_view topic, RecordPart part) {
  const bool is_incompatible = error.kind == serde::Error::Kind::incompatible;
  if (!is_incompatible && error.kind != serde::Error::Kind::not_found) return task_error(error);
  const std::string subject =
      fmt::format("its subject (by default {}-{})", topic, part == RecordPart::key ? "key" : "value");
  const std::string remedy = is_incompatible ? fmt::format("Set the compatibility of {} to NONE", subject)
                                             : "Register the schema under " + subject;
  // The remedy comes first, because the registry's text may be long enough to be cut off.
  return std::unexpected(TaskError{
      .text = fmt::format(
          "The registry {} the schema for topic {}. {}, and restart the connector; no record is lost. The cause: {}",
          is_incompatible ? "refuses" : "lacks", topic, remedy, error.text),
      .cause = TaskError::Cause::schema_refused});
}

class RegistryConverter final : public Converter {
 public:
  RegistryConverter(const std::shared_ptr<serde::Registry>& registry, const serde::SerializerOptions& options)
      : registry_(registry),
        options_(options),
        header_key_(options.part == RecordPart::key ? serde::key_schema_header : serde::value_schema_header),
        serializer_(registry, options),
        deserializer_(deserializer_for({})),
        marks_null_lists_(extends_schemas() && options.translation.nullable != Nullable::as_default) {}

  TaskResult<NullableBytes> encode(std::string_view topic, const TypedValue& value) override {
    bytes_.clear();
    header_.clear();
    if (value.value.is_null()) return NullableBytes();
    const auto state_names = [this](const Schema& given) { return with_stated_names(given, *named_rows_); };
    const Schema& named = named_rows_ ? renamed(stated_, value.schema, state_names) : value.schema;
    const Schema& schema = marks_null_lists_ ? renamed(marked_, named, with_nullable_lists) : named;
    auto serialized = serializer_.serialize(topic, schema, value.value, bytes_, &header_);
    if (!serialized && serialized.error().kind == serde::Error::Kind::incompatible && table_schemas_ != nullptr) {
      const auto added = add_changed_table(topic, schema);
      if (!added && added.error().is_retriable())
        return retriable(
            fmt::format("The table of topic {} has changed, and the registry refuses its new schema. Set the "
                        "compatibility of its subjects to NONE, or correct this: {}",
                        topic, added.error().text));
      // This refusal says where the level was set.
      if (!added && added.error().kind == serde::Error::Kind::incompatible)
        return encoding_error(added.error(), topic, options_.part);
      if (added) serialized = serializer_.serialize(topic, schema, value.value, bytes_, &header_);
    }
    if (!serialized) return encoding_error(serialized.error(), topic, options_.part);
    return bytes_;
  }

  TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& source) override {
    if (!bytes) return TypedValue{};
    std::string_view guid;
    for (const kafka::Header& header : source.headers)
      if (header.key == header_key_) guid = header.value.value_or("");
    auto value = deserializer_.deserialize(*bytes, guid, {source.topic, options_.part});
    // Only the first result tells the record's message type.
    if (serde::Deserializer* precise = value && keeps_microseconds_ ? precise_deserializer(value->schema) : nullptr)
      value = precise->deserialize(*bytes, guid, {source.topic, options_.part});
    if (!value) return task_error(value.error());
    if (options_.format == Format::protobuf && options_.part == RecordPart::value) restore_names(*value, source.topic);
    return std::move(*value);
  }

  std::optional<kafka::Header> header() const override {
    return header_.empty() ? std::nullopt : std::optional(kafka::Header{header_key_, header_});
  }

  void follow_tables() override {
    table_schemas_ = dynamic_cast<serde::TableSchemas*>(registry_.get());
    if (!named_rows_) name_types(NamedRows::of_envelopes);
  }
  void name_types(NamedRows rows) {
    if (extends_schemas()) named_rows_ = rows;
  }
  void keep_microseconds() override { keeps_microseconds_ = options_.format == Format::protobuf; }
  void cancel() override { registry_->cancel(); }

 private:
  // A key with another schema id would move to another partition, and a schema that must exist would not be found.
  bool extends_schemas() const {
    return options_.format == Format::protobuf && options_.part == RecordPart::value && options_.auto_register;
  }

  serde::Deserializer deserializer_for(const Schema& target) const {
    return serde::Deserializer(
        registry_,
        {.target = target, .format = options_.format, .translation = options_.translation, .codec = options_.codec});
  }

  // Null if the schema has no times.
  serde::Deserializer* precise_deserializer(const Schema& read) {
    if (precise_.size() >= max_precise) precise_.clear();
    const auto [entry, is_new] = precise_.try_emplace(read);
    if (is_new)
      if (const Schema target = with_microseconds(read); target != read) entry->second = deserializer_for(target);
    return entry->second ? &*entry->second : nullptr;
  }

  using Renamed = std::unordered_map<Schema, Schema, serde::SchemaHash>;

  template <class Rename>
  static const Schema& renamed(Renamed& known, const Schema& schema, const Rename& rename) {
    if (const auto found = known.find(schema); found != known.end()) return found->second;
    if (known.size() >= max_renamed) known.clear();
    return known.emplace(schema, rename(schema)).first->second;
  }

  void restore_names(TypedValue& value, std::string_view topic) {
    if (restored_.size() >= max_renamed) restored_.clear();
    // Only an envelope is named after its topic.
    value.schema = renamed(restored_[std::string(value.schema.name() == "Envelope" ? topic : "")], value.schema,
                           [&](const Schema& read) { return with_restored_names(read, topic); });
  }

  serde::Result<void> add_changed_table(std::string_view topic, const Schema& schema) {
    const auto parsed = serde::ParsedSchema::from_model(options_.format, schema, options_.translation);
    if (!parsed) return std::unexpected(parsed.error());
    return table_schemas_->add_changed_table(
        serde::subject_name(options_.strategy, topic, options_.part, (*parsed)->name()),
        {.format = options_.format, .text = (*parsed)->canonical(), .normalize = options_.normalize});
  }

  std::shared_ptr<serde::Registry> registry_;
  serde::TableSchemas* table_schemas_ = nullptr;  // the registry, for a copy
  serde::SerializerOptions options_;
  std::string_view header_key_;
  serde::Serializer serializer_;
  serde::Deserializer deserializer_;
  std::string bytes_, header_;
  bool marks_null_lists_;
  std::optional<NamedRows> named_rows_;
  bool keeps_microseconds_ = false;
  Renamed stated_, marked_;
  std::unordered_map<Schema, std::optional<serde::Deserializer>, serde::SchemaHash> precise_;
  std::unordered_map<std::string, Renamed> restored_;  // by topic
};

template <Format format>
ConverterPtr create(Config& config, ConverterRole role) {
  const RecordPart part = role == ConverterRole::key ? RecordPart::key : RecordPart::value;
  serde::Config settings(config.values().begin(), config.values().end());
  for (const char* key : unused_keys) settings.erase(key);
  for (const auto& setting : settings)
    if (const auto valid = serde::SerializerOptions::from_config(format, part, {setting}); !valid)
      config.reject(setting.first, valid.error().text);
  if (format == Format::json_schema) settings.emplace("decimal.format", "BASE64");
  // A stored connector has one of these keys, and its sinks have columns for the types without their names.
  const bool has_default_mapping = format == Format::protobuf && settings.emplace(optional_key, "true").second &&
                                   !settings.contains("wrapper.for.nullables");
  const auto options = serde::SerializerOptions::from_config(format, part, settings);
  const auto registry = serde::Registry::open(settings);
  if (!registry) config.reject("schema.registry.url", registry.error().text);
  if (!registry || !options) return nullptr;
  auto converter = std::make_unique<RegistryConverter>(*registry, *options);
  if (has_default_mapping) converter->name_types(NamedRows::all);
  return converter;
}

Properties former_protobuf_defaults(const Properties& given) {
  if (given.contains(optional_key) || http::equals_ignoring_case(trimmed_value(given, "wrapper.for.nullables"), "true"))
    return {};
  return {{optional_key, "false"}};
}

// The serializer checks the keys that only match a prefix here.
std::vector<ConfigKey> registry_keys() {
  using enum KeyType;
  std::vector<ConfigKey> keys{
      {"schema.registry.url", string, unset,
       "Schema registry URLs; default: the worker's highwater.converter.schema.registry.url."},
      {"auto.register.schemas", boolean, "true", "Registers the schemas of the records."},
      {"use.latest.version", boolean, "false", "Serializes records with the subject's latest schema."},
      {"basic.auth.user.info", password, unset, "USER:PASSWORD for the registry."},
      {"sasl.jaas.config", password, unset, "The login for SASL_INHERIT and SASL_OAUTHBEARER_INHERIT."},
      {"bearer.auth.credentials.source", string, unset, "STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT."},
      {"bearer.auth.issuer.endpoint.url", string, unset, "The token endpoint of the OAuth provider."},
      {"bearer.auth.client.id", string, unset, "OAuth client id."},
      {"bearer.auth.client.secret", password, unset, "OAuth client secret."},
      {"sasl."},  // only the worker sets these
      {"schema.registry.ssl.truststore.location", path, unset, "CA certificates for verifying the registry."},
      {"schema.registry.ssl.keystore.location", path, unset, "The client's certificate and key."}};
  for (const char* key : unused_keys) keys.push_back({key, unused});
  add_refused_keys(keys, {"rule."},
                   "Schema rules, such as field encryption, are not executed; mask or remove fields with a transform.");
  add_refused_keys(keys, {"ssl."}, "Use the schema.registry.ssl.* settings instead.");
  add_refused_keys(keys, {"proxy."}, "Use a registry URL that the worker can reach without a proxy.");
  add_refused_keys(keys, {"context.name.strategy", "reference.subject.name.strategy"},
                   "Subjects are named by key.subject.name.strategy and value.subject.name.strategy.");
  for (const char* key : {"int.for.enums", "flatten.unions", "generate.struct.for.nulls", "allow.optional.map.keys",
                          "discard.type.doc.default"})
    keys.push_back(refused_key(key, "Only the default mapping of Connect schemas is implemented.", "false"));
  for (const char* key : {"object.additional.properties", "generate.index.for.unions"})
    keys.push_back(refused_key(key, "Only the default mapping of Connect schemas is implemented.", "true"));
  for (const char* prefix :
       {"schema.",  "schemas.",  "basic.",       "bearer.", "http.",    "max.",      "use.",  "normalize.",
        "connect.", "enhanced.", "generalized.", "scrub.",  "wrapper.", "optional.", "json.", "replace.",
        "ignore.",  "latest.",   "id.",          "key.",    "value.",   "decimal."})
    keys.push_back({prefix});
  return keys;
}

}  // namespace

void add_registry_converters(std::vector<ConverterClass>& classes) {
  for (const auto& [name, factory] :
       {std::pair{"io.confluent.connect.avro.AvroConverter", &create<Format::avro>},
        std::pair{"io.confluent.connect.protobuf.ProtobufConverter", &create<Format::protobuf>},
        std::pair{"io.confluent.connect.json.JsonSchemaConverter", &create<Format::json_schema>}})
    classes.push_back({.name = name,
                       .keys = registry_keys(),
                       .create = factory,
                       .converts_headers = false,
                       .uses_registry = true,
                       .former_defaults = factory == &create<Format::protobuf> ? former_protobuf_defaults : nullptr});
}

}  // namespace highwater::connect
