// Apache Iceberg's DebeziumTransform: the row of a change event, with the struct _cdc.
#include <array>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/runtime/transforms/change_event.h"

namespace highwater::connect {
namespace {

class DebeziumTransform final : public FieldTransform {
 public:
  explicit DebeziumTransform(Config& config)
      : FieldTransform(config, Part::value), pattern_(config.text("cdc.target.pattern")) {
    if (pattern_.empty()) pattern_ = "{db}.{table}";
  }

  Result<Verdict> apply(Record& record) override {
    if (record.value.value.is_null()) return Verdict::keep;
    HW_ASSIGN(Fields event, read(record.value));
    HW_ASSIGN(const std::string code, text_of(event, "op"));
    if (code == "m") return Verdict::drop;  // a message of pg_logical_emit_message(), which changes no row
    const char* operation = code == "u" ? "U" : code == "d" ? "D" : code == "t" ? "T" : "I";
    const TypedValue row = part_of(event, code == "d" ? "before" : "after");
    Fields fields;
    if (!row.value.is_null()) {
      HW_ASSIGN(fields, read(row));
    } else if (code != "d" && code != "t") {
      return failure("the change event has no new row");
    }
    HW_ASSIGN(TypedValue metadata, metadata_of(record, event, operation));
    fields.push_back({"_cdc", std::move(metadata.schema), std::move(metadata.value)});
    if (TypedValue before = part_of(event, "before"); code == "u" && record.origin && !before.value.is_null())
      record.headers.push_back({std::string(old_row_header), std::move(before)});
    if (record.origin) record.headers.push_back({std::string(source_block_header), part_of(event, "source")});
    if (!record.value.schema) return write(record.value, fields, {});
    return write(record.value, fields, row.schema ? row.schema.with_optional(false) : Schema::structure({}));
  }

 private:
  static TypedValue part_of(Fields& fields, std::string_view name) {
    const NamedValue* found = find_field(fields, name);
    return found != nullptr ? TypedValue{found->schema, found->value} : TypedValue();
  }

  static Result<std::string> text_of(Fields& fields, std::string_view name) {
    const Value value = part_of(fields, name).value;
    if (value.type() != Type::string) return failure("the change event has no field " + std::string(name));
    return std::string(value.as_string());
  }

  Result<TypedValue> metadata_of(const Record& record, Fields& event, std::string_view operation) {
    HW_ASSIGN(Fields source, read(part_of(event, "source")));
    HW_ASSIGN(const std::string database, text_of(source, part_of(source, "schema").value.is_null() ? "db" : "schema"));
    HW_ASSIGN(const std::string table, text_of(source, "table"));
    const Value time = part_of(event, "ts_ms").value;
    if (!serde::is_integer(time.type())) return failure("the change event has no field ts_ms");
    const bool has_schema = static_cast<bool>(record.value.schema);
    std::vector<Value> values{Value::string(operation), has_schema ? Value::timestamp(time.as_int()) : time,
                              record.origin ? Value::int64(record.origin->offset) : Value(),
                              Value::string(database + '.' + table),
                              Value::string(replace_all(replace_all(pattern_, "{db}", database), "{table}", table))};
    if (has_schema ? static_cast<bool>(record.key.schema) : record.key.value.type() == Type::map)
      values.push_back(record.key.value);
    if (has_schema) return TypedValue{metadata_schema(record.key.schema), Value::structure(std::move(values))};
    std::vector<Value> entries;
    for (std::size_t index = 0; index < values.size(); ++index)
      entries.insert(entries.end(), {Value::string(names[index]), values[index]});
    return TypedValue{{}, Value::map(std::move(entries))};
  }

  const Schema& metadata_schema(const Schema& key) {
    if (metadata_ && key == key_) return metadata_;
    const Schema schemas[] = {Type::string, Type::timestamp, Schema(Type::int64).optional(),
                              Type::string, Type::string,    key};
    std::vector<serde::Field> fields;
    for (std::size_t index = 0; index < names.size(); ++index)
      if (schemas[index]) fields.push_back({names[index], schemas[index]});
    key_ = key;
    return metadata_ = Schema::structure(std::move(fields));
  }

  static constexpr std::array names{"op", "ts", "offset", "source", "target", "key"};

  std::string pattern_;
  Schema key_;
  Schema metadata_;  // for key_
};

}  // namespace

void add_debezium_transform(std::vector<TransformClass>& classes) {
  for (const char* name : {"org.apache.iceberg.connect.transforms.DebeziumTransform",
                           "io.tabular.iceberg.connect.transforms.DebeziumTransform"}) {
    classes.push_back({name,
                       {{"cdc.target.pattern", KeyType::string, unset,
                         "Pattern for the field _cdc.target; {db} and {table} are replaced by the source's names."},
                        null_kept_key},
                       create_transform<DebeziumTransform>});
  }
}

}  // namespace highwater::connect
