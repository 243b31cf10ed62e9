// The precision of times. A value of TIME or TIMESTAMP counts milliseconds, as in ksqlDB. One of TIME(6) or
// TIMESTAMP(6) is an int64 of microseconds, so each value tells its own unit.
//
// A precise time is the text of a TIMESTAMP(6): ISO 8601 with six digits of fraction, and with Z if it is an instant.
// Topics without a type for microseconds have that form, and so do the keys of state with StateLayout's
// has_millisecond_times.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sql/types/database_type.h"

namespace highwater::sql {

using Microseconds = __int128_t;

struct PreciseTime {
  std::int64_t milliseconds = 0;
  int microseconds = 0;  // from 0 to 999

  Microseconds total() const { return (Microseconds{milliseconds} * 1000) + microseconds; }
};

// Of a DATE, or of a time of either precision.
PreciseTime time_of(const Value& value);
// For a TIME or a TIMESTAMP. It is rounded down to the type's precision. Nothing if it is out of range.
std::optional<Value> time_value(Microseconds time, const Type& type);

// These three apply at any depth. The last two take a precise time for a TIMESTAMP, and keep other database types.
bool contains_microseconds(const Type& type);
Type with_microseconds(const Type& type);
Type with_milliseconds(const Type& type);
// `type`, with microseconds if `other` has them.
inline Type with_precision_of(const Type& type, const Type& other) {
  return other.has_microseconds() ? with_microseconds(type) : type;
}
// Whether `after` differs only by having microseconds.
inline bool is_finer(const Type& before, const Type& after) {
  return before != after && with_microseconds(before) == after;
}

inline bool is_precise_instant(const Type& type) {
  return has_kinds(type, TypeKind::string, DatabaseType::Kind::precise_instant);
}
inline bool is_precise_time(const Type& type) {
  return is_precise_instant(type) || has_kinds(type, TypeKind::string, DatabaseType::Kind::precise_local_time);
}
Type precise_type_of(const Type& timestamp);
// Nothing outside the years 0 to 9999.
std::optional<Value> precise_value(PreciseTime time, const Type& precise);
// The text is in ISO 8601, and in UTC unless it has an offset.
std::optional<PreciseTime> read_precise_time(std::string_view text);
// The fourth to sixth digits after the point in the text of a time.
int microseconds_in(std::string_view text);
// The same, but rounded by the later digits as in PostgreSQL, so it may be 1000.
int rounded_microseconds_in(std::string_view text);

}  // namespace highwater::sql
