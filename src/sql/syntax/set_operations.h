// INTERSECT and EXCEPT, as groups over the UNION ALL of both sides, in which a last column tells the side.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sql/syntax/statement.h"

namespace highwater::sql {

Query select_all_from(Query inner, Position at);

struct SetOperation {
  enum class Kind : std::uint8_t { intersect, except };
  Kind kind = Kind::intersect;
  bool keeps_duplicates = false;
  Position position;
};

// What one of them adds at most to the count of subqueries.
inline constexpr std::size_t set_operation_subqueries = 5;

// The parser does not know the columns, so the planner must call complete_set_operation().
Query make_set_operation(Query left, Query right, const SetOperation& operation);

// `columns` are those that `*` selects of the query's first input. Does nothing to other queries.
void complete_set_operation(Query& query, std::vector<std::string>& columns);

}  // namespace highwater::sql
