// Schemas, default values and the check of a table map.
#include "connect/connectors/mysql/types/column_type.h"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"

namespace highwater::connect::mysql_types {
namespace {

using capture::semantic_schema;
using mysql_schema::Column;
using mysql_schema::DataType;
using Logged = mysql_binlog::ColumnType;

bool is_boolean(const Column& column, TypeOptions::Booleans booleans) {
  if (column.type_name.starts_with("BOOL")) return true;
  // Not by the name, because the server prints INT1 and TINYINT SIGNED as TINYINT.
  if (column.type != DataType::tinyint || column.zerofill) return false;
  return booleans == TypeOptions::Booleans::every_tinyint ||
         (booleans == TypeOptions::Booleans::tinyint_1 && column.length == 1);
}

std::string allowed_labels(const Column& column) {
  return join_items(column.labels, ",", [](const std::string& label) { return replace_all(label, ",", "\\,"); });
}

// The definition's type for each type of a table map. Several types of strings share one.
bool has_type(DataType type, Logged logged) {
  switch (logged) {
    case Logged::tiny:
      return type == DataType::tinyint;
    case Logged::small:
      return type == DataType::smallint;
    case Logged::medium:
      return type == DataType::mediumint;
    case Logged::integer:
      return type == DataType::integer;
    case Logged::big:
      return type == DataType::bigint;
    case Logged::float32:
      return type == DataType::float32;
    case Logged::float64:
      return type == DataType::float64;
    case Logged::decimal:
      return type == DataType::decimal;
    case Logged::bit:
      return type == DataType::bit;
    case Logged::year:
      return type == DataType::year;
    case Logged::date:
      return type == DataType::date;
    case Logged::time:
    case Logged::old_time:
      return type == DataType::time;
    case Logged::datetime:
    case Logged::old_datetime:
      return type == DataType::datetime;
    case Logged::timestamp:
    case Logged::old_timestamp:
      return type == DataType::timestamp;
    case Logged::string:
      return type == DataType::character || type == DataType::binary || type == DataType::uuid ||
             type == DataType::inet4 || type == DataType::inet6;
    case Logged::varchar:
    case Logged::compressed_varchar:
      return type == DataType::varchar || type == DataType::varbinary || type == DataType::vector;
    case Logged::blob:
    case Logged::compressed_blob:
      return type == DataType::text || type == DataType::blob;
    case Logged::enumeration:
      return type == DataType::enumeration;
    case Logged::set:
      return type == DataType::set;
    case Logged::json:
      return type == DataType::json;
    case Logged::geometry:
      return type == DataType::geometry;
    case Logged::vector:
      return type == DataType::vector;
    case Logged::null:
      break;
  }
  return false;
}

bool has_size(const Column& column, int character_bytes, const mysql_binlog::ColumnFormat& logged) {
  const std::int64_t length = logged.length;
  const DataType type = column.type;
  if (type == DataType::uuid || type == DataType::inet6) return length == 16;
  if (type == DataType::inet4) return length == 4;
  if (type == DataType::vector) return true;
  if (type == DataType::decimal)
    return length == column.length.value_or(10) && logged.scale == column.scale.value_or(0);
  if (type == DataType::bit) return length == column.length.value_or(1);
  if (logged.type == Logged::time || logged.type == Logged::datetime || logged.type == Logged::timestamp)
    return logged.scale == column.length.value_or(0);
  const std::int64_t bytes = std::int64_t{column.length.value_or(1)} * character_bytes;
  if (logged.type == Logged::string || logged.type == Logged::varchar) return length == bytes;
  return logged.members.empty() || logged.members.size() == column.labels.size();
}

bool is_same_name(std::string_view left, std::string_view right) {
  const auto lower = [](char letter) { return std::tolower(static_cast<unsigned char>(letter)); };
  return std::ranges::equal(left, right, {}, lower, lower);
}

// The digits of b'...' or of a number.
std::optional<std::uint64_t> default_bits(const mysql_schema::Default& given) {
  std::uint64_t bits = 0;
  const char* end = given.text.data() + given.text.size();
  const int base = given.kind == mysql_schema::Default::Kind::bits ? 2 : 10;
  const auto parsed = std::from_chars(given.text.data(), end, bits, base);
  return parsed.ec == std::errc{} && parsed.ptr == end ? std::optional(bits) : std::nullopt;
}

}  // namespace

bool has_doubtful_labels(const Column& column) {
  if (std::ranges::none_of(column.labels, [](const std::string& label) { return label.contains('?'); })) return false;
  const auto charset = Charset::find(column.charset);
  return charset && charset->max_character_bytes() == 4;
}

std::optional<std::vector<std::string>> restored_labels(const Column& column,
                                                        const mysql_binlog::ColumnFormat& logged) {
  if (logged.members.size() != column.labels.size() || !has_doubtful_labels(column)) return std::nullopt;
  const Charset charset = *Charset::find(column.charset);
  std::vector<std::string> labels;
  for (const std::string& member : logged.members) {
    auto label = charset.to_utf8(member);
    if (!label) return std::nullopt;
    labels.push_back(std::move(*label));
  }
  return labels == column.labels ? std::nullopt : std::optional(std::move(labels));
}

Result<ColumnType> ColumnType::make(const Column& column, const TypeOptions& options) {
  ColumnType type;
  type.column_ = column;
  type.options_ = options;
  if (has_charset(column.type)) {
    const auto charset = Charset::find(column.charset);
    if (!charset && !options.takes_unknown_charsets) return std::unexpected(charset.error());
    type.charset_ = charset.value_or(Charset::unknown());
  }
  type.schema_ = type.required_schema().with_optional(column.nullable);
  // A default is only a hint to consumers, so one that the schema cannot hold is left out.
  if (const auto value = type.default_value(); value && !value->is_null())
    type.schema_ = type.schema_.with_default(*value);
  if (options.includes_comments && !column.comment.empty()) type.schema_ = type.schema_.with_doc(column.comment);
  return type;
}

Schema ColumnType::required_schema() {
  const capture::TypeModes& modes = options_.modes;
  switch (column_.type) {
    case DataType::tinyint:
      return is_boolean(column_, options_.booleans) ? Type::boolean : Type::int16;
    case DataType::smallint:
      return column_.is_unsigned ? Type::int32 : Type::int16;
    case DataType::mediumint:
      return Type::int32;
    case DataType::integer:
      return column_.is_unsigned ? Type::int64 : Type::int32;
    case DataType::bigint:
      return column_.is_unsigned && options_.has_precise_unsigned_bigint ? Schema::decimal(20, 0) : Type::int64;
    case DataType::decimal:
      return capture::decimal_schema(modes.decimal, column_.length.value_or(10), column_.scale.value_or(0));
    case DataType::float32:
      return column_.scale && !column_.type_name.starts_with("REAL") ? Type::float64 : Type::float32;
    case DataType::float64:
      return Type::float64;
    case DataType::bit:
      return column_.length > 1 ? capture::bits_schema(*column_.length) : Type::boolean;
    case DataType::date:
    case DataType::time:
    case DataType::datetime:
      return temporal_schema();
    case DataType::timestamp:
      return semantic_schema(Type::string, "time.ZonedTimestamp");
    case DataType::year:
      return semantic_schema(Type::int32, "time.Year");
    case DataType::binary:
    case DataType::varbinary:
    case DataType::blob:
      return capture::binary_schema(modes.binary);
    case DataType::enumeration:
      return capture::enum_schema(allowed_labels(column_));
    case DataType::set:
      return semantic_schema(Type::string, "data.EnumSet").with_parameter("allowed", allowed_labels(column_));
    case DataType::geometry:
      return column_.type_name == "POINT" ? capture::point_schema() : capture::geometry_schema("Geometry");
    case DataType::vector:
      return capture::vector_schema(Type::float32);
    case DataType::uuid:
      return semantic_schema(Type::string, "data.Uuid");
    case DataType::json:
    case DataType::character:
    case DataType::varchar:
    case DataType::text:
    case DataType::inet4:
    case DataType::inet6:
      break;
  }
  return column_.type_name == "JSON" ? semantic_schema(Type::string, "data.Json") : Type::string;
}

Schema ColumnType::temporal_schema() {
  const bool is_time = column_.type == DataType::time;
  const std::string noun = column_.type == DataType::date ? "Date" : is_time ? "Time" : "Timestamp";
  if (options_.times != capture::Times::by_modes) return capture::times_schema(options_.times, noun);
  if (column_.type == DataType::date) return capture::date_schema(options_.modes.time);
  const auto time =
      (is_time ? capture::time_schema : capture::timestamp_schema)(options_.modes.time, column_.length.value_or(0));
  unit_us_ = time.unit_us;
  return time.schema;
}

Schema ColumnType::schema_with_source_type() const {
  const Schema schema = capture::with_source_type(schema_, column_.type_name, column_.length, column_.scale);
  if (!options_.includes_comments || column_.comment.empty()) return schema;
  return schema.with_parameter("__debezium.source.column.comment", column_.comment);
}

bool ColumnType::is_plain() const {
  return (schema_.type() == Type::string || schema_.type() == Type::bytes) && schema_.name().empty() &&
         column_.type != DataType::decimal;
}

Result<Value> ColumnType::default_value() const {
  using Kind = mysql_schema::Default::Kind;
  const auto& [kind, text] = column_.default_value;
  const DataType type = column_.type;
  // Debezium shows the current time as the epoch, but not for an optional TIMESTAMP.
  if (type == DataType::timestamp && (kind == Kind::now || text == "0" || text.starts_with("0000-")))
    return column_.nullable ? Value() : Value::string("1970-01-01T00:00:00Z");
  if (kind == Kind::now) return temporal_from_text(type == DataType::time ? "00:00:00" : "1970-01-01 00:00:00");
  if (kind == Kind::none || kind == Kind::null || kind == Kind::expression || kind == Kind::hex) return Value();
  if (type <= DataType::bit || type == DataType::year) return default_number();
  if (kind == Kind::bits || kind == Kind::boolean) return Value();
  if (type >= DataType::date && type <= DataType::timestamp) {
    if (text != "0") return temporal_from_text(trim(text));
    return temporal_from_text(type == DataType::time ? "00:00:00" : "0000-00-00");
  }
  if (type == DataType::binary || type == DataType::varbinary || type == DataType::blob)
    return convert(mysql_binlog::String{text});
  if (kind == Kind::number && type == DataType::enumeration)
    return convert(mysql_binlog::EnumIndex{whole_number<std::uint16_t>(text).value_or(0)});
  if (kind == Kind::number && type == DataType::set)
    return convert(mysql_binlog::SetMembers{whole_number<std::uint64_t>(text).value_or(0)});
  return schema_.type() == Type::string ? Value::string(text) : Value();
}

Result<Value> ColumnType::default_number() const {
  using Kind = mysql_schema::Default::Kind;
  const mysql_schema::Default& given = column_.default_value;
  const auto bits = default_bits(given);
  const std::string text = given.kind == Kind::boolean ? (is_same_name(given.text, "true") ? "1" : "0")
                           : bits                      ? std::to_string(*bits)
                                                       : std::string(trim(given.text));
  auto number = serde::Decimal::parse(text);
  if (!number) return Value();
  if (serde::is_float(schema_.type()) && column_.type != DataType::decimal) return convert(number->to_double());
  number = number->with_scale(column_.scale.value_or(0), serde::Rounding::half_up);
  if (!number) return Value();
  const std::string digits = number->to_string();
  if (column_.type == DataType::bit)
    return convert(mysql_binlog::Bits{whole_number<std::uint64_t>(digits).value_or(0)});
  if (column_.type != DataType::year) return from_text(digits);
  // The server reads '0' and '00' as 2000, but 0 and '0000' as the zero year.
  const int year = whole_number<std::uint16_t>(digits).value_or(0);
  if (year > 99 || (year == 0 && (given.kind != Kind::string || given.text.size() == 4))) return Value::int32(year);
  return Value::int32(year + (year < 70 ? 2000 : 1900));
}

Result<void> ColumnType::check(const mysql_binlog::ColumnFormat& logged) const {
  const auto differs = [&](const std::string& fact) {
    return failure("it is defined as " + column_.type_name + ", but in the binlog " + fact);
  };
  if (!logged.name.empty() && !is_same_name(logged.name, column_.name)) return differs("its name is " + logged.name);
  if (!has_type(column_.type, logged.type))
    return differs("it has the type code " + std::to_string(static_cast<int>(logged.type)));
  const bool is_text = has_charset(column_.type);
  if (is_text && charset_.name().empty()) return {};
  if (!has_size(column_, is_text ? charset_.max_character_bytes() : 1, logged)) return differs("its size differs");
  if (column_.type <= DataType::bigint && logged.is_unsigned && *logged.is_unsigned != column_.is_unsigned)
    return differs(column_.is_unsigned ? "it is signed" : "it is unsigned");
  const std::string_view charset = Charset::of_collation(logged.collation);
  const bool is_bytes = column_.type >= DataType::binary && column_.type <= DataType::blob;
  if (!charset.empty() && (is_text || is_bytes) && charset != (is_text ? charset_.name() : "binary"))
    return differs("it has the character set " + std::string(charset));
  return {};
}

}  // namespace highwater::connect::mysql_types
