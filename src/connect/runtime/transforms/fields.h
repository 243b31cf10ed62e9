// What the transforms of keys and values share: a struct, or a map without a schema, as a list of fields to edit.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connect/runtime/transforms/transform.h"

namespace highwater::connect {

enum class Part : std::uint8_t { key, value };

struct NamedValue {
  std::string name;
  Schema schema;  // none in a map
  Value value;
};
using Fields = std::vector<NamedValue>;

// Null if there is none.
NamedValue* find_field(Fields& fields, std::string_view name);
// The value, or the schema's default in place of null.
const Value& or_default(const Value& value, const Schema& schema);
// The name, version, documentation and parameters of `from` on `schema`.
Schema with_metadata(const Schema& schema, const Schema& from);

inline constexpr ConfigKey null_default_key{
    "replace.null.with.default", KeyType::boolean, unset,
    "Read a null field as its schema's default value; default: true, except for rows from a CDC source."};
inline constexpr ConfigKey null_kept_key{null_default_key.name, KeyType::boolean, "false",
                                         "Whether a null field reads as the default of its schema."};

class FieldTransform : public Transform {
 protected:
  FieldTransform(const Config& config, Part part);

  TypedValue& target(Record& record) const { return part_ == Part::key ? record.key : record.value; }
  // The value of a field of `parent`, which has that schema.
  const Value& field_value(const Value& value, const Schema& schema, const Schema& parent) const;
  // Fails for null and for other types.
  Result<Fields> read(const TypedValue& source) const;
  // Stores a struct with the attributes of `pattern`, or a map if that is no schema. Of equal names, a map keeps the
  // last, and a struct fails.
  Result<Verdict> write(TypedValue& out, Fields& fields, const Schema& pattern);
  // The same with the metadata of the present schema, which becomes required and loses its default.
  Result<Verdict> write(TypedValue& out, Fields& fields);

 private:
  Result<void> update_schema(const Fields& fields, const Schema& pattern);

  Part part_;
  bool uses_defaults_, has_null_setting_;
  // Consecutive records mostly have one schema, so the last result is kept.
  Schema pattern_;
  Schema result_;
};

template <class T, auto... arguments>
std::unique_ptr<Transform> create_transform(Config& config) {
  return std::make_unique<T>(config, arguments...);
}

// The parts of transform_classes().
void add_structure_transforms(std::vector<TransformClass>& classes);
void add_conversion_transforms(std::vector<TransformClass>& classes);
void add_header_transforms(std::vector<TransformClass>& classes);
void add_change_event_transforms(std::vector<TransformClass>& classes);
void add_debezium_transform(std::vector<TransformClass>& classes);
void add_kafka_metadata_transform(std::vector<TransformClass>& classes);
void add_logical_table_router(std::vector<TransformClass>& classes);
void add_content_transforms(std::vector<TransformClass>& classes);
void add_outbox_router(std::vector<TransformClass>& classes);

// Adds NAME$Key and NAME$Value.
#define HW_ADD_FIELD_TRANSFORM(classes, Name, keys)                                                    \
  (classes).insert(                                                                                    \
      (classes).end(),                                                                                 \
      {{"org.apache.kafka.connect.transforms." #Name "$Key", keys, create_transform<Name, Part::key>}, \
       {"org.apache.kafka.connect.transforms." #Name "$Value", keys, create_transform<Name, Part::value>}})

}  // namespace highwater::connect
