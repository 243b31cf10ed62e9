#include "sql/testing/records.h"

#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include "common/foundation/crypto/base64.h"
#include "sql/formats/model.h"

namespace highwater::sql {
namespace {

using NullableText = std::optional<std::string>;
using RecordHeaders = decltype(streams::OutputRecord::headers);

void append_big_endian(std::string& out, std::int64_t number, int bytes) {
  while (bytes-- > 0) out += static_cast<char>(number >> (8 * bytes));
}

std::int64_t pop_int64(std::string& bytes) {
  const std::size_t start = bytes.size() < 8 ? 0 : bytes.size() - 8;
  std::uint64_t number = 0;
  for (const char c : bytes.substr(start)) number = number << 8 | static_cast<unsigned char>(c);
  bytes.resize(start);
  return static_cast<std::int64_t>(number);
}

Result<Value> typed_value(const Json& json, const serde::Schema& schema) {
  return as_failure(serde::json_decoder(schema, {.ignore_case = true, .lenient = true})->decode(json.dump()));
}

Result<void> append_with_schema(const Json& json, const serde::ParsedSchema& schema, const Source& source,
                                RecordPart part, std::string& out) {
  if (schema.format() == serde::Format::json_schema) {
    json.dump_to(out);
    return {};
  }
  const std::string& message = source.format_of(part).schema_name;
  if (uses_registry(source.format_of(part).kind)) HW_TRY(as_failure(schema.write_message_indexes(message, out)));
  HW_ASSIGN(const serde::Schema model, as_failure(schema.to_model(translation_options(source, part))));
  const Result<Value> value = typed_value(json, model);
  // A union's value may also be written without naming its branch.
  if (!value) return as_failure(schema.from_json(json.dump(), out, serde::JsonStyle::plain, message));
  HW_ASSIGN(const auto encoder, as_failure(schema.encoder(model, {.message = message})));
  return as_failure(encoder->encode(*value, out));
}

Result<NullableText> serialize_part(const Json& json, const MemoryCluster::Topic& topic, RecordPart part,
                                    const RegistryPtr& registry) {
  if (json.is_null()) return std::nullopt;
  const Source& source = *topic.source;
  const FormatKind kind = source.format_of(part).kind;
  if (kind == FormatKind::json) return json.dump();
  const Columns columns = source.columns_of(part);
  if (kind == FormatKind::delimited || columns.empty()) return json.is_string() ? json.text() : json.dump();
  std::string out;
  if (kind == FormatKind::kafka) {
    const serde::Schema schema = to_schema(columns[0].type);
    HW_ASSIGN(const Value value, typed_value(json, schema));
    HW_ASSIGN(const auto encoder, as_failure(serde::primitive_encoder(schema.type())));
    HW_TRY(as_failure(encoder->encode(value, out)));
  } else if (kind == FormatKind::protobuf_nosr) {
    HW_ASSIGN(const auto schema, as_failure(generate_schema(source, part)));
    HW_TRY(append_with_schema(json, *schema, source, part, out));
  } else {
    HW_ASSIGN(const auto writer, topic.schemas.contains(part) ? topic.schemas.at(part)
                                                              : as_failure(registry->by_version(source.subject(part))));
    append_big_endian(out, writer.id, 5);
    HW_TRY(append_with_schema(json, *writer.schema, source, part, out));
  }
  return out;
}

Result<serde::TypedValue> deserialize_part(const NullableText& bytes, const Source& source, RecordPart part,
                                           const RegistryPtr& registry) {
  serde::TypedValue result;
  if (!bytes) return result;
  const DataFormat& format = source.format_of(part);
  const Columns columns = source.columns_of(part);
  if (format.kind == FormatKind::delimited || columns.empty()) return serde::TypedValue{{}, Value::string(*bytes)};
  if (uses_registry(format.kind))
    return as_failure(serde::Deserializer(registry, {.translation = translation_options(source, part)})
                          .deserialize(*bytes, {}, {source.topic, serde_part(part)}));
  serde::DecoderPtr decoder = serde::json_decoder();
  if (format.kind != FormatKind::json) result.schema = record_schema(format, columns);
  if (format.kind == FormatKind::kafka) {
    HW_ASSIGN(decoder, as_failure(serde::primitive_decoder(result.schema.type())));
  } else if (format.kind == FormatKind::protobuf_nosr) {
    HW_ASSIGN(const auto schema, as_failure(generate_schema(source, part)));
    HW_ASSIGN(decoder, as_failure(schema->decoder(result.schema)));
  }
  HW_ASSIGN(result.value, as_failure(decoder->decode(*bytes)));
  return result;
}

Result<RecordHeaders> read_headers(const Json& record) {
  RecordHeaders headers;
  for (const Json& header : record["headers"].items()) {
    const Json& value = header["VALUE"];
    const NullableText bytes = value.is_null() ? std::nullopt : crypto::decode_base64(value.text());
    if (!header["KEY"].is_string() || (!bytes && !value.is_null()))
      return failure("a header needs a KEY, and a VALUE in base64");
    headers.emplace_back(header["KEY"].text(), bytes);
  }
  return headers;
}

std::string window_text(const Json& window) {
  if (window.is_null()) return "none";
  return fmt::format("{} {} to {}", upper_case(window["type"].text()), window["start"].text(), window["end"].text());
}

Json pop_window(NullableText& key, const std::optional<SourceWindow>& window) {
  if (!key || !window) return {};
  const std::int64_t start = pop_int64(*key);
  const bool session = window->kind == WindowKind::session;
  return Json::object({{"type", session ? "session" : "time"},
                       {"start", start},
                       {"end", session ? pop_int64(*key) : start + window->size}});
}

std::unexpected<Failure> record_differs(std::string_view what, std::string_view expected, std::string_view actual) {
  return failure(fmt::format("expected {} {:.2000}, got {:.2000}", what, expected, actual));
}

}  // namespace

Result<streams::OutputRecord> serialize_input(const Json& input, const MemoryCluster::Topic& topic,
                                              const RegistryPtr& registry) {
  if (!input["timestamp"].is_null() && !input["timestamp"].as_int())
    return failure("the timestamp must be in whole milliseconds");
  streams::OutputRecord record{.timestamp = input["timestamp"].as_int().value_or(0)};
  HW_ASSIGN(record.key, serialize_part(input["key"], topic, RecordPart::key, registry));
  HW_ASSIGN(record.value, serialize_part(input["value"], topic, RecordPart::value, registry));
  HW_ASSIGN(record.headers, read_headers(input));
  if (const Json& window = input["window"]; record.key && !window.is_null()) {
    if (upper_case(window["type"].text()) == "SESSION")
      append_big_endian(*record.key, window["end"].as_int().value_or(0), 8);
    append_big_endian(*record.key, window["start"].as_int().value_or(0), 8);
  }
  return record;
}

Result<void> check_output(const Json& expected, const streams::OutputRecord& actual, const MemoryCluster::Topic& topic,
                          const RegistryPtr& registry, MatchOptions options) {
  const Source& source = *topic.source;
  NullableText key = actual.key;
  const std::string window = window_text(pop_window(key, source.window));
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
    const std::string name = member_of(part, "");
    HW_ASSIGN(const auto got, deserialize_part(part == RecordPart::key ? key : actual.value, source, part, registry));
    options.format = source.format_of(part).kind;
    if (!value_matches(expected[name], got.value, got.schema, options))
      return record_differs(name, expected[name].dump(), serde::to_json(got.value, got.schema));
  }
  if (window != window_text(expected["window"]))
    return record_differs("window", window_text(expected["window"]), window);
  const Json& timestamp = expected["timestamp"];
  if (!timestamp.is_null() && timestamp.as_int() != actual.timestamp &&
      (timestamp.as_int() != 0 || options.checks_timestamp_zero)) {
    return record_differs("timestamp", timestamp.dump(), std::to_string(actual.timestamp));
  }
  HW_ASSIGN(const RecordHeaders headers, read_headers(expected));
  if (headers == actual.headers) return {};
  Json shown = Json::array();
  for (const auto& [name, value] : actual.headers)
    shown.push(Json::object({{"KEY", name}, {"VALUE", value ? Json(crypto::encode_base64(*value)) : Json()}}));
  return record_differs("headers", expected["headers"].dump(), shown.dump());
}

}  // namespace highwater::sql
