// The schema that a record names for its key or value, in the format of Confluent's serializers: the byte 0 and a
// 4-byte id, or the byte 1 and a 16-byte GUID. That is the start of the field, unless the last header called
// __key_schema_id or __value_schema_id has a value. Source: SchemaId, DualSchemaIdDeserializer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/foundation/base/bytes.h"
#include "common/protocol/records/big_endian.h"
#include "common/protocol/records/record.h"

namespace highwater::records {

enum class RecordField : std::uint8_t { key, value };

inline std::string_view name_of(RecordField field) { return field == RecordField::key ? "key" : "value"; }

struct SchemaId {
  enum class Kind : std::uint8_t { null_field, missing, number, guid };
  Kind kind = Kind::null_field;
  std::uint64_t high = 0;  // of a GUID
  std::uint64_t low = 0;   // of a GUID, or the number

  // Only this many bytes of a field are looked at.
  static constexpr std::size_t prefix_bytes = 17;

  static SchemaId of(const Nullable& field) {
    if (!field.present) return {};
    const ByteView bytes = field.bytes;
    if (bytes.size() >= 5 && bytes[0] == 0) return {Kind::number, 0, load_be<std::uint32_t>(&bytes[1])};
    if (bytes.size() >= prefix_bytes && bytes[0] == 1)
      return {Kind::guid, load_be<std::uint64_t>(&bytes[1]), load_be<std::uint64_t>(&bytes[9])};
    return {Kind::missing};
  }

  // As in the registry's URLs.
  std::string text() const;
  bool operator==(const SchemaId&) const = default;
};

struct SchemaUse {
  RecordField field = RecordField::value;
  SchemaId id;

  bool operator==(const SchemaUse&) const = default;
};

// Receives the fields of one record in their order. Each may be cut to `head_bytes`.
class RecordSchemaIds {
 public:
  // Longer than the names of the two headers, so that no cut name equals one.
  static constexpr std::size_t head_bytes = SchemaId::prefix_bytes + 1;

  void on_key(const Nullable& key) { key_ = {SchemaId::of(key), {}}; }
  void on_value(const Nullable& value) { value_ = {SchemaId::of(value), {}}; }
  void on_header_key(ByteView name);
  void on_header_value(const Nullable& value);

  const SchemaId& of(RecordField field) const {
    const Sources& from = field == RecordField::key ? key_ : value_;
    const bool has_header = from.header.kind != SchemaId::Kind::null_field;
    return has_header && from.prefix.kind != SchemaId::Kind::null_field ? from.header : from.prefix;
  }

 private:
  struct Sources {
    SchemaId prefix;
    SchemaId header;
  };
  enum class HeaderOf : std::uint8_t { other, key, value };

  Sources key_;
  Sources value_;
  HeaderOf header_ = HeaderOf::other;
};

}  // namespace highwater::records
