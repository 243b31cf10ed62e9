// What the messages that Kafka keeps in its own logs consist of, as tables made from schemas/: with them a record is
// printed straight from its bytes.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace highwater::tools {

struct VersionRange {
  std::int16_t lowest = 1;
  std::int16_t highest = 0;

  constexpr bool has(std::int16_t version) const { return version >= lowest && version <= highest; }
};

enum class FieldType : std::uint8_t {
  boolean,
  i8,
  i16,
  u16,
  i32,
  u32,
  i64,
  f64,
  uuid,
  string,
  bytes,
  records,
  structure
};

struct StructShape;

struct FieldShape {
  std::string_view name;  // as Kafka's JSON calls it
  FieldType type;         // of an array that of its elements
  bool is_array;
  VersionRange in_line;  // versions in which it stands among the others
  VersionRange nullable;
  VersionRange tagged;  // versions in which it stands behind them, under its tag
  std::int32_t tag;
  const StructShape* structure;  // of type structure
};

struct StructShape {
  std::span<const FieldShape> fields;
};

enum class MessageKind : std::uint8_t { metadata, key, value, other };

struct MessageShape {
  std::string_view name;
  MessageKind kind;
  std::int16_t key;  // the number of its type in its log, or -1
  VersionRange versions;
  VersionRange flexible;
  const StructShape* body;
};

std::span<const MessageShape> message_shapes();

}  // namespace highwater::tools
