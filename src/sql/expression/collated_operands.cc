#include "sql/expression/collated_operands.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "common/foundation/base/utf8.h"
#include "sql/expression/operand_groups.h"
#include "sql/types/collation.h"
#include "sql/types/conversion.h"

namespace highwater::sql {
namespace {

enum class Compared : bool { for_equality, for_order };

bool has_unknown_order(const Type& type, const ExpressionRules& rules) {
  const DatabaseType::Kind kind = type.database_type().kind;
  return rules.is_postgres && type.is(TypeKind::string) &&
         (kind == DatabaseType::Kind::opaque || kind == DatabaseType::Kind::enumeration);
}

SqlResult<Collator> open_collator(const std::string& name) {
  Result<Collator> collator = Collator::open(name);
  if (collator) return std::move(*collator);
  return invalid(
      fmt::format("This server cannot compare text by the collation \"{}\", because {}. To compare it otherwise, add "
                  "COLLATE \"C\" or COLLATE \"und-x-icu\".",
                  printable(name.substr(0, 100)), collator.error().text));
}

// Nothing if values of these types can be compared as they are.
SqlResult<std::optional<Collator>> find_collator(const std::vector<Type>& types, Compared purpose,
                                                 const ExpressionRules& rules) {
  if (rules.has_utf16_order) return std::nullopt;
  Collation collation{rules.collation};
  bool is_needed = false;
  for (const Type& type : types) {
    if (purpose == Compared::for_order && has_unknown_order(type, rules))
      return unsupported(
          "The change events do not tell how the database orders this type. To order its text, cast it to TEXT. For an "
          "enum, order by a CASE expression.");
    if (type.is(TypeKind::null)) continue;
    if (!is_text(type) && !type.is(TypeKind::bytes)) return std::nullopt;
    if (type.kind() != types[0].kind() && !types[0].is(TypeKind::null)) return std::nullopt;
    is_needed = is_needed || needs_collation_key(type, rules);
    collation = is_text(type) ? prevailing(type.collation(), collation) : Collation{byte_collation};
  }
  if (!is_needed || (purpose == Compared::for_equality && !ignores_spelling(collation.name))) return std::nullopt;
  HW_ASSIGN(const Collator collator, open_collator(collation.name));
  if (collator.uses_library() && rules.has_library_keys) *rules.has_library_keys = true;
  return collator;
}

std::vector<Type> types_of(const Nodes& operands) {
  std::vector<Type> types;
  for (const NodePtr& operand : operands) types.push_back(operand->type());
  return types;
}

NodePtr mapped_by(const Collator& collator, Value (Collator::*mapping)(const Value&) const, const NodePtr& node,
                  TypeKind result) {
  return map_values(node, result,
                    [=](EvalFrame& frame, const Value& value) { return frame.charge((collator.*mapping)(value)); });
}

SqlResult<NodePtr> fields_as_collation_keys(const NodePtr& node, const ExpressionRules& rules) {
  std::vector<std::optional<Collator>> collators;
  for (const Type::Field& field : node->type().fields()) {
    HW_ASSIGN(collators.emplace_back(), find_collator({field.type}, Compared::for_order, rules));
  }
  if (std::ranges::none_of(collators, [](const auto& it) { return it.has_value(); })) return node;
  return map_values(node, node->type(), [collators](EvalFrame& frame, Value row) {
    for (std::size_t i = 0; i < collators.size(); ++i)
      if (const auto& collator = collators[i]; collator && !row[i].is_null())
        row.mutable_items()[i] = collator->key_of(row[i]);
    return frame.charge(std::move(row));
  });
}

}  // namespace

NodePtr with_collation(const NodePtr& node, const Collation& collation) {
  if (node->type().collation() == collation) return node;
  const Type type = node->type().with_collation(collation);
  if (node->constant() != nullptr) return make_constant(type, *node->constant());
  if (const auto index = node->column()) return make_column_node(type, *index);
  return make_node(type, [node](EvalFrame& frame) { return node->evaluate(frame); });
}

NodePtr with_derived_collation(const NodePtr& node, const Collation& derived, const ExpressionRules& rules) {
  if (derived.name.empty() || !has_text(node->type())) return node;
  const bool is_implied = derived == Collation{rules.collation} && node->type().collation().name.empty();
  return is_implied ? node : with_collation(node, derived);
}

SqlResult<Collation> written_collation(const Expr& call, const Type& operand, const ExpressionRules& rules) {
  std::string name = call.args[1]->text;
  if (name == "default") name = rules.collation.empty() ? byte_collation : rules.collation;
  if (!operand.contains(TypeKind::string) && !operand.is(TypeKind::null))
    return invalid("COLLATE applies to text, not to " + operand.text() + ".");
  if (ignores_spelling(name) && !rules.is_postgres)
    return unsupported("A collation that ignores differences needs PostgreSQL's rules, as in a materialized view.");
  HW_TRY(open_collator(name));
  return Collation{name, Collation::Origin::clause};
}

bool needs_collation_key(const Type& type, const ExpressionRules& rules) {
  if (rules.has_utf16_order) return false;
  if (type.is(TypeKind::bytes)) return rules.is_postgres;
  return is_text(type) ? !type.collation().name.empty() || !rules.collation.empty() : has_unknown_order(type, rules);
}

SqlResult<NodePtr> collation_key_node(const NodePtr& node, const ExpressionRules& rules) {
  if (node->type().is(TypeKind::structure)) return fields_as_collation_keys(node, rules);
  HW_ASSIGN(const std::optional<Collator> collator, find_collator({node->type()}, Compared::for_order, rules));
  return collator ? mapped_by(*collator, &Collator::key_of, node, TypeKind::bytes) : node;
}

SqlResult<NodePtr> collation_keyed_node(const NodePtr& node, const ExpressionRules& rules) {
  HW_ASSIGN(const std::optional<Collator> collator, find_collator({node->type()}, Compared::for_order, rules));
  return collator ? mapped_by(*collator, &Collator::keyed, node, TypeKind::bytes) : node;
}

SqlResult<void> adapt_collated_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  const bool is_like = expr.kind == ExprKind::like;
  const OperandIndexes group = is_like ? OperandIndexes{0, 1} : operand_groups(expr, operands.size()).compared;
  const bool orders =
      expr.kind == ExprKind::between || (expr.kind == ExprKind::comparison && expr.text != "=" && expr.text != "<>");
  Nodes compared;
  for (const std::size_t index : group) compared.push_back(operands[index]);
  // IS NOT NULL has this form.
  if (expr.kind == ExprKind::is_distinct && expr.args[1]->kind == ExprKind::null_literal) return {};
  HW_ASSIGN(const std::optional<Collator> collator, find_collator(types_of(compared), Compared{orders}, rules));
  if (!collator) return {};
  for (const std::size_t index : group)
    operands[index] = is_like ? mapped_by(*collator, &Collator::folded, operands[index], TypeKind::string)
                              : mapped_by(*collator, &Collator::key_of, operands[index], TypeKind::bytes);
  return {};
}

NodePtr bind_case_mapping(const Expr& call, const Nodes& operands, const ExpressionRules& rules) {
  const bool is_upper = call.text == "UPPER" || call.text == "UCASE",
             is_lower = call.text == "LOWER" || call.text == "LCASE";
  if (!is_upper && !is_lower && call.text != "INITCAP") return nullptr;
  if (!rules.is_postgres || rules.has_utf16_order || operands.size() != 1 || !is_text(operands[0]->type()))
    return nullptr;
  const Collator::Mapping mapping =
      case_mapping(prevailing(operands[0]->type().collation(), {rules.collation}).name, is_upper   ? WantedCase::upper
                                                                                        : is_lower ? WantedCase::lower
                                                                                                   : WantedCase::title);
  if (!mapping) return nullptr;
  if (rules.has_library_keys) *rules.has_library_keys = true;
  return map_values(operands[0], TypeKind::string, [mapping](EvalFrame& frame, const Value& text) {
    return frame.charge(Value::string(mapping(text.as_string())));
  });
}

SqlResult<NodePtr> bind_collated_choice(const Expr& call, const Nodes& operands, const ExpressionRules& rules) {
  const bool is_nullif = call.text == "NULLIF" && operands.size() == 2;
  if (!is_nullif && call.text != "GREATEST" && call.text != "LEAST") return nullptr;
  const std::vector<Type> types = types_of(operands);
  HW_ASSIGN(const std::optional<Collator> found, find_collator(types, Compared{!is_nullif}, rules));
  if (!found) return nullptr;
  const TypeKind kind = std::ranges::max(types, {}, &Type::kind).kind();
  return make_node(kind, [operands, is_nullif, collator = *found, is_least = call.text == "LEAST"](EvalFrame& frame) {
    Value chosen = operands[0]->evaluate(frame);
    for (const NodePtr& operand : std::span(operands).subspan(1)) {
      Value next = operand->evaluate(frame);
      if (next.is_null() || (is_nullif && chosen.is_null())) continue;
      const auto order = chosen.is_null() ? std::strong_ordering::equal
                                          : compare_values(collator.key_of(next), collator.key_of(chosen));
      if (is_nullif) return order == 0 ? Value() : chosen;
      if (chosen.is_null() || (is_least ? order < 0 : order > 0)) chosen = std::move(next);
    }
    return chosen;
  });
}

}  // namespace highwater::sql
