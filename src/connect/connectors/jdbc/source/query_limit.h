// Finds a limit on the rows of a user's query. No I/O.
#pragma once

#include <cstdint>
#include <string_view>

namespace highwater::connect::jdbc_source {

enum class SqlDialect : std::uint8_t { postgres, mysql };

// Whether LIMIT or FETCH FIRST applies to the query, or to a subquery that it selects FROM. A limit in any other
// subquery, such as a lateral join's, chooses values and not rows.
bool limits_rows(std::string_view query, SqlDialect dialect);

}  // namespace highwater::connect::jdbc_source
