#include "connect/connectors/iceberg/table/avro_records.h"

#include <utility>
#include <vector>

#include "connect/api/results.h"
#include "serde/avro/binary.h"

namespace highwater::connect::iceberg {
namespace {

namespace avro = serde::avro;

// Sets `last_field` to the start of a record's last field.
Value read_any(avro::Reader& in, const avro::Node& type, std::size_t depth, const char** last_field = nullptr) {
  if (type.kind == avro::Kind::union_of) {
    const std::size_t branch = in.read_index(type.branches.size());
    return in.failed() ? Value() : read_any(in, *type.branches[branch], depth);
  }
  std::vector<Value> items;
  if (type.kind == avro::Kind::record) {
    if (!in.enter(depth, type.fields.size())) return {};
    for (const avro::RecordField& field : type.fields) {
      if (last_field != nullptr) *last_field = in.position();
      items.push_back(Value::int32(as_id(field.attributes["field-id"]).value_or(-1)));
      items.push_back(read_any(in, *field.type, depth + 1));
    }
    return Value::map(std::move(items));
  }
  if (type.kind != avro::Kind::array && type.kind != avro::Kind::map) return in.read_scalar(type);
  for (std::size_t left = in.enter(depth) ? in.read_block() : 0; left > 0 && !in.failed();) {
    if (type.kind == avro::Kind::map) in.read_bytes();
    items.push_back(read_any(in, *type.item, depth + 1));
    if (--left == 0) left = in.read_block();
  }
  return Value::array(std::move(items));
}

}  // namespace

Json required_field(std::int32_t id, std::string_view name, Json type) {
  Json field = Json::object({{"name", name}, {"field-id", id}});
  field.add("type", std::move(type));
  return field;
}

Json optional_field(std::int32_t id, std::string_view name, Json type) {
  Json field = required_field(id, name, Json::array({"null", std::move(type)}));
  field.add("default", nullptr);
  return field;
}

Json record_type(std::string_view name, Json fields) {
  return Json::object({{"type", "record"}, {"name", name}, {"fields", std::move(fields)}});
}

Json list_type(std::int32_t element_id, Json element) {
  return Json::object({{"type", "array"}, {"items", std::move(element)}, {"element-id", element_id}});
}

void write_optional_bytes(std::string& out, const std::optional<std::string>& bytes) {
  avro::write_long(out, bytes ? 1 : 0);
  if (bytes) avro::write_bytes(out, *bytes);
}

void write_optional_long(std::string& out, std::optional<std::int64_t> number) {
  avro::write_long(out, number ? 1 : 0);
  if (number) avro::write_long(out, *number);
}

Result<RecordReader> RecordReader::open(std::string_view file) {
  HW_ASSIGN(const auto container, or_failure(avro::ContainerReader::open(file)));
  HW_ASSIGN(auto schema, or_failure(avro::AvroSchema::parse(container.schema_json()), "its schema is invalid: "));
  if (schema->root().kind != avro::Kind::record) return failure("its schema is not a record");
  RecordReader reader;
  reader.container_ = container;
  reader.schema_ = std::move(schema);
  return reader;
}

Result<Value> RecordReader::next() {
  while (block_.count == 0) {
    if (end_ != block_.records.size()) return failure("a block has more records than it states");
    if (container_.at_end()) return Value();
    HW_ASSIGN(block_, or_failure(container_.next()));
    end_ = last_field_ = 0;
  }
  avro::Reader in(std::string_view(block_.records).substr(end_));
  const char* last_field = in.position();
  Value record = read_any(in, schema_->root(), 0, &last_field);
  if (in.failed()) return failure(in.error().error().text);
  --block_.count;
  last_field_ = static_cast<std::size_t>(last_field - block_.records.data());
  end_ = static_cast<std::size_t>(in.position() - block_.records.data());
  return record;
}

const Value& field_of(const Value& record, std::int32_t id) {
  static const Value null;
  const Value* found = record.type() == serde::Type::map ? record.find(Value::int32(id)) : nullptr;
  return found != nullptr ? *found : null;
}

}  // namespace highwater::connect::iceberg
