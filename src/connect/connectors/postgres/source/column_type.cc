#include "connect/connectors/postgres/source/column_type.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <ranges>
#include <vector>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"
#include "connect/api/config.h"
#include "connect/api/scanning.h"
#include "connect/connectors/postgres/client/time_text.h"
#include "connect/connectors/postgres/client/value_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::postgres_source {
namespace {

using capture::DecimalMode;
using capture::semantic_schema;
using serde::Decimal;

// Debezium's values, which are those of the JDBC driver.
constexpr std::int64_t infinite_future = 9'223'372'036'825'200'000;
constexpr std::int64_t infinite_past = -9'223'372'036'832'400'000;

bool is_one_of(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, name) > 0;
}

std::optional<Value> as_integer(Type type, std::optional<std::int64_t> number, std::int64_t unit = 1) {
  return number ? std::optional(Value::integer(type, datetime::floor_div(*number, unit))) : std::nullopt;
}

// Little-endian, without high zero bytes.
Value parse_bits(std::string_view text) {
  std::string bytes((text.size() + 7) / 8, '\0');
  for (std::size_t bit = 0; bit < text.size(); ++bit)
    if (text[text.size() - 1 - bit] == '1') bytes[bit / 8] = static_cast<char>(bytes[bit / 8] | 1 << (bit % 8));
  bytes.resize(bytes.find_last_not_of('\0') + 1);
  return Value::bytes(bytes);
}

// As Debezium names them; empty for an ordinary number.
std::string_view special_number(std::string_view text) {
  if (text == "NaN") return "NAN";
  return text == "Infinity" ? "POSITIVE_INFINITY" : text == "-Infinity" ? "NEGATIVE_INFINITY" : "";
}

int numeric_precision(std::int32_t modifier) { return (modifier - 4) >> 16; }
int numeric_scale(std::int32_t modifier) { return (((modifier - 4) & 0x7ff) ^ 1024) - 1024; }  // 11 bits with a sign

// Takes an item of an array or hstore, which is quoted or ends at the separator. Nothing for NULL.
std::optional<std::string> take_item(std::string_view& text, char separator = ',') {
  const bool is_quoted = text.starts_with('"');
  std::string item;
  std::size_t at = is_quoted ? 1 : 0;
  for (; at < text.size() && text[at] != (is_quoted ? '"' : separator); ++at)
    item += text[at] == '\\' && at + 1 < text.size() ? text[++at] : text[at];
  text.remove_prefix(std::min(at + (is_quoted ? 1 : 0), text.size()));
  if (!is_quoted && item == "NULL") return std::nullopt;
  return item;
}

// "a"=>"1", "b"=>NULL
std::optional<Value> parse_hstore(std::string_view text, Type type) {
  Json object = Json::object();
  std::vector<Value> entries;
  while (!text.empty()) {
    const auto key = take_item(text);
    if (!key || !skip_prefix(text, "=>")) return std::nullopt;
    const auto value = take_item(text);
    if (!text.empty() && !skip_prefix(text, ", ")) return std::nullopt;
    if (type == Type::string) {
      object.add(*key, value ? Json(*value) : Json());
    } else {
      entries.insert(entries.end(), {Value::string(*key), value ? Value::string(*value) : Value()});
    }
  }
  return type == Type::string ? Value::string(object.dump()) : Value::map(std::move(entries));
}

// (1.5,2)
std::optional<Value> parse_point(std::string_view text) {
  const std::size_t comma = text.find(',');
  if (!text.starts_with('(') || !text.ends_with(')') || comma == std::string_view::npos) return std::nullopt;
  const auto x = whole_number<double>(text.substr(1, comma - 1));
  const auto y = whole_number<double>(text.substr(comma + 1, text.size() - comma - 2));
  if (!x || !y) return std::nullopt;
  std::string well_known("\1\1\0\0\0", 5);  // little-endian, a point
  for (const double coordinate : {*x, *y})
    append_little_endian(well_known, std::bit_cast<std::uint64_t>(coordinate), 8);
  return Value::structure({Value::float64(*x), Value::float64(*y), Value::bytes(well_known), Value()});
}

// [1.5,2]
std::optional<Value> parse_vector(std::string_view text, Type element) {
  if (!text.starts_with('[') || !text.ends_with(']')) return std::nullopt;
  std::vector<Value> numbers;
  for (const auto item : std::views::split(text.substr(1, text.size() - 2), ',')) {
    auto number = element == Type::float32 ? whole_number<float>(std::string_view(item)).transform(Value::float32)
                                           : whole_number<double>(std::string_view(item)).transform(Value::float64);
    if (!number) return std::nullopt;
    numbers.push_back(std::move(*number));
  }
  return Value::array(std::move(numbers));
}

// {1:1.5,3:2}/5
std::optional<Value> parse_sparse_vector(std::string_view text) {
  const std::size_t end = text.find("}/");
  if (!text.starts_with('{') || end == std::string_view::npos) return std::nullopt;
  const auto dimensions = whole_number<std::int16_t>(text.substr(end + 2));
  if (!dimensions) return std::nullopt;
  std::vector<Value> entries;
  for (const auto part : std::views::split(text.substr(1, end - 1), ',')) {
    const std::string_view item(part);
    const auto index = whole_number<std::int16_t>(item.substr(0, item.find(':')));
    const auto number = whole_number<double>(item.substr(item.find(':') + 1));
    if (!index || !number) return std::nullopt;
    entries.insert(entries.end(), {Value::integer(Type::int16, *index), Value::float64(*number)});
  }
  return Value::structure({Value::integer(Type::int16, *dimensions), Value::map(std::move(entries))});
}

// PostGIS's extended WKB in hexadecimal digits: the byte order, the type with a flag for the SRID, and the SRID.
std::optional<Value> parse_geometry(std::string_view text) {
  const std::string bytes = bytes_of_hex(text).value_or("");
  if (bytes.size() < 9) return std::nullopt;
  const auto word = [&](std::size_t at) {
    const auto number = static_cast<std::uint32_t>(read_big_endian(bytes.substr(at, 4)));
    return bytes[0] == 0 ? number : std::byteswap(number);
  };
  const bool has_srid = (word(1) & 0x2000'0000U) != 0;
  return Value::structure({Value::bytes(bytes), has_srid ? Value::int32(static_cast<std::int32_t>(word(5))) : Value()});
}

// As in PostgresDefaultValueConverter: it begins with a function call, or is one of the current times.
bool is_generated_default(std::string_view expression) {
  if (is_one_of(expression, {"CURRENT_TIMESTAMP", "CURRENT_TIME", "CURRENT_DATE", "LOCALTIME", "LOCALTIMESTAMP"}))
    return true;
  skip_prefix(expression, "(");
  const auto end = std::ranges::find_if_not(expression, [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '_' || letter == '.';
  });
  return end != expression.begin() && end != expression.end() && *end == '(';
}

}  // namespace

ColumnType ColumnType::find_numeric(std::int32_t modifier, const TypeOptions& options) {
  if (options.modes.decimal == DecimalMode::floating) return {Form::floating, Type::float64};
  const bool is_text = options.modes.decimal == DecimalMode::text;
  if (modifier < 4) {
    if (is_text) return {Form::number_text, Type::string};
    return {Form::variable_decimal, Schema::structure({{"scale", Type::int32}, {"value", Type::bytes}})
                                        .with_name("io.debezium.data.VariableScaleDecimal")
                                        .with_version(1)
                                        .with_doc("Variable scaled decimal")};
  }
  const int scale = numeric_scale(modifier);
  ColumnType type(Form::decimal, capture::decimal_schema(options.modes.decimal, numeric_precision(modifier), scale));
  type.scale_ = scale;
  return type;
}

ColumnType ColumnType::find_binary(const TypeOptions& options) {
  ColumnType type(Form::binary, capture::binary_schema(options.modes.binary));
  type.binary_mode_ = options.modes.binary;
  return type;
}

std::optional<ColumnType> ColumnType::find_temporal(const TypeInfo& info, const TypeOptions& options) {
  const int digits = info.modifier < 0 ? 6 : info.modifier;
  if (options.times != capture::Times::by_modes && is_one_of(info.name, {"date", "time", "timestamp"})) {
    const Form form = info.name == "date" ? Form::date : info.name == "time" ? Form::time : Form::timestamp;
    ColumnType type(form, capture::times_schema(options.times, form == Form::date   ? "Date"
                                                               : form == Form::time ? "Time"
                                                                                    : "Timestamp"));
    type.times_ = options.times;
    return type;
  }
  if (info.name == "date") return ColumnType(Form::date, capture::date_schema(options.modes.time));
  if (info.name == "time" || info.name == "timestamp") {
    const bool is_time = info.name == "time";
    const auto [schema, unit_us] =
        (is_time ? capture::time_schema : capture::timestamp_schema)(options.modes.time, info.is_array ? 6 : digits);
    return ColumnType(is_time ? Form::time : Form::timestamp, schema, unit_us);
  }
  if (info.name == "timetz") return ColumnType(Form::zoned_time, semantic_schema(Type::string, "time.ZonedTime"), 0);
  if (info.name == "timestamptz")
    return ColumnType(Form::zoned_timestamp, semantic_schema(Type::string, "time.ZonedTimestamp"), digits);
  if (info.name != "interval") return std::nullopt;
  return ColumnType(Form::interval, options.has_text_intervals ? semantic_schema(Type::string, "time.Interval")
                                                               : semantic_schema(Type::int64, "time.MicroDuration"));
}

std::optional<ColumnType> ColumnType::find_extension(const std::string& name) {
  if (name == "isbn") return ColumnType(Form::text, Type::string);
  if (name == "vector") return ColumnType(Form::vector, capture::vector_schema(Type::float64));
  if (name == "halfvec") return ColumnType(Form::vector, capture::vector_schema(Type::float32));
  if (name == "geometry") return ColumnType(Form::geometry, capture::geometry_schema("Geometry"));
  if (name == "geography") return ColumnType(Form::geometry, capture::geometry_schema("Geography"));
  if (name != "sparsevec") return std::nullopt;
  return ColumnType(Form::sparse_vector, Schema::structure({{"dimensions", Type::int16},
                                                            {"vector", Schema::map(Type::int16, Type::float64)}})
                                             .with_name("io.debezium.data.SparseDoubleVector")
                                             .with_version(1)
                                             .with_doc("Sparse double vector"));
}

std::optional<ColumnType> ColumnType::find_scalar(const TypeInfo& info, const TypeOptions& options) {
  const std::string& name = info.name;
  if (info.is_enum) return ColumnType(Form::text, capture::enum_schema(info.labels));
  if (is_one_of(name, {"text", "varchar", "bpchar", "char", "name", "citext", "inet", "cidr", "macaddr", "macaddr8",
                       "int4range", "int8range", "numrange", "tsrange", "tstzrange", "daterange"}))
    return ColumnType(Form::text, Type::string);
  if (name == "bool" || (name == "bit" && info.modifier == 1)) return ColumnType(Form::boolean, Type::boolean);
  if (name == "int2") return ColumnType(Form::integer, Type::int16);
  if (name == "int4") return ColumnType(Form::integer, Type::int32);
  if (name == "int8" || name == "oid") return ColumnType(Form::integer, Type::int64);
  if (name == "float4") return ColumnType(Form::floating, Type::float32);
  if (name == "float8") return ColumnType(Form::floating, Type::float64);
  if (name == "numeric") return find_numeric(info.modifier, options);
  if (name == "money") return find_numeric(4 + options.money_digits, options);
  if (name == "bytea") return find_binary(options);
  if (name == "point") return ColumnType(Form::point, capture::point_schema());
  if (name == "hstore")
    return ColumnType(Form::hstore, options.has_hstore_maps ? Schema::map(Type::string, Schema(Type::string).optional())
                                                            : semantic_schema(Type::string, "data.Json"));
  if (name == "json" || name == "jsonb") return ColumnType(Form::text, semantic_schema(Type::string, "data.Json"));
  if (name == "uuid") return ColumnType(Form::text, semantic_schema(Type::string, "data.Uuid"));
  if (name == "xml") return ColumnType(Form::text, semantic_schema(Type::string, "data.Xml"));
  if (name == "ltree") return ColumnType(Form::text, semantic_schema(Type::string, "data.Ltree"));
  if (name == "bit" || name == "varbit")
    return ColumnType(Form::bits, capture::bits_schema(info.modifier < 0 ? INT32_MAX : info.modifier));
  return find_temporal(info, options);
}

std::optional<ColumnType> ColumnType::find(const TypeInfo& info, const TypeOptions& options) {
  auto type = find_scalar(info, options);
  if (!type && options.knows_extensions) type = find_extension(info.name);
  if (!type) return options.includes_unknown ? std::optional(verbatim(info, Type::bytes)) : std::nullopt;
  type->is_array_ = info.is_array;
  type->keeps_scale_ = options.keeps_scales;
  type->has_defaults_ =
      info.is_enum || is_one_of(info.name, {"bit",    "bool", "bpchar", "varchar",   "text",        "numeric", "float4",
                                            "float8", "int2", "int4",   "int8",      "json",        "jsonb",   "xml",
                                            "uuid",   "date", "time",   "timestamp", "timestamptz", "interval"});
  type->is_lossy_ = info.name == "varbit" || (type->form_ == Form::interval && !options.has_text_intervals);
  if (info.name == "money") type->money_scale_ = info.money_scale;
  return type;
}

ColumnType ColumnType::verbatim(const TypeInfo& info, Type type) {
  return {Form::verbatim, with_source_type(type, info)};
}

std::optional<Value> ColumnType::parse_scalar(std::string_view text) const {
  switch (form_) {
    case Form::text:
    case Form::verbatim:
      return scalar_.type() == Type::bytes ? Value::bytes(text) : Value::string(text);
    case Form::boolean:
      return Value::boolean(text.starts_with('t') || text == "1");
    case Form::integer:
      return as_integer(scalar_.type(), whole_number<std::int64_t>(text));
    case Form::binary:
      return parse_binary(text);
    case Form::bits:
      return parse_bits(text);
    case Form::point:
      return parse_point(text);
    case Form::hstore:
      return parse_hstore(text, scalar_.type());
    case Form::vector:
      return parse_vector(text, scalar_.element().type());
    case Form::sparse_vector:
      return parse_sparse_vector(text);
    case Form::geometry:
      return parse_geometry(text);
    case Form::floating:
    case Form::decimal:
    case Form::variable_decimal:
    case Form::number_text:
      if (!money_scale_) return parse_number(text);
      return parse_number(postgres::parse_money(text, *money_scale_).transform(&Decimal::to_string).value_or(""));
    case Form::date:
    case Form::time:
    case Form::timestamp:
    case Form::zoned_time:
    case Form::zoned_timestamp:
    case Form::interval:
      break;
  }
  return parse_temporal(text);
}

bool ColumnType::loses(std::string_view text) const {
  if (is_array_) text = text.substr(1, text.size() - 2);
  return std::ranges::any_of(std::views::split(text, ','), [&](const auto& part) {
    const std::string_view item(part);
    if (item.empty() || item == "NULL") return false;
    if (form_ == Form::bits) return item.starts_with('0');
    if (form_ == Form::zoned_time) return !item.ends_with("+00");
    return item.substr(0, item.find('T')).find_first_of("YM") != std::string_view::npos;
  });
}

std::optional<Value> ColumnType::parse_number(std::string_view text) const {
  // By way of a double, a float would be rounded twice.
  if (scalar_.type() == Type::float32) return whole_number<float>(text).transform(Value::float32);
  if (scalar_.type() == Type::float64) return whole_number<double>(text).transform(Value::float64);
  const bool is_text = scalar_.type() == Type::string;
  if (const std::string_view special = special_number(text); !special.empty())
    return is_text ? std::optional(Value::string(special)) : std::nullopt;
  if (form_ == Form::number_text) return Value::string(text);
  auto parsed = Decimal::parse(text);
  if (parsed && !keeps_scale_) parsed = parsed->without_trailing_zeros();
  if (parsed) parsed = parsed->with_scale(scale_.value_or(std::max(parsed->scale(), 0)));
  if (!parsed) return std::nullopt;
  if (form_ == Form::decimal) return is_text ? Value::string(parsed->to_string()) : Value::decimal(*parsed);
  return Value::structure({Value::int32(parsed->scale()), Value::bytes(parsed->to_bytes())});
}

std::optional<Value> ColumnType::parse_binary(std::string_view text) const {
  if (!skip_prefix(text, "\\x") || text.size() % 2 != 0) return std::nullopt;
  if (binary_mode_ == capture::BinaryMode::hex) return Value::string(text);
  return capture::binary_value(binary_mode_, bytes_of_hex(text).value_or(""));
}

// For isostring and nanoseconds, which have no infinities.
std::optional<Value> ColumnType::parse_in_times(std::string_view text) const {
  if (form_ == Form::date)
    return postgres::parse_days(text).transform(
        [](std::int64_t days) { return Value::string(datetime::format_iso_date(days) + "Z"); });
  auto time = form_ == Form::time ? postgres::parse_time(text) : postgres::parse_timestamp(text);
  if (!time) return std::nullopt;
  if (times_ == capture::Times::nanoseconds)
    return __builtin_mul_overflow(*time, 1000, &*time) ? std::nullopt : std::optional(Value::int64(*time));
  if (form_ == Form::timestamp) return Value::string(postgres::format_utc_timestamp(*time, 0));
  return *time < postgres::us_per_day ? std::optional(Value::string(postgres::format_utc_time(*time, 0)))
                                      : std::nullopt;
}

std::optional<Value> ColumnType::parse_temporal(std::string_view text) const {
  const Type type = scalar_.type();
  if (times_ == capture::Times::isostring || (times_ == capture::Times::nanoseconds && form_ != Form::date))
    return parse_in_times(text);
  if (text.ends_with("infinity")) {
    const bool is_past = text.starts_with('-');
    if (type == Type::string) return Value::string(text);
    if (form_ == Form::date) return Value::integer(type, is_past ? INT32_MIN : INT32_MAX);
    return as_integer(type, is_past ? infinite_past : infinite_future, unit_);
  }
  if (form_ == Form::date) return as_integer(type, postgres::parse_days(text));
  if (form_ == Form::time) return as_integer(type, postgres::parse_time(text), unit_);
  if (form_ == Form::interval && type != Type::string) return as_integer(type, postgres::parse_interval(text));
  if (form_ == Form::timestamp) {
    const auto time = postgres::parse_timestamp(text);
    return time >= infinite_future ? std::nullopt : as_integer(type, time, unit_);
  }
  const auto formatted = form_ == Form::interval     ? postgres::full_interval_text(text)
                         : form_ == Form::zoned_time ? postgres::utc_time_text(text)
                                                     : postgres::utc_timestamp_text(text, static_cast<int>(unit_));
  return formatted.transform(Value::string);
}

// Connect's arrays have one dimension, and no bounds as in [0:1]={a,b}.
std::optional<Value> ColumnType::parse_array(std::string_view text) const {
  if (!text.starts_with('{') || !text.ends_with('}')) return std::nullopt;
  text = text.substr(1, text.size() - 2);
  const char separator = form_ == Form::geometry ? ':' : ',';
  std::vector<Value> elements;
  while (!text.empty()) {
    if (text.starts_with('{')) return std::nullopt;
    const auto item = take_item(text, separator);
    auto element = item ? parse_scalar(*item) : Value();
    if (!element || (!text.empty() && !skip_prefix(text, separator))) return std::nullopt;
    elements.push_back(std::move(*element));
  }
  return Value::array(std::move(elements));
}

Value ColumnType::zero() const {
  if (is_array_) return Value::array({});
  const auto of = [&](std::string_view text) { return parse_scalar(text).value_or(Value()); };
  switch (form_) {
    case Form::text:
    case Form::verbatim:
    case Form::hstore:
      return of("");
    case Form::binary:
      return of("\\x");
    case Form::point:
      return of("(0,0)");
    case Form::vector:
      return of("[]");
    case Form::sparse_vector:
      return of("{}/0");
    case Form::geometry:
      return of("010700000000000000");  // an empty collection
    case Form::time:
    case Form::zoned_time:
      return of("00:00:00");
    case Form::date:
    case Form::timestamp:
    case Form::zoned_timestamp:
      return of("1970-01-01 00:00:00");
    case Form::interval:
      return of("PT0S");
    case Form::boolean:
    case Form::integer:
    case Form::floating:
    case Form::decimal:
    case Form::variable_decimal:
    case Form::number_text:
    case Form::bits:
      break;
  }
  return of("0");
}

Value ColumnType::default_value(std::string_view expression) const {
  if (form_ == Form::bits && !is_array_ && expression.starts_with('\''))
    return parse_bits(expression.substr(1, expression.rfind('\'') - 1));
  const bool is_enum = scalar_.name() == "io.debezium.data.Enum";
  const bool is_constant = expression.starts_with('\'') || expression == "true" || expression == "false" ||
                           expression.find_first_not_of("0123456789.") == std::string_view::npos;
  const bool is_shown = has_defaults_ && (is_constant || (!is_enum && is_generated_default(expression)));
  return is_shown ? first_key_default(expression) : Value();
}

Value ColumnType::first_key_default(std::string_view expression) const {
  if (expression.empty() || expression.starts_with("NULL") || is_array_ || money_scale_ || form_ == Form::verbatim ||
      scalar_.type() == Type::bytes || serde::is_container(scalar_.type()))
    return {};
  if (expression.starts_with('\'')) {
    const std::string_view literal = expression.substr(1, expression.rfind('\'') - 1);
    return parse_scalar(replace_all(literal, "''", "'")).value_or(Value());
  }
  if (!expression.contains('(') && !expression.starts_with("CURRENT_") && !expression.starts_with("LOCALTIME"))
    return parse_scalar(expression).value_or(Value());
  // Debezium shows a computed default as the type's zero.
  if (scalar_.name() == "io.debezium.data.Uuid") return Value::string("00000000-0000-0000-0000-000000000000");
  return scalar_.name() == "io.debezium.data.Json" ? Value::string("{}") : zero();
}

Schema with_source_type(const Schema& schema, const TypeInfo& info) {
  if (schema.parameter("__debezium.source.column.type")) return schema;
  const auto sized = [&](int length, int scale) {
    return capture::with_source_type(schema, info.full_name(), length, scale);
  };
  const Schema named = capture::with_source_type(schema, info.full_name());
  if (info.modifier < 0) return named;
  if (info.name == "numeric") return sized(numeric_precision(info.modifier), numeric_scale(info.modifier));
  if (is_one_of(info.name, {"varchar", "bpchar"})) return sized(info.modifier - 4, 0);
  return is_one_of(info.name, {"bit", "varbit"}) ? sized(info.modifier, 0) : named;
}

}  // namespace highwater::connect::postgres_source
