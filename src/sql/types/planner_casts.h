// Casts that only the planner writes, to types that have no name in SQL.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "sql/types/interval_value.h"
#include "sql/types/precise_time.h"

namespace highwater::sql {

inline constexpr std::string_view calendar_interval_cast = "calendar interval";
// To a number that is the same for all equal intervals.
inline constexpr std::string_view interval_length_cast = "interval length";
// These two take a time, but no precise one of the other kind.
inline constexpr std::string_view precise_instant_cast = "precise timestamptz";
inline constexpr std::string_view precise_local_time_cast = "precise timestamp";

inline bool is_planner_cast(std::string_view type) {
  return type == calendar_interval_cast || type == interval_length_cast || type == precise_instant_cast ||
         type == precise_local_time_cast;
}

inline ExprPtr cast_by_name(const ExprPtr& expr, std::string_view type) {
  return make_expr({.kind = ExprKind::cast,
                    .args = {expr},
                    .type = std::make_shared<TypeName>(TypeName{.name = std::string(type)}),
                    .position = expr->position});
}

// `type` is a calendar interval, a precise time or a TIMESTAMP.
inline ExprPtr cast_to_time_type(const ExprPtr& expr, const Type& type) {
  if (is_calendar_interval(type)) return cast_by_name(expr, calendar_interval_cast);
  if (!is_precise_time(type)) return cast_by_name(expr, is_instant(type) ? "TIMESTAMPTZ" : "TIMESTAMP");
  return cast_by_name(expr, is_precise_instant(type) ? precise_instant_cast : precise_local_time_cast);
}

}  // namespace highwater::sql
