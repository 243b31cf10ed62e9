#include "connect/connectors/jdbc/sink/postgres_values.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/api/scanning.h"
#include "connect/connectors/jdbc/sink/dialect.h"
#include "connect/connectors/jdbc/sink/inferred_schemas.h"
#include "connect/connectors/jdbc/sink/logical_types.h"
#include "serde/cdc/types.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::jdbc_sink::pg {
namespace {

using datetime::floor_div;
using datetime::floor_mod;

using Kind = Target::Kind;

constexpr std::size_t max_padded_bits = 65'536;

bool is_sql_array(const Schema& schema, const Options& options) {
  if (schema.type() != Type::array || !schema.element()) return false;
  const LogicalType* type = logical_type(schema.element(), options);
  return !serde::is_container(schema.element().type()) || (type != nullptr && type->postgres_type != nullptr);
}

// The type whose text a plain string or bytes holds, if it is PostgreSQL's own and needs no length.
std::optional<std::string> original_type(const Schema& schema, const Options& options) {
  constexpr std::string_view built_in =
      "bool,int2,int4,int8,oid,float4,float8,numeric,money,varbit,date,time,timetz,timestamp,timestamptz,interval,uuid,"
      "json,jsonb,jsonpath,xml,inet,cidr,macaddr,macaddr8,point,line,lseg,box,path,polygon,circle,tsvector,tsquery,"
      "pg_lsn,int4range,int8range,numrange,daterange,tsrange,tstzrange,int4multirange,int8multirange,nummultirange,"
      "datemultirange,tsmultirange,tstzmultirange,text,varchar";
  const bool is_text = schema.type() == Type::string || (schema.type() == Type::bytes && holds_text(schema));
  if (!options.is_debezium || !is_text || !schema.name().empty()) return std::nullopt;
  std::string name = http::to_lower(schema.parameter(source_type_parameter).value_or(""));
  const bool is_array = name.starts_with('_');
  if (is_array) name.erase(0, 1);
  if (std::ranges::count(http::split_list(built_in), name) == 0) return std::nullopt;
  // As the server spells them, so that a column matches its comment.
  constexpr std::pair<std::string_view, const char*> aliases[] = {{"bool", "boolean"}, {"int2", "smallint"},
                                                                  {"int4", "integer"}, {"int8", "bigint"},
                                                                  {"float4", "real"},  {"float8", "double precision"}};
  for (const auto& [alias, spelled] : aliases)
    if (name == alias) name = spelled;
  return is_array ? name + "[]" : name;
}

// MySQL's TIME is a duration. A negative one fits an interval.
void append_time(std::string& out, std::int64_t count, std::int64_t per_second) {
  const std::int64_t seconds = std::abs(count / per_second);
  fmt::format_to(std::back_inserter(out), "{}{:02}:{:02}:{:02}.{:09}", count < 0 ? "-" : "", seconds / 3600,
                 seconds / 60 % 60, seconds % 60, std::abs(count % per_second) * (1000 * micro / per_second));
}

// `time` goes between the date and the era.
void append_date(std::string& out, std::int64_t days, std::string_view time = {}) {
  const datetime::CivilDate date = datetime::civil_from_days(days);
  fmt::format_to(std::back_inserter(out), "{:04}-{:02}-{:02}{}{}", date.year > 0 ? date.year : 1 - date.year,
                 date.month, date.day, time, date.year > 0 ? "" : " BC");
}

void append_day(std::string& out, std::int64_t days) {
  if (days != INT32_MAX && days != INT32_MIN) return append_date(out, days);
  out += days > 0 ? "infinity" : "-infinity";
}

// ISO 8601 has a year 0 and signs, PostgreSQL has eras.
void append_iso_timestamp(std::string& out, std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const std::size_t year_end = text.find('-', 1);
  const auto year = whole_number<std::int32_t>(text.substr(0, year_end));
  if (year_end == std::string_view::npos || !year || *year > 0) {
    out += text;
    return;
  }
  fmt::format_to(std::back_inserter(out), "{:04}{} BC", 1 - std::int64_t{*year}, text.substr(year_end));
}

// A column without a time zone ignores the offset.
void append_timestamp(std::string& out, std::int64_t count, std::int64_t per_second, const datetime::TimeZone& zone) {
  const std::int64_t infinite = 9'223'372'036'825'200'000 / (per_second < micro ? 1000 : 1);  // as Debezium writes it
  if (per_second <= micro && (count >= infinite || count <= -infinite)) {
    out += count > 0 ? "infinity" : "-infinity";
    return;
  }
  const int offset = zone.offset_at(floor_div(count, per_second / 1000));
  const std::int64_t seconds = floor_div(count, per_second) + offset;
  std::string time = " ";
  append_time(time, (floor_mod(seconds, 86'400) * per_second) + floor_mod(count, per_second), per_second);
  time += fmt::format("{}{:02}:{:02}:{:02}", offset < 0 ? '-' : '+', std::abs(offset) / 3600,
                      std::abs(offset) / 60 % 60, std::abs(offset) % 60);
  append_date(out, floor_div(seconds, 86'400), time);
}

// `bytes` are little-endian.
Result<void> append_bits(std::string& out, std::string_view bytes, std::size_t length) {
  if (length > max_padded_bits) return failure(fmt::format("it has over {} bits", max_padded_bits));
  const auto is_set = [&](std::size_t bit) { return bit / 8 < bytes.size() && (bytes[bit / 8] >> (bit % 8) & 1) != 0; };
  std::size_t count = std::max(length, bytes.size() * 8);
  while (count > length && !is_set(count - 1)) --count;
  while (count > 0) out += is_set(--count) ? '1' : '0';
  return {};
}

Result<void> append_point(std::string& out, const Value& point, const Schema& schema) {
  const auto x = schema.field_index("x");
  const auto y = schema.field_index("y");
  if (!x || !y || !serde::is_number(point[*x].type()) || !serde::is_number(point[*y].type()))
    return failure("it is a point without the fields \"x\" and \"y\"");
  out += fmt::format("({},{})", serde::double_text(point[*x].as_double()), serde::double_text(point[*y].as_double()));
  return {};
}

// As hexadecimal EWKB, which has the reference system after the geometry's type.
Result<void> append_geometry(std::string& out, const Value& value, const Schema& schema) {
  constexpr std::size_t header_bytes = 5;
  constexpr char has_system = 0x20;
  const auto wkb = schema.field_index("wkb");
  const auto srid = schema.field_index("srid");
  if (!wkb || value[*wkb].as_string().size() < header_bytes)
    return failure("it is a geometry without the field \"wkb\"");
  std::string bytes(value[*wkb].as_string());
  const bool is_little_endian = bytes[0] != 0;
  char& flags = bytes[is_little_endian ? 4 : 1];
  if (srid && serde::is_integer(value[*srid].type()) && (flags & has_system) == 0) {
    flags |= has_system;
    std::string system;
    append_little_endian(system, static_cast<std::uint64_t>(value[*srid].as_int()), 4);
    if (!is_little_endian) std::ranges::reverse(system);
    bytes.insert(header_bytes, system);
  }
  append_hex(out, bytes);
  return {};
}

// {1:0.5,3:2}/5
Result<void> append_sparse_vector(std::string& out, const Value& value, const Schema& schema) {
  const auto dimensions = schema.field_index("dimensions");
  const auto vector = schema.field_index("vector");
  if (!dimensions || !vector || value[*vector].type() != Type::map)
    return failure("it is a sparse vector without the fields \"dimensions\" and \"vector\"");
  const auto items = value[*vector].items();
  out += '{';
  for (std::size_t i = 0; i + 1 < items.size(); i += 2)
    out += fmt::format("{}{}:{}", i == 0 ? "" : ",", items[i].as_int(), serde::double_text(items[i + 1].as_double()));
  out += fmt::format("}}/{}", value[*dimensions].as_int());
  return {};
}

// Other text is left to the server, which reads hstore's own syntax.
Result<void> append_hstore(std::string& out, std::string_view text) {
  const auto object = Json::parse(text);
  if (!object || !object->is_object()) {
    out += text;
    return {};
  }
  for (const Json::Member& member : object->members()) {
    if (member.value.is_array() || member.value.is_object()) return failure("hstore cannot hold nested values");
    if (&member != object->members().data()) out += ',';
    append_element_text(out, member.key);
    out += member.value.is_null() ? "=>NULL" : "=>";
    if (!member.value.is_null()) append_element_text(out, member.value.text());
  }
  return {};
}

Result<void> append_string(std::string& out, std::string_view text, Kind kind) {
  if (kind == Kind::hstore) return append_hstore(out, text);
  // As decimal.handling.mode=string spells them.
  if (kind == Kind::number && text == "POSITIVE_INFINITY") text = "Infinity";
  if (kind == Kind::number && text == "NEGATIVE_INFINITY") text = "-Infinity";
  out += text;
  return {};
}

Result<void> append_variable_decimal(std::string& out, const Value& value) {
  HW_ASSIGN(const serde::Decimal number, variable_decimal(value));
  out += number.to_string();
  return {};
}

Result<void> append_plain(std::string& out, const Value& value, const Schema& schema, Kind kind,
                          const Options& options) {
  switch (schema.type()) {
    case Type::date:
      append_day(out, value.as_int());
      break;
    case Type::time:
      append_time(out, value.as_int(), 1000);
      break;
    case Type::timestamp:
      // For Debezium it has no zone (ConnectTimestampType).
      append_timestamp(out, value.as_int(), 1000, options.is_debezium ? datetime::TimeZone() : options.zone);
      break;
    case Type::float32:
      serde::append_float(out, static_cast<float>(value.as_double()));
      break;
    case Type::float64:
      serde::append_double(out, value.as_double());
      break;
    case Type::decimal:
      out += value.as_decimal().to_string();
      break;
    case Type::string:
      return append_string(out, value.as_string(), kind);
    case Type::bytes:
      if (kind != Kind::bytea && (kind != Kind::text || holds_text(schema)))
        return append_string(out, value.as_string(), kind);
      append_hex(out += "\\x", value.as_string());
      break;
    case Type::boolean:
      if (kind == Kind::bit || kind == Kind::varbit || kind == Kind::number)
        return append_string(out, value.as_bool() ? "1" : "0", kind);
      [[fallthrough]];
    case Type::null:
    case Type::int8:
    case Type::int16:
    case Type::int32:
    case Type::int64:
    case Type::array:
    case Type::map:
    case Type::structure:
      if (kind == Kind::hstore) {
        std::string json;
        serde::append_json(json, value, schema);
        return append_hstore(out, json);
      }
      serde::append_json(out, value, schema);
  }
  return {};
}

Result<void> append_logical(std::string& out, const Value& value, const Schema& schema, const LogicalType& type,
                            Kind kind, const Options& options) {
  switch (type.form) {
    case Form::date:
      append_day(out, value.as_int());
      return {};
    case Form::time:
      append_time(out, value.as_int(), type.per_second);
      return {};
    case Form::timestamp:
      append_timestamp(out, value.as_int(), type.per_second,
                       type.is_instant && !options.is_debezium ? options.zone : datetime::TimeZone());
      return {};
    case Form::duration:
      out += fmt::format("{} microseconds", value.as_int());
      return {};
    case Form::variable_decimal:
      return append_variable_decimal(out, value);
    case Form::zoned_timestamp:
      if (kind != Kind::other) break;
      append_iso_timestamp(out, value.as_string());
      return {};
    case Form::bits:
      if (kind == Kind::bytea) break;
      if (kind == Kind::number || kind == Kind::money || kind == Kind::json)
        return failure("a bit string cannot be written to a numeric, money or JSON column");
      return append_bits(out, value.as_string(), kind == Kind::varbit ? 0 : fixed_length(schema).value_or(0));
    case Form::point:
      if (kind == Kind::other) return append_point(out, value, schema);
      [[fallthrough]];
    case Form::geometry:
      if (kind == Kind::geometry) return append_geometry(out, value, schema);
      break;
    case Form::local_text:
      if (kind != Kind::other) break;
      append_iso_timestamp(out, local_text(value));
      return {};
    case Form::sparse_vector:
      if (kind == Kind::sparse_vector) return append_sparse_vector(out, value, schema);
      break;
    case Form::plain:
    case Form::year:
    case Form::vector:
      break;
  }
  return append_plain(out, value, schema, kind, options);
}

Result<void> append_array(std::string& out, const Value& array, const Schema& element, Target target,
                          const Options& options) {
  out += '{';
  std::string text;
  for (const Value& item : array.items()) {
    if (&item != array.items().data()) out += ',';
    if (item.is_null()) {
      out += "NULL";
      continue;
    }
    if (element.type() == Type::array && target.kind != Kind::json) {
      HW_TRY(append_array(out, item, element.element(), target, options));
      continue;
    }
    text.clear();
    Target scalar = target;
    scalar.is_array = false;
    HW_TRY(append_column_text(text, item, element, scalar, options));
    append_element_text(out, text);
  }
  out += '}';
  return {};
}

// In many locales, money reads a dot as a separator of thousands.
void localize_money(std::string& out, std::size_t start, char decimal_point) {
  const auto number = serde::Decimal::parse(std::string_view(out).substr(start));
  if (number) out.replace(start, std::string::npos, replace_all(number->to_string(), ".", {&decimal_point, 1}));
}

bool is_rounded(std::string_view text, const Target& target) {
  using Limit = Target::Limit;
  if (target.kind == Kind::number && cdc::is_padded_number(text)) return true;
  if (target.limit == Limit::padding) return false;
  if (target.limit == Limit::number || target.limit == Limit::single) {
    const auto number = serde::Decimal::parse(text);
    if (!number) return false;
    if (target.limit == Limit::number) {
      return number->scale() > target.fraction_digits &&
             number->with_scale(target.fraction_digits, serde::Rounding::half_up).value_or(*number) != *number;
    }
    const auto nearest = whole_number<float>(text);
    if (!nearest) return false;  // out of range, which the server refuses
    return serde::Decimal::parse(fmt::format("{}", *nearest)) != number &&
           serde::Decimal::from_double(*nearest) != number;
  }
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos || colon < 2) return false;
  std::string_view time = text.substr(colon - 2);
  time = time.substr(0, time.find_first_not_of("0123456789:."));
  const std::size_t last = time.find_last_not_of("0:.");
  if (last == std::string_view::npos || target.limit == Limit::day) return last != std::string_view::npos;
  const std::size_t point = time.find('.');
  return point < last && std::cmp_greater(last - point, target.fraction_digits);
}

}  // namespace

void Target::limit_digits(std::string_view type) {
  const std::size_t close = type.find(')');
  const std::size_t open = type.find_last_of("(,");
  const auto digits = open < close ? whole_number<int>(type.substr(open + 1, close - open - 1)) : std::nullopt;
  if (kind == Kind::number) limit = Limit::padding;
  if (digits && type.starts_with("numeric(")) limit = Limit::number;
  if (digits && *digits < 6 && (type.starts_with("timestamp(") || type.starts_with("time("))) limit = Limit::seconds;
  if (type == "real" || type == "real[]") limit = Limit::single;
  if (type == "date" || type == "date[]") limit = Limit::day;
  fraction_digits = digits.value_or(0);
  if (type == "date") time_type = Type::date;
  if (type.starts_with("time")) time_type = type.starts_with("timestamp") ? Type::timestamp : Type::time;
}

Kind Target::kind_of(std::string_view output_function) {
  const std::map<std::string_view, Kind> kinds{{"textout", Kind::text},
                                               {"varcharout", Kind::text},
                                               {"bpcharout", Kind::text},
                                               {"json_out", Kind::json},
                                               {"jsonb_out", Kind::json},
                                               {"byteaout", Kind::bytea},
                                               {"bit_out", Kind::bit},
                                               {"varbit_out", Kind::varbit},
                                               {"int2out", Kind::number},
                                               {"int4out", Kind::number},
                                               {"int8out", Kind::number},
                                               {"numeric_out", Kind::number},
                                               {"float4out", Kind::number},
                                               {"float8out", Kind::number},
                                               {"cash_out", Kind::money},
                                               {"hstore_out", Kind::hstore},
                                               {"vector_out", Kind::vector},
                                               {"halfvec_out", Kind::vector},
                                               {"sparsevec_out", Kind::sparse_vector},
                                               {"geometry_out", Kind::geometry},
                                               {"geography_out", Kind::geometry}};
  return value_or_default(kinds, output_function, Kind::other);
}

std::string column_type(const Schema& schema, const Options& options, const ExtensionTypes& extensions) {
  const LogicalType* type = logical_type(schema, options);
  if (type != nullptr && type->extension_type != nullptr) {
    const bool is_half = schema.parameter(source_type_parameter).value_or("").ends_with("HALFVEC");
    const auto found = extensions.find(is_half ? "halfvec" : type->extension_type);
    if (found != extensions.end()) return found->second;
  }
  if (type != nullptr && type->postgres_type != nullptr) {
    if (type->form == Form::time && exceeds_day(column_default(schema), schema)) return "interval";
    const auto length = type->form == Form::bits ? fixed_length(schema) : std::nullopt;
    return length ? fmt::format("bit({})", *length) : type->postgres_type;
  }
  if (const auto original = original_type(schema, options)) return *original;
  if (is_sql_array(schema, options)) return column_type(schema.element(), options) + "[]";
  switch (schema.type()) {
    case Type::boolean:
      return "boolean";
    case Type::int8:
    case Type::int16:
      return "smallint";
    case Type::int32:
      return "integer";
    case Type::int64:
      return "bigint";
    case Type::date:
      return "date";
    case Type::time:
      return "time";
    case Type::timestamp:
      return "timestamp";
    case Type::float32:
      return "real";
    case Type::float64:
      return "double precision";
    case Type::decimal:
      return "numeric";
    case Type::string:
      return "text";
    case Type::bytes:
      return holds_text(schema) ? "text" : "bytea";
    case Type::null:
    case Type::array:
    case Type::map:
    case Type::structure:
      break;
  }
  return "jsonb";
}

// The sink's own text column was made for a string, so the source's column has changed its type.
bool keeps_encoding(const Schema& schema, const Target& target, const Options& options) {
  const bool is_text = (target.kind == Kind::text || target.kind == Kind::bytea) && !target.is_own_value;
  const ColumnContent content = is_text || target.kind == Kind::json ? ColumnContent::text
                                : target.kind == Kind::number        ? ColumnContent::numbers
                                                                     : ColumnContent::other;
  return jdbc_sink::keeps_encoding(schema, content, options);
}

Result<void> append_column_text(std::string& out, const Value& value, const Schema& schema, Target target,
                                const Options& options) {
  const bool is_array = schema.type() == Type::array && schema.element();
  const bool is_encoded = keeps_encoding(schema, target, options);
  if (is_array && is_encoded) return append_column_text(out, value, without_logical_type(schema), target, options);
  if (target.is_array ? is_array
                      : target.kind != Kind::json && target.kind != Kind::vector && is_sql_array(schema, options))
    return append_array(out, value, schema.element(), target, options);
  // The text of a whole array is left to the server.
  if (target.is_array) target = {};
  if (target.time_type != Type::null && schema.name() == json_integer_name) {
    HW_ASSIGN(const Value time, json_time(value, target.time_type));
    return append_column_text(out, time, time.type(), target, options);
  }
  if (target.takes_any_text && value.type() == Type::string) {
    append_hex(out += "\\x", value.as_string());
    return {};
  }
  const std::size_t start = out.size();
  const LogicalType* type = is_encoded ? nullptr : logical_type(schema, options);
  HW_TRY(type == nullptr ? append_plain(out, value, schema, target.kind, options)
                         : append_logical(out, value, schema, *type, target.kind, options));
  const bool is_same_float = target.limit == Target::Limit::single && value.type() == Type::float32;
  if (target.limit != Target::Limit::none && !is_same_float && is_rounded(std::string_view(out).substr(start), target))
    return failure("its column would round it; change the column to a more precise type");
  if (target.kind == Kind::money) localize_money(out, start, target.decimal_point);
  return {};
}

}  // namespace highwater::connect::jdbc_sink::pg
