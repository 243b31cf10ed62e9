#include "sql/expression/comparison_keys.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "sql/expression/collated_operands.h"
#include "sql/expression/intervals.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/expression/typed_operands.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/padding.h"
#include "sql/types/postgres_output.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

using FoundKeys = SqlResult<std::optional<ComparisonKeys>>;

constexpr char sort_key_end = '\1';  // JSON has it only as an escape

Type sort_key_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::sort_key}); }

template <class KeyOf>
ComparisonKeys keys_of_strings(KeyOf key_of) {
  return {sort_key_type(),
          [key_of](const Value& value) -> Result<Value> {
            HW_ASSIGN(const std::string key, key_of(value.as_string()));
            return Value::string(key);
          },
          [key_of](const Value& value) -> Result<Value> {
            HW_ASSIGN(const std::string key, key_of(value.as_string()));
            return Value::string(fmt::format("{}{}{}", key, sort_key_end, value.as_string()));
          },
          [](const Value& keyed) {
            return Value::string(keyed.as_string().substr(keyed.as_string().rfind(sort_key_end) + 1));
          }};
}

// MariaDB orders the parts of some uuids from the last to the first.
bool lacks_order(const Type& type) {
  return is_opaque(type) || (is_uuid(type) && ignores_spelling(type.collation().name));
}

std::unexpected<Error> unknown_order() {
  return unsupported(
      "The change events do not tell how the database orders this type. To order its text, cast it to TEXT. For an "
      "enum, order by a CASE expression.");
}

FoundKeys enum_keys(const Type& type, const ExpressionRules& rules) {
  if (!has_labels(type) && rules.has_utf16_order) return std::nullopt;
  if (!has_labels(type)) return unknown_order();
  if (rules.has_ordered_enum) *rules.has_ordered_enum = true;
  return keys_of_strings(
      [labels = type.database_type().labels](std::string_view label) { return enum_sort_key(label, labels); });
}

// The strings in it have the collation of the database.
FoundKeys json_keys(const Type& type, Compared purpose, const ExpressionRules& rules) {
  HW_ASSIGN(const std::optional<Collator> collator,
            purpose == Compared::for_equality ? std::nullopt : find_collator({{TypeKind::string}}, purpose, rules));
  return keys_of_strings([type, collator](std::string_view text) { return json_sort_key(text, type, collator); });
}

FoundKeys array_keys(std::span<const Type> types, const Type& type, Compared purpose, const ExpressionRules& rules) {
  std::vector<Type> elements;
  for (const Type& each : types)
    if (each.is(TypeKind::array)) elements.push_back(each.element());
  HW_ASSIGN(const std::optional<ComparisonKeys> of_elements, find_comparison_keys(elements, purpose, rules));
  if (!of_elements && purpose == Compared::for_equality) return std::nullopt;
  const auto key_of = [of_elements](Value array) -> Result<Value> {
    for (Value& item : of_elements ? array.mutable_items() : std::span<Value>()) {
      if (item.is_null()) continue;
      HW_ASSIGN(item, of_elements->key_of(item));
    }
    return Value::string(array_sort_key(array.items()));
  };
  const auto keyed = [key_of, type](const Value& array) -> Result<Value> {
    HW_ASSIGN(const Value key, key_of(array));
    std::string text = std::string(key.as_string()) + sort_key_end;
    append_typed_output(text, array, type, {});
    return Value::string(text);
  };
  const auto value_in =
      [parse = BoundExpr(postgres_conversion(make_column_node(TypeKind::string, 0), type, {}))](const Value& both) {
        const Value text = Value::string(both.as_string().substr(both.as_string().find(sort_key_end) + 1));
        std::string error;
        return parse.evaluate({&text, 1}, error);
      };
  return ComparisonKeys{sort_key_type(), key_of, keyed, value_in};
}

FoundKeys text_keys(std::span<const Type> types, const Type& type, Compared purpose, const ExpressionRules& rules) {
  HW_ASSIGN(const std::optional<Collator> found, find_collator(types, purpose, rules));
  const bool trims = std::ranges::any_of(types, has_own_padding);
  const auto trimmed = [trims](const Value& text) { return trims ? canonical_value(text, own_padding()) : text; };
  if (!found) return trims ? std::optional(ComparisonKeys{TypeKind::string, trimmed}) : std::nullopt;
  return ComparisonKeys{TypeKind::bytes,
                        [trimmed, collator = *found](const Value& text) { return collator.key_of(trimmed(text)); },
                        [collator = *found](const Value& text) { return collator.keyed(text); },
                        [kind = type.kind()](const Value& keyed) { return Collator::value_in(keyed, kind); }};
}

std::vector<Type> types_of(const Nodes& operands) {
  std::vector<Type> types;
  for (const NodePtr& operand : operands) types.push_back(operand->type());
  return types;
}

// The keys of arrays depend on the type of their elements.
SqlResult<void> unify_arrays(Nodes& operands) {
  const auto is_array = [](const NodePtr& it) { return it->type().is(TypeKind::array); };
  if (std::ranges::count_if(operands, is_array) > 1) HW_TRY(coerce_list(operands));
  return {};
}

SqlResult<NodePtr> fields_as_sort_keys(const NodePtr& node, const ExpressionRules& rules) {
  std::vector<Type::Field> fields(node->type().fields().begin(), node->type().fields().end());
  std::vector<std::optional<ComparisonKeys>> all(fields.size());
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (rules.has_utf16_order && is_calendar_interval(fields[i].type)) continue;
    HW_ASSIGN(all[i], find_comparison_keys({&fields[i].type, 1}, Compared::for_sorting, rules));
    if (const auto& keys = all[i]) fields[i].type = keys->type;
  }
  if (std::ranges::none_of(all, [](const auto& it) { return it.has_value(); })) return node;
  return convert_values(node, Type::structure(std::move(fields)), [all](Value row) -> Result<Value> {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const auto& keys = all[i];
      if (!keys || row[i].is_null()) continue;
      HW_ASSIGN(row.mutable_items()[i], keys->key_of(row[i]));
    }
    return row;
  });
}

// Applies a conversion of nodes to a value, or to each element of an array.
template <class Conversion>
NodePtr convert_scalars(const NodePtr& node, const Conversion& conversion) {
  if (!node->type().is(TypeKind::array)) return conversion(node);
  return convert_elements(node, conversion(make_column_node(node->type().element(), 0)));
}

NodePtr array_removal_node(const NodePtr& array, const NodePtr& keys, const NodePtr& removed_key) {
  return make_node(array->type(), [array, keys, removed_key](EvalFrame& frame) {
    const Value all = array->evaluate(frame), removed = removed_key->evaluate(frame);
    EvalFrame inner{.row = {&all, 1}, .error = frame.error};
    const Value of_all = keys->evaluate(inner);
    if (of_all.is_null()) return Value();
    std::vector<Value> kept;
    for (std::size_t i = 0; i < of_all.size(); ++i)
      if (of_all[i] != removed) kept.push_back(all[i]);
    return frame.charge(Value::array(std::move(kept)));
  });
}

}  // namespace

FoundKeys find_comparison_keys(std::span<const Type> types, Compared purpose, const ExpressionRules& rules) {
  const auto is_known = [](const Type& it) { return !it.is(TypeKind::null); };
  const auto first = std::ranges::find_if(types, is_known);
  if (first == types.end()) return std::nullopt;
  const Type& type = *first;
  const bool orders = purpose != Compared::for_equality;
  if (orders && !rules.has_utf16_order && std::ranges::any_of(types, lacks_order)) return unknown_order();
  if (std::ranges::any_of(types, [&](const Type& it) { return is_known(it) && it != type; }))
    return text_keys(types, type, purpose, rules);
  if (is_json_text(type)) return json_keys(type, purpose, rules);
  if (is_enum(type) ? orders : is_mysql_enum(type) && purpose == Compared::for_sorting) return enum_keys(type, rules);
  if (is_address(type) && orders) return keys_of_strings(address_sort_key);
  if (is_calendar_interval(type))
    return ComparisonKeys{interval_length_type(), [](const Value& it) { return Value::decimal(interval_length(it)); }};
  if (rules.orders_arrays() && is_plain_array(type)) return array_keys(types, type, purpose, rules);
  return text_keys(types, type, purpose, rules);
}

SqlResult<NodePtr> sort_key_node(const NodePtr& node, const ExpressionRules& rules) {
  if (node->type().is(TypeKind::structure)) return fields_as_sort_keys(node, rules);
  HW_ASSIGN(const auto keys, find_comparison_keys({&node->type(), 1}, Compared::for_sorting, rules));
  return keys ? convert_values(node, keys->type, keys->key_of) : node;
}

SqlResult<void> use_comparison_keys(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  // IS NOT NULL has this form.
  if (expr.kind == ExprKind::is_distinct && expr.args[1]->kind == ExprKind::null_literal) return {};
  const OperandIndexes group = operand_groups(expr, operands.size()).compared;
  const bool orders =
      expr.kind == ExprKind::between || (expr.kind == ExprKind::comparison && expr.text != "=" && expr.text != "<>");
  Nodes compared;
  for (const std::size_t index : group) compared.push_back(operands[index]);
  if (rules.orders_arrays()) HW_TRY(unify_arrays(compared));
  HW_ASSIGN(const auto keys,
            find_comparison_keys(types_of(compared), orders ? Compared::for_order : Compared::for_equality, rules));
  for (std::size_t i = 0; keys && i < group.size(); ++i)
    operands[group[i]] = convert_values(compared[i], keys->type, keys->key_of);
  return {};
}

SqlResult<NodePtr> use_search_keys(const Expr& call, Nodes& operands, const ExpressionRules& rules) {
  const std::string& name = call.text;
  const bool takes_element = name == "ARRAY_CONTAINS" || name == "ARRAY_POSITION" || name == "ARRAY_REMOVE";
  if (!takes_element && !name.starts_with("JSONB_CONTAIN") && name != "ARRAYS_OVERLAP") return nullptr;
  if (!rules.orders_arrays() || operands.size() != 2 || !is_plain_array(operands[0]->type()) ||
      (takes_element ? operands[1]->type().is_nested() : !is_plain_array(operands[1]->type())))
    return nullptr;
  const auto scalar_at = [&](std::size_t index) { return scalar_of(operands[index]->type()); };
  const bool is_quoted = takes_element && call.args[1]->kind == ExprKind::string_literal;
  if (is_quoted && is_captured_type(scalar_at(0))) {
    HW_ASSIGN(operands[1], typed_conversion(operands[1], scalar_at(0)));
  }
  if (is_interval_type(scalar_at(0)) && (is_quoted || is_interval_type(scalar_at(1))) && scalar_at(0) != scalar_at(1))
    for (NodePtr& operand : operands) operand = convert_scalars(operand, to_calendar_interval);
  const Type types[] = {scalar_at(0), scalar_at(1)};
  HW_ASSIGN(const auto keys, find_comparison_keys(types, Compared::for_equality, rules));
  if (!keys) return nullptr;
  const auto key_of = [of = *keys](const NodePtr& value) { return convert_values(value, of.type, of.key_of); };
  if (name == "ARRAY_REMOVE")
    return array_removal_node(operands[0], convert_scalars(make_column_node(operands[0]->type(), 0), key_of),
                              key_of(operands[1]));
  for (NodePtr& operand : operands) operand = convert_scalars(operand, key_of);
  return nullptr;
}

SqlResult<NodePtr> bind_keyed_choice(const Expr& call, Nodes operands, const ExpressionRules& rules) {
  const bool is_nullif = call.text == "NULLIF" && operands.size() == 2;
  if (!is_nullif && call.text != "GREATEST" && call.text != "LEAST") return nullptr;
  if (rules.orders_arrays()) HW_TRY(unify_arrays(operands));
  const std::vector<Type> types = types_of(operands);
  HW_ASSIGN(const auto keys,
            find_comparison_keys(types, is_nullif ? Compared::for_equality : Compared::for_order, rules));
  if (!keys) return nullptr;
  const Type type = std::ranges::max(types, {}, &Type::kind);
  const auto better = call.text == "LEAST" ? std::strong_ordering::less : std::strong_ordering::greater;
  return make_node(type, [operands, is_nullif, better, key_of = keys->key_of](EvalFrame& frame) {
    Value chosen = operands[0]->evaluate(frame);
    for (const NodePtr& operand : std::span(operands).subspan(1)) {
      Value next = operand->evaluate(frame);
      if (next.is_null() || (is_nullif && chosen.is_null())) continue;
      if (!chosen.is_null()) {
        const Result<Value> of_next = key_of(next), of_chosen = key_of(chosen);
        if (!of_next || !of_chosen) return frame.fail((of_next ? of_chosen : of_next).error().text);
        const std::strong_ordering order = compare_values(*of_next, *of_chosen);
        if (is_nullif) return order == 0 ? Value() : chosen;
        if (order != better) continue;
      }
      chosen = std::move(next);
    }
    return chosen;
  });
}

}  // namespace highwater::sql
