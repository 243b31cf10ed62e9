#include "sql/expression/typed_operands.h"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>

#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

constexpr const char* opaque_comparison =
    "The database compares this type by rules of its own. To compare its text, cast it to TEXT.";

bool is_quoted_operand(const Expr& expr, const Nodes& operands, std::size_t index) {
  return expr.args[index]->kind == ExprKind::string_literal && operands[index]->type().is(TypeKind::string);
}

std::string described_type(const Type& type) {
  if (is_enum(type)) return type.database_type().name.empty() ? "an enum" : type.database_type().name;
  return captured_type_name(type).empty() ? type.text() : std::string(captured_type_name(type));
}

class TypedAdapter {
 public:
  TypedAdapter(const Expr& expr, Nodes& operands, const ExpressionRules& rules)
      : expr_(expr), operands_(operands), is_strict_(!rules.has_utf16_order), all_(operands.size()) {
    std::iota(all_.begin(), all_.end(), 0);
  }

  SqlResult<Type> adapt() {
    const ExprKind kind = expr_.kind;
    if (kind == ExprKind::arithmetic || kind == ExprKind::sign) return adapt_arithmetic();
    if (kind == ExprKind::cast && is_money(type_at(0))) remove_types(all_);
    if (kind == ExprKind::like && is_citext(type_at(0)))
      operands_[1] = retyped(operands_[1], type_at(0).database_type());
    const auto [compared, chosen] = operand_groups(expr_, all_.size());
    if (kind == ExprKind::call && chosen.empty()) return adapt_call();
    HW_TRY(agree(compared, Use::compared));
    HW_TRY(agree(chosen, Use::chosen));
    return Type();
  }

 private:
  enum class Use : std::uint8_t { compared, chosen };

  const Type& type_at(std::size_t index) const { return operands_[index]->type(); }
  bool is_untyped(std::size_t index) const {
    return is_quoted_operand(expr_, operands_, index) || type_at(index).is(TypeKind::null);
  }

  void remove_types(const OperandIndexes& group) {
    for (const std::size_t index : group)
      if ((is_captured_type(type_at(index)) && !type_at(index).is_nested()) || is_money(type_at(index)))
        operands_[index] = retyped(operands_[index], {});
  }

  // Of the operands that have a captured type.
  SqlResult<Type> common_captured_type(const OperandIndexes& group) const {
    Type common;
    for (const std::size_t index : group) {
      const Type& type = type_at(index);
      if (!is_captured_type(type)) continue;
      if (is_json_text(common) && is_json_text(type)) {
        if (is_jsonb(type)) common = type;
        continue;
      }
      const Type both = common_type(common, type).value_or(Type());
      if (is_strict_ && !is_captured_type(both))
        return invalid(
            fmt::format("{} and {} have no common type. Add a CAST.", described_type(common), described_type(type)));
      if (is_captured_type(both)) common = both;
    }
    return common;
  }

  // PostgreSQL refuses most of these types beside text that is no literal, but a stream has them as text.
  // Returns the captured type that all operands have now, or the type of NULL.
  SqlResult<Type> agree(const OperandIndexes& group, Use use) {
    HW_ASSIGN(Type common, common_captured_type(group));
    if (common.is(TypeKind::null)) return common;
    if (use == Use::compared && is_cidr(common)) common = common.with_database_type({DatabaseType::Kind::inet});
    const auto is_plain_text = [&](std::size_t index) { return is_text(type_at(index)); };
    if (use == Use::compared && is_strict_ && is_opaque(common) && std::ranges::any_of(group, is_plain_text))
      return unsupported(opaque_comparison);
    const bool takes_text = use == Use::compared && (is_enum(common) || is_json_text(common) || is_address(common));
    const auto fits = [&](std::size_t index) {
      const Type& type = type_at(index);
      return is_untyped(index) || (type.has_form_of(common) && (takes_text || is_captured_type(type)));
    };
    Nodes converted = operands_;
    for (const std::size_t index : group) {
      if (fits(index) && (type_at(index).is(TypeKind::null) || type_at(index).is_nested())) continue;
      SqlResult<NodePtr> node = fits(index) ? typed_conversion(operands_[index], common) : nullptr;
      // Some state has a uuid as text, which any literal may stand beside.
      if (!node && (is_strict_ || !is_uuid(common))) return std::unexpected(std::move(node).error());
      if (!node || !*node) {
        remove_types(group);
        return Type();
      }
      converted[index] = std::move(*node);
    }
    operands_ = std::move(converted);
    return common;
  }

  SqlResult<Type> adapt_arithmetic() {
    const auto money = std::ranges::find_if(operands_, is_money, &ExprNode::type);
    const bool adds = expr_.text == "+" || expr_.text == "-";
    if (money != operands_.end() && is_strict_ && !adds && expr_.kind == ExprKind::arithmetic)
      return unsupported("The database rounds products and quotients of money by its own rules. Cast it to NUMERIC.");
    const Type of_money = money != operands_.end() && is_strict_ ? (*money)->type() : Type();
    HW_ASSIGN(const Type type, agree(all_, Use::chosen));
    remove_types(all_);
    return is_smallint(type) ? type : of_money;
  }

  SqlResult<Type> adapt_call() {
    constexpr std::string_view ignoring_case[] = {"INSTR", "REPLACE", "SPLIT_PART", "STRPOS", "TRANSLATE"};
    const std::string& name = expr_.text;
    if (name == "ABS" || name == "MOD" || name == "BITWISE_AND") return adapt_arithmetic();
    if (name == "NULLIF") {
      const bool stays_small = is_smallint(type_at(0)) && type_at(all_.back()).precision() > 0 &&
                               !type_at(all_.back()).is(TypeKind::decimal);
      HW_TRY(agree(all_, Use::chosen));
      return stays_small ? smallint_type() : Type();
    }
    if (is_strict_ && is_citext(type_at(0)) &&
        (name.starts_with("REGEXP_") || std::ranges::count(ignoring_case, name) > 0))
      return unsupported(
          "The database ignores case when it searches a citext in this way. Cast it to TEXT, or use LOWER.");
    for (NodePtr& operand : operands_)
      if (name == "CONCAT" && !expr_.names.empty() && is_address(operand->type())) operand = address_text_node(operand);
    if (name.starts_with("JSONB_CONTAIN") || name == "ARRAYS_OVERLAP") {
      if (is_strict_ && std::ranges::any_of(operands_, is_opaque, &ExprNode::type))
        return unsupported(opaque_comparison);
      if (std::ranges::any_of(operands_, &Type::is_nested, &ExprNode::type)) HW_TRY(agree(all_, Use::chosen));
    } else if (!name.contains("JSON") && !name.starts_with("ARRAY_")) {
      remove_types(all_);
    }
    return Type();
  }

  const Expr& expr_;
  Nodes& operands_;
  bool is_strict_;  // a stored query of an earlier release must go on
  OperandIndexes all_;
};

Type with_scalar_type(const Type& type, const DatabaseType& scalar) {
  return without_captured_type(type).with_database_type(scalar);
}

}  // namespace

Type type_under_rules(const Type& type, const ExpressionRules& rules) {
  const Type& scalar = scalar_of(type);
  if (is_smallint(scalar) && !rules.has_captured_types()) return without_captured_type(type);
  if (!rules.has_utf16_order) return type;
  if (is_address(scalar)) return with_scalar_type(type, {DatabaseType::Kind::opaque});
  if (is_json_text(scalar) && !rules.has_captured_types())
    return with_scalar_type(type, {is_jsonb(scalar) ? DatabaseType::Kind::opaque : DatabaseType::Kind::none});
  if (is_enum(scalar) && rules.has_text_types) return with_scalar_type(type, {DatabaseType::Kind::enumeration});
  return is_mysql_enum(type) ? type.with_database_type({DatabaseType::Kind::mysql_text}) : type;
}

SqlResult<Type> adapt_typed_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  const auto is_typed = [](const NodePtr& it) { return is_captured_type(it->type()) || is_money(it->type()); };
  return std::ranges::any_of(operands, is_typed) ? TypedAdapter(expr, operands, rules).adapt() : Type();
}

NodePtr with_typed_result(const NodePtr& node, const Type& adapted) {
  if (is_money(adapted)) return retyped(node, adapted.database_type());
  if (!is_smallint(adapted)) return node;
  // An overflow fails only the rows that reach it.
  return typed_conversion(node, adapted).value_or(make_node(adapted, [](EvalFrame& frame) {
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
