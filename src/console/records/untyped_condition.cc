#include "console/records/untyped_condition.h"

#include <highwater/serde/codec.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "sql/types/conversion.h"

namespace highwater::console {
namespace {

using sql::Type;
using sql::TypeKind;
using sql::Value;

constexpr std::size_t bindings_max = 32;
constexpr std::size_t type_attempts_max = 200;
constexpr int decimal_digits_max = 100;
constexpr int whole_digits = 20;  // so that decimals differ in type only by their scale

struct Typed {
  Type type;
  Value value;
};

std::optional<Typed> with_type(const Value& value);

Typed decimal_with_type(const Value& value) {
  const serde::Decimal number = value.as_decimal();
  const int scale = std::max(number.scale(), 0);
  const int precision = std::max(number.precision() - number.scale(), whole_digits) + scale;
  if (precision > decimal_digits_max) return {TypeKind::float64, Value::float64(value.as_double())};
  return {Type::decimal(precision, scale), Value::decimal(number.with_scale(scale).value_or(number))};
}

std::optional<Typed> array_with_type(const Value& value) {
  std::vector<Typed> elements;
  Type common;
  for (const Value& item : value.items()) {
    auto element = with_type(item);
    const auto wider = element ? sql::common_type(common, element->type) : std::nullopt;
    if (!wider || !wider->check_limits({})) return std::nullopt;
    common = *wider;
    elements.push_back(std::move(*element));
  }
  // Each element gets all fields of the common type.
  if (common.fields().size() * elements.size() > serde::max_record_values) return std::nullopt;
  std::vector<Value> items;
  for (const Typed& element : elements) {
    auto item = sql::convert(element.value, element.type, common, sql::Conversion::implicit);
    if (!item) return std::nullopt;
    items.push_back(std::move(*item));
  }
  return Typed{Type::array(common), Value::array(std::move(items))};
}

std::optional<Typed> object_with_type(const Value& value) {
  std::vector<Type::Field> fields;
  std::vector<Value> items;
  for (std::size_t i = 0; i < value.size(); ++i) {
    auto member = with_type(value.value(i));
    if (!member) return std::nullopt;
    fields.push_back({sql::upper_case(value.key(i).as_string()), member->type});
    items.push_back(std::move(member->value));
  }
  const Type type = Type::structure(std::move(fields));
  if (!type.check_limits({})) return std::nullopt;
  return Typed{type, Value::structure(std::move(items))};
}

std::optional<Typed> with_type(const Value& value) {
  const serde::Type type = value.type();
  if (type == serde::Type::string) return Typed{TypeKind::string, value};
  if (type == serde::Type::int64) return Typed{TypeKind::bigint, value};
  if (type == serde::Type::decimal) return decimal_with_type(value);
  if (type == serde::Type::boolean) return Typed{TypeKind::boolean, value};
  if (type == serde::Type::float64) return Typed{TypeKind::float64, value};
  if (type == serde::Type::bytes) return Typed{TypeKind::bytes, value};
  if (type == serde::Type::timestamp) return Typed{TypeKind::timestamp, value};
  if (type == serde::Type::date) return Typed{TypeKind::date, value};
  if (type == serde::Type::time) return Typed{TypeKind::time, value};
  if (type == serde::Type::array) return array_with_type(value);
  return type == serde::Type::map ? object_with_type(value) : Typed{};
}

void collect_member_names(const sql::Expr& expr, std::set<std::string>& names) {
  if (expr.kind == sql::ExprKind::field) names.insert(expr.text);
  for (const sql::ExprPtr& arg : expr.args) collect_member_names(*arg, names);
}

}  // namespace

UntypedCondition::UntypedCondition(sql::ExprPtr expr, const std::map<const sql::Expr*, std::size_t>& fields)
    : expr_(std::move(expr)) {
  for (const auto& [node, index] : fields) value_indexes_.push_back(index);
  std::ranges::sort(value_indexes_);
  value_indexes_.erase(std::ranges::unique(value_indexes_).begin(), value_indexes_.end());
  for (const auto& [node, index] : fields)
    slots_[node] = static_cast<std::size_t>(std::ranges::find(value_indexes_, index) - value_indexes_.begin());
  types_.resize(value_indexes_.size());
  row_.resize(value_indexes_.size());
}

const UntypedCondition::Binding& UntypedCondition::binding_for(std::span<const Value> values) {
  for (std::size_t slot = 0; slot < row_.size(); ++slot) {
    const Value& value = values[value_indexes_[slot]];
    auto typed = with_type(value);
    types_[slot] = typed ? std::move(typed->type) : Type(TypeKind::string);
    row_[slot] = typed ? std::move(typed->value) : Value::string(serde::to_json(value));
  }
  auto binding = std::ranges::find(bindings_, types_, &Binding::types);
  if (binding == bindings_.end()) {
    if (bindings_.size() == bindings_max) bindings_.pop_back();
    binding = bindings_.insert(bindings_.end(), create_binding());
  }
  return *binding;
}

bool UntypedCondition::compares_time() const {
  using enum sql::ExprKind;
  if (expr_->kind != comparison && expr_->kind != between && expr_->kind != in_list && expr_->kind != is_distinct)
    return false;
  return std::ranges::any_of(expr_->args, [this](const sql::ExprPtr& arg) {
    const auto slot = slots_.find(arg.get());
    return slot != slots_.end() && types_[slot->second].is_temporal();
  });
}

Value UntypedCondition::evaluate(std::span<const Value> values, std::span<const Value> texts, std::string& problem) {
  const Binding* binding = &binding_for(values);
  if (!binding->expr && !compares_time()) binding = &binding_for(texts);
  if (!binding->problem.empty() && problem.empty()) problem = binding->problem;
  std::string error;
  Value result = binding->expr ? binding->expr.evaluate(row_, error) : Value();
  if (!error.empty() && problem.empty()) problem = error + '.';
  return result;
}

sql::SqlResult<sql::BoundExpr> UntypedCondition::bind(std::span<const Type> types) const {
  const auto find = [&](const sql::Expr& node) -> std::optional<sql::Slot> {
    const auto found = slots_.find(&node);
    if (found == slots_.end()) return std::nullopt;
    return sql::Slot{found->second, types[found->second]};
  };
  return sql::bind_predicate(*expr_, {.find = find}, "A condition");
}

// NULL and the empty array are values of many types.
std::vector<Type> UntypedCondition::possible_types(const Type& type) const {
  std::vector<Type> types{type};
  if (type.is(TypeKind::null)) {
    types.insert(types.end(), {TypeKind::string, TypeKind::bigint, TypeKind::boolean, TypeKind::bytes});
  } else if (!type.is(TypeKind::array) || !type.element().is(TypeKind::null)) {
    return types;
  }
  std::set<std::string> names;
  collect_member_names(*expr_, names);
  for (const TypeKind kind : {TypeKind::string, TypeKind::bigint}) {
    types.push_back(Type::array(kind));
    std::vector<Type::Field> members;
    members.reserve(names.size());
    for (const std::string& name : names) members.push_back({name, kind});
    if (!members.empty()) types.push_back(Type::array(Type::structure(std::move(members))));
  }
  return types;
}

UntypedCondition::Binding UntypedCondition::create_binding() const {
  std::vector<std::vector<Type>> choices;
  std::size_t longest = 1, combinations = 1;
  for (const Type& type : types_) {
    const std::size_t count = choices.emplace_back(possible_types(type)).size();
    longest = std::max(longest, count);
    combinations = std::min(combinations * count, type_attempts_max);
  }
  Binding binding{.types = types_};
  std::vector<Type> types(types_.size());
  // First the same choice for all slots, and then the combinations.
  for (std::size_t attempt = 0; attempt < longest + (combinations > longest ? combinations : 0); ++attempt) {
    std::size_t digits = attempt - std::min(attempt, longest);
    for (std::size_t slot = 0; slot < types.size(); ++slot) {
      const std::size_t count = choices[slot].size();
      types[slot] = choices[slot][(attempt < longest ? attempt : digits) % count];
      digits /= count;
    }
    auto bound = bind(types);
    if (bound) return {types_, std::move(*bound), {}};
    if (attempt == 0) binding.problem = sql::to_sql(*expr_).substr(0, 200) + ": " + bound.error().text;
  }
  // The condition may be right for a type that was not tried.
  if (std::ranges::find(types_, Type()) != types_.end()) binding.problem.clear();
  return binding;
}

}  // namespace highwater::console
