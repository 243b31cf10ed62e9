// Writes one record from the console's form.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <utility>

#include "common/io/linux/clock.h"
#include "console/browse.h"
#include "console/record_routes.h"
#include "console/record_writer.h"
#include "console/records/schema_sample.h"
#include "toolkit/records/record_edit.h"
#include "toolkit/records/record_text.h"

namespace highwater::console {
namespace {

constexpr std::size_t produced_headers_max = 1000;

using OptionalBytes = std::optional<std::string>;
using HeaderBytes = std::vector<std::pair<std::string, OptionalBytes>>;

// What a record has where the request says nothing: the parts of the original, if it is produced again.
struct RecordDraft {
  struct Part {
    OptionalBytes bytes = {};
    std::optional<decoding::RecordDecoder::Writer> writer = {};  // of the bytes, if they are edited as its JSON
  };

  Part key = {};
  Part value = {};
  HeaderBytes headers = {};
  std::optional<std::int64_t> partition = {};
};

std::unexpected<http::Response> refuse_for_subject(const std::string& subject, const serde::Error& error) {
  return refuse(error.is_retriable() ? 502 : 400, fmt::format("Subject '{}': {}", subject, error.text));
}

Outcome<serde::RegisteredSchema> latest_schema(Registries& registries, const Call& call, const std::string& subject) {
  const auto registry = registries.of(call.caller);
  if (!registry) return refuse(400, "Schema Registry is not configured: set schema.registry.url.");
  auto schema = registry->by_version(subject);
  if (!schema) return refuse_for_subject(subject, schema.error());
  return std::move(*schema);
}

// By the latest version of the subject that the field names, or else of TOPIC-key or TOPIC-value.
Outcome<OptionalBytes> encode_by_subject(Registries& registries, Call& call, const Json& field, std::string_view part) {
  const auto named = call.input.optional_text(field, "subject");
  if (named) HW_TRY(registries.require_own_rights(call.caller));
  const std::string subject = named.value_or(fmt::format("{}-{}", call.request.parameter("name"), part));
  HW_ASSIGN(const serde::RegisteredSchema schema, latest_schema(registries, call, subject));
  auto bytes = decoding::encode_by_schema(schema, field["text"].text());
  if (!bytes) return refuse_for_subject(subject, bytes.error());
  return std::move(*bytes);
}

// A field is null, a string, or {"format": ..., "text": ...}.
Outcome<OptionalBytes> encode_field(Registries& registries, Call& call, const Json& field, std::string_view part) {
  if (field.is_null()) return std::nullopt;
  if (field.is_string()) return field.text();
  if (!field["text"].is_string() || !field["format"].is_string())
    return refuse(400, fmt::format("The {} must be null, a string, or an object with \"format\" and \"text\".", part));
  if (field["format"].text() == "schema") return encode_by_subject(registries, call, field, part);
  auto bytes = decoding::encode_plain(field["format"].text(), field["text"].text());
  if (!bytes) return refuse(400, fmt::format("Invalid {}: {}.", part, bytes.error().text));
  return std::move(*bytes);
}

Outcome<void> change_part(Registries& registries, Call& call, std::string_view name, RecordDraft::Part& part) {
  const Json& field = call.input.body()[name];
  if (!part.writer || !part.bytes) {
    HW_ASSIGN(part.bytes, encode_field(registries, call, field, name));
    return {};
  }
  auto bytes = decoding::edit_by_schema(*part.writer, *part.bytes, field["text"].text());
  if (!bytes) return refuse(400, fmt::format("Schema {}: {}", part.writer->schema.id, bytes.error().text));
  part.bytes = std::move(*bytes);
  return {};
}

bool edits_json(const Json& field) {
  return field["format"].text() == "schema" && field["text"].is_string() && field["subject"].is_null();
}

// An entry is {"key": ..., "value": ...}. With "original": INDEX, what it lacks comes from that one of `originals`.
Outcome<HeaderBytes> encode_headers(Registries& registries, Call& call, const HeaderBytes& originals) {
  Input& input = call.input;
  const auto entries = input.list(input.body(), "headers");
  if (entries.size() > produced_headers_max)
    return refuse(400, fmt::format("A record may have at most {} headers.", produced_headers_max));
  HeaderBytes headers;
  std::vector<bool> is_used(originals.size());  // so that a small request cannot make a huge record
  for (const Json& entry : entries) {
    auto& [key, value] = headers.emplace_back();
    const auto original = input.optional_integer(entry, "original");
    if (original) {
      const auto index = static_cast<std::size_t>(*original);
      if (index >= originals.size() || is_used[index])
        return refuse(400,
                      fmt::format("The original record has no header {}, or that header is referenced twice.", index));
      is_used[index] = true;
      headers.back() = originals[index];
    }
    if (!original || entry.contains("key")) key = input.text(entry, "key");
    if (original && !entry.contains("value")) continue;
    HW_ASSIGN(value, encode_field(registries, call, entry["value"], "header"));
  }
  return headers;
}

// Readers prefer such a header, and would take the field's new prefix for data. An edit keeps the original's framing.
bool contradicts_prefix(const Json& body, const RecordDraft& draft, std::string_view header) {
  return (header == serde::key_schema_header && body["key"]["format"].text() == "schema" && !draft.key.writer) ||
         (header == serde::value_schema_header && body["value"]["format"].text() == "schema" && !draft.value.writer);
}

// Replaces the parts of `draft` that the body has.
Reply write_draft(Registries& registries, Call& call, const kafka::TopicFacts& topic, RecordDraft draft) {
  Input& input = call.input;
  const Json& body = input.body();
  if (body.contains("partition")) draft.partition = input.optional_integer(body, "partition");
  if (input.failed()) return input.error();
  if (draft.partition >= std::ssize(topic.partitions)) return refuse(404, "The topic has no such partition.");
  for (const auto& [name, part] : {std::pair{"key", &draft.key}, std::pair{"value", &draft.value}})
    if (body.contains(name)) HW_TRY(change_part(registries, call, name, *part));
  if (body.contains("headers")) {
    HW_ASSIGN(draft.headers, encode_headers(registries, call, draft.headers));
  }
  if (input.failed()) return input.error();
  std::vector<kafka::Header> headers;
  headers.reserve(draft.headers.size());
  for (const auto& [name, bytes] : draft.headers)
    if (!contradicts_prefix(body, draft, name)) headers.push_back({name, bytes});

  client::admin::KeyPlacement placement;
  if (draft.key.bytes && !draft.partition) {
    placement = key_placement_of(call, topic.name);
    draft.partition = placement.partition_of(*draft.key.bytes);
  }
  HW_ASSIGN(kafka::Producer producer, checked(open_producer(call)));
  const auto delivered = producer.deliver({topic.name, draft.key.bytes, draft.value.bytes, headers, draft.partition});
  if (!delivered) return refuse(delivered.error());
  Json reply = Json::object({{"partition", delivered->partition}, {"offset", delivered->offset}});
  if (!placement.warning().empty()) reply.add("warning", placement.warning());
  return reply;
}

}  // namespace

Reply produce_record(Registries& registries, Call& call) {
  if (!call.input.body().contains("value")) call.input.reject("\"value\" is required; null writes a tombstone.");
  if (call.input.failed()) return call.input.error();
  // Also keeps a mistyped name from creating a topic.
  HW_ASSIGN(const kafka::TopicFacts topic, call.topic(call.request.parameter("name")));
  return write_draft(registries, call, topic, {});
}

Reply produce_again(Registries& registries, Call& call) {
  const std::int64_t offset = read_record_offset(call.input);
  const Json& body = call.input.body();
  HW_ASSIGN(const kafka::TopicFacts topic, writable_topic(call, call.request.parameter("name")));
  HW_ASSIGN(Browse browse, begin_browse(registries, call, BrowsePurpose::search));
  RecordDraft draft;
  const auto keep = [&](const kafka::Received& record) {
    draft = {{OptionalBytes(record.key)}, {OptionalBytes(record.value)}, {}, record.partition};
    if (edits_json(body["key"])) draft.key.writer = browse.decoder.writer_of(record, serde::RecordPart::key);
    if (edits_json(body["value"])) draft.value.writer = browse.decoder.writer_of(record, serde::RecordPart::value);
    for (const kafka::Header& header : record.headers) draft.headers.emplace_back(header.key, header.value);
  };
  HW_TRY(browse.read_one(offset, keep));
  if (const std::string& cause = browse.decoder.registry_failure(); !cause.empty())
    return refuse(502, "The record's schema could not be looked up: " + cause);
  return write_draft(registries, call, topic, std::move(draft));
}

// "problem" is why the schema would refuse the sample as it is.
Reply get_sample(Registries& registries, Call& call) {
  const std::string_view part = call.input.query_choice("part", {"value", "key"});
  if (call.input.failed()) return call.input.error();
  HW_ASSIGN(const kafka::TopicFacts topic, call.topic(call.request.parameter("name")));
  HW_ASSIGN(const auto schema, latest_schema(registries, call, fmt::format("{}-{}", topic.name, part)));
  const std::string text = sample_of(*schema.schema, io::read_wall().ms);
  const auto bytes = decoding::encode_by_schema(schema, text);
  return Json::object({{"text", text}, {"problem", bytes ? Json() : Json(bytes.error().text)}});
}

}  // namespace highwater::console
