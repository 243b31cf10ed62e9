// Translation between message types and the model, with the names and parameters of Confluent's Protobuf converter.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "serde/protobuf/schema.h"

namespace google::protobuf {
class FieldDescriptor;
}

namespace highwater::serde::protobuf {

inline constexpr std::string_view tag_parameter = "io.confluent.connect.protobuf.Tag";
inline constexpr std::string_view type_parameter = "io.confluent.connect.protobuf.Type";
inline constexpr std::string_view enum_parameter = "io.confluent.connect.protobuf.Enum";
inline constexpr std::string_view union_name_prefix = "io.confluent.connect.protobuf.Union.";
inline constexpr std::string_view general_union_parameter = "org.apache.kafka.connect.data.Union";
// Highwater's own: the Connect name of a field's type, which its (confluent.field_meta) keeps.
inline constexpr std::string_view name_parameter = "connect.name";
// Highwater's own, also in (confluent.field_meta): the repeated field may be null. A record then has the field's number
// in the undeclared field below, so that other readers see an empty list.
inline constexpr std::string_view nullable_parameter = "connect.optional";
inline constexpr std::uint32_t null_marker_number = 536'870'911;
bool has_null_marker(const pb::FieldDescriptor& field);

// The type of one value of a scalar, enum, timestamp, date or time field, and of a decimal field that declares its
// scale. Otherwise none.
Schema scalar_schema(const pb::FieldDescriptor& field);
Result<Schema> model_of(const pb::Descriptor& message, const TranslationOptions& options);
// A proto3 file.
Result<std::string> text_of_model(const Schema& schema, const TranslationOptions& options);

}  // namespace highwater::serde::protobuf
