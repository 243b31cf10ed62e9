#include "toolkit/records/record_text.h"

#include <absl/strings/escaping.h>
#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <charconv>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/internal_topics.h"
#include "serde/avro/readable_json.h"
#include "serde/registry/framing.h"
#include "toolkit/decoders/message_pack.h"
#include "toolkit/decoders/raw_protobuf.h"
#include "toolkit/records/coordinator_record.h"
#include "toolkit/records/json_escapes.h"

namespace highwater::decoding {
namespace {

constexpr std::ptrdiff_t unknown_schemas_max = 20;  // of keys, and again of values
constexpr std::size_t known_schemas_max = 10'000;
constexpr std::size_t schema_prefix_bytes = 5;
constexpr std::size_t preview_headers_max = 16;

FieldText hex_field(std::string_view bytes, std::string problem = {}) {
  return {.format = "hex",
          .text = absl::BytesToHexString({bytes.data(), bytes.size()}),
          .bytes = bytes.size(),
          .problem = std::move(problem)};
}

FieldText json_field(std::string_view bytes, std::string format, std::string_view title, Result<std::string> json) {
  if (!json) return hex_field(bytes, fmt::format("Decoding as {} failed: {}.", title, json.error().text));
  return {std::move(format), std::move(*json), bytes.size()};
}

FieldText message_pack_field(std::string_view bytes) {
  return json_field(bytes, "msgpack", "MessagePack", message_pack_json(bytes));
}

FieldText protobuf_field(std::string_view bytes) {
  return json_field(bytes, "protobuf", "Protobuf", raw_protobuf_json(bytes));
}

// Big-endian, as Kafka's serializers write numbers.
FieldText number_field(std::string_view bytes, std::string_view format) {
  if (bytes.size() != 4 && bytes.size() != 8) return hex_field(bytes, "A number must have 4 or 8 bytes.");
  std::uint64_t bits = 0;
  for (const char c : bytes) bits = bits << 8 | static_cast<unsigned char>(c);
  const auto low = static_cast<std::uint32_t>(bits);
  FieldText field{.format = std::string(format), .bytes = bytes.size()};
  if (format == "integer") {
    field.text =
        std::to_string(bytes.size() == 4 ? std::bit_cast<std::int32_t>(low) : std::bit_cast<std::int64_t>(bits));
  } else {
    field.text = bytes.size() == 4 ? fmt::format("{}", std::bit_cast<float>(low))
                                   : fmt::format("{}", std::bit_cast<double>(bits));
  }
  return field;
}

std::string big_endian(std::uint64_t bits) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(bits >> shift);
  return bytes;
}

Result<std::string> parse_hex(std::string_view text) {
  std::string digits(text), bytes;
  std::erase_if(digits, [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; });
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    std::uint8_t byte = 0;
    const char* first = digits.data() + i;
    if (i + 1 == digits.size() || std::from_chars(first, first + 2, byte, 16).ptr != first + 2)
      return failure("expected pairs of hexadecimal digits");
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

std::string_view shortened(std::string_view text, std::size_t bytes) {
  if (text.size() <= bytes) return text;
  while (bytes > 0 && (text[bytes] & 0xc0) == 0x80) --bytes;  // not within a character
  return text.substr(0, bytes);
}

enum class Audience : std::uint8_t { person, file };

Json field_json(const OptionalField& field, std::size_t text_bytes, Audience audience) {
  if (!field) return {};
  Json json = Json::object({{"format", field->format}, {"bytes", field->bytes}});
  json.add("text", shortened(field->text, text_bytes));
  if (const auto unescaped =
          audience == Audience::person ? unescape_json(field->text, Escapes::of_visible) : std::nullopt)
    json.add("unescaped", shortened(*unescaped, text_bytes));
  if (field->text.size() > text_bytes) json.add("truncated", true);
  if (field->schema_id) json.add("schema_id", *field->schema_id);
  if (!field->problem.empty()) json.add("problem", field->problem);
  return json;
}

Json record_json(const RecordText& record, std::size_t text_bytes, Audience audience) {
  const auto json_of = [&](const OptionalField& field) { return field_json(field, text_bytes, audience); };
  Json json =
      Json::object({{"partition", record.partition}, {"offset", record.offset}, {"timestamp", record.timestamp}});
  json.add("key", json_of(record.key));
  json.add("value", json_of(record.value));
  Json& list = json.add("headers", Json::array());
  for (const auto& [name, field] : record.headers) {
    if (text_bytes != std::string::npos && list.size() == preview_headers_max) break;
    list.push(Json::object({{"key", shortened(name, text_bytes)}, {"value", json_of(field)}}));
  }
  if (record.columns.empty()) return json;
  Json& cells = json.add("columns", Json::array());
  for (const OptionalField& cell : record.columns) cells.push(json_of(cell));
  return json;
}

serde::Result<std::string> encode_json(const serde::RegisteredSchema& schema, std::string_view json) {
  const serde::avro::Node* const root = avro_root_of(*schema.schema);
  if (root == nullptr) return serde::serialize_json(schema, json);
  std::string bytes;
  serde::append_schema_id(bytes, schema.id);
  HW_TRY(serde::avro::from_readable_json(*root, json, bytes));
  return bytes;
}

}  // namespace

const serde::avro::Node* avro_root_of(const serde::ParsedSchema& schema) {
  if (schema.format() != serde::Format::avro || serde::omits_length(schema)) return nullptr;
  return &static_cast<const serde::avro::AvroSchema&>(schema).root();
}

// The last one counts, as for deserializers.
std::string_view schema_header_of(const kafka::Received& record, serde::RecordPart part) {
  const std::string_view key = part == serde::RecordPart::key ? serde::key_schema_header : serde::value_schema_header;
  std::string_view value;
  for (const kafka::Header& header : record.headers)
    if (header.key == key) value = header.value.value_or("");
  return value;
}

bool names_schema(const kafka::Received& record, serde::RecordPart part) {
  const auto bytes = bytes_of(record, part);
  return bytes && (!schema_header_of(record, part).empty() || serde::schema_id_of(*bytes).value_or(0) > 0);
}

FieldText text_or_hex(std::string_view bytes) {
  return is_readable_text(bytes) ? FieldText{"text", std::string(bytes), bytes.size()} : hex_field(bytes);
}

Json RecordText::to_json(std::size_t text_bytes) const { return record_json(*this, text_bytes, Audience::person); }

Json RecordText::to_exported_json() const { return record_json(*this, std::string::npos, Audience::file); }

RecordDecoder::RecordDecoder(const std::shared_ptr<serde::Registry>& registry, std::string_view key_format,
                             std::string_view value_format)
    : key_format_(key_format), value_format_(value_format) {
  if (registry) deserializer_.emplace(registry);
}

RecordText RecordDecoder::decode(const kafka::Received& record) {
  RecordText text{record.partition, record.offset, record.timestamp, decode(record, serde::RecordPart::key),
                  decode(record, serde::RecordPart::value)};
  for (const kafka::Header& header : record.headers)
    text.headers.emplace_back(header.key, header.value.transform(text_or_hex));
  return text;
}

OptionalField RecordDecoder::decode(const kafka::Received& record, serde::RecordPart part) {
  const auto bytes = bytes_of(record, part);
  if (!bytes) return std::nullopt;
  const std::string_view wanted = format(part);
  if (wanted == "auto") return detect(*bytes, record, part);
  if (wanted == "hex") return hex_field(*bytes);
  if (wanted == "msgpack") return message_pack_field(*bytes);
  if (wanted == "protobuf") return protobuf_field(*bytes);
  if (wanted != "text") return number_field(*bytes, wanted);
  return is_utf8(*bytes) ? FieldText{"text", std::string(*bytes), bytes->size()}
                         : hex_field(*bytes, "The bytes are not UTF-8.");
}

FieldText RecordDecoder::detect(std::string_view bytes, const kafka::Received& record, serde::RecordPart part) {
  const bool is_key = part == serde::RecordPart::key;
  if (record.key && api::is_internal_topic(record.topic))
    return json_field(
        bytes, "internal", "a coordinator's record",
        is_key ? coordinator_key_json(record.topic, bytes) : coordinator_value_json(record.topic, *record.key, bytes));
  if (deserializer_ && names_schema(record, part)) {
    auto decoded = decode_by_schema(bytes, schema_header_of(record, part), {record.topic, part});
    return decoded ? std::move(*decoded) : hex_field(bytes, "Decoding by schema failed: " + decoded.error().text);
  }
  if (is_readable_text(bytes)) return {"text", std::string(bytes), bytes.size()};
  if (starts_like_message_pack(bytes))
    if (FieldText field = message_pack_field(bytes); field.problem.empty()) return field;
  return looks_like_protobuf(bytes) ? protobuf_field(bytes) : hex_field(bytes);
}

Result<serde::RegisteredSchema> RecordDecoder::find_schema(std::string_view bytes, std::string_view header,
                                                           serde::RecordOrigin origin) {
  const std::string id = (origin.part == serde::RecordPart::key ? 'k' : 'v') +
                         std::string(header.empty() ? bytes.substr(0, schema_prefix_bytes) : header);
  if (!known_schemas_.contains(id)) {
    if (const auto found = unknown_schemas_.find(id); found != unknown_schemas_.end()) return failure(found->second);
    if (!registry_failure_.empty()) return failure(registry_failure_);
    // Keys that are 8-byte numbers look like ids. They must not keep values from being decoded.
    const auto is_same_part = [&](const auto& unknown) { return unknown.first.front() == id.front(); };
    if (std::ranges::count_if(unknown_schemas_, is_same_part) >= unknown_schemas_max) {
      const char* const cause = "Too many records have unknown schema ids.";
      // A filter would miss the values that are no longer looked up, so an export or a copy has to stop.
      if (origin.part != serde::RecordPart::key) registry_failure_ = cause;
      return failure(cause);
    }
  }
  auto schema = deserializer_->schema_of(bytes, header, origin);
  if (!schema) {
    known_schemas_.erase(id);
    if (schema.error().is_retriable()) registry_failure_ = schema.error().text;
    return failure(unknown_schemas_[id] = schema.error().text);
  }
  if (known_schemas_.size() < known_schemas_max) known_schemas_.insert(id);
  return std::move(*schema);
}

void RecordDecoder::forget_registry_failure() {
  if (registry_failure_.empty()) return;
  registry_failure_.clear();
  unknown_schemas_.clear();
}

Result<FieldText> RecordDecoder::decode_by_schema(std::string_view bytes, std::string_view header,
                                                  serde::RecordOrigin origin) {
  HW_ASSIGN(const serde::RegisteredSchema found, find_schema(bytes, header, origin));
  const serde::Format kind = found.schema->format();
  FieldText field{std::string(serde::format_name(kind)), {}, bytes.size(), found.id};
  if (time_fields_.size() == known_schemas_max) time_fields_.clear();
  field.times = time_fields_.try_emplace(found.schema, found.schema).first->second;
  if (const serde::avro::Node* const root = avro_root_of(*found.schema)) {
    const std::string_view payload = header.empty() ? bytes.substr(schema_prefix_bytes) : bytes;
    auto names_branches = to_readable_json(*root, payload, field.text);
    if (names_branches.value_or(false))
      names_branches = to_readable_json(*root, payload, field.without_branch_names, serde::avro::BranchNames::none);
    if (!names_branches) return failure(names_branches.error().text);
    return field;
  }
  auto json = deserializer_->to_json(bytes, serde::JsonStyle::plain, header, origin);
  if (!json) return failure(json.error().text);
  field.text = std::move(*json);
  return field;
}

std::optional<RecordDecoder::Writer> RecordDecoder::writer_of(const kafka::Received& record, serde::RecordPart part) {
  const auto bytes = bytes_of(record, part);
  const std::string_view header = schema_header_of(record, part);
  if (!deserializer_ || !bytes || !names_schema(record, part)) return std::nullopt;
  auto schema = find_schema(*bytes, header, {record.topic, part});
  if (!schema) return std::nullopt;
  std::string_view indexes = header.empty() ? *bytes : header;
  if (!serde::take_schema_identifier(indexes)) return std::nullopt;
  const auto message = schema->schema->read_message_indexes(indexes);
  if (!message) return std::nullopt;
  return Writer{*schema, std::string(*message), header.empty() ? bytes->size() - indexes.size() : 0};
}

serde::Result<std::string> encode_by_schema(const serde::RegisteredSchema& schema, std::string_view text) {
  auto bytes = encode_json(schema, text);
  if (bytes) return bytes;
  // A schema that takes any value would also take malformed JSON as a string.
  const auto model = schema.schema->to_model();
  if (!model || model->type() != serde::Type::string) return bytes;
  return encode_json(schema, Json(text).dump());
}

Result<std::string> encode_plain(std::string_view format, std::string_view text) {
  if (format == "text") return std::string(text);
  if (format == "hex") return parse_hex(text);
  if (format == "integer") {
    const auto number = whole_number<std::int64_t>(text);
    if (!number) return failure("expected a whole number");
    return big_endian(std::bit_cast<std::uint64_t>(*number));
  }
  if (format != "double") return failure("the format must be text, hex, integer, double or schema");
  const auto number = whole_number<double>(text);
  if (!number) return failure("expected a number");
  return big_endian(std::bit_cast<std::uint64_t>(*number));
}

}  // namespace highwater::decoding
