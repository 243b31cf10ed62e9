#include "connect/runtime/converters/protobuf_types.h"

#include <string>
#include <vector>

#include "serde/plain/avro_logical_type.h"
#include "serde/protobuf/model.h"

namespace highwater::connect {
namespace {

Schema with_attributes_of(const Schema& old, const Schema& changed) {
  return changed.with_optional(old.is_optional()).with_name(old.name()).with_parameters(old.parameters());
}

// Applies `change` to the schemas directly within this one.
Schema with_parts(const Schema& schema, Schema (*change)(const Schema&)) {
  if (schema.type() == Type::structure) {
    std::vector<serde::Field> fields(schema.fields().begin(), schema.fields().end());
    for (serde::Field& field : fields) field.schema = change(field.schema);
    return schema.with_fields(std::move(fields));
  }
  if (schema.type() != Type::array && schema.type() != Type::map) return schema;
  const Schema item = change(schema.value());
  if (item == schema.value()) return schema;
  return with_attributes_of(schema, schema.type() == Type::map ? Schema::map(schema.key(), item) : Schema::array(item));
}

}  // namespace

Schema with_nullable_lists(const Schema& schema) {
  const Schema changed = with_parts(schema, with_nullable_lists);
  const bool is_nullable_list = schema.is_optional() && (schema.type() == Type::array || schema.type() == Type::map);
  return is_nullable_list ? changed.with_parameter(std::string(serde::protobuf::nullable_parameter), "true") : changed;
}

Schema with_microseconds(const Schema& schema) {
  if (schema.type() != Type::timestamp && schema.type() != Type::time) return with_parts(schema, with_microseconds);
  return with_attributes_of(schema, Type::int64)
      .with_parameter(std::string(serde::avro_logical_type_parameter),
                      schema.type() == Type::time ? "time-micros" : "timestamp-micros");
}

}  // namespace highwater::connect
