// `highwater produce --schema` and `highwater consume --schema`.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <csignal>

#include "cli/commands/record_codec.h"
#include "serde/registry/http_registry.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::services {
namespace {

using serde::RegisteredSchema;
using tools::Outcome;
using tools::terse;
using RegistryPtr = std::shared_ptr<serde::Registry>;

std::unexpected<tools::Refusal> refusal_of(const serde::Error& error) {
  if (error.kind == serde::Error::Kind::unreachable)
    return terse(error.text + ". Check --registry, and that the registry is running.");
  return terse(error.text);
}

Outcome<std::optional<RegisteredSchema>> find_version(serde::Registry& registry, const std::string& subject,
                                                      int version) {
  auto schema = registry.by_version(subject, version);
  if (schema) return std::move(*schema);
  if (schema.error().kind == serde::Error::Kind::not_found) return std::nullopt;
  return refusal_of(schema.error());
}

class SchemaCodec final : public tools::RecordCodec {
 public:
  struct Schemas {
    std::optional<RegisteredSchema> key;
    std::optional<RegisteredSchema> value;  // only for encoding
    std::string message;
  };

  SchemaCodec(RegistryPtr registry, std::string topic, Schemas schemas)
      : topic_(std::move(topic)), schemas_(std::move(schemas)), deserializer_(std::move(registry)) {}

  Outcome<std::optional<std::string>> encode(Part part, std::string_view text) override {
    const std::optional<RegisteredSchema>& schema = part == Part::key ? schemas_.key : schemas_.value;
    if (!schema) return std::string(text);
    if (text == "null") return std::nullopt;
    auto bytes =
        serde::serialize_json(*schema, text, serde::JsonStyle::plain, part == Part::key ? "" : schemas_.message);
    if (bytes) return std::move(*bytes);
    if (!Json::parse(text))
      return terse(bytes.error().text + ". Each line needs one whole JSON value, after the key if there is --keys.");
    return terse(fmt::format("{} (schema version {})", bytes.error().text, schema->version));
  }

  Outcome<std::optional<std::string>> decode(Part part, std::string_view bytes, std::string_view header) override {
    // A numeric key can look like a schema id.
    if (header.empty() && (!serde::schema_id_of(bytes) || (part == Part::key && !schemas_.key))) return std::nullopt;
    auto json = deserializer_.to_json(bytes, serde::JsonStyle::plain, header,
                                      {topic_, part == Part::key ? serde::RecordPart::key : serde::RecordPart::value});
    if (!json) return refusal_of(json.error());
    return std::move(*json);
  }

  std::string_view header_name(Part part) const override {
    return part == Part::key ? serde::key_schema_header : serde::value_schema_header;
  }

  bool has_key_schema() const override { return schemas_.key.has_value(); }

 private:
  std::string topic_;
  Schemas schemas_;
  serde::Deserializer deserializer_;
};

enum class Use : std::uint8_t { encoding, decoding };

template <Use use>
Outcome<std::unique_ptr<tools::RecordCodec>> open_schema_codec(const tools::Arguments& arguments) {
  auto endpoint = Endpoint::open(arguments, tools::registry_service, "--registry");
  if (!endpoint) return terse(endpoint.error().text);
  const RegistryPtr registry = serde::http_registry_on(endpoint->url, std::move(endpoint->client));
  const std::string topic = arguments.text("topic").value_or("");
  auto key = find_version(*registry, topic + "-key", serde::latest_version);
  if (!key) return std::unexpected(key.error());
  SchemaCodec::Schemas schemas{std::move(*key), {}, arguments.text("--message").value_or("")};
  if (use == Use::encoding) {
    const auto version = arguments.integer("--schema-version");
    auto value = find_version(*registry, topic + "-value", version.value_or(serde::latest_version));
    if (!value) return std::unexpected(value.error());
    if (!*value)
      return terse(fmt::format("Subject '{}-value' has no {}. To register a schema, see `highwater schema register`.",
                               topic, version ? fmt::format("version {}", *version) : "schema"));
    if (arguments.has("--message") && (*value)->schema->format() != serde::Format::protobuf)
      return terse(fmt::format("--message needs a Protobuf schema, but '{}-value' has another format.", topic));
    schemas.value = std::move(*value);
  }
  return std::make_unique<SchemaCodec>(registry, topic, std::move(schemas));
}

}  // namespace

int produce_command(std::span<const std::string> words) {
  std::signal(SIGPIPE, SIG_IGN);
  return tools::run_produce_with(words, open_schema_codec<Use::encoding>);
}

int consume_command(std::span<const std::string> words) {
  std::signal(SIGPIPE, SIG_IGN);
  return tools::run_consume_with(words, open_schema_codec<Use::decoding>);
}

}  // namespace highwater::services
