#include "sql/types/scales.h"

#include <algorithm>

namespace highwater::sql {
namespace {

// Calls visit(number, its type) for each DECIMAL that is not NULL.
template <class Visit>
void visit_decimals(Value& value, const Type& type, const Visit& visit) {
  if (value.type() == serde::Type::decimal) return visit(value, type);
  if (value.is_null() || !type.is_nested() || !type.contains(TypeKind::decimal)) return;
  const std::span<Value> items = value.mutable_items();
  for (std::size_t i = 0; i < items.size(); ++i)
    visit_decimals(items[i], type.fields()[i % type.fields().size()].type, visit);
}

void set_scale(Value& number, int scale) {
  if (const auto changed = number.as_decimal().with_scale(scale)) number = Value::decimal(*changed);
}

}  // namespace

bool contains_varying_scale(const Type& type) {
  return has_varying_scale(type) ||
         (type.is_nested() && std::ranges::any_of(type.fields(), contains_varying_scale, &Type::Field::type));
}

Value with_full_scales(Value value, const Type& type) {
  visit_decimals(value, type, [](Value& number, const Type& own) {
    if (number.as_decimal().scale() < own.scale()) set_scale(number, own.scale());
  });
  return value;
}

std::vector<int> scales_of(const Value& value, const Type& type) {
  std::vector<int> scales;
  Value copy = value;
  visit_decimals(copy, type, [&](const Value& number, const Type& own) {
    if (has_varying_scale(own)) scales.push_back(number.as_decimal().scale());
  });
  return scales;
}

Value with_scales(Value value, const Type& type, std::span<const int> scales) {
  visit_decimals(value, type, [&](Value& number, const Type& own) {
    if (!has_varying_scale(own)) return;
    if (!scales.empty()) {
      set_scale(number, std::clamp(scales[0], 0, own.scale()));
      scales = scales.subspan(1);
    } else if (number.as_decimal().scale() >= own.scale()) {
      set_scale(number, std::max(number.as_decimal().without_trailing_zeros().scale(), 0));
    }
  });
  return value;
}

std::strong_ordering compare_scales(std::span<const Value> left, std::span<const Value> right) {
  const auto compare = [](const Value& first, const Value& second) {
    if (first.type() != serde::Type::decimal) return compare_scales(first.items(), second.items());
    return first.as_decimal().scale() <=> second.as_decimal().scale();
  };
  return std::lexicographical_compare_three_way(left.begin(), left.end(), right.begin(), right.end(), compare);
}

std::optional<Value> decimal_value(const serde::Decimal& number, const Type& type, serde::Rounding rounding) {
  const int scale = has_varying_scale(type) ? std::clamp(number.scale(), 0, type.scale()) : type.scale();
  const std::optional<serde::Decimal> rounded = number.with_scale(scale, rounding);
  if (!rounded || (rounded->sign() != 0 && rounded->precision() - scale > type.precision() - type.scale()))
    return std::nullopt;
  return Value::decimal(*rounded);
}

Type holding_scales(const Type& common, const Type& own) {
  const Type& number = scalar_of(common);
  const Type& other = scalar_of(own);
  const bool is_plain = number.is(TypeKind::decimal) && number.database_type() == DatabaseType() &&
                        other.is_numeric() &&
                        (other.database_type() == DatabaseType() || is_smallint(other) || has_varying_scale(other));
  const bool changes = is_plain && (has_varying_scale(other) || other.scale() != number.scale());
  return changes ? common.with_database_type({DatabaseType::Kind::varying_scale}) : common;
}

}  // namespace highwater::sql
