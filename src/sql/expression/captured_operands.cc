#include "sql/expression/captured_operands.h"

#include <algorithm>
#include <numeric>

#include "sql/expression/operators.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

bool is_quoted_operand(const Expr& expr, const Nodes& operands, std::size_t index) {
  return expr.args[index]->kind == ExprKind::string_literal && operands[index]->type().is(TypeKind::string);
}

class CapturedAdapter {
 public:
  CapturedAdapter(const Expr& expr, Nodes& operands, const ExpressionRules& rules)
      : expr_(expr), operands_(operands), rules_(rules), all_(operands.size()) {
    std::iota(all_.begin(), all_.end(), 0);
  }

  SqlResult<Type> adapt() {
    using enum ExprKind;
    const ExprKind kind = expr_.kind;
    if (kind == call) return adapt_call();
    if (kind == arithmetic || kind == sign) return adapt_arithmetic();
    if (kind == searched_case || kind == simple_case) HW_TRY(adapt_case());
    if (kind == make_array) HW_TRY(agree(all_, Text::prevails));
    if (kind == comparison || kind == between || kind == is_distinct || kind == in_list)
      HW_TRY(compare(all_, kind == between || (kind == comparison && expr_.text != "=" && expr_.text != "<>")));
    return Type();
  }

 private:
  using Indexes = std::vector<std::size_t>;
  // Beside text that is no literal. PostgreSQL refuses that, but a table of an earlier release has these types as text.
  enum class Text : std::uint8_t { prevails, yields };

  const Type& type_at(std::size_t index) const { return operands_[index]->type(); }
  bool is_untyped(std::size_t index) const {
    return is_quoted_operand(expr_, operands_, index) || type_at(index).is(TypeKind::null);
  }

  void remove_types(const Indexes& group) {
    for (const std::size_t index : group)
      if (is_captured_type(type_at(index)) && !type_at(index).is_nested())
        operands_[index] = retyped(operands_[index], {});
  }

  // Returns the captured type that all operands have now, or the type of NULL.
  SqlResult<Type> agree(const Indexes& group, Text text) {
    Type common;
    for (const std::size_t index : group) {
      const Type& type = type_at(index);
      if (!is_captured_type(type)) continue;
      if (common.is(TypeKind::null) || is_jsonb(type)) common = type;
      if (is_enum(common) && is_enum(type)) common = common_captured_type(common, type);
    }
    if (common.is(TypeKind::null)) return common;
    const auto fits = [&](std::size_t index) {
      const Type& type = type_at(index);
      if (is_untyped(index) || (type == common && is_captured_type(common_captured_type(common, type)))) return true;
      return type.is(TypeKind::string) && has_sort_key(common) &&
             (text == Text::yields || (is_jsonb(common) && is_json_text(type)));
    };
    if (!std::ranges::all_of(group, fits)) {
      remove_types(group);
      return Type();
    }
    for (const std::size_t index : group) {
      if (type_at(index).is(TypeKind::null) || type_at(index).is_nested()) continue;
      HW_ASSIGN(operands_[index], captured_conversion(operands_[index], common));
    }
    return common;
  }

  // Equal labels are equal strings, but 1.0 equals 1 in a jsonb.
  SqlResult<void> compare(const Indexes& group, bool needs_order) {
    HW_ASSIGN(const Type type, agree(group, Text::yields));
    if (!is_json_text(type) && !(needs_order && is_enum(type))) return {};
    for (const std::size_t index : group) operands_[index] = sort_key_node(operands_[index], rules_);
    return {};
  }

  SqlResult<void> adapt_case() {
    const std::size_t first = expr_.kind == ExprKind::simple_case ? 1 : 0;
    Indexes tests, results;
    for (const std::size_t index : all_)
      (index < first || (index % 2 == first && index + 1 < all_.size()) ? tests : results).push_back(index);
    if (first == 1) HW_TRY(compare(tests, false));
    HW_TRY(agree(results, Text::prevails));
    return {};
  }

  SqlResult<Type> adapt_arithmetic() {
    HW_ASSIGN(const Type type, agree(all_, Text::prevails));
    remove_types(all_);
    return is_smallint(type) ? type : Type();
  }

  SqlResult<Type> adapt_call() {
    const std::string& name = expr_.text;
    if (name == "ABS" || name == "MOD" || name == "BITWISE_AND") return adapt_arithmetic();
    const bool chooses = name == "GREATEST" || name == "LEAST";
    if (chooses || name == "COALESCE" || name == "IFNULL" || name == "NULLIF") {
      const bool stays_small = name == "NULLIF" && is_smallint(type_at(0)) && type_at(all_.back()).precision() > 0 &&
                               !type_at(all_.back()).is(TypeKind::decimal);
      HW_ASSIGN(const Type type, agree(all_, Text::prevails));
      if (!chooses || !has_sort_key(type)) return stays_small ? smallint_type() : Type();
      for (NodePtr& operand : operands_) operand = keyed_value_node(operand, rules_);
      return type;
    }
    if (name.starts_with("JSONB_CONTAIN") || name == "ARRAYS_OVERLAP") {
      if (std::ranges::any_of(operands_, &Type::is_nested, &ExprNode::type)) HW_TRY(agree(all_, Text::prevails));
    } else if (!name.contains("JSON") && !name.starts_with("ARRAY_")) {
      remove_types(all_);
    }
    return Type();
  }

  const Expr& expr_;
  Nodes& operands_;
  const ExpressionRules& rules_;
  Indexes all_;
};

}  // namespace

Type type_under_rules(const Type& type, const ExpressionRules& rules) {
  // ksqlDB's joins and groups go by the bytes of keys.
  if (!rules.is_postgres && ignores_spelling(type.collation().name))
    return type_under_rules(type.with_collation({}), rules);
  if (rules.has_captured_types() || (!rules.has_text_types && is_enum(type))) return type;
  return without_captured_type(type);
}

SqlResult<Type> adapt_captured_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  if (std::ranges::none_of(operands, is_captured_type, &ExprNode::type)) return Type();
  return CapturedAdapter(expr, operands, rules).adapt();
}

NodePtr with_captured_result(const NodePtr& node, const Type& adapted) {
  if (adapted.is(TypeKind::null)) return node;
  if (!is_smallint(adapted))
    return make_node(adapted, [node](EvalFrame& frame) { return without_sort_key(node->evaluate(frame)); });
  // An overflow fails only the rows that reach it.
  return captured_conversion(node, adapted).value_or(make_node(adapted, [](EvalFrame& frame) {
    return frame.fail("The number exceeds SMALLINT");
  }));
}

std::string_view json_function_for(const Expr& expr, const Nodes& operands) {
  if (operands.empty() || !is_json_text(operands[0]->type())) return {};
  if (expr.kind == ExprKind::subscript) return "JSON_PART";
  if (expr.kind == ExprKind::arithmetic) return expr.text == "-" ? "JSONB_DELETE" : "";
  if (expr.kind != ExprKind::call) return {};
  // These three also take text, with other results.
  if (expr.text == "JSON_GET") return "JSON_PART";
  if (expr.text == "JSON_GET_TEXT") return "JSON_PART_TEXT";
  return expr.text == "JSON_ARRAY_LENGTH" ? "JSONB_ARRAY_LENGTH" : "";
}

SqlResult<std::size_t> count_jsonb_parts(const Expr& call, const Nodes& operands) {
  if (call.text != "CONCAT" || call.names.empty() || !(is_jsonb(operands[0]->type()) || is_jsonb(operands[1]->type())))
    return 0;
  if (call.names.size() > 1 && is_jsonb(operands[0]->type()))
    return invalid("After || on a jsonb, -> and ->> need parentheses: (a || b) -> 'key', or a || (b -> 'key').");
  std::size_t count = 0;
  while (count < operands.size() && (is_jsonb(operands[count]->type()) || is_quoted_operand(call, operands, count) ||
                                     operands[count]->type().is(TypeKind::null)))
    ++count;
  if (count > max_nesting) return invalid("Too many jsonb values are concatenated.");
  return count < 2 ? 0 : count;
}

}  // namespace highwater::sql
