#include "connect/connectors/web/elasticsearch/field_forms.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"
#include "serde/datetime/calendar.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/iso_time.h"

namespace highwater::connect::elasticsearch {
namespace {

using TimeKind = cdc::TimeType::Kind;

constexpr std::int64_t infinite_ms = 9'223'372'036'825'200;  // as Debezium writes it
// The calendar repeats every 400 years.
constexpr std::int64_t cycle_years = 400, cycle_ms = 146'097 * day_ms;

std::int64_t milliseconds_of_days(std::int64_t days) {
  return std::clamp<std::int64_t>(days, INT32_MIN, INT32_MAX) * day_ms;
}

// Elasticsearch 7 takes four digits for a year, and refuses a negative number that is no whole second.
bool is_misread(std::int64_t time_ms) {
  return time_ms < 0 ? time_ms % 1000 != 0 || time_ms > -10'000 : time_ms >= 1000 && time_ms < 10'000;
}

// The server reads only years of four digits, so others are milliseconds.
std::string text_of_milliseconds(std::int64_t time_ms) {
  if (const auto text = serde::format_iso_time(Type::timestamp, time_ms)) return *text + "000Z";
  if (!is_misread(time_ms)) return std::to_string(time_ms);
  constexpr std::int64_t cycles = 25;  // of the years that have four digits
  const auto later = serde::format_iso_time(Type::timestamp, time_ms + (cycles * cycle_ms));
  const std::int64_t year = later ? whole_number<std::int64_t>(later->substr(0, 4)).value_or(0) : 0;
  if (year > 0) return fmt::format("-{:04}{}000Z", (cycles * cycle_years) - year, later->substr(4));
  return std::to_string(time_ms - (time_ms % 1000));
}

std::string text_of_count(std::int64_t count, cdc::TimeType type) {
  if (type.kind == TimeKind::date) return text_of_milliseconds(milliseconds_of_days(count));
  const std::int64_t per_millisecond = millisecond_ns / type.unit_ns;
  const auto text =
      per_millisecond > 1 ? serde::format_iso_time(Type::timestamp, count, per_millisecond) : std::nullopt;
  return text ? *text + 'Z' : text_of_milliseconds(datetime::floor_div(count, per_millisecond));
}

// For a date with a Z, a year with a sign, and the infinities. Nothing if the server reads it, or if it is no time.
std::optional<std::string> readable_text(std::string_view text, cdc::TimeType type) {
  if (text == "infinity" || text == "-infinity")
    return text_of_milliseconds(text[0] == '-' ? -infinite_ms : infinite_ms);
  if (type.kind != TimeKind::date && !text.starts_with('+') && !text.starts_with('-')) return std::nullopt;
  const std::size_t year_end = std::min(text.find('-', 1), text.size());
  const std::size_t year_start = text.starts_with('+') ? 1 : 0;
  const auto year = whole_number<std::int32_t>(text.substr(year_start, year_end - year_start));
  if (!year || *year > 9'999'999 || *year < -9'999'999) return std::nullopt;
  const std::int64_t cycles = datetime::floor_div(*year - 2000, cycle_years);
  const auto time_ms = serde::parse_iso_time(
      Type::timestamp, std::to_string(*year - (cycles * cycle_years)).append(text.substr(year_end)));
  if (!time_ms) return std::nullopt;
  return text_of_milliseconds(*time_ms + (cycles * cycle_ms));
}

}  // namespace

const FieldForm& FieldForm::member(std::size_t index) const {
  static const FieldForm none;
  return index < members.size() ? members[index] : none;
}

std::optional<cdc::TimeType> point_in_time_of(const Schema& schema) {
  const std::string_view avro_type = schema.parameter(serde::avro_logical_type_parameter).value_or("");
  if (schema.type() == Type::int64 && avro_type.ends_with("timestamp-micros")) return cdc::TimeType{.unit_ns = 1000};
  if (schema.type() == Type::int64 && avro_type.ends_with("timestamp-nanos")) return cdc::TimeType{.unit_ns = 1};
  const auto type = cdc::time_type_of(schema);
  return type && type->kind != TimeKind::time && type->kind != TimeKind::duration ? type : std::nullopt;
}

bool append_converted(std::string& out, const Value& value, const Schema& schema, FieldForm::Kind kind) {
  using enum FieldForm::Kind;
  if (kind == unchanged || value.type() != schema.type() || value.type() == Type::array) return false;
  if (kind == milliseconds) {
    out += std::to_string(milliseconds_of_days(value.as_int()));
    return true;
  }
  if (kind == safe_number) {
    if (!is_misread(value.as_int())) return false;
    // With three digits, so that is_own_time_text() does not take it for the field's form.
    out.append("\"").append(replace_all(text_of_milliseconds(value.as_int()), "000Z", "Z")).append("\"");
    return true;
  }
  if (kind == time_text) {
    const auto type = point_in_time_of(schema);
    if (!type) return false;
    const auto text =
        type->unit_ns > 0 ? text_of_count(value.as_int(), *type) : readable_text(value.as_string(), *type);
    if (text) out.append("\"").append(*text).append("\"");
    return text.has_value();
  }
  const auto decimal = cdc::variable_decimal(value);
  if (decimal) out.append(decimal->to_string()).append(kind == fraction && decimal->scale() <= 0 ? ".0" : "");
  return decimal.has_value();
}

bool is_own_time_text(std::string_view text) {
  constexpr std::size_t point = 19, with_microseconds = 27, with_nanoseconds = 30;
  if (whole_number<std::int64_t>(text)) return text.size() > 13;  // beyond the years of four digits
  return (text.size() == with_microseconds || text.size() == with_nanoseconds) && text[point] == '.' &&
         text.ends_with('Z');
}

}  // namespace highwater::connect::elasticsearch
