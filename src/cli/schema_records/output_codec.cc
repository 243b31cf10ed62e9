// `highwater consume` with --schema, --decode or --find. The last two are the console's decoding and search.
#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <csignal>
#include <utility>
#include <vector>

#include "cli/commands/record_codec.h"
#include "cli/schema_records/command_registry.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/records/json_escapes.h"
#include "toolkit/records/record_text.h"
#include "toolkit/records/text_search.h"

namespace highwater::services {
namespace {

using serde::RecordPart;
using tools::Outcome;
using OptionalText = std::optional<std::string>;
using RegistryPtr = std::shared_ptr<serde::Registry>;

std::optional<std::string_view> view_of(const records::Nullable& data) {
  return data.present ? std::optional(as_text(data.bytes)) : std::nullopt;
}

std::string place_of(const kafka::Received& record, RecordPart part) {
  return fmt::format("the {} in {}-{} at offset {}", part == RecordPart::key ? "key" : "value", record.topic,
                     record.partition, record.offset);
}

// --schema: JSON with the numbers that are stored, also for dates. A record that cannot be decoded is an error.
class SchemaPrinter {
 public:
  SchemaPrinter(RegistryPtr registry, bool has_key_schema)
      : deserializer_(std::move(registry)), has_key_schema_(has_key_schema) {}

  Outcome<OptionalText> print(const kafka::Received& record, RecordPart part) {
    const auto bytes = decoding::bytes_of(record, part);
    if (!bytes) return std::nullopt;
    const bool is_key = part == RecordPart::key;
    const std::string_view header = decoding::schema_header_of(record, part);
    // A numeric key can look like a schema id.
    if (header.empty() && is_key && !has_key_schema_) return std::nullopt;
    if (header.empty() && !serde::schema_id_of(*bytes)) {
      if (!std::exchange(is_key ? has_warned_of_key_ : has_warned_of_value_, true))
        tools::complain("Warning: {} has no schema. Such {} are printed unchanged.\n", place_of(record, part),
                        is_key ? "keys" : "values");
      return std::nullopt;
    }
    auto json = deserializer_.to_json(*bytes, serde::JsonStyle::plain, header, {record.topic, part});
    if (!json) return registry_refusal(json.error());
    return std::move(*json);
  }

 private:
  serde::Deserializer deserializer_;
  bool has_key_schema_;
  bool has_warned_of_key_ = false;
  bool has_warned_of_value_ = false;
};

OptionalText decoded_line(const decoding::FieldText& field) {
  if (field.format == "hex") return "0x" + field.text;
  return decoding::unescape_json(field.text, decoding::Escapes::of_visible).value_or(field.text);
}

// Nothing for text and binary data, which are printed as without --decode.
OptionalText decoded_json(const decoding::FieldText& field) {
  if (field.format == "hex") return std::nullopt;
  if (field.format != "text") return field.text;
  const auto json = Json::parse(field.text);
  return json && (json->is_object() || json->is_array()) ? OptionalText(json->dump()) : std::nullopt;
}

class DecodingOutputCodec final : public tools::OutputCodec {
 public:
  // Without a registry, records that have no schema are still decoded.
  DecodingOutputCodec(const tools::Arguments& arguments, const Outcome<RegistryPtr>& registry,
                      std::optional<SchemaPrinter> by_schema)
      : decoder_(registry.value_or(nullptr), "auto", "auto"),
        search_(arguments.text("--find").value_or("")),
        by_schema_(std::move(by_schema)),
        missing_registry_(registry ? "" : registry.error().text),
        decodes_(arguments.has("--decode")),
        is_json_(arguments.text("--output") == "json"),
        prints_keys_(is_json_ || arguments.has("--keys")) {}

  Outcome<std::optional<Decoded>> decode(Source source, const records::Record& stored) override {
    headers_.clear();
    records::HeaderReader reader(stored);
    while (const auto header = reader.next()) headers_.push_back({as_text(header->key), view_of(header->value)});
    const kafka::Received record{source.topic,        source.partition,      stored.offset, stored.timestamp,
                                 view_of(stored.key), view_of(stored.value), headers_};
    if (!search_.matches(record, decoder_)) {
      note_miss(record);
      return std::nullopt;
    }
    Decoded decoded;
    HW_ASSIGN(decoded.value, print(record, RecordPart::value));
    if (!prints_keys_) return decoded;
    HW_ASSIGN(decoded.key, print(record, RecordPart::key));
    return decoded;
  }

  Outcome<void> check_complete() const override {
    if (unsearched_ == 0) return {};
    return tools::terse(fmt::format("The output may be incomplete: {} value{} could not be decoded for the search",
                                    unsearched_, unsearched_ == 1 ? "" : "s"));
  }

 private:
  Outcome<OptionalText> print(const kafka::Received& record, RecordPart part) {
    if (by_schema_) return by_schema_->print(record, part);
    const decoding::OptionalField field = decodes_ ? decoder_.decode(record, part) : std::nullopt;
    if (!field) return std::nullopt;
    const std::string& problem = lacks_registry(record, part) ? missing_registry_ : field->problem;
    if (!problem.empty() && !std::exchange(part == RecordPart::key ? has_warned_of_key_ : has_warned_of_value_, true))
      tools::complain("Warning: {} is printed as bytes. {}\n", place_of(record, part), tools::shown(problem));
    return is_json_ ? decoded_json(*field) : decoded_line(*field);
  }

  bool lacks_registry(const kafka::Received& record, RecordPart part) const {
    return !missing_registry_.empty() && decoding::names_schema(record, part);
  }

  void note_miss(const kafka::Received& record) {
    if (!decoding::names_schema(record, RecordPart::value)) return;
    const decoding::OptionalField field = decoder_.decode(record, RecordPart::value);
    const std::string& cause = missing_registry_.empty() && field ? field->problem : missing_registry_;
    if (cause.empty()) return;
    if (unsearched_++ == 0)
      tools::complain("Warning: {} is searched only as bytes. {}\n", place_of(record, RecordPart::value),
                      tools::shown(cause));
  }

  decoding::RecordDecoder decoder_;
  decoding::TextSearch search_;
  std::optional<SchemaPrinter> by_schema_;
  std::string missing_registry_;  // why there is none
  bool decodes_;
  bool is_json_;
  bool prints_keys_;
  std::vector<kafka::Header> headers_;
  std::uint64_t unsearched_ = 0;
  bool has_warned_of_key_ = false;
  bool has_warned_of_value_ = false;
};

Outcome<std::unique_ptr<tools::OutputCodec>> open_output_codec(const tools::Arguments& arguments) {
  const Outcome<RegistryPtr> registry = open_command_registry(arguments);
  if (!registry && (arguments.has("--schema") || arguments.has("--registry"))) return std::unexpected(registry.error());
  std::optional<SchemaPrinter> by_schema;
  if (arguments.has("--schema") && !arguments.has("--decode")) {
    const std::string subject = arguments.text("topic").value_or("") + "-key";
    HW_ASSIGN(const auto key, find_version(**registry, subject, serde::latest_version));
    by_schema.emplace(*registry, key.has_value());
  }
  return std::make_unique<DecodingOutputCodec>(arguments, registry, std::move(by_schema));
}

}  // namespace

int consume_command(std::span<const std::string> words) {
  std::signal(SIGPIPE, SIG_IGN);
  return tools::run_consume_with(words, open_output_codec);
}

}  // namespace highwater::services
