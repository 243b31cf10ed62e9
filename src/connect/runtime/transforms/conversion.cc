// Transforms that change the values of fields. Numbers convert as in Java.
#include "serde/plain/conversion.h"

#include <fmt/core.h>

#include <cmath>
#include <limits>
#include <map>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/api/value_text.h"
#include "connect/runtime/transforms/fields.h"
#include "serde/datetime/calendar.h"
#include "serde/datetime/date_pattern.h"
#include "serde/plain/avro_logical_type.h"

namespace highwater::connect {
namespace {

std::unexpected<Failure> cannot_convert(const Value& value, Type type) {
  return failure(fmt::format("cannot convert this {} to {}", type_name(value.type()), type_name(type)));
}

// Java's cast of a double: NaN is 0, and other numbers saturate.
template <class Integer>
std::int64_t saturate(double number) {
  constexpr Integer low = std::numeric_limits<Integer>::min();
  if (std::isnan(number)) return 0;
  if (number <= static_cast<double>(low)) return low;
  return number >= -static_cast<double>(low) ? std::numeric_limits<Integer>::max() : static_cast<Integer>(number);
}

std::int64_t narrow_number(const Value& value, Type type) {
  std::int64_t number = value.type() == Type::decimal ? value.as_decimal().to_int_wrapping() : value.as_int();
  if (is_float(value.type()))
    number =
        type == Type::int64 ? saturate<std::int64_t>(value.as_double()) : saturate<std::int32_t>(value.as_double());
  if (type == Type::int8) return static_cast<std::int8_t>(number);
  if (type == Type::int16) return static_cast<std::int16_t>(number);
  return type == Type::int32 ? static_cast<std::int32_t>(number) : number;
}

Value float_of_type(Type type, double number) {
  return type == Type::float32 ? Value::float32(static_cast<float>(number)) : Value::float64(number);
}

Result<Value> parse_scalar(const Value& value, Type type) {
  const std::string_view text = value.as_string();
  if (type == Type::boolean) return Value::boolean(http::equals_ignoring_case(text, "true"));
  if (is_float(type)) {
    if (const auto number = serde::parse_double(text)) return float_of_type(type, *number);
  } else if (type == Type::decimal) {
    if (const auto number = serde::Decimal::parse(text)) return Value::decimal(*number);
  } else if (const auto number = whole_number<std::int64_t>(text.substr(text.starts_with('+') ? 1 : 0))) {
    if (serde::fits(type, *number)) return Value::integer(type, *number);
  }
  return cannot_convert(value, type);
}

Result<Value> cast_scalar(const Value& value, Type type) {
  if (value.is_null()) return value;
  if (is_container(value.type())) return cannot_convert(value, type);
  if (type == Type::string) return Value::string(literal_text(value));
  if (value.type() == Type::string) return parse_scalar(value, type);
  if (value.type() == Type::bytes) return cannot_convert(value, type);
  if (type == Type::boolean) return Value::boolean(narrow_number(value, Type::int64) != 0);
  if (!is_float(type)) return Value::integer(type, narrow_number(value, type));
  return float_of_type(type, is_number(value.type()) ? value.as_double() : static_cast<double>(value.as_int()));
}

// Converts the whole key or value, or the named fields. A map gets a null for each of them that it lacks.
class ValueConversion : public FieldTransform {
 public:
  Result<Verdict> apply(Record& record) override {
    TypedValue& edited = target(record);
    if (names_.empty()) return convert_whole(edited);
    if (!edited.value.is_null()) return convert_fields(edited);
    if (!edited.schema) return Verdict::keep;
    // A null struct gets the same schema as the other records.
    edited.value = Value::container(Type::structure, edited.schema.fields().size());
    const auto verdict = convert_fields(edited);
    edited.value = {};
    return verdict;
  }

 protected:
  using FieldTransform::FieldTransform;
  // The name is empty for the whole. A schema that is none stays so.
  virtual Result<void> convert(NamedValue& field) const = 0;

  Result<Verdict> convert_fields(TypedValue& edited) {
    HW_ASSIGN(auto fields, read(edited));
    for (const std::string& name : names_) {
      NamedValue* field = find_field(fields, name);
      if (field == nullptr) {
        if (!edited.schema) fields.push_back({name});
      } else if (const auto converted = convert(*field); !converted) {
        return failure(fmt::format("field {}: {}", name, converted.error().text));
      }
    }
    return write(edited, fields, edited.schema);
  }

  std::vector<std::string> names_;

 private:
  Result<Verdict> convert_whole(TypedValue& edited) const {
    NamedValue whole{"", edited.schema, edited.value};
    if (const auto converted = convert(whole); !converted) return std::unexpected(converted.error());
    edited = {std::move(whole.schema), std::move(whole.value)};
    return Verdict::keep;
  }
};

class Cast final : public ValueConversion {
 public:
  Cast(Config& config, Part part) : ValueConversion(config, part) {
    const std::vector<std::string> entries = config.list("spec");
    for (const std::string_view entry : entries) {
      const std::size_t colon = entry.find(':');
      const std::optional<Type> type = parse_type(trim(entry.substr(colon + 1)));
      if (!type) config.reject("spec", "The types are int8, int16, int32, int64, float32, float64, boolean and string");
      const bool is_whole = colon == std::string_view::npos;
      if (is_whole && entries.size() > 1) config.reject("spec", "A type without a field must be the only entry");
      const std::string name(is_whole ? "" : trim(entry.substr(0, colon)));
      if (types_.insert_or_assign(name, type.value_or(Type::string)).second && !is_whole) names_.push_back(name);
    }
    if (entries.empty()) config.reject("spec", "Specify one type, or FIELD:TYPE pairs");
  }

  Result<Verdict> apply(Record& record) override {
    return target(record).value.is_null() ? Verdict::keep : ValueConversion::apply(record);
  }

 private:
  static std::optional<Type> parse_type(std::string_view name) {
    for (const Type type :
         {Type::int8, Type::int16, Type::int32, Type::int64, Type::float32, Type::float64, Type::boolean, Type::string})
      if (http::equals_ignoring_case(name, type_name(type))) return type;
    return std::nullopt;
  }

  Result<void> convert(NamedValue& field) const override {
    const Type type = types_.at(field.name);
    auto value = cast_scalar(field.value, type);
    const auto fallback = cast_scalar(field.schema.default_value(), type);
    if (!value || !fallback) return std::unexpected(value ? fallback.error() : value.error());
    field.value = std::move(*value);
    if (!field.schema) return {};
    const Schema plain = Schema(type).with_optional(field.schema.is_optional());
    field.schema = names_.empty() ? with_metadata(plain, field.schema) : plain;
    if (!fallback->is_null()) field.schema = field.schema.with_default(*fallback);
    return {};
  }

  std::map<std::string, Type> types_;
};

class MaskField final : public ValueConversion {
 public:
  MaskField(Config& config, Part part) : ValueConversion(config, part) {
    names_ = config.list("fields");
    if (names_.empty()) config.reject("fields", "Name at least one field");
    if (!config.has("replacement")) return;
    replacement_ = Value::string(config.text("replacement"));
    if (replacement_.as_string().empty()) config.reject("replacement", "String must be non-empty");
  }

  // Apache refuses a tombstone here.
  Result<Verdict> apply(Record& record) override { return convert_fields(target(record)); }

 private:
  Result<void> convert(NamedValue& field) const override {
    const Type type = field.value.type();
    if (type == Type::null) return {};
    HW_ASSIGN(field.value, replacement_.is_null() ? empty_value(type) : replaced_value(type));
    if (type != Type::decimal || !field.schema) return {};
    const auto scaled = field.value.as_decimal().with_scale(field.schema.scale());
    if (!scaled) return failure("the replacement has more decimal places than the field");
    field.value = Value::decimal(*scaled);
    return {};
  }

  static Result<Value> empty_value(Type type) {
    if (type == Type::bytes || type == Type::structure) return failure(fmt::format("cannot mask {}", type_name(type)));
    if (is_container(type)) return Value::container(type, 0);
    if (type == Type::string) return Value::string("");
    if (type == Type::decimal) return Value::decimal({});
    return is_float(type) ? float_of_type(type, 0) : Value::integer(type, 0);
  }

  Result<Value> replaced_value(Type type) const {
    if (type == Type::string) return replacement_;
    if (!is_number(type)) return failure(fmt::format("cannot mask {} with a replacement", type_name(type)));
    const auto number = is_integer(type) ? parse_scalar(replacement_, Type::decimal) : parse_scalar(replacement_, type);
    return number && is_integer(type) ? cast_scalar(*number, type) : number;
  }

  Value replacement_;
};

class TimestampConverter final : public ValueConversion {
 public:
  TimestampConverter(Config& config, Part part) : ValueConversion(config, part) {
    static const std::map<std::string, Type> types{{"string", Type::string},
                                                   {"unix", Type::int64},
                                                   {"Date", Type::date},
                                                   {"Time", Type::time},
                                                   {"Timestamp", Type::timestamp}};
    static const std::map<std::string, std::int64_t> units{
        {"seconds", 1'000'000'000}, {"milliseconds", ms_in_ns}, {"microseconds", 1000}, {"nanoseconds", 1}};
    type_ = types.at(config.text("target.type"));
    unit_ns_ = units.at(config.text("unix.precision"));
    if (!config.text("field").empty()) names_ = {config.text("field")};
    if (trim(config.text("format")).empty()) {
      if (type_ == Type::string) config.reject("format", "It is required when 'target.type' is 'string'");
    } else if (auto pattern = datetime::DatePattern::compile(config.text("format"), datetime::Dialect::simple_date)) {
      pattern_ = std::move(*pattern);
    } else {
      config.reject("format", pattern.error().text);
    }
  }

 private:
  static constexpr std::int64_t ms_in_ns = 1'000'000;

  // As TimeUnit: truncates towards zero, and saturates.
  static std::int64_t change_unit(std::int64_t time, std::int64_t from_ns, std::int64_t to_ns) {
    if (from_ns <= to_ns) return time / (to_ns / from_ns);
    std::int64_t product = 0;
    if (!__builtin_mul_overflow(time, from_ns / to_ns, &product)) return product;
    return time < 0 ? INT64_MIN : INT64_MAX;
  }

  Result<std::int64_t> milliseconds_of(const Value& value, const Schema& schema) const {
    if (is_temporal(value.type())) return epoch_milliseconds(value);
    const std::string_view logical = schema.parameter(serde::avro_logical_type_parameter).value_or("");
    if (value.type() == Type::int64 && !logical.empty())
      return datetime::floor_div(value.as_int(), logical.ends_with("-nanos") ? ms_in_ns : 1000);
    if (value.type() == Type::int64) return change_unit(value.as_int(), unit_ns_, ms_in_ns);
    if (value.type() != Type::string) return cannot_convert(value, Type::timestamp);
    if (!pattern_) return failure("the setting 'format' is required to parse a string");
    const auto parsed = pattern_->parse(value.as_string());
    return parsed ? parsed : failure("the string does not match the format");
  }

  Value value_at(std::int64_t ms) const {
    if (type_ == Type::string) return Value::string(pattern_->format(ms));
    if (type_ == Type::int64) return Value::int64(change_unit(ms, ms_in_ns, unit_ns_));
    const std::int64_t rest = ms % datetime::ms_per_day;
    if (type_ == Type::date) return Value::date((ms / datetime::ms_per_day) - (rest < 0 ? 1 : 0));
    return type_ == Type::time ? Value::time(rest < 0 ? rest + datetime::ms_per_day : rest) : Value::timestamp(ms);
  }

  Result<void> convert(NamedValue& field) const override {
    if (is_container(field.schema.type())) return failure("a struct, map or array is not a timestamp");
    const Schema given = field.schema;
    if (field.schema) field.schema = Schema(type_).with_optional(field.schema.is_optional());
    if (field.value.is_null()) return {};
    HW_ASSIGN(const auto ms, milliseconds_of(field.value, given));
    field.value = value_at(ms);
    return {};
  }

  Type type_;
  std::int64_t unit_ns_;
  std::optional<datetime::DatePattern> pattern_;
};

}  // namespace

void add_conversion_transforms(std::vector<TransformClass>& classes) {
  const std::vector<ConfigKey> cast{
      {"spec", KeyType::list, required, "Pairs of FIELD:TYPE, or one type for the whole key or value."},
      null_default_key};
  const std::vector<ConfigKey> mask{
      {"fields", KeyType::list, required, "The fields to mask."},
      {"replacement", KeyType::string, unset, "Replacement for strings and numbers; default: empty or 0."},
      null_default_key};
  const std::vector<ConfigKey> timestamp{
      {"field", KeyType::string, "", "The field to convert. Empty: the whole key or value."},
      {"target.type", KeyType::string, required, "The type of the result.", "string,unix,Date,Time,Timestamp"},
      {"format", KeyType::string, "", "The SimpleDateFormat pattern of strings, in UTC."},
      {"unix.precision", KeyType::string, "milliseconds", "The unit of Unix timestamps.",
       "nanoseconds,microseconds,milliseconds,seconds"},
      null_default_key};
  HW_ADD_FIELD_TRANSFORM(classes, Cast, cast);
  HW_ADD_FIELD_TRANSFORM(classes, MaskField, mask);
  HW_ADD_FIELD_TRANSFORM(classes, TimestampConverter, timestamp);
}

}  // namespace highwater::connect
