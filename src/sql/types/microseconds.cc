#include "sql/types/microseconds.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"

namespace highwater::sql {
namespace {

Type with_time_types(const Type& type, Type (*of_kind)(TypeKind)) {
  if (is_precise_time(type))
    return of_kind(TypeKind::timestamp)
        .with_database_type((is_precise_instant(type) ? instant_type() : local_time_type()).database_type());
  if (type.is(TypeKind::time) || type.is(TypeKind::timestamp))
    return of_kind(type.kind()).with_database_type(type.database_type());
  if (!type.is_nested()) return type;
  std::vector<Type::Field> fields(type.fields().begin(), type.fields().end());
  for (Type::Field& field : fields) field.type = with_time_types(field.type, of_kind);
  if (std::ranges::equal(fields, type.fields())) return type;
  if (type.is(TypeKind::structure)) return Type::structure(std::move(fields));
  return type.is(TypeKind::map) ? Type::map(fields[0].type, fields[1].type) : Type::array(fields[0].type);
}

}  // namespace

PreciseTime time_of(const Value& value) {
  const std::int64_t number = value.as_int();
  if (value.type() == serde::Type::date) return {number * datetime::ms_per_day};
  if (value.type() != serde::Type::int64) return {number};
  return {datetime::floor_div(number, 1000), static_cast<int>(datetime::floor_mod(number, 1000))};
}

std::optional<Value> time_value(Microseconds time, const Type& type) {
  if (!type.has_microseconds()) time = (time / 1000) - (time % 1000 < 0 ? 1 : 0);
  if (time < INT64_MIN || time > INT64_MAX) return std::nullopt;
  const auto number = static_cast<std::int64_t>(time);
  if (type.has_microseconds()) return Value::int64(number);
  return type.is(TypeKind::time) ? Value::time(number) : Value::timestamp(number);
}

bool contains_microseconds(const Type& type) {
  return type.has_microseconds() || std::ranges::any_of(type.fields(), contains_microseconds, &Type::Field::type);
}

Type with_microseconds(const Type& type) { return with_time_types(type, Type::in_microseconds); }

Type with_milliseconds(const Type& type) {
  return with_time_types(type, [](TypeKind kind) { return Type(kind); });
}

Type precise_type_of(const Type& timestamp) {
  using enum DatabaseType::Kind;
  return Type(TypeKind::string).with_database_type({is_instant(timestamp) ? precise_instant : precise_local_time});
}

std::optional<Value> precise_value(PreciseTime time, const Type& precise) {
  constexpr std::int64_t year_0 = -62'167'219'200'000, year_10000 = 253'402'300'800'000;
  if (time.milliseconds < year_0 || time.milliseconds >= year_10000) return std::nullopt;
  return Value::string(fmt::format("{}{:03}{}", datetime::format_iso_timestamp(time.milliseconds), time.microseconds,
                                   is_precise_instant(precise) ? "Z" : ""));
}

std::optional<PreciseTime> read_precise_time(std::string_view text) {
  const std::optional<std::int64_t> milliseconds = datetime::parse_iso_timestamp(text);
  return milliseconds ? std::optional(PreciseTime{*milliseconds, microseconds_in(text)}) : std::nullopt;
}

int microseconds_in(std::string_view text) {
  text.remove_prefix(std::min(text.find('.'), text.size()));
  std::string fraction(text.substr(0, text.find_first_not_of("0123456789", 1)));
  fraction.resize(7, '0');
  return whole_number<int>(std::string_view(fraction).substr(4)).value_or(0);
}

int rounded_microseconds_in(std::string_view text) {
  text.remove_prefix(std::min(text.find('.'), text.size()));
  const std::string_view fraction = text.substr(0, text.find_first_not_of("0123456789", 1));
  if (fraction.size() <= 7) return microseconds_in(fraction);
  return static_cast<int>(std::nearbyint(whole_number<double>(fraction).value_or(0) * 1e6)) -
         (1000 * whole_number<int>(fraction.substr(1, 3)).value_or(0));
}

}  // namespace highwater::sql
