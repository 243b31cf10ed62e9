#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <ranges>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"
#include "sql/pgwire/message.h"
#include "sql/pgwire/values.h"
#include "sql/types/address.h"
#include "sql/types/array_text.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/padding.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql::pg {
namespace {

using datetime::ms_per_day;

// PostgreSQL's timestamps reach from 4714 BC to 294276.
constexpr std::int64_t first_day = -2'440'588;
constexpr std::int64_t last_day = 106'762'939;

PgResult<void> encode_temporal(std::string& out, const Value& value, const Type& type, Format format,
                               const TimeZone& zone) {
  const TypeKind kind = type.kind();
  const auto [number, microseconds] = time_of(value);
  const std::int64_t days = datetime::floor_div(number, ms_per_day);
  if (days < first_day || days > last_day)
    return pg_error(sqlstate::datetime_overflow, "A date or timestamp is beyond PostgreSQL's range. Cast it to text.");
  const std::int64_t ms = datetime::floor_mod(number, ms_per_day);
  if (format == Format::binary) {
    if (kind == TypeKind::date) append_integer(out, days - epoch_days, 4);
    if (kind == TypeKind::time) append_integer(out, ((number == ms_per_day ? number : ms) * 1000) + microseconds, 8);
    if (kind == TypeKind::timestamp) append_integer(out, ((number - epoch_days * ms_per_day) * 1000) + microseconds, 8);
  } else {
    append_typed_output(out, value, type, zone);
  }
  return {};
}

PgResult<void> encode_precise_time(std::string& out, const Value& value, const Type& type, Format format,
                                   const TimeZone& zone) {
  const std::optional<PreciseTime> time = read_precise_time(value.as_string());
  if (!time) return pg_error(sqlstate::data_exception, "A stored timestamp is malformed.");
  if (format == Format::text) {
    append_typed_output(out, value, precise_type_of(type), zone);
  } else {
    append_integer(out, ((time->milliseconds - (epoch_days * ms_per_day)) * 1000) + time->microseconds, 8);
  }
  return {};
}

PgResult<void> encode_interval(std::string& out, const Value& value, Format format) {
  const std::optional<Interval> interval = interval_of(value);
  if (!interval) return pg_error(sqlstate::datetime_overflow, "An interval is beyond PostgreSQL's range.");
  if (format == Format::text) {
    append_interval(out, *interval);
    return {};
  }
  append_integer(out, interval->microseconds, 8);
  append_integer(out, interval->days, 4);
  append_integer(out, interval->months, 4);
  return {};
}

// Digits to the base 10,000, after their count, the weight of the first, the sign and the scale.
void encode_binary_numeric(std::string& out, const serde::Decimal& number) {
  std::string digits = number.abs().to_string();
  const std::size_t whole = std::min(digits.find('.'), digits.size());
  digits.erase(whole, 1);
  const std::size_t scale = digits.size() - whole;
  digits.insert(0, (4 - whole % 4) % 4, '0').append((4 - scale % 4) % 4, '0');
  auto weight = static_cast<std::int64_t>((whole + 3) / 4) - 1;
  std::string_view groups = digits;
  for (; groups.starts_with("0000"); --weight) groups.remove_prefix(4);
  while (groups.ends_with("0000")) groups.remove_suffix(4);
  append_integer(out, std::ssize(groups) / 4, 2);
  append_integer(out, groups.empty() ? 0 : weight, 2);
  append_integer(out, number.sign() < 0 ? 0x4000 : 0, 2);
  append_integer(out, static_cast<std::int64_t>(scale), 2);
  for (; !groups.empty(); groups.remove_prefix(4))
    append_integer(out, whole_number<int>(groups.substr(0, 4)).value_or(0), 2);
}

void encode_binary_scalar(std::string& out, const Value& value, const PgType& type) {
  if (type.kind == TypeKind::decimal) return encode_binary_numeric(out, value.as_decimal());
  if (type.oid == oids::float4)
    return append_integer(out, std::bit_cast<std::int32_t>(static_cast<float>(value.as_double())), 4);
  if (type.kind == TypeKind::float64) return append_integer(out, std::bit_cast<std::int64_t>(value.as_double()), 8);
  if (type.kind != TypeKind::bytes) return append_integer(out, value.as_int(), static_cast<std::size_t>(type.size));
  out += value.as_string();
}

// The database may have changed a column's type since its table was declared.
std::unexpected<PgError> outdated_type(Oid type) {
  return pg_error(sqlstate::data_exception,
                  fmt::format("A value does not fit the type {}. Declare its table again with CREATE OR REPLACE.",
                              type_text(type)));
}

PgResult<void> encode_binary_uuid(std::string& out, std::string_view text) {
  std::optional<std::string> digits = parse_uuid(text);
  if (!digits) return outdated_type(oids::uuid);
  std::erase(*digits, '-');
  const auto value_of = [](char digit) { return digit <= '9' ? digit - '0' : digit - 'a' + 10; };
  for (std::size_t i = 0; i < digits->size(); i += 2)
    out += static_cast<char>((value_of((*digits)[i]) * 16) + value_of((*digits)[i + 1]));
  return {};
}

// The family, the prefix, whether it is a cidr, and the bytes after their count.
PgResult<void> encode_binary_address(std::string& out, std::string_view text, Oid type) {
  const std::optional<NetworkAddress> address = NetworkAddress::parse(text);
  if (!address) return outdated_type(type);
  out += address->bytes.size() == 4 ? '\2' : '\3';
  out += static_cast<char>(address->prefix_bits);
  out += type == oids::cidr ? '\1' : '\0';
  (out += static_cast<char>(address->bytes.size())) += address->bytes;
  return {};
}

// The text is as in 'it''s':1A,2 'fat'. A position has its weight in the two high bits.
PgResult<void> encode_binary_tsvector(std::string& out, std::string_view text) {
  std::string words;
  std::int64_t count = 0;
  for (; text.starts_with('\''); ++count) {
    std::size_t at = 1;
    for (; at < text.size() && (text[at] != '\'' || text.substr(at).starts_with("''")); ++at) {
      if (text[at] == '\'' || (text[at] == '\\' && at + 1 < text.size())) ++at;
      words += text[at];
    }
    const std::size_t end = std::min(text.find(' ', at), text.size());
    const std::string_view positions = text.substr(0, end).substr(std::min(at + 2, end));
    append_integer(words += '\0', positions.empty() ? 0 : std::ranges::count(positions, ',') + 1, 2);
    for (const auto part : std::views::split(positions, ',')) {
      std::string_view position(part);
      const bool has_weight = !position.empty() && position.back() >= 'A' && position.back() <= 'D';
      const int weight = has_weight ? 'D' - position.back() : 0;
      position.remove_suffix(has_weight ? 1 : 0);
      append_integer(words, (weight * 0x4000) + whole_number<std::uint16_t>(position).value_or(0), 2);
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  if (!text.empty()) return outdated_type(oids::tsvector);
  append_integer(out, count, 4);
  out += words;
  return {};
}

PgResult<void> encode_sized(std::string& out, const Value& value, Oid type, Format format, const TimeZone& zone) {
  const std::size_t start = out.size();
  append_integer(out, -1, 4);
  if (value.is_null()) return {};
  HW_TRY(encode_value(out, value, type, format, zone));
  set_length(out, start, out.size() - start - 4);
  return {};
}

PgResult<void> encode_binary_array(std::string& out, std::span<const Value> items, Oid element, int lower_bound = 1) {
  append_integer(out, items.empty() ? 0 : 1, 4);
  append_integer(out, std::ranges::any_of(items, &Value::is_null) ? 1 : 0, 4);
  append_integer(out, element, 4);
  if (items.empty()) return {};
  append_integer(out, std::ssize(items), 4);
  append_integer(out, lower_bound, 4);
  for (const Value& item : items) HW_TRY(encode_sized(out, item, element, Format::binary, {}));
  return {};
}

PgResult<void> encode_text_array(std::string& out, std::span<const Value> items, Oid element, const TimeZone& zone) {
  out += '{';
  for (const Value& item : items) {
    if (&item != items.data()) out += ',';
    if (item.is_null()) {
      out += "NULL";
      continue;
    }
    std::string text;
    HW_TRY(encode_value(text, item, element, Format::text, zone));
    append_array_item(out, text);
  }
  out += '}';
  return {};
}

PgResult<void> encode_row(std::string& out, std::span<const PgColumn> columns, std::span<const Value> row) {
  MessageWriter message(out, 'D');
  message.int16(std::ssize(columns));
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const PgColumn& column = columns[i];
    if (column.type == oids::json && serde::is_container(row[i].type())) {
      std::string json;
      append_typed_output(json, row[i], column.source, {});
      message.sized(json);
    } else if (has_padding(column.source)) {
      HW_TRY(encode_sized(out, with_padding(row[i], column.source), column.type, column.format, column.zone));
    } else if (is_captured_duration(column.source) && !row[i].is_null()) {
      HW_TRY(encode_sized(out, Value::int64(row[i].as_int() / 1000), column.type, column.format, column.zone));
    } else {
      HW_TRY(encode_sized(out, row[i], column.type, column.format, column.zone));
    }
  }
  return {};
}

}  // namespace

PgResult<void> encode_value(std::string& out, const Value& value, Oid type, Format format, const TimeZone& zone) {
  const PgType* scalar = find_scalar(type);
  if (scalar == nullptr) {
    const PgType* element = find_element(type);
    if (element == nullptr) return pg_error(sqlstate::not_supported, fmt::format("Type {} is not supported.", type));
    return format == Format::text ? encode_text_array(out, value.items(), element->oid, zone)
                                  : encode_binary_array(out, value.items(), element->oid);
  }
  if (scalar->kind == TypeKind::array && format == Format::binary)
    return encode_binary_array(out, value.items(), oid_of(vector_type(type).element()), 0);
  if (scalar->category == 'D' && value.type() == serde::Type::string)
    return encode_precise_time(out, value, scalar_type_of(type), format, zone);
  if (scalar->category == 'D') return encode_temporal(out, value, scalar_type_of(type), format, zone);
  if (type == oids::interval) return encode_interval(out, value, format);
  if (type == oids::int2 && !std::in_range<std::int16_t>(value.as_int())) return outdated_type(type);
  if (type == oids::uuid && format == Format::binary) return encode_binary_uuid(out, value.as_string());
  if (type == oids::tsvector && format == Format::binary) return encode_binary_tsvector(out, value.as_string());
  if (scalar->category == 'I' && format == Format::binary) return encode_binary_address(out, value.as_string(), type);
  if (type == oids::jsonb && format == Format::binary) out += '\1';  // the version of the format
  if (type == oids::character && format == Format::binary) {
    out += value.as_string().empty() ? '\0' : value.as_string()[0];
  } else if (value.type() == serde::Type::string) {
    append_valid_text(out, value.as_string());
  } else if (format == Format::text) {
    append_typed_output(out, value, scalar->kind == TypeKind::array ? vector_type(type) : scalar_type_of(type), zone);
  } else {
    encode_binary_scalar(out, value, *scalar);
  }
  return {};
}

PgResult<void> set_formats(std::span<PgColumn> columns, std::span<const Format> formats) {
  if (columns.size() > INT16_MAX) return pg_error(sqlstate::program_limit, "The result has too many columns.");
  if (formats.size() > 1 && formats.size() != columns.size())
    return pg_error(sqlstate::protocol_violation,
                    fmt::format("Bind has {} result formats for {} columns.", formats.size(), columns.size()));
  for (std::size_t i = 0; i < columns.size() && !formats.empty(); ++i) columns[i].format = formats[i % formats.size()];
  return {};
}

void append_row_description(std::string& out, std::span<const PgColumn> columns) {
  MessageWriter message(out, 'T');
  message.int16(std::ssize(columns));
  for (const PgColumn& column : columns) {
    const PgType* scalar = find_scalar(column.type);
    message.text(column.name).int32(0).int16(0).int32(column.type).int16(scalar != nullptr ? scalar->size : -1);
    message.int32(column.modifier).int16(static_cast<int>(column.format));
  }
}

std::vector<PgColumn> read_row_description(std::string_view body) {
  FieldReader in(body);
  std::vector<PgColumn> columns(in.uint16());
  for (PgColumn& column : columns) {
    column.name = in.text();
    in.bytes(6);  // the table and its column
    column.type = in.uint32();
    in.bytes(2);  // the size
    column.modifier = static_cast<std::int32_t>(in.uint32());
    column.format = static_cast<Format>(in.uint16());
  }
  return columns;
}

PgResult<void> append_data_row(std::string& out, std::span<const PgColumn> columns, std::span<const Value> row) {
  const std::size_t start = out.size();
  PgResult<void> encoded = encode_row(out, columns, row);
  if (!encoded) out.resize(start);
  return encoded;
}

}  // namespace highwater::sql::pg
