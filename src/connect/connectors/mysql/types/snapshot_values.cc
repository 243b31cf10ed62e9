// Values and SQL literals from the results of the text protocol.
#include <algorithm>
#include <charconv>
#include <cmath>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/scanning.h"
#include "connect/connectors/mysql/types/column_type.h"
#include "connect/connectors/mysql/types/timestamp_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::mysql_types {
namespace {

using mysql_schema::DataType;

std::unexpected<Failure> unreadable() { return failure("the text is not valid for the column's type"); }

// 838:59:59.999999 in microseconds. A default value may lack the seconds.
std::optional<std::int64_t> parse_clock(std::string_view text) {
  const std::int64_t hours = take_digits(text, 3);
  const std::int64_t minutes = skip_prefix(text, ':') ? take_digits(text, 2) : -1;
  const std::int64_t seconds = skip_prefix(text, ':') ? take_digits(text, 2) : 0;
  const std::int64_t fraction = take_fraction(text, 6);
  if (!text.empty() || std::min({hours, minutes, seconds, fraction}) < 0) return std::nullopt;
  return (((((hours * 60) + minutes) * 60) + seconds) * 1'000'000) + fraction;
}

// With or without a time.
std::optional<mysql_binlog::DateTime> parse_date(std::string_view text) {
  const int year = take_digits(text, 4);
  const int month = skip_prefix(text, '-') ? take_digits(text, 2) : -1;
  const int day = skip_prefix(text, '-') ? take_digits(text, 2) : -1;
  const auto clock = text.empty() ? 0 : skip_prefix(text, ' ') ? parse_clock(text) : std::nullopt;
  if (!clock || std::min({year, month, day}) < 0) return std::nullopt;
  return mysql_binlog::DateTime{
      {static_cast<std::uint16_t>(year), static_cast<std::uint8_t>(month), static_cast<std::uint8_t>(day)}, *clock};
}

std::optional<std::uint64_t> parse_bits(std::string_view bytes) {
  return bytes.size() <= sizeof(std::uint64_t) ? std::optional(read_big_endian(bytes)) : std::nullopt;
}

std::string hex_literal(std::string_view bytes) {
  return "X'" + std::string(capture::binary_value(capture::BinaryMode::hex, bytes).as_string()) + "'";
}

bool consists_of(std::string_view text, std::string_view letters) {
  return !text.empty() && text.find_first_not_of(letters) == std::string_view::npos;
}

}  // namespace

std::string ColumnType::select_expression(std::string_view quoted_name) const {
  const std::string name(quoted_name);
  // The server prints only 6 digits of a FLOAT, and only the declared ones of a DOUBLE(M,D).
  if (column_.type == DataType::float32 || (column_.type == DataType::float64 && column_.scale)) return name + " * 1e0";
  return column_.type == DataType::year && column_.length == 2 ? "YEAR(" + name + ")" : name;
}

Result<Value> ColumnType::from_text(std::optional<std::string_view> text) const {
  if (!text) return convert(mysql_binlog::Null{});
  switch (column_.type) {
    case DataType::tinyint:
    case DataType::smallint:
    case DataType::mediumint:
    case DataType::integer:
    case DataType::bigint:
      if (column_.is_unsigned) {
        if (const auto number = whole_number<std::uint64_t>(*text)) return convert(mysql_binlog::Integer{0, *number});
      } else if (const auto number = whole_number<std::int64_t>(*text)) {
        return convert(mysql_binlog::Integer{*number, static_cast<std::uint64_t>(*number)});
      }
      break;
    case DataType::decimal:
      return decimal_from_text(*text);
    case DataType::float32:
    case DataType::float64:
      if (const auto number = whole_number<double>(*text)) return convert(*number);
      break;
    case DataType::bit:
      if (const auto bits = parse_bits(*text)) return convert(mysql_binlog::Bits{*bits});
      break;
    case DataType::year:
      // YEAR() gives 1900 for the zero year.
      if (const auto year = whole_number<std::uint16_t>(*text)) return Value::int32(*year == 1900 ? 0 : *year);
      break;
    case DataType::date:
    case DataType::time:
    case DataType::datetime:
      return temporal_from_text(*text);
    case DataType::timestamp: {
      HW_ASSIGN(const Value value, temporal_from_text(*text));
      return options_.is_key || value.is_null() ? value : without_trailing_zeros(value);
    }
    case DataType::geometry:
      return convert(mysql_binlog::Geometry{*text});
    case DataType::json:
    case DataType::uuid:
    case DataType::inet4:
    case DataType::inet6:
      return charset_.to_value(*text);
    case DataType::character:
    case DataType::varchar:
    case DataType::text:
    case DataType::enumeration:
    case DataType::set:
    case DataType::binary:
    case DataType::varbinary:
    case DataType::blob:
    case DataType::vector:
      return convert(mysql_binlog::String{*text});
  }
  return unreadable();
}

Result<Value> ColumnType::decimal_from_text(std::string_view text) const {
  if (schema_.type() == Type::float64) {
    if (const auto number = whole_number<double>(text)) return Value::float64(*number + 0.0);  // never -0.0
    return unreadable();
  }
  auto number = serde::Decimal::parse(text);
  if (const int scale = column_.scale.value_or(0); number && number->scale() != scale)
    number = number->with_scale(scale);
  if (!number) return unreadable();
  return schema_.type() == Type::string ? Value::string(number->to_string()) : Value::decimal(*number);
}

Result<Value> ColumnType::temporal_from_text(std::string_view text) const {
  if (column_.type == DataType::time) {
    const bool is_negative = skip_prefix(text, '-');
    const auto clock = parse_clock(text);
    if (!clock) return unreadable();
    return convert(mysql_binlog::Time{is_negative ? -*clock : *clock});
  }
  const auto time = parse_date(text);
  if (!time) return unreadable();
  if (column_.type == DataType::date) return convert(time->date);
  if (column_.type == DataType::datetime) return convert(*time);
  const std::int64_t days = datetime::days_from_civil({time->date.year, time->date.month, time->date.day});
  return convert(mysql_binlog::Timestamp{(days * us_per_day) + time->microseconds});
}

// The server sorts ENUM and SET by these numbers, but compares them with a text as texts.
Result<std::uint64_t> ColumnType::label_number(std::string_view text) const {
  HW_ASSIGN(const std::string value, charset_.to_utf8(text));
  const auto position = [&](std::string_view label) {
    return static_cast<std::size_t>(std::ranges::find(column_.labels, label) - column_.labels.begin());
  };
  const std::size_t count = column_.labels.size();
  if (column_.type == DataType::enumeration) {
    if (position(value) < count) return position(value) + 1;
    if (!value.empty()) return unreadable();
  }
  std::uint64_t mask = 0;
  for (std::string_view rest = value; !rest.empty(); skip_prefix(rest, ',')) {
    const std::string_view label = rest.substr(0, rest.find(','));
    if (position(label) >= std::min<std::size_t>(count, 64)) return unreadable();
    mask |= std::uint64_t{1} << position(label);
    rest.remove_prefix(label.size());
  }
  return mask;
}

Result<std::string> ColumnType::sql_literal(std::string_view text) const {
  const DataType type = column_.type;
  if (type == DataType::json || type == DataType::geometry || type == DataType::vector ||
      (type == DataType::year && column_.length == 2))
    return failure("rows cannot be read in the order of a column of the type " + column_.type_name);
  if (type == DataType::enumeration || type == DataType::set) {
    HW_ASSIGN(const std::uint64_t number, label_number(text));
    return std::to_string(number);
  }
  // A literal takes the collation of the column that it is compared with.
  if (has_charset(type)) return "_" + column_.charset + " " + hex_literal(text);
  if (type == DataType::binary || type == DataType::varbinary || type == DataType::blob) return hex_literal(text);
  if (type == DataType::bit) {
    if (const auto bits = parse_bits(text)) return std::to_string(*bits);
  } else if (type == DataType::float32 || type == DataType::float64) {
    if (const auto number = whole_number<double>(text); number && std::isfinite(*number))
      return std::string(text) + (text.find_first_of("eE") == std::string_view::npos ? "e0" : "");
  } else if (type <= DataType::decimal || type == DataType::year) {
    if (consists_of(text, "-.0123456789") && serde::Decimal::parse(text)) return std::string(text);
  } else if (consists_of(text, " -.:0123456789abcdef")) {
    return "'" + std::string(text) + "'";
  }
  return unreadable();
}

// As the text protocol has it, except for the character set.
Result<std::string> ColumnType::signal_as_result(std::string_view text) const {
  const DataType type = column_.type;
  if (type != DataType::binary && type != DataType::varbinary && type != DataType::blob && type != DataType::bit)
    return std::string(text);
  auto bytes = skip_prefix(text, "\\x") ? bytes_of_hex(text) : std::nullopt;
  if (!bytes) return unreadable();
  return std::move(*bytes);
}

Result<Value> ColumnType::from_signal(std::string_view text) const {
  if (has_charset(column_.type)) return Value::string(text);
  HW_ASSIGN(const std::string result, signal_as_result(text));
  return from_text(result);
}

Result<std::string> ColumnType::literal_from_signal(std::string_view text) const {
  if (has_charset(column_.type)) return "_utf8mb4 " + hex_literal(text);
  HW_ASSIGN(const std::string result, signal_as_result(text));
  return sql_literal(result);
}

Result<Value> ColumnType::zero() const {
  const DataType type = column_.type;
  if (type < DataType::bit || type == DataType::year) return from_text("0");
  if (type == DataType::time) return from_text("00:00:00");
  if (type >= DataType::date && type <= DataType::timestamp) return from_text("1970-01-01 00:00:00");
  if (type == DataType::uuid) return convert(mysql_binlog::String{});
  return from_text(type == DataType::json ? "{}" : "");
}

}  // namespace highwater::connect::mysql_types
