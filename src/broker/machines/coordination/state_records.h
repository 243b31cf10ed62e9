// Keys and values of the topics in which coordinators keep their state, as bytes: a big-endian number (the type of a
// key, the version of a value) and the message. Kafka: CoordinatorRecordSerde, MessageUtil.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/machines/coordination/machine.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::coordination {

template <class Message>
std::vector<std::uint8_t> encoded_value(const Message& value, std::int16_t version) {
  wire::Writer writer;
  writer.i16(version);
  encode(writer, value, version);
  return writer.flatten();
}

// Keys have one version; their number is the type of the record.
template <class Key>
std::vector<std::uint8_t> encoded_key(const Key& key) {
  wire::Writer writer;
  writer.i16(Key::message_key);
  encode(writer, key, Key::lowest_version);
  return writer.flatten();
}

template <class Key, class Value>
StateRecord state_record(const Key& key, const Value& value, std::int16_t version) {
  return {encoded_key(key), encoded_value(value, version)};
}
template <class Key>
StateRecord tombstone(const Key& key) {
  return {encoded_key(key), std::nullopt};
}

// The number in front of a key; -1 when the bytes are too few.
std::int16_t record_type(ByteView key);
// False when the bytes are no such message. `key` includes its number, `value` its version. Decoded views stay on the
// bytes.
template <class Key>
bool decode_key(ByteView bytes, Key& key) {
  wire::Reader reader(bytes.subspan(2));
  return decode(reader, Key::lowest_version, key);
}
template <class Value>
bool decode_value(ByteView bytes, Value& value) {
  if (bytes.size() < 2) return false;
  const auto version = static_cast<std::int16_t>(bytes[0] << 8 | bytes[1]);
  if (version < Value::lowest_version || version > Value::highest_version) return false;
  wire::Reader reader(bytes.subspan(2));
  return decode(reader, version, value);
}

}  // namespace highwater::coordination
