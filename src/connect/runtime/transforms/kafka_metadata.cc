// Apache Iceberg's KafkaMetadataTransform: adds a record's topic, partition, offset and timestamp to its value.
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/runtime/transforms/fields.h"

namespace highwater::connect {
namespace {

class KafkaMetadataTransform final : public FieldTransform {
 public:
  explicit KafkaMetadataTransform(Config& config)
      : FieldTransform(config, Part::value), name_(config.text("field_name")), is_nested_(config.flag("nested")) {
    std::vector<serde::Field> fields{{"topic", Type::string},
                                     {"partition", Type::int32},
                                     {"offset", Type::int64},
                                     {"timestamp", Schema(Type::int64).optional()}};
    if (config.has("external_field")) {
      const std::string& text = config.text("external_field");
      const std::size_t comma = text.find(',');
      if (comma == std::string::npos || comma != text.rfind(','))
        config.reject("external_field", "expected NAME,VALUE");
      fields.push_back({text.substr(0, comma), Type::string});
      constant_ = Value::string(text.substr(comma + 1));
    }
    schema_ = Schema::structure(std::move(fields));
  }

  Result<Verdict> apply(Record& record) override {
    if (record.value.value.is_null()) return Verdict::keep;
    if (!record.origin)
      return failure("this transform works only in sink connectors, because a source record has no offset yet");
    HW_ASSIGN(Fields fields, read(record.value));
    std::vector<Value> values{Value::string(record.topic), Value::int32(record.origin->partition),
                              Value::int64(record.origin->offset),
                              record.timestamp ? Value::int64(*record.timestamp) : Value()};
    if (!constant_.is_null()) values.push_back(constant_);
    const bool has_schema = static_cast<bool>(record.value.schema);
    if (is_nested_ && has_schema) {
      fields.push_back({name_, schema_, Value::structure(std::move(values))});
      return write(record.value, fields);
    }
    std::vector<Value> entries;
    for (std::size_t index = 0; index < values.size(); ++index) {
      const auto& [name, schema] = schema_.fields()[index];
      if (values[index].is_null() && !has_schema) continue;
      if (is_nested_) entries.insert(entries.end(), {Value::string(name), values[index]});
      if (!is_nested_) fields.push_back({name_ + '_' + name, has_schema ? schema : Schema(), values[index]});
    }
    if (is_nested_) fields.push_back({name_, {}, Value::map(std::move(entries))});
    return write(record.value, fields);
  }

 private:
  std::string name_;
  bool is_nested_;
  Value constant_;  // null without external_field
  Schema schema_;
};

}  // namespace

void add_kafka_metadata_transform(std::vector<TransformClass>& classes) {
  for (const char* name : {"org.apache.iceberg.connect.transforms.KafkaMetadataTransform",
                           "io.tabular.iceberg.connect.transforms.KafkaMetadataTransform"}) {
    classes.push_back(
        {name,
         {{"field_name", KeyType::string, "_kafka_metadata", "The struct to add, or the prefix of the fields."},
          {"nested", KeyType::boolean, "false", "Add one struct instead of several fields."},
          {"external_field", KeyType::string, unset, "NAME,VALUE of an additional field, such as the cluster's name."},
          null_kept_key},
         create_transform<KafkaMetadataTransform>});
  }
}

}  // namespace highwater::connect
