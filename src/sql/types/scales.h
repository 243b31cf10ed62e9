// A numeric without a declared scale is a DECIMAL whose values have scales of their own, up to that of the type. Keys,
// topics and the state of earlier releases have such a value filled up with zeros
// (docs/dev/decisions/0044-sql-state-layout.md).
#pragma once

#include <compare>
#include <optional>
#include <span>
#include <vector>

#include "sql/types/database_type.h"

namespace highwater::sql {

// These work on numbers at any depth.
bool contains_varying_scale(const Type& type);
Value with_full_scales(Value value, const Type& type);
std::vector<int> scales_of(const Value& value, const Type& type);
// Undoes with_full_scales(). A filled numeric beyond the list loses all zeros at its end.
Value with_scales(Value value, const Type& type, std::span<const int> scales = {});
// Orders equal values, so it tells 1.0 from 1.00.
std::strong_ordering compare_scales(std::span<const Value> left, std::span<const Value> right);

// Returns the number as a value of that DECIMAL, or nothing if it does not fit.
std::optional<Value> decimal_value(const serde::Decimal& number, const Type& type, serde::Rounding rounding);

// Turns `common` into a numeric, or an array of them, if it would otherwise change the scale of a value of `own`.
Type holding_scales(const Type& common, const Type& own);

}  // namespace highwater::sql
