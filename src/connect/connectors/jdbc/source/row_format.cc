#include "connect/connectors/jdbc/source/row_format.h"

#include <fmt/core.h>

#include <map>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/scanning.h"
#include "connect/connectors/jdbc/source/position.h"
#include "connect/connectors/postgres/client/time_text.h"
#include "connect/connectors/postgres/client/value_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::jdbc_source {
namespace {

using datetime::floor_div;
using datetime::floor_mod;
using serde::Decimal;

constexpr int max_integer_digits = 18;
constexpr int unlimited_scale = 127;  // Confluent's, for a numeric without a precision

Schema numeric_schema(std::int32_t modifier, NumericMapping mapping) {
  using enum NumericMapping;
  if (modifier < 4) return mapping == best_fit_eager_double ? Type::float64 : Schema::decimal(0, unlimited_scale);
  const int precision = (modifier - 4) >> 16;
  const int scale = (((modifier - 4) & 0x7ff) ^ 1024) - 1024;  // 11 bits with a sign
  const int digits = precision - scale;
  if (mapping != none && digits <= max_integer_digits && (mapping == precision_only ? scale == 0 : scale <= 0))
    return digits > 9 ? Type::int64 : digits > 4 ? Type::int32 : digits > 2 ? Type::int16 : Type::int8;
  if (scale > 0 && (mapping == best_fit_eager_double || (mapping == best_fit && precision <= max_integer_digits)))
    return Type::float64;
  return Schema::decimal(precision, scale);
}

std::optional<std::pair<Form, Schema>> mapping_of(const ResultColumn& column, const Options& options) {
  const std::string& granularity = options.granularity;
  const Type timestamp = granularity.ends_with("_long")     ? Type::int64
                         : granularity.ends_with("_string") ? Type::string
                                                            : Type::timestamp;
  const std::map<std::string_view, std::pair<Form, Type>> types{
      {"bool", {Form::boolean, Type::boolean}},    {"int2", {Form::integer, Type::int16}},
      {"int4", {Form::integer, Type::int32}},      {"int8", {Form::integer, Type::int64}},
      {"oid", {Form::integer, Type::int64}},       {"float4", {Form::floating, Type::float32}},
      {"float8", {Form::floating, Type::float64}}, {"money", {Form::money, Type::float64}},
      {"bytea", {Form::hex, Type::bytes}},         {"date", {Form::date, Type::date}},
      {"time", {Form::time, Type::time}},          {"timetz", {Form::time, Type::time}},
      {"timestamp", {Form::timestamp, timestamp}}, {"timestamptz", {Form::instant, timestamp}}};
  if (const auto found = types.find(column.type); found != types.end()) return found->second;
  const std::map<std::string_view, std::pair<Form, Type>> mysql_types{{"int1", {Form::integer, Type::int8}},
                                                                      {"blob", {Form::bytes, Type::bytes}},
                                                                      {"flag", {Form::flag, Type::boolean}},
                                                                      {"year", {Form::year, Type::date}},
                                                                      {"duration", {Form::duration, Type::time}}};
  if (const auto found = mysql_types.find(column.type); options.address.mysql && found != mysql_types.end())
    return found->second;
  if (column.type == "numeric")
    return std::pair(Form::numeric, numeric_schema(column.modifier, options.numeric_mapping));
  if (column.type == "bit" && column.modifier == 1) return std::pair(Form::boolean, Type::boolean);
  for (const char* name : {"text", "varchar", "bpchar", "char", "name", "json", "jsonb", "uuid", "xml"})
    if (column.type == name) return std::pair(Form::text, Type::string);
  return std::nullopt;
}

std::optional<Value> integer_of(Type type, std::optional<std::int64_t> number) {
  return number ? std::optional(Value::integer(type, *number)) : std::nullopt;
}

std::optional<Value> number_of(const std::optional<Decimal>& number, const Schema& schema, bool may_round) {
  if (!number) return std::nullopt;
  if (serde::is_integer(schema.type())) return integer_of(schema.type(), number->to_int());
  if (schema.type() == Type::float64) {
    const double nearest = number->to_double();
    const auto read_back = Decimal::from_double(nearest);
    return read_back && (may_round || *read_back == *number) ? std::optional(Value::float64(nearest)) : std::nullopt;
  }
  const auto scaled = number->with_scale(schema.scale());
  return scaled ? std::optional(Value::decimal(*scaled)) : std::nullopt;
}

std::optional<Value> timestamp_of(std::optional<std::int64_t> time_us, const Options& options) {
  if (!time_us) return std::nullopt;
  const std::string& granularity = options.granularity;
  if (granularity == "connect_logical") return Value::timestamp(floor_div(*time_us, 1000));
  const bool is_nanos = granularity.starts_with("nanos");
  if (granularity.contains("iso")) {
    std::string text = postgres::format_utc_timestamp(to_local_us(*time_us, options.zone), 6);
    return Value::string(text.replace(text.size() - 1, 1, is_nanos ? "000" : ""));
  }
  std::int64_t count = 0;
  if (__builtin_mul_overflow(*time_us, is_nanos ? 1000 : 1, &count)) return std::nullopt;
  return granularity.ends_with("_long") ? Value::int64(count) : Value::string(std::to_string(count));
}

}  // namespace

std::optional<std::int64_t> parse_instant(std::string_view text, const datetime::TimeZone& zone) {
  const auto time_us = postgres::parse_timestamp(text);
  if (!time_us || *time_us / 1000 >= max_time_ms) return std::nullopt;
  return (zone.to_utc(floor_div(*time_us, 1000)) * 1000) + floor_mod(*time_us, 1000);
}

bool is_calendar_date(std::string_view text) {
  const auto days = postgres::parse_days(text);
  return days && text.starts_with(datetime::format_iso_date(*days));
}

std::int64_t to_local_us(std::int64_t time_us, const datetime::TimeZone& zone) {
  return time_us + (std::int64_t{zone.offset_at(floor_div(time_us, 1000))} * 1'000'000);
}

RowFormat::RowFormat(std::string schema_name, std::vector<ResultColumn> columns, const Options& options)
    : schema_name_(std::move(schema_name)), columns_(std::move(columns)), options_(&options) {
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    if (const auto mapping = mapping_of(columns_[index], options)) {
      fields_.push_back({index, mapping->first, mapping->second.with_optional(!columns_[index].is_required)});
    } else {
      left_out_.push_back(columns_[index]);
    }
  }
  make_schema();
}

void RowFormat::make_schema() {
  std::vector<serde::Field> fields;
  for (const Field& field : fields_) fields.push_back({columns_[field.column].name, field.schema});
  schema_ = Schema::structure(std::move(fields)).with_name(schema_name_);
}

Result<TypedValue> RowFormat::read(std::span<const Cell> cells) {
  Value row = Value::container(Type::structure, fields_.size());
  Value* item = row.mutable_items().data();
  for (Field& field : fields_) {
    if (const Cell& cell = cells[field.column]) {
      auto value = options_->address.mysql ? parse_mysql(field, *cell) : parse(field, *cell);
      if (!value) {
        return failure(fmt::format("the value of the column {} does not fit {}{}",
                                   printable(columns_[field.column].name),
                                   field.schema.with_optional(false).to_string(),
                                   cell->starts_with("0000") ? "; see zeroDateTimeBehavior" : ""));
      }
      *item = std::move(*value);
    }
    if (item->is_null() && !field.schema.is_optional()) {
      field.schema = field.schema.optional();
      make_schema();
    }
    ++item;
  }
  return TypedValue{schema_, std::move(row)};
}

std::optional<Value> RowFormat::parse_mysql(const Field& field, std::string_view text) const {
  const Form form = field.form;
  // The query widens a FLOAT, whose own text has only six digits.
  if (field.schema.type() == Type::float32)
    return whole_number<double>(text).transform(
        [](double number) { return Value::float32(static_cast<float>(number)); });
  if (form != Form::date && form != Form::timestamp && form != Form::instant && form != Form::year)
    return parse(field, text);
  if (form == Form::year ? text != "0000" : is_calendar_date(text)) return parse(field, text);
  const jdbc::ZeroDates zero_dates = options_->address.mysql->zero_dates;
  if (zero_dates == jdbc::ZeroDates::refuse || text.find_first_not_of("0-:. ") != std::string_view::npos)
    return std::nullopt;
  if (zero_dates == jdbc::ZeroDates::null) return Value();
  return parse(field, form == Form::year ? "0001" : "0001-01-01 00:00:00");
}

std::optional<Value> RowFormat::parse(const Field& field, std::string_view text) const {
  const Type type = field.schema.type();
  const bool may_round = options_->numeric_mapping == NumericMapping::best_fit_eager_double;
  switch (field.form) {
    case Form::text:
      return Value::string(text);
    case Form::boolean:
      return Value::boolean(text == "t" || text == "1");
    case Form::integer:
      return integer_of(type, whole_number<std::int64_t>(text));
    case Form::numeric:
      if (type != Type::float64 || !(text == "NaN" || text.ends_with("Infinity")))
        return number_of(Decimal::parse(text), field.schema, may_round);
      [[fallthrough]];
    case Form::floating:
      if (type == Type::float32) return whole_number<float>(text).transform(Value::float32);
      return whole_number<double>(text).transform(Value::float64);
    case Form::money:
      return number_of(postgres::parse_money(text, columns_[field.column].modifier), field.schema, may_round);
    case Form::hex:
      if (!text.starts_with("\\x")) return std::nullopt;
      return Value::bytes(bytes_of_hex(text.substr(2)).value_or(""));
    case Form::date:
      return integer_of(type, postgres::parse_days(text));
    case Form::time: {
      const auto time_us = postgres::parse_time(text);
      if (!time_us) return std::nullopt;
      const bool is_midnight = text == "24:00:00";
      return Value::time((is_midnight ? *time_us : floor_mod(*time_us, postgres::us_per_day)) / 1000);
    }
    case Form::bytes:
      return Value::bytes(text);
    case Form::flag:
      return text == "0" || text == "1" ? std::optional(Value::boolean(text == "1")) : std::nullopt;
    case Form::year:
      return integer_of(type, postgres::parse_days(fmt::format("{}-01-01", text)));
    case Form::duration: {
      const auto time_us = postgres::parse_time(text);
      if (!time_us || text.starts_with('-') || *time_us > postgres::us_per_day) return std::nullopt;
      return Value::time(*time_us / 1000);
    }
    case Form::timestamp:
    case Form::instant:
      break;
  }
  return timestamp_of(parse_instant(text, field.form == Form::instant ? datetime::TimeZone() : options_->zone),
                      *options_);
}

}  // namespace highwater::connect::jdbc_source
