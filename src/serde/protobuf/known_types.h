// The message types that stand for something else than a struct, recognized by their name and shape.
#pragma once

#include <google/protobuf/descriptor.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "serde/protobuf/schema.h"
#include "serde/protobuf/wire.h"

namespace highwater::serde::protobuf {

enum class Known : std::uint8_t {
  none,
  wrapper,  // google.protobuf.Int32Value and its relatives
  timestamp,
  date,
  time,
  decimal,
};

Known known_type(const pb::Descriptor& message);
// Whether Protobuf's JSON mapping has a form of its own for the type, wrappers aside.
bool has_json_form(const pb::Descriptor& message);
// The same with the wrappers, and by name alone: a client may register such a file as a schema.
bool is_well_known(const pb::Descriptor& message);
// The message type that a google.protobuf.Any names. Null if `pool` lacks it, or if it is well known.
const pb::Descriptor* packed_type(const pb::DescriptorPool& pool, std::string_view type_url);
// A map field, or a repeated message NAMEEntry of key and value, which is how Confluent's converter writes maps.
bool is_map_field(const pb::FieldDescriptor& field);
WireType wire_type_of(const pb::FieldDescriptor& field);
// The name of the struct field that has the cases of a oneof: payment_0.
std::string union_field_name(const pb::OneofDescriptor& oneof);

// Between a value and the content of a timestamp, date, time or decimal message. Times are cut to milliseconds.
Result<Value> read_known(Known type, std::string_view bytes);
// Of a timestamp or a time, as int64.
Result<Value> read_microseconds(Known type, std::string_view bytes);
// `schema` is the type that the field declares; a decimal without one keeps its scale.
Result<void> write_known(Known type, const Value& value, const Schema& schema, const CodecOptions& options,
                         std::string& out);

}  // namespace highwater::serde::protobuf
