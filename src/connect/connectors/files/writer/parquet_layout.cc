#include "connect/connectors/files/writer/parquet_layout.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "serde/avro/conventions.h"
#include "serde/plain/avro_logical_type.h"

namespace highwater::connect::storage {
namespace {

namespace avro = serde::avro;
namespace parquet = serde::parquet;
using parquet::Kind;
using parquet::Node;

// With a part of an upload, this stays below what a task may buffer.
constexpr std::size_t row_group_bytes = 32 << 20;

bool is_union(const Schema& schema) { return schema.type() == Type::structure && schema.name() == avro::union_name; }

// Values of an unexpected type stay as they are, for the writer to refuse.
Value reshaped(const Value& value, const Schema& schema, const Node& node) {
  if (value.is_null()) return value;
  if (node.kind == Kind::json) return Value::string(serde::to_json(value, schema));
  if (value.type() != schema.type() || !is_container(value.type())) return value;
  if (value.type() == Type::structure && value.size() != node.children.size()) return value;
  const bool has_entries = value.type() == Type::map && node.kind == Kind::list;
  const std::vector<Node>& children = has_entries ? node.children[0].children : node.children;
  Value result = value;
  const std::span<Value> items = result.mutable_items();
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Schema& item = value.type() == Type::structure ? schema.fields()[i].schema
                         : value.type() == Type::array   ? schema.element()
                         : i % 2 == 0                    ? schema.key()
                                                         : schema.value();
    items[i] = reshaped(items[i], item, children[i % children.size()]);
  }
  if (!has_entries) return result;
  std::vector<Value> entries;
  for (std::size_t i = 0; i < result.size(); ++i) entries.push_back(Value::structure({result.key(i), result.value(i)}));
  return Value::array(std::move(entries));
}

// Avro's times that are finer than milliseconds arrive as numbers with a parameter.
void set_avro_time(Node& node, const Schema& schema) {
  const std::string_view name = schema.parameter(serde::avro_logical_type_parameter).value_or("");
  if (name.starts_with("local-timestamp-")) node.is_utc = false;
  if (schema.type() != Type::int64 || (name != "time-micros" && !name.contains("timestamp-"))) return;
  node.kind = name == "time-micros" ? Kind::time : Kind::timestamp;
  node.unit = name.ends_with("-nanos") ? parquet::TimeUnit::nanos : parquet::TimeUnit::micros;
}

class NodeBuilder {
 public:
  explicit NodeBuilder(const ParquetSettings& settings) : settings_(settings) {}

  Node build(std::string name, const Schema& schema) {
    Node node{.name = std::move(name), .is_optional = schema.is_optional()};
    if (!schema || (schema.type() == Type::structure && schema.fields().empty())) {
      node.kind = Kind::json;
      reshapes_values_ = differs_from_avro_ = true;
    } else if (schema.type() == Type::structure) {
      add_fields(node, schema);
    } else if (schema.type() == Type::array) {
      node.kind = Kind::list;
      node.children.push_back(build("element", schema.element()));
    } else if (schema.type() == Type::map) {
      add_entries(node, schema);
    } else {
      set_scalar(node, schema);
    }
    if (!schema.is_optional() && !schema.default_value().is_null()) {
      const Value& given = schema.default_value();
      node.default_value = reshaped(serde::convert(given, schema, schema).value_or(given), schema, node);
    }
    return node;
  }

  bool reshapes_values() const { return reshapes_values_; }
  bool differs_from_avro() const { return differs_from_avro_; }

 private:
  void add_fields(Node& node, const Schema& schema) {
    if (is_union(schema) && schema.fields().size() == 1) differs_from_avro_ = true;
    for (const serde::Field& field : schema.fields()) {
      if (is_union(schema)) {
        Node& member =
            node.children.emplace_back(build(fmt::format("member{}", node.children.size()), field.schema.optional()));
        if (member.kind == Kind::string && field.schema.parameter(avro::enum_parameter))
          member.kind = Kind::enumeration;
      } else {
        node.children.push_back(
            build(settings_.translation.scrub_names ? avro::scrubbed(field.name) : field.name, field.schema));
      }
    }
  }

  // Avro's maps have string keys. Any other is an array of records.
  void add_entries(Node& node, const Schema& map) {
    Node entry;
    entry.children.push_back(build("key", map.key()));
    entry.children.push_back(build("value", map.value()));
    if (map.key().type() == Type::string && (!map.key().is_optional() || settings_.allows_optional_map_keys)) {
      differs_from_avro_ |= map.key().is_optional();
      node.kind = Kind::map;
      node.children = std::move(entry.children);
      node.children[0].kind = Kind::string;
      node.children[0].is_optional = false;
    } else {
      reshapes_values_ = true;
      node.kind = Kind::list;
      node.children.push_back(std::move(entry));
    }
  }

  void set_scalar(Node& node, const Schema& schema) {
    constexpr std::pair<Type, Kind> kinds[] = {
        {Type::boolean, Kind::boolean}, {Type::int8, Kind::int32},          {Type::int16, Kind::int32},
        {Type::int32, Kind::int32},     {Type::int64, Kind::int64},         {Type::date, Kind::date},
        {Type::time, Kind::time},       {Type::timestamp, Kind::timestamp}, {Type::float32, Kind::float32},
        {Type::float64, Kind::float64}, {Type::decimal, Kind::decimal},     {Type::string, Kind::string},
        {Type::bytes, Kind::binary}};
    node.kind = std::ranges::find(kinds, schema.type(), &std::pair<Type, Kind>::first)->second;
    set_avro_time(node, schema);
    const int fixed_size = whole_number<int>(schema.parameter(avro::fixed_size_parameter).value_or("")).value_or(0);
    if (node.kind == Kind::string && schema.parameter(avro::enum_parameter) && settings_.translation.qualified_branches)
      node.kind = Kind::enumeration;
    if (node.kind == Kind::binary && fixed_size > 0) {
      node.kind = Kind::fixed;
      node.length = fixed_size;
    }
    if (node.kind != Kind::decimal) return;
    // Parquet's scale is 0 to the precision.
    const int digits = schema.precision() > 0 ? schema.precision() : avro::default_precision;
    node.scale = std::max(schema.scale(), 0);
    node.precision = std::max(digits + (node.scale - schema.scale()), node.scale);
    const bool is_as_declared = node.precision == schema.precision();
    node.length = fixed_size > 0 && is_as_declared ? fixed_size : Node::variable_length;
    differs_from_avro_ |= !is_as_declared && (fixed_size > 0 || node.precision != digits);
  }

  const ParquetSettings& settings_;
  bool reshapes_values_ = false;
  bool differs_from_avro_ = false;
};

}  // namespace

Result<std::shared_ptr<const ParquetLayout>> ParquetLayout::create(const Schema& schema,
                                                                   const ParquetSettings& settings) {
  if (!schema) {
    return failure(
        "a Parquet file needs values with a schema; use the Avro, Protobuf or JSON Schema converter, or JsonConverter "
        "with schemas.enable=true");
  }
  if (schema.type() != Type::structure || schema.fields().empty()) {
    return failure(
        fmt::format("a Parquet row needs a struct with fields, but the value is {}; use the transform HoistField to "
                    "wrap it in a struct",
                    schema.type() == Type::structure ? "an empty struct" : type_name(schema.type())));
  }
  NodeBuilder builder(settings);
  const Schema row = schema.with_optional(false);
  const auto columns = parquet::FileSchema::create(
      builder.build(schema.name().empty() ? std::string(avro::default_record_name) : schema.name(), row));
  if (!columns) return failure(columns.error().text);

  parquet::WriterOptions options{.codec = settings.codec, .row_group_bytes = row_group_bytes};
  // Java's AvroParquetReader restores the Connect schema from this. Names that Avro forbids go without.
  const auto avro_schema = avro::AvroSchema::from_model(row, settings.translation);
  if (avro_schema && !builder.differs_from_avro())
    options.metadata = {{"parquet.avro.schema", (*avro_schema)->canonical()}, {"writer.model.name", "avro"}};

  auto layout = std::make_shared<ParquetLayout>();
  layout->schema_ = schema;
  layout->columns_ = *columns;
  layout->options_ = std::make_shared<const parquet::WriterOptions>(std::move(options));
  layout->reshapes_values_ = builder.reshapes_values();
  return layout;
}

Value ParquetLayout::row_of(const Value& value) const {
  return reshapes_values_ ? reshaped(value, schema_, columns_->root()) : value;
}

}  // namespace highwater::connect::storage
