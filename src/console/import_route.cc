// Writes the records of a file to a topic. The whole file is checked and encoded before the first record is sent.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <algorithm>
#include <span>
#include <vector>

#include "common/io/linux/clock.h"
#include "console/record_routes.h"
#include "console/record_search.h"
#include "console/record_writer.h"
#include "console/records/import_progress.h"
#include "console/schema_validation.h"
#include "toolkit/records/record_export.h"
#include "toolkit/records/record_import.h"

namespace highwater::console {
namespace {

constexpr std::size_t previewed_records = 3;

using ImportedPart = std::optional<decoding::ImportedField> decoding::ImportedRecord::*;

// Encodes the keys or the values that call for a schema with the subject's latest. Returns how many it encoded.
Outcome<std::size_t> apply_schema(serde::Registry* registry, const std::string& subject, ImportedPart part,
                                  std::span<decoding::ImportedRecord> records) {
  using enum decoding::ImportedField::Kind;
  std::optional<serde::Result<serde::RegisteredSchema>> schema;
  const std::string_view id_header =
      part == &decoding::ImportedRecord::key ? serde::key_schema_header : serde::value_schema_header;
  std::size_t encoded = 0;
  for (decoding::ImportedRecord& record : records) {
    std::optional<decoding::ImportedField>& field = record.*part;
    if (!field || field->kind == bytes) continue;
    if (registry != nullptr && !schema) schema = registry->by_version(subject);
    if (schema && !*schema && schema->error().kind != serde::Error::Kind::not_found)
      return refuse(502, fmt::format("Subject '{}' cannot be looked up: {}", subject, schema->error().text));
    if (!schema || !*schema) {
      if (field->kind == text) continue;
      return refuse(400, fmt::format("Line {}: the record needs a schema of the subject '{}'.", record.line, subject));
    }
    auto content = decoding::encode_by_schema(**schema, field->content);
    if (!content)
      return refuse(400, fmt::format("Line {} does not match the schema of '{}': {}", record.line, subject,
                                     content.error().text));
    field->content = std::move(*content);
    // Readers prefer this header, and would take the new prefix for data.
    std::erase_if(record.headers, [&](const auto& header) { return header.first == id_header; });
    ++encoded;
  }
  return encoded;
}

// Valid as long as `imported` and `headers`.
kafka::Record view_of(const decoding::ImportedRecord& imported, std::vector<kafka::Header>& headers) {
  headers.clear();
  for (const auto& [key, value] : imported.headers) headers.push_back({key, value});
  const auto content = [](const decoding::ImportedField& field) { return std::string_view(field.content); };
  return {{},
          imported.key.transform(content),
          imported.value.transform(content),
          headers,
          imported.partition,
          imported.timestamp};
}

kafka::Received as_received(const decoding::ImportedRecord& imported, std::string_view topic,
                            std::vector<kafka::Header>& headers) {
  const kafka::Record record = view_of(imported, headers);
  return {topic, record.partition.value_or(-1), -1, record.timestamp.value_or(-1), record.key, record.value, headers};
}

// The bytes of an export name their schemas by id, and another registry may use that id for another schema.
Outcome<void> check_schema_ids(std::span<const decoding::ImportedRecord> records, std::string_view topic,
                               decoding::RecordDecoder decoder) {
  std::vector<kafka::Header> headers;
  for (const decoding::ImportedRecord& imported : records) {
    for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value}) {
      const auto& field = part == serde::RecordPart::key ? imported.key : imported.value;
      if (!field || field->decoded_checksum.empty()) continue;
      const auto decoded = decoder.decode(as_received(imported, topic, headers), part);
      // Exports of earlier releases name no branches.
      const auto is_exported = [&](const std::string& text) {
        return !text.empty() && decoding::text_checksum(text) == field->decoded_checksum;
      };
      if (decoded && (is_exported(decoded->text) || is_exported(decoded->without_branch_names))) continue;
      if (const std::string& cause = decoder.registry_failure(); !cause.empty())
        return refuse(502, "The file's schema ids cannot be checked: " + cause);
      return refuse(
          400,
          fmt::format(
              "Line {}: the record's schema id is unknown to this cluster's registry, or has another schema there. "
              "To encode the text with the topic's schemas, delete \"base64\". To write the bytes as they are, import "
              "without schemas.",
              imported.line));
    }
  }
  return {};
}

// An export restores its bytes, unless the caller has asked for the topic's schemas. Then its text is like any other.
void include_exported_text(std::span<decoding::ImportedRecord> records) {
  std::vector<kafka::Header> headers;
  for (decoding::ImportedRecord& imported : records) {
    for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value}) {
      auto& field = part == serde::RecordPart::key ? imported.key : imported.value;
      if (field && field->kind == decoding::ImportedField::Kind::bytes &&
          decoding::text_or_hex(field->content).format == "text" &&
          !decoding::names_schema(as_received(imported, {}, headers), part))
        field->kind = decoding::ImportedField::Kind::text;
    }
  }
}

Json preview_of(std::span<const decoding::ImportedRecord> records, std::string_view topic,
                decoding::RecordDecoder decoder) {
  Json preview = Json::array();
  std::vector<kafka::Header> headers;
  for (const decoding::ImportedRecord& imported : records.first(std::min(records.size(), previewed_records)))
    preview.push(decoder.decode(as_received(imported, topic, headers)).to_json(preview_bytes));
  return preview;
}

Outcome<std::vector<decoding::ImportedRecord>> read_file(const Call& call, std::string_view format_name) {
  const auto format = format_name == "csv"     ? decoding::ImportFormat::csv
                      : format_name == "lines" ? decoding::ImportFormat::lines
                                               : decoding::ImportFormat::jsonl;
  if (const auto reserved = call.request.reserve(decoding::import_memory_bytes(call.request.body, format)); !reserved)
    return refuse(reserved.error().status, reserved.error().message);
  auto records = decoding::read_records(call.request.body, format);
  if (!records) return refuse(400, records.error().text);
  if (records->empty()) return refuse(400, "The file has no records.");
  return std::move(*records);
}

Outcome<void> refuse_seconds(std::span<const decoding::ImportedRecord> records) {
  for (const decoding::ImportedRecord& record : records)
    if (decoding::has_time_in_seconds(record))
      return refuse(
          400,
          fmt::format("Line {}: the timestamp {} looks like seconds. Give milliseconds since 1970 or a time such as "
                      "2024-03-01T12:00:00Z, or set the timestamps to now.",
                      record.line, record.timestamp.value_or(0)));
  return {};
}

// The records that are older than the topic's retention. Null if the caller may not read its settings.
Json count_expired(const TopicRules& rules, std::span<const decoding::ImportedRecord> records) {
  if (!rules.warnings.empty()) return {};
  if (!rules.retention_ms) return 0;
  const std::int64_t oldest = io::read_wall().ms - *rules.retention_ms;
  return std::ranges::count_if(
      records, [&](const decoding::ImportedRecord& record) { return record.timestamp.value_or(INT64_MAX) < oldest; });
}

// All that the broker will check, so that it does not refuse a record after it has taken others.
Outcome<void> check_as_broker(Registries& registries, const Call& call, const RecordWriter& writer,
                              std::span<const decoding::ImportedRecord> records) {
  SchemaValidation validation(registries, call, writer.rules());
  std::vector<kafka::Header> headers;
  for (const decoding::ImportedRecord& record : records) {
    auto allowed = writer.check(view_of(record, headers));
    if (allowed) allowed = validation.check(as_received(record, writer.rules().topic, headers));
    if (allowed) continue;
    allowed.error().text.insert(0, fmt::format("Line {}: ", record.line));
    return refuse(allowed.error());
  }
  return {};
}

// A failure has "resume", with which the same request writes only the records that are not known to be written.
Reply write_records(RecordWriter& writer, std::span<const decoding::ImportedRecord> records, ImportProgress& progress) {
  std::vector<kafka::Header> headers;
  for (const decoding::ImportedRecord& record : records)
    if (!writer.write(view_of(record, headers), {.number = static_cast<std::int64_t>(record.line)})) break;
  Reply reply = writer.finish();
  if (reply) return reply;
  std::int64_t sequence = 0;
  for (std::size_t i = 0; i < progress.size(); ++i)
    if (!progress.is_written(i) && writer.has_written(sequence++)) progress.set_written(i);
  Json failure = Json::parse(reply.error().body).value_or(Json());
  failure.add("resume", progress.token());
  return std::unexpected(http::Response::json(reply.error().status, failure));
}

}  // namespace

Reply import_records(Registries& registries, Call& call) {
  const std::string& name = call.request.parameter("name");
  const std::string_view format = call.input.query_choice("format", {"jsonl", "csv", "lines"});
  const bool uses_schemas = call.input.query_choice("schemas", {"true", "false"}) == "true";
  const bool only_checks = call.input.query_choice("check", {"false", "true"}) == "true";
  const WriteOptions options = WriteOptions::read(call.input);
  if (call.input.failed()) return call.input.error();
  if (!only_checks) call.audit("IMPORT RECORDS", name);
  HW_ASSIGN(const kafka::TopicFacts topic, writable_topic(call, name));
  HW_ASSIGN(RecordWriter writer, RecordWriter::open(call, topic, options));
  HW_ASSIGN(std::vector<decoding::ImportedRecord> records, read_file(call, format));
  ImportProgress progress(call.request.body, fmt::format("{} {}", format, topic.id), records.size());
  if (const std::string token = call.input.query("resume"); !token.empty() && !progress.resume(token))
    return refuse(400, "This import cannot be continued, because the file, its format or the topic is another one.");
  std::erase_if(records, [&](const auto& record) {
    return progress.is_written(static_cast<std::size_t>(&record - records.data()));
  });
  for (const decoding::ImportedRecord& record : records)
    if (options.keeps_partitions && record.partition >= std::ssize(topic.partitions))
      return refuse(400, fmt::format("Line {}: topic '{}' has no partition {}. Assign the partitions by record key "
                                     "instead of keeping the original partitions.",
                                     record.line, name, record.partition.value_or(0)));
  if (options.keeps_timestamps) HW_TRY(refuse_seconds(records));

  const auto registry = registries.of(call.caller);
  serde::Registry* const schemas = uses_schemas ? registry.get() : nullptr;
  if (schemas != nullptr) HW_TRY(check_schema_ids(records, name, {registry, "auto", "auto"}));
  if (call.input.query("schemas") == "true") include_exported_text(records);
  HW_ASSIGN(const std::size_t keys, apply_schema(schemas, name + "-key", &decoding::ImportedRecord::key, records));
  HW_ASSIGN(const std::size_t values,
            apply_schema(schemas, name + "-value", &decoding::ImportedRecord::value, records));
  HW_TRY(check_as_broker(registries, call, writer, records));
  if (!only_checks) return write_records(writer, records, progress);
  return Json::object({{"records", records.size()},
                       {"encoded", keys + values},
                       {"expired", options.keeps_timestamps ? count_expired(writer.rules(), records) : Json(0)},
                       {"warnings", json_array(writer.rules().warnings)},
                       {"preview", preview_of(records, name, {registry, "auto", "auto"})}});
}

}  // namespace highwater::console
