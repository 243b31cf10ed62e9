// Casts that only the planner writes, to types that have no name in SQL.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {

inline constexpr std::string_view calendar_interval_cast = "calendar interval";
// To a number that is the same for all equal intervals.
inline constexpr std::string_view interval_length_cast = "interval length";
inline constexpr std::string_view interval_text_cast = "interval text";
// Rounds down each time in a value, or gives an interval as its length.
inline constexpr std::string_view milliseconds_cast = "whole milliseconds";
inline constexpr std::string_view precise_instant_cast = "precise timestamptz";
inline constexpr std::string_view precise_local_time_cast = "precise timestamp";

inline bool is_planner_cast(std::string_view type) {
  return type == calendar_interval_cast || type == interval_length_cast || type == interval_text_cast ||
         type == milliseconds_cast || type == precise_instant_cast || type == precise_local_time_cast;
}

inline ExprPtr cast_by_name(const ExprPtr& expr, std::string_view type, std::vector<std::int64_t> parameters = {}) {
  return make_expr(
      {.kind = ExprKind::cast,
       .args = {expr},
       .type = std::make_shared<TypeName>(TypeName{.name = std::string(type), .parameters = std::move(parameters)}),
       .position = expr->position});
}

// `type` is a numeric without a declared scale, or an array of them. The parser reads NUMERIC(p, s) as a DECIMAL.
inline ExprPtr cast_to_numeric(const ExprPtr& expr, const Type& type) {
  const Type& number = type.is(TypeKind::array) ? type.element() : type;
  Expr cast = *cast_by_name(expr, "NUMERIC", {number.precision(), number.scale()});
  if (type.is(TypeKind::array))
    cast.type = std::make_shared<TypeName>(TypeName{.name = "[]", .arguments = {*cast.type}});
  return make_expr(std::move(cast));
}

// `type` is a calendar interval, a precise time, a TIMESTAMP or a TIME(6).
inline ExprPtr cast_to_time_type(const ExprPtr& expr, const Type& type) {
  if (is_calendar_interval(type)) return cast_by_name(expr, calendar_interval_cast);
  const std::string_view name = is_instant(type) ? "TIMESTAMPTZ" : kind_name(type.kind());
  if (type.has_microseconds()) return cast_by_name(expr, name, {6});
  if (!is_precise_time(type)) return cast_by_name(expr, name);
  return cast_by_name(expr, is_precise_instant(type) ? precise_instant_cast : precise_local_time_cast);
}

}  // namespace highwater::sql
