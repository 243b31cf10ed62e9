// Writes one record from the console's form.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include "console/record_routes.h"
#include "console/record_writer.h"
#include "console/records/record_text.h"

namespace highwater::console {
namespace {

constexpr std::size_t produced_headers_max = 1000;

using OptionalBytes = std::optional<std::string>;

// By the latest version of the field's subject, which is TOPIC-key or TOPIC-value unless it names one.
Outcome<OptionalBytes> encode_by_subject(Registries& registries, Call& call, const Json& field, std::string_view part) {
  const auto registry = registries.of(call.caller);
  if (!registry) return refuse(400, "Schema Registry is not configured: set schema.registry.url.");
  const std::string subject =
      call.input.optional_text(field, "subject").value_or(fmt::format("{}-{}", call.request.parameter("name"), part));
  const auto schema = registry->by_version(subject);
  auto bytes = schema ? encode_by_schema(*schema, field["text"].text()) : std::unexpected(schema.error());
  if (!bytes)
    return refuse(bytes.error().is_retriable() ? 502 : 400,
                  fmt::format("Subject '{}': {}", subject, bytes.error().text));
  return std::move(*bytes);
}

// A field is null, a string, or {"format": ..., "text": ...}.
Outcome<OptionalBytes> encode_field(Registries& registries, Call& call, const Json& field, std::string_view part) {
  if (field.is_null()) return std::nullopt;
  if (field.is_string()) return field.text();
  if (!field["text"].is_string() || !field["format"].is_string())
    return refuse(400, fmt::format("The {} must be null, a string, or an object with \"format\" and \"text\".", part));
  if (field["format"].text() == "schema") return encode_by_subject(registries, call, field, part);
  auto bytes = encode_plain(field["format"].text(), field["text"].text());
  if (!bytes) return refuse(400, fmt::format("Invalid {}: {}.", part, bytes.error().text));
  return std::move(*bytes);
}

// Readers prefer such a header, and would take the field's prefix for data.
bool contradicts_prefix(const Json& body, std::string_view header) {
  return (header == serde::key_schema_header && body["key"]["format"].text() == "schema") ||
         (header == serde::value_schema_header && body["value"]["format"].text() == "schema");
}

}  // namespace

Reply produce_record(Registries& registries, Call& call) {
  Input& input = call.input;
  const Json& body = input.body();
  const auto partition = input.optional_integer(body, "partition");
  const auto entries = input.list(body, "headers");
  if (entries.size() > produced_headers_max)
    input.reject(fmt::format("A record has at most {} headers.", produced_headers_max));
  if (!body.contains("value")) input.reject("\"value\" is required; null writes a tombstone.");
  if (input.failed()) return input.error();
  // Also keeps a mistyped name from creating a topic.
  const auto topic = call.topic(call.request.parameter("name"));
  if (!topic) return std::unexpected(topic.error());
  if (partition >= std::ssize(topic->partitions)) return refuse(404, "The topic has no such partition.");

  const auto key = encode_field(registries, call, body["key"], "key");
  if (!key) return std::unexpected(key.error());
  const auto value = encode_field(registries, call, body["value"], "value");
  if (!value) return std::unexpected(value.error());
  std::vector<std::pair<std::string, OptionalBytes>> header_bytes;
  for (const Json& entry : entries) {
    auto bytes = encode_field(registries, call, entry["value"], "header");
    if (!bytes) return std::unexpected(bytes.error());
    header_bytes.emplace_back(input.text(entry, "key"), std::move(*bytes));
  }
  if (input.failed()) return input.error();
  std::vector<kafka::Header> headers;
  headers.reserve(header_bytes.size());
  for (const auto& [name, bytes] : header_bytes)
    if (!contradicts_prefix(body, name)) headers.push_back({name, bytes});

  HW_ASSIGN(kafka::Producer producer, checked(open_producer(call)));
  const auto delivered = producer.deliver({topic->name, *key, *value, headers, partition});
  if (!delivered) return refuse(delivered.error());
  return Json::object({{"partition", delivered->partition}, {"offset", delivered->offset}});
}

}  // namespace highwater::console
