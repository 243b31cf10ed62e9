// The values that stand for PostgreSQL's intervals, and its arithmetic on them.
//
// A duration is a BIGINT of milliseconds whose whole days count as days, as in the difference of two timestamps. Any
// other interval is a calendar interval, the DECIMAL
//     length in milliseconds + months * 10^-15 + days * 10^-27
// So intervals are ordered by their length, and are added and negated as numbers. This is stored data: see
// docs/dev/formats/sql.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/syntax/interval_text.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/postgres_time.h"

namespace highwater::sql {

inline constexpr std::string_view interval_out_of_range = "The interval is out of range";

inline bool is_calendar_interval(const Type& type) {
  return has_kinds(type, TypeKind::decimal, DatabaseType::Kind::calendar_interval);
}
inline bool is_interval_type(const Type& type) { return is_duration(type) || is_calendar_interval(type); }
// An ARRAY that a topic has with the texts of intervals. Its elements have no database type.
inline bool has_interval_texts(const Type& type) {
  return has_kinds(type, TypeKind::array, DatabaseType::Kind::interval) && type.element().is(TypeKind::string);
}
// A column of a topic.
inline bool is_interval_text(const Type& type) {
  return has_kinds(type, TypeKind::string, DatabaseType::Kind::interval);
}
Type calendar_interval_type();

// Of a duration, a calendar interval or a text. Nothing if it is malformed or out of range.
std::optional<Interval> interval_of(const Value& value);
Value calendar_interval(const Interval& interval);
// Nothing unless a duration has the same parts.
std::optional<Value> as_duration(const Interval& interval);
// Of a calendar interval, in milliseconds with three places. Intervals of one length are equal.
serde::Decimal interval_length(const Value& value);
inline Type interval_length_type() { return Type::decimal(25, 3); }

// "1 year 2 mons -3 days +04:05:06.5"
void append_interval(std::string& out, const Interval& interval);

// `op` is '*' or '/'. The fraction of a month goes to the days, and that of a day to the time.
std::optional<Interval> scaled_interval(const Interval& interval, char op, double factor);
// Months and then days are added on the clocks of `zone`.
std::optional<Microseconds> time_after(PreciseTime start, const Interval& interval, const TimeZone& zone);
// Whole days become days, as in the difference of two timestamps.
inline std::optional<Interval> interval_of_length(Microseconds length) {
  return Interval::of(0, length / us_per_day, length % us_per_day);
}

}  // namespace highwater::sql
