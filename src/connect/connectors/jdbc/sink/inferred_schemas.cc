#include "connect/connectors/jdbc/sink/inferred_schemas.h"

#include <algorithm>
#include <vector>

#include "connect/api/change_headers.h"
#include "serde/cdc/event.h"

namespace highwater::connect::jdbc_sink {
namespace {

constexpr std::size_t max_inferred_topics = 1000;
constexpr int inferred_scale = 30;  // MySQL's greatest; PostgreSQL's numeric needs none

bool has_fraction(const Value& value) {
  return value.type() == Type::float64 ||
         (serde::is_container(value.type()) && std::ranges::any_of(value.items(), has_fraction));
}

// The converter has rounded fractions to doubles. Those that no transform has changed get their written digits back.
void restore_digits(Value& value, const Value* written) {
  if (value.type() == Type::float64) {
    if (written != nullptr && written->type() == Type::decimal && written->as_double() == value.as_double()) {
      value = *written;
    } else if (const auto number = serde::Decimal::from_double(value.as_double())) {
      value = Value::decimal(*number);
    }
  }
  if (value.type() != Type::map && value.type() != Type::array) return;
  const bool is_alike = written != nullptr && written->type() == value.type();
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value.type() == Type::map) {
      const Value* member = is_alike ? written->find(value.key(i)) : nullptr;
      restore_digits(value.mutable_items()[(2 * i) + 1], member);
    } else {
      restore_digits(value.mutable_items()[i], is_alike && i < written->size() ? &(*written)[i] : nullptr);
    }
  }
}

Schema inferred_type(const Value& value) {
  const Type type = value.type();
  if (type == Type::null) return Schema(Type::string).with_name(std::string(untyped_name));
  if (type == Type::decimal) return Schema::decimal(0, inferred_scale);
  if (type == Type::array) return Schema::array({});
  if (serde::is_container(type)) return Schema::map(Type::string, {});
  return type == Type::int64 ? Schema(type).with_name(std::string(json_integer_name)) : Schema(type);
}

// A null keeps the type that its field had, so that few statements serve all records.
Schema inferred_struct(const Value& object, const Schema& last) {
  const auto fits = [](const Value& value, const Schema& schema) {
    return value.is_null() || (value.type() == schema.type() && schema.name() != untyped_name);
  };
  bool is_same = last && last.fields().size() == object.size();
  for (std::size_t i = 0; is_same && i < object.size(); ++i)
    is_same = last.fields()[i].name == object.key(i).as_string() && fits(object.value(i), last.fields()[i].schema);
  if (is_same) return last;
  std::vector<serde::Field> fields;
  for (std::size_t i = 0; i < object.size(); ++i) {
    const std::string_view name = object.key(i).as_string();
    const auto known = last && object.value(i).is_null() ? last.field_index(name) : std::nullopt;
    fields.push_back(
        {std::string(name), known ? last.fields()[*known].schema : inferred_type(object.value(i)).optional()});
  }
  return Schema::structure(std::move(fields));
}

}  // namespace

Result<Value> json_time(const Value& number, Type type) { return or_failure(serde::convert(number, {}, type)); }

void InferredSchemas::add_to(Record& record) {
  const auto lacks_schema = [](const TypedValue& part) { return !part.schema && !part.value.is_null(); };
  if (!lacks_schema(record.key) && !lacks_schema(record.value)) return;
  if (cdc::is_envelope(record.value) || std::ranges::count(record.headers, source_block_header, &Header::key) > 0)
    return;
  if (last_.size() > max_inferred_topics) last_.clear();
  auto& [key, value] = last_[record.topic];
  if (lacks_schema(record.key)) infer(record.key, record.origin->key, key);
  if (lacks_schema(record.value)) infer(record.value, record.origin->value, value);
}

void InferredSchemas::infer(TypedValue& part, std::optional<std::string_view> bytes, Schema& last) const {
  Value& value = part.value;
  if (has_fraction(value)) {
    const auto written = exact_->decode(bytes.value_or(""));
    restore_digits(value, written ? &*written : nullptr);
  }
  if (!cdc::has_members(value, {})) {
    part.schema = inferred_type(value);
    return;
  }
  // It has a schema, which the converter was not told to read.
  if (value.size() == 2 && value.find("schema") != nullptr && value.find("payload") != nullptr) return;
  part.schema = last = inferred_struct(value, last);
  std::vector<Value> fields;
  for (std::size_t i = 0; i < value.size(); ++i) fields.push_back(value.value(i));
  value = Value::structure(std::move(fields));
}

}  // namespace highwater::connect::jdbc_sink
