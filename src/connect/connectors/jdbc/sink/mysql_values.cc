#include "connect/connectors/jdbc/sink/mysql_values.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <iterator>
#include <limits>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/scanning.h"
#include "connect/connectors/jdbc/sink/inferred_schemas.h"
#include "connect/connectors/jdbc/sink/logical_types.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "serde/cdc/types.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::jdbc_sink::my {
namespace {

using datetime::floor_div;
using datetime::floor_mod;
using serde::Decimal;
using Kind = Target::Kind;

constexpr int max_precision = 65;
constexpr int max_scale = 30;
constexpr std::int64_t nano = 1000 * micro;
constexpr std::int64_t seconds_per_day = 86'400;
constexpr std::int64_t first_second = -62'167'219'200;  // of the year 0
constexpr std::int64_t last_second = 253'402'300'799;   // of the year 9999

// A date, a time or both.
struct Moment {
  enum class Meaning : std::uint8_t { date, duration, wall_clock, instant };

  Meaning meaning = Meaning::instant;
  std::int64_t seconds = 0;
  std::int64_t nanos = 0;  // a duration's have the sign of its seconds
};
using Meaning = Moment::Meaning;

Moment moment_of(Meaning meaning, std::int64_t count, std::int64_t per_second) {
  if (meaning == Meaning::date)
    return {meaning, std::clamp<std::int64_t>(count, INT32_MIN, INT32_MAX) * seconds_per_day};
  if (meaning == Meaning::duration) return {meaning, count / per_second, count % per_second * (nano / per_second)};
  return {meaning, floor_div(count, per_second), floor_mod(count, per_second) * (nano / per_second)};
}

// YYYY-MM-DD hh:mm:ss, also with a T, a fraction and an offset. Without an offset it is a time in `zone`.
std::optional<Moment> parse_moment(std::string_view text, const datetime::TimeZone& zone) {
  constexpr std::size_t length = 19;
  if (text.size() < length || (text[10] != ' ' && text[10] != 'T')) return std::nullopt;
  std::string whole(text.substr(0, length));
  whole[10] = 'T';
  const auto local_ms = datetime::parse_iso_timestamp(whole);
  if (!local_ms || !datetime::format_iso_timestamp(*local_ms).starts_with(whole)) return std::nullopt;
  text.remove_prefix(length);
  Moment moment;
  moment.nanos = std::max(0, take_fraction(text, 9));
  const auto offset = text.empty() ? std::nullopt : datetime::take_utc_offset(text);
  if (!text.empty()) return std::nullopt;
  moment.seconds = offset ? (*local_ms / 1000) - *offset : zone.to_utc(*local_ms) / 1000;
  return moment;
}

bool has_offset(std::string_view timestamp) { return timestamp.find_first_of("Z+-", 19) != std::string_view::npos; }

int fraction_digits(std::int64_t nanos) {
  int digits = 9;
  for (; digits > 0 && nanos % 10 == 0; nanos /= 10) --digits;
  return digits;
}

bool is_temporal(Kind kind) { return kind >= Kind::date; }

// One value for one column.
class Literal {
 public:
  Literal(std::string& sql, const Schema& schema, const Target& target, const Options& options)
      : sql_(sql), schema_(schema), target_(target), options_(options) {}

  Result<void> append(const Value& value) {
    const LogicalType* type = keeps_encoding(schema_, target_, options_) ? nullptr : logical_type(schema_, options_);
    return type == nullptr ? append_plain(value) : append_logical(value, *type);
  }

 private:
  std::unexpected<Failure> misfit(std::string_view what) const {
    return failure(fmt::format("{} does not fit a column of type {}", what, target_.type.substr(0, 100)));
  }

  // Called for a value that the column cannot hold exactly.
  Result<void> round() const {
    if (options_.may_round && !target_.is_key) return {};
    return failure(
        fmt::format("a column of type {} would round it; change the column to a more precise type", target_.type));
  }

  Result<void> append_logical(const Value& value, const LogicalType& type) {
    const bool is_count = target_.kind == Kind::exact;
    switch (type.form) {
      case Form::date:
        return is_count ? append_plain(value) : append_moment(moment_of(Meaning::date, value.as_int(), 1));
      case Form::duration:
        return target_.kind != Kind::time ? append_plain(value)
                                          : append_moment(moment_of(Meaning::duration, value.as_int(), micro));
      case Form::time:
      case Form::timestamp:
        if (is_count) break;
        if (type.is_instant && !options_.is_debezium)
          return append_moment(moment_of(Meaning::instant, value.as_int(), type.per_second));
        return append_moment(moment_of(type.form == Form::time ? Meaning::duration : Meaning::wall_clock,
                                       value.as_int(), type.per_second));
      case Form::variable_decimal: {
        HW_ASSIGN(const Decimal number, variable_decimal(value));
        return append_number(number);
      }
      case Form::bits:
        return target_.kind == Kind::binary ? append_plain(value) : append_bits(value.as_string());
      case Form::point:
      case Form::geometry:
        return target_.kind == Kind::geometry ? append_geometry(value) : append_plain(value);
      case Form::zoned_timestamp:
        // Debezium's value for MySQL's zero timestamp, which is stored as this instant.
        if (target_.kind != Kind::timestamp || schema_.is_optional() || !is_epoch(value.as_string())) break;
        sql_ += "'0000-00-00 00:00:00'";
        return {};
      case Form::local_text:
        if (is_temporal(target_.kind)) return append_time_text(local_text(value));
        break;
      case Form::vector:
      case Form::sparse_vector:
      case Form::year:
      case Form::plain:
        break;
    }
    return append_plain(value);
  }

  static bool is_epoch(std::string_view text) {
    const auto moment = parse_moment(text, {});
    return moment && moment->seconds == 0 && moment->nanos == 0;
  }

  Result<void> append_plain(const Value& value) {
    const Type type = value.type();
    if (target_.kind == Kind::vector) return append_vector(value);
    if (type == Type::string) return append_string(value.as_string());
    if (type == Type::bytes) return append_bytes(value.as_string());
    if (serde::is_temporal(type)) {
      // For Debezium a timestamp has no zone (ConnectTimestampType).
      const Meaning meaning = type == Type::date     ? Meaning::date
                              : type == Type::time   ? Meaning::duration
                              : options_.is_debezium ? Meaning::wall_clock
                                                     : Meaning::instant;
      return append_moment(moment_of(meaning, value.as_int(), 1000));
    }
    if (serde::is_float(type)) return append_float(value);
    if (type == Type::decimal) return append_number(value.as_decimal());
    if (serde::is_container(type) || (type == Type::boolean && target_.kind == Kind::json)) {
      std::string json;
      serde::append_json(json, value, schema_);
      return append_string(json);
    }
    if (target_.kind != Kind::exact) return append_number(Decimal(value.as_int()));
    fmt::format_to(std::back_inserter(sql_), "{}", value.as_int());
    return {};
  }

  // -- Text and bytes --

  Result<void> append_string(std::string_view text) {
    if (target_.kind == Kind::binary) return append_bytes(text);
    if (target_.kind == Kind::geometry) return misfit("text");
    if (is_temporal(target_.kind)) return append_time_text(text);
    if (target_.kind >= Kind::exact) {
      if (target_.keeps_text && cdc::is_padded_number(text)) HW_TRY(round());
      // MySQL would compare any other text as 0.
      const auto number = Decimal::parse(trim(text));
      return number ? append_number(*number) : misfit("non-numeric text");
    }
    if (!is_utf8(text)) return misfit("text that is not UTF-8");
    // A number that is no member would be taken as the position of one.
    if (target_.kind == Kind::enumeration && Decimal::parse(trim(text)) &&
        !target_.type.contains(mysql::quote_text(text)))
      return misfit("a number that is not an ENUM member");
    mysql::append_text(sql_, text);
    return {};
  }

  Result<void> append_bytes(std::string_view bytes) {
    if (target_.kind < Kind::binary || holds_text(schema_)) {
      if (target_.kind != Kind::binary) return append_string(bytes);
    } else if (target_.kind > Kind::geometry && target_.kind != Kind::bit) {
      return misfit("a string of bytes");
    }
    if (target_.kind == Kind::bit) return append_bits(std::string(bytes.rbegin(), bytes.rend()));
    mysql::append_bytes(sql_, bytes);
    return {};
  }

  // `bytes` are little-endian.
  Result<void> append_bits(std::string_view bytes) {
    bytes = bytes.substr(0, bytes.find_last_not_of('\0') + 1);
    if (bytes.size() > 8 || (target_.kind != Kind::bit && target_.kind != Kind::exact))
      return misfit("this string of bits");
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < bytes.size(); ++i)
      number |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
    sql_ += std::to_string(number);
    return {};
  }

  // In the stored form, because ST_GeomFromWKB() swaps the axes in some reference systems.
  Result<void> append_geometry(const Value& value) {
    const auto wkb = schema_.field_index("wkb");
    const auto srid = schema_.field_index("srid");
    if (!wkb || value[*wkb].type() != Type::bytes) return misfit("a geometry without wkb");
    const std::int64_t system = srid && serde::is_integer(value[*srid].type()) ? value[*srid].as_int() : 0;
    std::string stored;
    append_little_endian(stored, static_cast<std::uint64_t>(system), 4);
    mysql::append_bytes(sql_, stored.append(value[*wkb].as_string()));
    return {};
  }

  // In the stored form: floats in little-endian order.
  Result<void> append_vector(const Value& value) {
    std::string stored(value.type() == Type::bytes ? value.as_string() : "");
    if (value.type() != Type::bytes && value.type() != Type::array) return misfit("a non-array value");
    for (const Value& item : value.items()) {
      if (!serde::is_number(item.type()) || !(std::abs(item.as_double()) <= std::numeric_limits<float>::max()))
        return misfit("a non-finite element");
      const auto number = static_cast<float>(item.as_double());
      std::string shortest;
      serde::append_float(shortest, number);
      if (number != item.as_double() && serde::parse_double(shortest) != item.as_double()) HW_TRY(round());
      append_little_endian(stored, std::bit_cast<std::uint32_t>(number), 4);
    }
    mysql::append_bytes(sql_, stored);
    return {};
  }

  // -- Numbers --

  // A FLOAT(M,D) or DOUBLE(M,D) rounds in binary, so its own values, which a source sends, have more than D digits.
  bool is_stored_unchanged(double number) const {
    if (!target_.scale || (target_.kind != Kind::float32 && target_.kind != Kind::float64) ||
        !(std::abs(number) <= std::numeric_limits<float>::max()))
      return false;
    const double factor = std::pow(10.0, *target_.scale), whole = std::floor(number);
    const double rounded = whole + (std::rint((number - whole) * factor) / factor);
    return (target_.kind == Kind::float32 ? double{static_cast<float>(rounded)} : rounded) == number;
  }

  Result<void> append_float(const Value& value) {
    const double number = value.as_double();
    const bool is_single = value.type() == Type::float32;
    if (!target_.scale && std::isfinite(number) && target_.kind == (is_single ? Kind::float32 : Kind::float64))
      return append_double(number);
    if (is_stored_unchanged(number)) return append_double(number);
    std::string text;
    is_single ? serde::append_float(text, static_cast<float>(number)) : serde::append_double(text, number);
    if (target_.kind == Kind::text || target_.kind == Kind::binary) return append_string(text);
    const auto decimal = Decimal::parse(text);
    return decimal ? append_number(*decimal) : misfit("NaN or an infinity");
  }

  // With an exponent, because MySQL reads a literal without one as a decimal.
  Result<void> append_double(double number) {
    const std::size_t start = sql_.size();
    serde::append_double(sql_, number);
    if (sql_.find('E', start) == std::string::npos) sql_ += "E0";
    return {};
  }

  Result<void> append_approximate(const Decimal& number) {
    double nearest = number.to_double();
    const bool is_single = target_.kind == Kind::float32;
    // The shortest text of the largest float is above it.
    if (!(std::abs(nearest) <= (is_single ? 3.4028235e38 : std::numeric_limits<double>::max())))
      return misfit("this number");
    std::string shortest;
    if (is_single) {
      nearest = static_cast<float>(nearest);
      serde::append_float(shortest, static_cast<float>(nearest));
    }
    if (Decimal::from_double(nearest) != number && Decimal::parse(shortest) != number) HW_TRY(round());
    return append_double(nearest);
  }

  Result<void> append_number(const Decimal& given) {
    if (target_.kind < Kind::exact) return append_string(given.to_string());
    const Decimal number = given.scale() > target_.scale.value_or(0) ? given.without_trailing_zeros() : given;
    if (is_temporal(target_.kind)) return misfit("a number");
    const bool is_rounded = target_.scale && number.scale() > *target_.scale;
    if (is_rounded) HW_TRY(round());
    if (target_.kind == Kind::float32 || target_.kind == Kind::float64) return append_approximate(number);
    if (number.precision() - number.scale() > max_precision) return misfit("this number");
    // MySQL adds a century to a year of two digits, and takes a negative number as 64 bits.
    if ((target_.kind == Kind::year && number.sign() != 0 && number < Decimal(100)) ||
        (target_.kind == Kind::bit && number.sign() < 0))
      return misfit("this number");
    sql_ += (is_rounded ? number.with_scale(*target_.scale, serde::Rounding::half_up).value_or(number) : number)
                .to_string();
    return {};
  }

  // -- Times --

  Result<void> append_time_text(std::string_view text) {
    // A DATETIME takes text without an offset as it is, also in an hour that the zone skips.
    const bool is_instant = target_.kind == Kind::timestamp || has_offset(text);
    if (auto moment = parse_moment(text, is_instant ? options_.zone : datetime::TimeZone())) {
      if (!is_instant) moment->meaning = Meaning::wall_clock;
      return append_moment(*moment);
    }
    if (!is_utf8(text)) return misfit("text that is not UTF-8");
    const std::size_t point = text.rfind('.');
    const std::size_t last = text.find_last_not_of('0');
    if (point != std::string_view::npos && text.contains(':') && std::cmp_greater(last - point, *target_.scale))
      HW_TRY(round());
    mysql::append_text(sql_, text);
    return {};
  }

  Result<void> append_moment(Moment moment) {
    const bool is_text = target_.kind == Kind::text;
    const bool is_duration = moment.meaning == Meaning::duration;
    if (target_.kind == Kind::year && moment.meaning == Meaning::date)
      return append_year(moment.seconds / seconds_per_day);
    if (!is_text && (!is_temporal(target_.kind) || is_duration != (target_.kind == Kind::time)))
      return misfit(is_duration ? "a time" : "a date or timestamp");
    const auto is_in_range = [&] { return moment.seconds >= first_second && moment.seconds <= last_second; };
    if (is_in_range() && moment.meaning == Meaning::instant && target_.kind != Kind::timestamp)
      moment.seconds += options_.zone.offset_at(moment.seconds * 1000);
    if (!is_in_range()) return misfit("a time outside the years 0 to 9999");
    const int digits = fraction_digits(moment.nanos);
    const std::int64_t time = is_duration ? std::abs(moment.seconds) : floor_mod(moment.seconds, seconds_per_day);
    if (!is_text && (digits > *target_.scale || (target_.kind == Kind::date && time != 0))) HW_TRY(round());
    const auto out = std::back_inserter(sql_);
    sql_ += is_duration && (moment.seconds < 0 || moment.nanos < 0) ? "'-" : "'";
    if (!is_duration) sql_ += datetime::format_iso_date(floor_div(moment.seconds, seconds_per_day));
    if (moment.meaning != Meaning::date && target_.kind != Kind::date) {
      fmt::format_to(out, "{}{:02}:{:02}:{:02}", is_duration ? "" : " ", time / 3600, time / 60 % 60, time % 60);
      if (digits > 0) fmt::format_to(out, ".{:09}", std::abs(moment.nanos));
      // MariaDB has a note for each literal with more than six digits.
      if (digits > 0) sql_.resize(sql_.size() - static_cast<std::size_t>(9 - (is_text ? digits : std::min(digits, 6))));
    }
    sql_ += '\'';
    return {};
  }

  // The JDBC source reads a YEAR as its first day.
  Result<void> append_year(std::int64_t days) {
    const datetime::CivilDate date = datetime::civil_from_days(days);
    if (date.month != 1 || date.day != 1) HW_TRY(round());
    return append_number(Decimal(date.year));
  }

  std::string& sql_;
  const Schema& schema_;
  const Target& target_;
  const Options& options_;
};

Kind kind_named(std::string_view name) {
  constexpr std::pair<Kind, std::string_view> kinds[] = {
      {Kind::exact, "tinyint,smallint,mediumint,int,bigint,decimal,boolean"},
      {Kind::binary, "binary,varbinary,tinyblob,blob,mediumblob,longblob"},
      {Kind::geometry,
       "geometry,point,linestring,polygon,multipoint,multilinestring,multipolygon,geomcollection,geometrycollection"},
      {Kind::enumeration, "enum,set"},
      {Kind::json, "json"},
      {Kind::vector, "vector"},
      {Kind::float32, "float"},
      {Kind::float64, "double"},
      {Kind::bit, "bit"},
      {Kind::year, "year"},
      {Kind::date, "date"},
      {Kind::time, "time"},
      {Kind::datetime, "datetime"},
      {Kind::timestamp, "timestamp"}};
  for (const auto& [kind, names] : kinds)
    if (jdbc::is_in(names, name)) return kind;
  return Kind::text;
}

std::string decimal_type(const Schema& schema, const Options& options) {
  const int scale = std::clamp(schema.scale(), 0, max_scale);
  const bool is_known = options.is_debezium && schema.precision() > 0 && scale == schema.scale();
  return fmt::format("decimal({},{})", is_known ? std::clamp(schema.precision(), scale, max_precision) : max_precision,
                     scale);
}

}  // namespace

Target Target::of(std::string_view type) {
  const std::string_view name = type.substr(0, type.find_first_of("( "));
  Target target{.kind = kind_named(name), .type = std::string(type)};
  const std::string_view arguments = type.substr(name.size(), type.find(')') - name.size());
  const auto number_after = [&](char mark) {
    const std::size_t at = arguments.find(mark);
    return at == std::string_view::npos ? std::nullopt : whole_number<int>(arguments.substr(at + 1));
  };
  if (target.kind >= Kind::exact) target.scale = number_after(is_temporal(target.kind) ? '(' : ',');
  if (target.kind == Kind::exact || target.kind >= Kind::bit) target.scale = target.scale.value_or(0);
  return target;
}

std::string column_type(const Schema& schema, const Options& options) {
  const bool is_debezium = options.is_debezium;
  if (const LogicalType* type = logical_type(schema, options)) {
    // As Connect's timestamps. MySQL's TIMESTAMP covers only 1970 to 2038.
    if (type->form == Form::zoned_timestamp && !is_debezium) return "datetime(6)";
    const std::size_t bits = type->form == Form::bits ? fixed_length(schema).value_or(0) : 0;
    return bits >= 1 && bits <= 64 ? fmt::format("bit({})", bits) : type->mysql_type;
  }
  switch (schema.type()) {
    case Type::boolean:
      return is_debezium ? "boolean" : "tinyint";
    case Type::int8:
      return "tinyint";
    case Type::int16:
      return "smallint";
    case Type::int32:
      return "int";
    case Type::int64:
      return "bigint";
    case Type::date:
      return "date";
    case Type::time:
      return is_debezium ? "time(6)" : "time(3)";
    case Type::timestamp:
      return is_debezium ? "datetime(6)" : "datetime(3)";
    case Type::float32:
      return "float";
    case Type::float64:
      return "double";
    case Type::decimal:
      return decimal_type(schema, options);
    case Type::string:
      return is_debezium ? "longtext" : "text";
    case Type::bytes:
      return is_debezium ? "longblob" : "varbinary(1024)";
    case Type::null:
    case Type::array:
    case Type::map:
    case Type::structure:
      break;
  }
  return "json";
}

// The sink's own text column was made for a string, so the source's column has changed its type.
bool keeps_encoding(const Schema& schema, const Target& target, const Options& options) {
  const bool is_text = target.kind == Kind::json || (target.kind <= Kind::binary && !target.is_own_value);
  const ColumnContent content = is_text                                                  ? ColumnContent::text
                                : target.kind >= Kind::exact && target.kind <= Kind::bit ? ColumnContent::numbers
                                                                                         : ColumnContent::other;
  return jdbc_sink::keeps_encoding(schema, content, options);
}

Result<void> append_literal(std::string& sql, const Value& value, const Schema& schema, const Target& target,
                            const Options& options) {
  if (is_temporal(target.kind) && !value.is_null() && schema.name() == json_integer_name) {
    const Type type = target.kind == Kind::date ? Type::date : target.kind == Kind::time ? Type::time : Type::timestamp;
    HW_ASSIGN(const Value time, json_time(value, type));
    return append_literal(sql, time, type, target, options);
  }
  if (!value.is_null()) return Literal(sql, schema, target, options).append(value);
  // MySQL may take the current time instead.
  if (target.kind == Kind::timestamp && !target.is_nullable) return failure("its column is NOT NULL");
  sql += "NULL";
  return {};
}

}  // namespace highwater::connect::jdbc_sink::my
