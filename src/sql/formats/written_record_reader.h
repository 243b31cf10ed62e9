// Reads a record with the names and types of its writer.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "serde/plain/conversion.h"
#include "serde/plain/envelope_schema.h"
#include "sql/formats/model.h"
#include "sql/formats/schema_header.h"
#include "sql/formats/topic_format.h"

namespace highwater::sql {

class WrittenRecordReader {
 public:
  WrittenRecordReader(const Source& source, RecordPart part, const RegistryPtr& registry)
      : topic_(source.topic), part_(serde_part(part)), kind_(source.format_of(part).kind) {
    if (!uses_registry(kind_) || !registry) return;
    deserializer_.emplace(registry, serde::DeserializerOptions{.format = schema_format(kind_),
                                                               .translation = translation_options(source, part)});
  }

  serde::Result<serde::TypedValue> read(std::string_view bytes, streams::HeaderSpan headers) {
    if (deserializer_) return deserializer_->deserialize(bytes, schema_header(headers, part_), {topic_, part_});
    if (uses_registry(kind_))
      return std::unexpected(
          serde::Error{serde::Error::Kind::unreachable, "ksql.schema.registry.url is not set on this server"});
    bytes = without_schema_id(bytes);
    if (!prefix_.empty() && bytes.starts_with(prefix_) && bytes.ends_with('}'))
      return read_payload(bytes.substr(prefix_.size(), bytes.size() - prefix_.size() - 1));
    HW_ASSIGN(Value value, plain_->decode(bytes));
    const bool has_schema = value.type() == serde::Type::map && value.size() == 2 && value.find("schema") != nullptr &&
                            value.find("payload") != nullptr;
    if (has_schema) return read_with_schema(bytes);
    return serde::TypedValue{{}, std::move(value)};
  }

 private:
  serde::Result<serde::TypedValue> read_with_schema(std::string_view bytes) {
    const auto json = Json::parse(bytes);
    if (!json) return serde::record_error(json.error().text);
    const auto schema = serde::from_envelope_schema((*json)["schema"]);
    if (!schema) return serde::record_error("invalid schema: " + schema.error().text);
    schema_ = *schema;
    typed_ = serde::json_decoder(schema_, {.decimals_as_base64 = true});
    prefix_ = R"({"schema":)" + (*json)["schema"].dump() + R"(,"payload":)";
    return read_payload((*json)["payload"].dump());
  }

  serde::Result<serde::TypedValue> read_payload(std::string_view text) const {
    HW_ASSIGN(Value value, typed_->decode(text));
    return serde::TypedValue{schema_, std::move(value)};
  }

  std::string topic_;
  serde::RecordPart part_;
  FormatKind kind_;
  std::optional<serde::Deserializer> deserializer_;
  serde::DecoderPtr plain_ = serde::json_decoder();
  std::string prefix_;  // of JSON records with the last schema, to which the next two belong
  serde::Schema schema_;
  serde::DecoderPtr typed_;
};

}  // namespace highwater::sql
