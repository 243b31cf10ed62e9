// Converts keys, values and headers to text and back, for the console and for `consume` and `produce`.
#pragma once

#include <highwater/client.h>
#include <highwater/serde/serializer.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "toolkit/records/time_fields.h"

namespace highwater::serde::avro {
struct Node;
}  // namespace highwater::serde::avro

namespace highwater::decoding {

struct FieldText {
  // text, hex, integer or double. The text is JSON for the others: msgpack, protobuf (without a schema), internal, and
  // a schema's format, which is AVRO, PROTOBUF or JSON.
  std::string format;
  std::string text;
  std::size_t bytes = 0;
  std::optional<std::int32_t> schema_id;
  std::string problem;  // why the field is not in the format that was requested or detected
  TimeFields times = {};
  std::string without_branch_names = {};  // the same JSON, if `text` names a branch of an Avro union
};
using OptionalField = std::optional<FieldText>;

struct RecordText {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t timestamp = -1;
  OptionalField key;
  OptionalField value;
  std::vector<std::pair<std::string, OptionalField>> headers;
  std::vector<OptionalField> columns = {};  // the fields that a list has asked for

  // Shortens each field to about `text_bytes`, and then marks it as truncated. JSON that escapes visible characters
  // also has the member "unescaped".
  Json to_json(std::size_t text_bytes = std::string::npos) const;
  // Whole, and without that member.
  Json to_exported_json() const;
};

// For one thread.
class RecordDecoder {
 public:
  // The formats are auto, text, hex, integer, double, msgpack or protobuf. `registry` may be null.
  RecordDecoder(const std::shared_ptr<serde::Registry>& registry, std::string_view key_format,
                std::string_view value_format);

  RecordText decode(const kafka::Received& record);
  OptionalField decode(const kafka::Received& record, serde::RecordPart part);

  // The schema that a field was written with, and for Protobuf its message. Nothing if it has none that is known.
  struct Writer {
    serde::RegisteredSchema schema;
    std::string message = {};
    std::size_t prefix_bytes = 0;  // of the field, before its payload
  };
  std::optional<Writer> writer_of(const kafka::Received& record, serde::RecordPart part);

  std::string_view format(serde::RecordPart part) const {
    return part == serde::RecordPart::key ? key_format_ : value_format_;
  }
  // Why records were left undecoded although nothing may be wrong with them. Empty unless the registry has failed.
  const std::string& registry_failure() const { return registry_failure_; }
  // For a long read: the next record asks the registry again.
  void forget_registry_failure();

 private:
  FieldText detect(std::string_view bytes, const kafka::Received& record, serde::RecordPart part);
  Result<serde::RegisteredSchema> find_schema(std::string_view bytes, std::string_view header,
                                              serde::RecordOrigin origin);
  Result<FieldText> decode_by_schema(std::string_view bytes, std::string_view header, serde::RecordOrigin origin);

  std::optional<serde::Deserializer> deserializer_;
  std::string key_format_;
  std::string value_format_;
  // Binary data can look like a schema id. These keep it from causing a registry request per record.
  std::map<std::string, std::string> unknown_schemas_;
  std::set<std::string> known_schemas_;
  std::map<serde::ParsedSchemaPtr, TimeFields> time_fields_;
  std::string registry_failure_;
};

inline std::optional<std::string_view> bytes_of(const kafka::Received& record, serde::RecordPart part) {
  return part == serde::RecordPart::key ? record.key : record.value;
}

// The value of the header that names the part's schema. Empty if the record has none.
std::string_view schema_header_of(const kafka::Received& record, serde::RecordPart part);
// By that header, or by what looks like an id in its first bytes.
bool names_schema(const kafka::Received& record, serde::RecordPart part);

// Null unless the payloads of the schema are in Avro's encoding, which those of the schema "bytes" are not.
const serde::avro::Node* avro_root_of(const serde::ParsedSchema& schema);

// Text if it is readable, and hex otherwise.
FieldText text_or_hex(std::string_view bytes);

// The bytes of a field in the format text, hex, integer (8 bytes) or double.
Result<std::string> encode_plain(std::string_view format, std::string_view text);
// `text` is JSON, also as a decoder shows it. For a schema of strings, it may lack the quotes.
serde::Result<std::string> encode_by_schema(const serde::RegisteredSchema& schema, std::string_view text);

}  // namespace highwater::decoding
