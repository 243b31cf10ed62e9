// Timestamps with microseconds, which the keys of captured tables need to stay distinct. Such a value is a STRING in
// ISO 8601 with six digits of fraction, and with Z if it is an instant. So the order of the texts is that of the times.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sql/types/database_type.h"

namespace highwater::sql {

struct PreciseTime {
  std::int64_t milliseconds = 0;
  int microseconds = 0;  // from 0 to 999
};

inline bool is_precise_instant(const Type& type) {
  return has_kinds(type, TypeKind::string, DatabaseType::Kind::precise_instant);
}
inline bool is_precise_time(const Type& type) {
  return is_precise_instant(type) || has_kinds(type, TypeKind::string, DatabaseType::Kind::precise_local_time);
}
// From a TIMESTAMP to its precise type, and back.
Type precise_type_of(const Type& timestamp);
Type timestamp_type_of(const Type& precise);

// Nothing outside the years 0 to 9999.
std::optional<Value> precise_value(PreciseTime time, const Type& precise);
// The text is in ISO 8601, and in UTC unless it has an offset.
std::optional<PreciseTime> read_precise_time(std::string_view text);
// The fourth to sixth digits after the point in the text of a time.
int microseconds_in(std::string_view text);

}  // namespace highwater::sql
