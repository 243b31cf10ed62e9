// Rewrites the spellings that earlier releases read otherwise than PostgreSQL does.
#pragma once

#include <string>
#include <string_view>

namespace highwater::sql {

// `doc -> 0::int` becomes `(doc -> 0)::int`, and INTERVAL '1.5' DAY becomes INTERVAL '1.5 DAY'.
std::string with_earlier_meaning(std::string_view statement);
// TIMESTAMP(6) becomes TIMESTAMP, since it had milliseconds.
std::string without_time_precisions(std::string_view statement);

}  // namespace highwater::sql
