#include "sql/expression/collated_operands.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "sql/expression/operand_groups.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

SqlResult<Collator> open_collator(const std::string& name) {
  Result<Collator> collator = Collator::open(name);
  if (collator) return std::move(*collator);
  return invalid(
      fmt::format("This server cannot compare text by the collation \"{}\", because {}. To compare it otherwise, add "
                  "COLLATE \"C\" or COLLATE \"und-x-icu\".",
                  printable(name.substr(0, 100)), collator.error().text));
}

bool needs_collation_key(const Type& type, const ExpressionRules& rules) {
  if (type.is(TypeKind::bytes)) return rules.is_postgres;
  return !type.collation().name.empty() || !rules.collation.empty() || is_citext(type);
}

}  // namespace

SqlResult<std::optional<Collator>> find_collator(std::span<const Type> types, Compared purpose,
                                                 const ExpressionRules& rules) {
  if (rules.has_utf16_order) return std::nullopt;
  Collation collation{rules.collation};
  bool is_needed = false, ignores_case = true;
  for (const Type& type : types) {
    if (type.is(TypeKind::null)) continue;
    if (!is_text(type) && !type.is(TypeKind::bytes)) return std::nullopt;
    if (type.kind() != types[0].kind() && !types[0].is(TypeKind::null)) return std::nullopt;
    is_needed = is_needed || needs_collation_key(type, rules);
    ignores_case = ignores_case && is_citext(type);
    collation = is_text(type) ? prevailing(type.collation(), collation) : Collation{byte_collation};
  }
  if (collation.origin == Collation::Origin::database && std::ranges::any_of(types, lacks_collation))
    return unsupported(
        "The database may ignore case or accents in this text, and no change event has named its collation. Declare "
        "the column with COLLATE. To compare the exact text, add COLLATE \"C\".");
  const bool is_loose = ignores_spelling(collation.name), is_equated = purpose == Compared::for_equality;
  if (!is_needed || (is_equated && !is_loose && !ignores_case)) return std::nullopt;
  HW_ASSIGN(const Collator collator,
            open_collator(collation.name.empty() || (is_equated && !is_loose) ? byte_collation : collation.name));
  if (collator.uses_library() && rules.has_library_keys) *rules.has_library_keys = true;
  if (!ignores_case || is_loose) return collator;
  if (rules.has_library_keys && rules.collation.contains("-x-icu")) *rules.has_library_keys = true;
  return collator.without_case(rules.collation);
}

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

Collation chosen_collation(const Expr& expr, const Nodes& operands) {
  Collation collation;
  for (const std::size_t index : operand_groups(expr, operands.size()).chosen)
    if (const Type& type = operands[index]->type(); type.contains(TypeKind::string))
      collation = prevailing(collation, type.collation());
  return collation;
}

SqlResult<void> check_one_collation(const Expr& expr, const Nodes& operands, const ExpressionRules& rules) {
  const OperandIndexes group = operand_groups(expr, operands.size()).compared;
  if (!rules.orders_arrays() || group.size() < 3 || !is_text(operands[0]->type())) return {};
  const auto is_constant = [](const NodePtr& it) { return it->constant() != nullptr; };
  // It gives a list of constants one type too.
  if (expr.kind == ExprKind::in_list && std::ranges::all_of(std::span(operands).subspan(1), is_constant)) return {};
  const auto takes_citext = [&](std::size_t index) {
    return is_citext(operands[index]->type()) || expr.args[index]->kind == ExprKind::string_literal;
  };
  const Type& subject = operands[0]->type();
  std::optional<std::pair<std::string, bool>> earlier;  // the collation, and whether the pair is of citext
  for (const std::size_t index : std::span(group).subspan(1)) {
    const Type& type = operands[index]->type();
    if (!is_text(type)) continue;
    const std::string name = prevailing(prevailing(subject.collation(), type.collation()), {rules.collation}).name;
    if (is_mysql_collation(name)) return {};  // MySQL chooses one for all
    const std::pair own(expr.kind == ExprKind::between || ignores_spelling(name) ? name : "",
                        takes_citext(0) && takes_citext(index) && (is_citext(subject) || is_citext(type)));
    if (std::exchange(earlier, own).value_or(own) != own)
      return unsupported("These values have different collations, or only some are citext. Compare them one by one.");
  }
  return {};
}

SqlResult<void> fold_like_operands(Nodes& operands, const ExpressionRules& rules) {
  const Type types[] = {operands[0]->type(), operands[1]->type()};
  HW_ASSIGN(const std::optional<Collator> found, find_collator(types, Compared::for_equality, rules));
  if (!found) return {};
  for (NodePtr& operand : std::span(operands).first(2))
    operand = map_values(operand, TypeKind::string, [collator = *found](EvalFrame& frame, const Value& text) {
      return frame.charge(collator.folded(text));
    });
  return {};
}

NodePtr bind_case_mapping(const Expr& call, const Nodes& operands, const ExpressionRules& rules) {
  const bool is_upper = call.text == "UPPER" || call.text == "UCASE",
             is_lower = call.text == "LOWER" || call.text == "LCASE";
  if (!is_upper && !is_lower && call.text != "INITCAP") return nullptr;
  if (!rules.is_postgres || rules.has_utf16_order || operands.size() != 1 || !is_text(operands[0]->type()))
    return nullptr;
  const std::string collation = prevailing(operands[0]->type().collation(), {rules.collation}).name;
  const Collator::Mapping mapping = case_mapping(collation, is_upper   ? WantedCase::upper
                                                            : is_lower ? WantedCase::lower
                                                                       : WantedCase::title);
  if (!mapping) return nullptr;
  if (rules.has_library_keys && collation.contains("-x-icu")) *rules.has_library_keys = true;
  return map_values(operands[0], TypeKind::string, [mapping](EvalFrame& frame, const Value& text) {
    return frame.charge(Value::string(mapping(text.as_string())));
  });
}

}  // namespace highwater::sql
