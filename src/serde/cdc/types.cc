#include "serde/cdc/types.h"

#include <algorithm>
#include <cmath>

#include "serde/datetime/calendar.h"
#include "serde/plain/iso_time.h"

namespace highwater::cdc {
namespace {

constexpr std::int64_t microsecond_ns = 1000, millisecond_ns = 1000 * microsecond_ns,
                       day_ns = 86'400'000 * millisecond_ns;
constexpr std::int64_t infinite_ms = 9'223'372'036'825'200;  // from here on, Debezium means infinity

struct NamedTimeType {
  std::string_view name;
  Type carrier;
  TimeType type;
};

constexpr NamedTimeType time_types[] = {
    {"MicroTimestamp", Type::int64, {TimeType::Kind::timestamp, microsecond_ns}},
    {"Timestamp", Type::int64, {TimeType::Kind::timestamp, millisecond_ns}},
    {"NanoTimestamp", Type::int64, {TimeType::Kind::timestamp, 1}},
    {"IsoTimestamp", Type::string, {TimeType::Kind::timestamp}},
    {"ZonedTimestamp", Type::string, {TimeType::Kind::zoned_timestamp}},
    {"Date", Type::int32, {TimeType::Kind::date, day_ns}},
    {"IsoDate", Type::string, {TimeType::Kind::date}},
    {"Time", Type::int32, {TimeType::Kind::time, millisecond_ns}},
    {"MicroTime", Type::int64, {TimeType::Kind::time, microsecond_ns}},
    {"NanoTime", Type::int64, {TimeType::Kind::time, 1}},
    {"IsoTime", Type::string, {TimeType::Kind::time}},
    {"MicroDuration", Type::int64, {TimeType::Kind::duration, microsecond_ns}},
    {"NanoDuration", Type::int64, {TimeType::Kind::duration, 1}},
};

bool changes_as_integer(const Value& value) {
  if (value.type() == Type::string) {
    const std::string_view text = value.as_string();
    return is_padded_number(text) || text == "-0" || text.find_first_not_of("-0123456789") != std::string_view::npos;
  }
  if (value.type() == Type::decimal) return !value.as_decimal().with_scale(0);
  return serde::is_float(value.type()) && std::trunc(value.as_double()) != value.as_double();
}

}  // namespace

std::optional<TimeType> time_type_of(const Schema& schema) {
  constexpr std::string_view prefix = "io.debezium.time.";
  const std::string_view name = schema.name();
  if (!name.starts_with(prefix)) return std::nullopt;
  for (const NamedTimeType& named : time_types)
    if (named.carrier == schema.type() && named.name == name.substr(prefix.size())) return named.type;
  return std::nullopt;
}

Type model_type(TimeType type) {
  if (type.kind == TimeType::Kind::duration) return Type::int64;
  if (type.kind == TimeType::Kind::date) return Type::date;
  return type.kind == TimeType::Kind::time ? Type::time : Type::timestamp;
}

std::optional<Value> model_value(const Value& value, TimeType type) {
  if (value.is_null() || type.kind == TimeType::Kind::duration) return value;
  const Type wanted = model_type(type);
  if (type.unit_ns == 0) {
    std::string_view text = value.as_string();
    if (text.ends_with('Z')) text.remove_suffix(1);  // also dates and local times have it
    const auto number = serde::parse_iso_time(wanted, text);
    return number ? std::optional(Value::integer(wanted, *number)) : std::nullopt;
  }
  const bool is_date = wanted == Type::date;
  const std::int64_t number = datetime::floor_div(value.as_int(), is_date ? 1 : millisecond_ns / type.unit_ns);
  const std::int64_t infinite = is_date ? INT32_MAX : infinite_ms;
  if (number >= infinite || number <= -infinite) return std::nullopt;
  return Value::integer(wanted, number);
}

bool is_variable_decimal(const Schema& schema) {
  return schema.type() == Type::structure && schema.name() == "io.debezium.data.VariableScaleDecimal";
}

std::optional<serde::Decimal> variable_decimal(const Value& value) {
  if (value.type() != Type::structure || value.size() != 2) return std::nullopt;
  // A format may have changed the order of the fields.
  const std::size_t digits = value[0].type() == Type::bytes ? 0 : 1;
  const Value& scale = value[1 - digits];
  if (!serde::is_integer(scale.type()) || value[digits].type() != Type::bytes) return std::nullopt;
  return serde::Decimal::from_bytes(value[digits].as_string(), static_cast<int>(scale.as_int()));
}

bool is_padded_number(std::string_view text) {
  if (text.starts_with(' ') || text.ends_with(' ') || text.starts_with('+')) return true;
  if (text.starts_with('-')) text.remove_prefix(1);
  return text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9';
}

bool changes_as_number(const Value& value, NumberColumn column) {
  if (value.type() == Type::array)
    return std::ranges::any_of(value.items(), [column](const Value& item) { return changes_as_number(item, column); });
  if (column == NumberColumn::integers) return changes_as_integer(value);
  return value.type() == Type::string && is_padded_number(value.as_string());
}

}  // namespace highwater::cdc
