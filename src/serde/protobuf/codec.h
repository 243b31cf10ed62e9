// Encoders and decoders of one message type. Each is planned once for its schema and then works directly on the bytes.
//
// The cases of a oneof match fields of the message's struct, or of the struct field that union_field_name() names.
// Without a schema, a message is a map with the names of its fields, and unset fields with presence are left out.
#pragma once

#include <cstdint>

#include "serde/protobuf/schema.h"

namespace google::protobuf {
class DescriptorPool;
}

namespace highwater::serde::protobuf {

enum class ValueUse : std::uint8_t {
  model,
  // Values read from or written as plain JSON: unknown fields are refused, bytes are read from base64, uint64 is exact,
  // map keys are strings, and Timestamp, Duration, Struct, FieldMask and Any have their JSON forms.
  json,
  // Protobuf's JSON mapping, for decoders: also JSON names, and 64-bit integers as strings. The encoder for `json`
  // reads it. A number that a closed enum lacks counts as an unknown field.
  standard_json,
};

struct CodecSource {
  ParsedSchemaPtr owner;  // keeps the descriptors alive; null if the schema owns the codec
  const pb::DescriptorPool* pool;
  const pb::Descriptor* message;
  ValueUse use = ValueUse::model;
  const pb::Descriptor* reader = nullptr;  // for decoders: the version of `message` whose names the target has
};

// Follows the number of a repeated field in a null marker that stands for one item, not for the field.
inline constexpr std::uint64_t null_item_bit = std::uint64_t{1} << 32;

EncoderPtr make_encoder(const CodecSource& from, const Schema& source, const CodecOptions& options);
DecoderPtr make_decoder(const CodecSource& from, const Schema& target, const CodecOptions& options);

// `target` has names of `reader`, another version of the schema, whose fields are found by their numbers. Both schemas
// must outlive the decoder.
Result<DecoderPtr> make_resolving_decoder(const ProtobufSchema& writer, const ProtobufSchema& reader,
                                          const Schema& target, const CodecOptions& options);

}  // namespace highwater::serde::protobuf
