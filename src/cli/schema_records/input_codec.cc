// `highwater produce` with --schema or --input json.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "cli/commands/record_codec.h"
#include "cli/schema_records/command_registry.h"
#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "toolkit/framework/console.h"
#include "toolkit/records/record_import.h"

namespace highwater::services {
namespace {

using decoding::ImportedField;
using tools::Outcome;
using tools::terse;
using OptionalBytes = std::optional<std::string>;

// How the keys or the values are written.
struct PartEncoder {
  std::string_view name;
  std::string_view id_header;
  std::optional<serde::RegisteredSchema> schema = {};
  std::string message = {};

  serde::Result<std::string> encode(std::string_view json) const {
    return serde::serialize_json(*schema, json, serde::JsonStyle::plain, message);
  }
  std::unexpected<tools::Refusal> refusal(std::string_view cause) const {
    return terse(fmt::format("{}: {}", name == "key" ? ", key" : "", cause));
  }
  std::unexpected<tools::Refusal> mismatch(const serde::Error& error) const {
    return refusal(fmt::format("{} (schema version {})", error.text, schema->version));
  }
};

Outcome<void> encode_text(const PartEncoder& part, OptionalBytes& text) {
  if (!text || !part.schema) return {};
  if (text == "null") {
    text.reset();
    return {};
  }
  auto bytes = part.encode(*text);
  if (!bytes && !Json::parse(*text))
    return part.refusal(bytes.error().text +
                        ". Each line needs one whole JSON value, after the key if there is --keys.");
  if (!bytes) return part.mismatch(bytes.error());
  text = std::move(*bytes);
  return {};
}

// `consume` prints a string for a schema of strings, and also for JSON that was stored as text.
Outcome<std::string> encode_field(const PartEncoder& part, const ImportedField& field) {
  const bool is_string = field.kind == ImportedField::Kind::text && !field.is_nested;
  auto bytes = part.encode(is_string ? Json(field.content).dump() : field.content);
  if (!bytes && is_string && Json::parse(field.content)) bytes = part.encode(field.content);
  if (!bytes) return part.mismatch(bytes.error());
  return std::move(*bytes);
}

class SchemaInputCodec final : public tools::InputCodec {
 public:
  SchemaInputCodec(PartEncoder key, PartEncoder value, bool keeps_timestamps)
      : key_(std::move(key)), value_(std::move(value)), keeps_timestamps_(keeps_timestamps) {}

  Outcome<void> encode(client::Message& message) override {
    HW_TRY(encode_text(key_, message.key));
    return encode_text(value_, message.value);
  }

  Outcome<tools::InputRecord> read_json(std::string_view line) override {
    auto read = decoding::read_json_record(line, "If each line is a record's value, leave out --input json");
    if (!read) return terse(fmt::format(": {}.", read.error().text));
    if (keeps_timestamps_ && decoding::has_time_in_seconds(*read))
      return terse(
          fmt::format(": the timestamp {} looks like seconds. Give milliseconds since 1970 or a time such as "
                      "2024-03-01T12:00:00Z, or add --ignore timestamp.",
                      read->timestamp.value_or(0)));
    if (keeps_timestamps_ && read->has_offset && !read->timestamp && !std::exchange(has_warned_of_time_, true))
      tools::complain("Warning: the input has records without a timestamp, which get the current time.\n");
    tools::InputRecord record{{}, read->partition, read->timestamp};
    HW_ASSIGN(record.message.key, stored_bytes(key_, std::move(read->key), *read));
    HW_ASSIGN(record.message.value, stored_bytes(value_, std::move(read->value), *read));
    for (auto& [name, value] : read->headers) record.message.headers.push_back({std::move(name), std::move(value)});
    return record;
  }

 private:
  Outcome<OptionalBytes> stored_bytes(const PartEncoder& part, std::optional<ImportedField> field,
                                      decoding::ImportedRecord& record) {
    if (!field) return std::nullopt;
    // Encoded bytes may happen to be UTF-8.
    if (field->kind == ImportedField::Kind::bytes || tools::has_schema_id(field->content))
      return std::move(field->content);
    if (part.schema) {
      // Readers prefer this header, and would take the new prefix for data.
      std::erase_if(record.headers, [&](const auto& header) { return header.first == part.id_header; });
      return encode_field(part, *field);
    }
    if (field->kind == ImportedField::Kind::needs_schema)
      return part.refusal(fmt::format("it needs --schema, and a schema for the topic's {}s.", part.name));
    // With --schema, only keys come here. A decoded string cannot be told from a key that had no schema.
    if (value_.schema && record.has_offset && !std::exchange(has_warned_of_decoded_, true))
      tools::complain(
          "Warning: the topic has no schema for keys, so they are written as plain text. If the original keys have "
          "one, register it first.\n");
    if (field->is_nested && record.has_offset && !std::exchange(has_warned_of_decoded_, true))
      tools::complain(
          "Warning: the input has decoded {}s, which are written as JSON text. For an equal copy, run `consume` "
          "without "
          "--schema and --decode.\n",
          part.name);
    return std::move(field->content);
  }

  PartEncoder key_;
  PartEncoder value_;
  bool keeps_timestamps_;
  bool has_warned_of_decoded_ = false;
  bool has_warned_of_time_ = false;
};

Outcome<void> find_schemas(const tools::Arguments& arguments, PartEncoder& key, PartEncoder& value) {
  HW_ASSIGN(const auto registry, open_command_registry(arguments));
  const std::string topic = arguments.text("topic").value_or("");
  const auto version = arguments.integer("--schema-version");
  HW_ASSIGN(key.schema, find_version(*registry, topic + "-key", serde::latest_version));
  HW_ASSIGN(value.schema, find_version(*registry, topic + "-value", version.value_or(serde::latest_version)));
  if (!value.schema)
    return terse(fmt::format("Subject '{}-value' has no {}. To register a schema, see `highwater schema register`.",
                             topic, version ? fmt::format("version {}", *version) : "schema"));
  if (arguments.has("--message") && value.schema->schema->format() != serde::Format::protobuf)
    return terse(fmt::format("--message needs a Protobuf schema, but '{}-value' has another format.", topic));
  value.message = arguments.text("--message").value_or("");
  return {};
}

Outcome<std::unique_ptr<tools::InputCodec>> open_input_codec(const tools::Arguments& arguments) {
  PartEncoder key{"key", serde::key_schema_header}, value{"value", serde::value_schema_header};
  if (arguments.has("--schema")) HW_TRY(find_schemas(arguments, key, value));
  const bool keeps_timestamps = std::ranges::count(arguments.values("--ignore"), "timestamp") == 0;
  return std::make_unique<SchemaInputCodec>(std::move(key), std::move(value), keeps_timestamps);
}

}  // namespace

int produce_command(std::span<const std::string> words) {
  std::signal(SIGPIPE, SIG_IGN);
  return tools::run_produce_with(words, open_input_codec);
}

}  // namespace highwater::services
