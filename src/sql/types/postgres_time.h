// Time zones and the input of times, as PostgreSQL has them. A number is a time in milliseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "serde/datetime/time_zone.h"
#include "sql/types/type.h"

namespace highwater::sql {

using datetime::TimeZone;

// For the setting TimeZone. As in POSIX, "+02:00" and "GMT+2" are west of Greenwich, whereas the number "+2" is east.
std::optional<TimeZone> find_session_zone(std::string_view name);
// For AT TIME ZONE. There, a name such as CET is a fixed offset and no region.
std::optional<TimeZone> find_named_zone(std::string_view name);

// A local time that is repeated is the later instant. One that is skipped has the offset before the transition.
std::int64_t instant_of(std::int64_t local_time, const TimeZone& zone);

// 1 for 'infinity', -1 for '-infinity', and otherwise 0. No value stands for these times, but one can compare with
// them.
int sign_of_infinity(std::string_view text);

// ISO 8601, also with a blank before the time. Only an instant applies an offset; without one, it is in `zone`.
std::optional<Value> parse_postgres_time(std::string_view text, const Type& type, const TimeZone& zone);

}  // namespace highwater::sql
