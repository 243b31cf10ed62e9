#include "sql/expression/binder.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"
#include "sql/expression/collated_operands.h"
#include "sql/expression/comparison_keys.h"
#include "sql/expression/database_operands.h"
#include "sql/expression/intervals.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/expression/postgres_operands.h"
#include "sql/expression/time_precision.h"
#include "sql/expression/typed_operands.h"
#include "sql/functions/exact_sums.h"
#include "sql/functions/postgres_aggregates.h"
#include "sql/functions/registry.h"
#include "sql/functions/standard_aggregates.h"
#include "sql/functions/standard_scalars.h"
#include "sql/functions/system_functions.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/padding.h"
#include "sql/types/planner_casts.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

// Larger constants are computed for each row, so that a short statement cannot hold much memory.
constexpr std::size_t max_folded_bytes = 4096;

constexpr const char* misplaced_months = "An INTERVAL of months can only be added to a DATE or a TIMESTAMP.";

// Only the planner calls it.
constexpr std::string_view sort_key_function = "SORT KEY";

// In PostgreSQL's order, -0 and 0 tie.
NodePtr without_negative_zero(const NodePtr& number) {
  return make_node(TypeKind::float64, [number](EvalFrame& frame) {
    const Value value = number->evaluate(frame);
    return value.is_null() ? value : Value::float64(value.as_double() + 0.0);
  });
}

NodePtr full_scales_node(const NodePtr& node) {
  return map_values(node, node->type(),
                    [type = node->type()](EvalFrame&, const Value& value) { return with_full_scales(value, type); });
}

// The state of earlier releases has each numeric filled up, and their queries computed without those zeros.
NodePtr unfilled_node(const NodePtr& node, const ExpressionRules& rules) {
  if (!rules.has_full_scales || !rules.is_postgres || !contains_varying_scale(node->type())) return node;
  return map_values(node, node->type(),
                    [type = node->type()](EvalFrame&, const Value& value) { return with_scales(value, type); });
}

NodePtr refilled_node(const NodePtr& node, const ExpressionRules& rules) {
  const bool may_lack_zeros = rules.has_full_scales && rules.is_postgres && !node->column();
  return may_lack_zeros && node->type().contains(TypeKind::decimal) ? full_scales_node(node) : node;
}

// Gives the numbers among which an operator chooses their common type, but leaves each its scale.
SqlResult<void> keep_chosen_scales(const Expr& expr, Nodes& operands) {
  const OperandIndexes group = operand_groups(expr, operands.size()).chosen;
  Nodes chosen;
  for (const std::size_t index : group) chosen.push_back(operands[index]);
  Type common = coerce_list(chosen).value_or(Type());
  for (const std::size_t index : group) common = holding_scales(common, operands[index]->type());
  if (!has_varying_scale(scalar_of(common))) return {};
  for (const std::size_t index : group) {
    HW_ASSIGN(const NodePtr converted, coerce(operands[index], common));
    operands[index] = retyped(converted, {DatabaseType::Kind::varying_scale});
  }
  return {};
}

// The same for a function whose result has the common type of some arguments.
void keep_argument_scales(SignatureMatch& match, const Nodes& nodes) {
  const auto is_shared = [&](const Type& type) { return scalar_of(type) == scalar_of(match.result); };
  for (std::size_t i = 0; i < nodes.size(); ++i)
    if (is_shared(match.types[i])) match.result = holding_scales(match.result, nodes[i]->type());
  for (Type& type : match.types)
    if (has_varying_scale(scalar_of(match.result)) && is_shared(type))
      type = type.with_database_type({DatabaseType::Kind::varying_scale});
}

bool is_constant_node(const NodePtr& node) { return node->constant() != nullptr; }

std::vector<Argument> describe_arguments(const Expr& call, const Nodes& nodes) {
  std::vector<Argument> arguments(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i)
    arguments[i] = {nodes[i]->type(), nodes[i]->constant(), call.args[i]->kind == ExprKind::interval_unit};
  return arguments;
}

bool is_system_call(const Expr& call, const SystemFunctions* system) {
  return system != nullptr && !system->find(call.text).empty();
}

// Clients write OIDs in quotes.
SqlResult<ResolvedFunction> resolve_system_call(const Expr& call, Nodes& nodes, const SystemFunctions& system) {
  if (auto function = resolve_system_function(call, describe_arguments(call, nodes), system)) return function;
  for (std::size_t i = 0; i < nodes.size(); ++i)
    if (call.args[i]->kind == ExprKind::string_literal && whole_number<Oid>(call.args[i]->text))
      nodes[i] = number_literal(call.args[i]->text);
  return resolve_system_function(call, describe_arguments(call, nodes), system);
}

SqlResult<ResolvedFunction> resolve_and_coerce(const Expr& call, Nodes& nodes, const ExpressionRules& rules,
                                               const SystemFunctions* system = nullptr) {
  const auto resolve = rules.is_postgres ? resolve_postgres_function : resolve_function;
  HW_ASSIGN(ResolvedFunction function, is_system_call(call, system) ? resolve_system_call(call, nodes, *system)
                                                                    : resolve(call, describe_arguments(call, nodes)));
  function.match.zone = rules.zone;
  function.match.has_full_scales = rules.has_full_scales;
  if (rules.keeps_scales()) keep_argument_scales(function.match, nodes);
  // Places that differ between rows may exceed those of the number.
  if (Type& result = function.match.result;
      rules.keeps_scales() && has_varying_scale(result) && (call.text == "ROUND" || call.text == "TRUNC"))
    result = varying_decimal(result.precision() - result.scale(), std::max(result.scale(), varying_decimal().scale()));
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string_view parameter = function.match.parameters[i];
    if (parameter == "PATH" && nodes[i]->type().is(TypeKind::string)) nodes[i] = split_array(nodes[i]);
    if (parameter.starts_with("JSON")) {
      HW_ASSIGN(nodes[i], typed_conversion(nodes[i], function.match.types[i]));
    }
    // A function sees each decimal with its own scale.
    if (nodes[i]->type().is(TypeKind::decimal) && function.match.types[i].is(TypeKind::decimal)) continue;
    HW_ASSIGN(nodes[i], coerce(nodes[i], function.match.types[i]));
  }
  return function;
}

enum class NullArgument : std::uint8_t { as_defined, gives_null };

NodePtr call_node(const PreparedScalar& function, const Nodes& operands, NullArgument nulls) {
  return make_node(function.match().result, [=](EvalFrame& frame) {
    std::array<Value, 4> few;
    std::vector<Value> many(operands.size() > few.size() ? operands.size() : 0);
    const std::span<Value> args(many.empty() ? few.data() : many.data(), operands.size());
    const bool failed_before = frame.lambda_failed;
    for (std::size_t i = 0; i < args.size(); ++i) args[i] = operands[i]->evaluate(frame);
    frame.lambda_failed = failed_before;
    if (nulls == NullArgument::gives_null && std::ranges::any_of(args, &Value::is_null)) return Value();
    return frame.charge(frame.is_exhausted() ? Value() : function.invoke(args, frame.error));
  });
}

NodePtr defined_call_node(const DefinedFunction& function, const Nodes& operands) {
  return make_node(function.result, [body = function.body, operands](EvalFrame& frame) {
    const bool failed_before = frame.lambda_failed;
    std::vector<Value> args;
    args.reserve(operands.size());
    for (const NodePtr& operand : operands) args.push_back(operand->evaluate(frame));
    frame.lambda_failed = failed_before;
    if (frame.is_exhausted()) return Value();
    EvalFrame inner{.row = args, .error = frame.error, .work_bytes = frame.work_bytes};
    Value result = body->evaluate(inner);
    frame.work_bytes = inner.work_bytes;
    return frame.charge(std::move(result));
  });
}

// For an argument or the result of a defined function. Only the rounding of decimals loses anything.
SqlResult<NodePtr> assign_to(const NodePtr& node, const Type& type, const std::string& subject, Position position) {
  if (can_assign(node->type(), type)) return make_conversion(node, type, Conversion::cast);
  return invalid(subject + " must be " + type.text() + ", not " + node->type().text() + ". Add a CAST.", position);
}

// The operands after the first value are not evaluated, so they cannot fail the query.
NodePtr coalesce_node(const Type& type, Nodes operands) {
  for (NodePtr& operand : operands) operand = make_conversion(operand, type, Conversion::cast);
  return make_node(type, [operands](EvalFrame& frame) {
    const bool failed_before = frame.lambda_failed;
    Value value;
    for (std::size_t i = 0; i < operands.size() && value.is_null(); ++i) value = operands[i]->evaluate(frame);
    frame.lambda_failed = failed_before;
    return value;
  });
}

NodePtr single_value_node(const NodePtr& value, const NodePtr& rows) {
  return make_node(value->type(), [value, rows](EvalFrame& frame) {
    const Value count = rows->evaluate(frame);
    if (count.is_null() || count.as_int() <= 1) return value->evaluate(frame);
    return frame.fail("A subquery that is used as a value has more than one row");
  });
}

// As in PostgreSQL, exact numbers and dates may stand beside a string, and with `||` booleans too.
void convert_concatenated(Nodes& operands, const Expr& call) {
  if (std::ranges::none_of(operands, [](const NodePtr& it) { return it->type().is(TypeKind::string); })) return;
  for (NodePtr& operand : operands) {
    const Type type = operand->type();
    if ((type.kind() >= (call.names.empty() ? TypeKind::integer : TypeKind::boolean) &&
         type.kind() <= TypeKind::decimal) ||
        type.is(TypeKind::date))
      operand = make_conversion(operand, TypeKind::string, Conversion::cast);
  }
}

NodePtr variable_node(const Type& type, std::size_t index) {
  return make_node(type, [index](EvalFrame& frame) { return frame.variables[index]; });
}

SqlResult<void> read_time_literals(const Expr& expr, Nodes& operands) {
  const auto is_time_column = [](const ExprPtr& arg) {
    return arg->kind == ExprKind::column &&
           (arg->text == "ROWTIME" || arg->text == "WINDOWSTART" || arg->text == "WINDOWEND");
  };
  if (std::ranges::none_of(expr.args, is_time_column)) return {};
  for (std::size_t i = 0; i < operands.size(); ++i) {
    if (expr.args[i]->kind != ExprKind::string_literal) continue;
    const auto time = datetime::parse_iso_timestamp(expr.args[i]->text);
    if (!time) return invalid("Expected a time such as '2024-02-29T13:25:00.000+0100'.", expr.args[i]->position);
    operands[i] = make_constant(TypeKind::bigint, Value::int64(*time));
  }
  return {};
}

// As in PostgreSQL, NULL and a quoted number or boolean take the type of the other operand.
void adapt_literals(const Expr& expr, Nodes& operands) {
  for (std::size_t i = 0; i < operands.size(); ++i) {
    const Type other = operands[i == 0 ? 1 : 0]->type();
    if (expr.args[i]->kind == ExprKind::null_literal) operands[i] = make_constant(other, {});
    if (expr.args[i]->kind != ExprKind::string_literal || !operands[i]->type().is(TypeKind::string)) continue;
    if (other.is(TypeKind::boolean)) operands[i] = coerce(operands[i], other).value_or(operands[i]);
    if (const NodePtr number = other.is_numeric() ? number_literal(expr.args[i]->text) : nullptr) operands[i] = number;
  }
}

// Refuses what the parser has read otherwise than PostgreSQL would. It marks such an expression with a type.
SqlResult<void> check_postgres_reading(const Expr& expr) {
  if (expr.kind == ExprKind::call)
    return unsupported(
        "An expression after -> or ->> is not supported without parentheses. Write doc -> (2 - 1), or (doc -> 2) - 1.",
        expr.position);
  if (expr.type->name != "INTERVAL" || expr.type->field_names.empty()) return {};
  return unsupported(fmt::format("The type INTERVAL {} is not supported. Use DATE_TRUNC, or write AS before an alias.",
                                 expr.type->field_names[0]),
                     expr.position);
}

class Binder {
 public:
  explicit Binder(const Scope& scope) : scope_(scope), rules_(scope.rules) {}

  // As in PostgreSQL, text has the prevailing collation of the text that it is computed from.
  SqlResult<NodePtr> bind(const Expr& expr) {
    Collation beside = std::exchange(collation_, {});
    SqlResult<NodePtr> node = bind_term(expr);
    if (node) node = with_derived_collation(*node, collation_, rules_);
    collation_ = node && (*node)->type().contains(TypeKind::string) ? prevailing(beside, (*node)->type().collation())
                                                                    : std::move(beside);
    return node;
  }

  // Of the terms that were bound so far.
  const Collation& collation() const { return collation_; }

  SqlResult<NodePtr> bind_term(const Expr& expr) {
    ++own_terms_;
    if (expr.type && rules_.has_captured_types()) HW_TRY(check_postgres_reading(expr));
    if (expr.kind == ExprKind::outer_value)
      return make_node(expr.outer->type, [outer = expr.outer](EvalFrame& /*frame*/) { return outer->value; });
    if (const auto slot = scope_.find && !is_literal(expr) ? scope_.find(expr) : std::nullopt) {
      const NodePtr column = unfilled_node(make_column_node(type_under_rules(slot->type, rules_), slot->index), rules_);
      return read_interval_column(read_time_column(column), rules_);
    }
    auto node = expr.kind == ExprKind::call ? bind_scalar_call(expr) : bind_operator(expr);
    if (!node && node.error().position.line == 0) node.error().position = expr.position;
    if (node) HW_TRY((*node)->type().check_limits(expr.position));
    if (node && expr.kind == ExprKind::cast && is_planner_cast(expr.type->name)) return node;
    if (expr.kind == ExprKind::call &&
        (expr.text == sort_key_function || expr.text == collate_function || is_parameter(expr)))
      return node;
    if (node) node = with_result_precision(expr, *node, rules_);
    if (node && rules_.has_full_scales && contains_varying_scale((*node)->type()))
      node = unfilled_node(full_scales_node(*node), rules_);
    if (node && keeps_padding(expr, (*node)->type(), rules_)) return node;
    if (!node || (rules_.is_postgres && (*node)->type().database_type().is_computable())) return node;
    return (*node)->type().is_own_type() ? *node : without_database_type(*node);
  }

  // For a value that may be stored.
  SqlResult<NodePtr> bind_result(const Expr& expr) {
    HW_ASSIGN(NodePtr node, bind(expr));
    if (rules_.has_full_scales && contains_varying_scale(node->type()) && scope_.find && !is_literal(expr))
      if (const std::optional<Slot> stored = scope_.find(expr)) node = make_column_node(node->type(), stored->index);
    node = refilled_node(node, rules_);
    if (!rules_.has_millisecond_times || !contains_microseconds(node->type())) return node;
    if (node->constant() != nullptr) return whole_milliseconds(node);
    const std::optional<Slot> slot = scope_.find ? scope_.find(expr) : std::nullopt;
    return slot ? make_column_node(slot->type, slot->index) : as_precise_time(node);
  }

  SqlResult<Nodes> bind_all(std::span<const ExprPtr> expressions) {
    Nodes nodes;
    for (const ExprPtr& expr : expressions) {
      HW_ASSIGN(nodes.emplace_back(), bind(*expr));
    }
    return nodes;
  }

  SqlResult<NodePtr> bind_function(const Expr& call) {
    if (rules_.is_standard && (call.text == "LPAD" || call.text == "RPAD") && call.args.size() == 2)
      return bind_function(*make_call(
          call.text, {call.args[0], call.args[1], make_literal(ExprKind::string_literal, " ")}, call.position));
    HW_ASSIGN(Nodes operands, bind_all(call.args));
    if (const std::string_view name = json_function_for(call, operands); !name.empty())
      return call_json_function(name, call, operands);
    HW_ASSIGN(const std::size_t jsonb_parts, count_jsonb_parts(call, operands));
    if (jsonb_parts > 0) return concatenate_jsonb(call, operands, jsonb_parts);
    return apply_function(call, std::move(operands));
  }

  SqlResult<NodePtr> apply_function(const Expr& call, Nodes operands) {
    const auto is_array = [](const NodePtr& it) { return it->type().is(TypeKind::array); };
    if (rules_.is_postgres && call.text == "CONCAT" && !call.names.empty() && std::ranges::any_of(operands, is_array))
      return concatenate_arrays(call, operands);
    constexpr std::string_view writing_text[] = {"ARRAY_TO_STRING", "CONCAT", "CONCAT_WS", "FORMAT",
                                                 "JSON_BUILD_OBJECT"};
    if (std::ranges::count(writing_text, call.text) > 0)
      for (NodePtr& operand : operands) operand = with_object_names(operand, scope_);
    adapt_database_operands(call, operands, rules_);
    if (call.text.starts_with("JSONB_CONTAIN") || call.text == "ARRAYS_OVERLAP") read_quoted_array(call, operands);
    HW_ASSIGN(const Type adapted, adapt_typed_operands(call, operands, rules_));
    const NodePtr first = operands.empty() ? nullptr : operands[0];
    HW_ASSIGN(const DatabaseType inherited, adapt_to_postgres(call, operands));
    HW_ASSIGN(const NodePtr choice, bind_keyed_choice(call, operands, rules_));
    if (choice) return fold(choice, operands);
    HW_ASSIGN(const NodePtr removal, use_search_keys(call, operands, rules_));
    if (removal) return fold(removal, operands);
    if (NodePtr node = bind_case_mapping(call, operands, rules_)) return node;

    if (rules_.is_standard && (call.text == "CONCAT" || call.text == "CONCAT_WS")) convert_concatenated(operands, call);
    if (call.text == "DATE_PART" && operands.size() == 2 &&
        !(rules_.is_postgres && is_interval_type(operands[1]->type())))
      HW_TRY(check_interval_part(call, operands));
    HW_ASSIGN(ResolvedFunction resolved, resolve_and_coerce(call, operands, rules_, scope_.system));
    if (function_kind(call.text) == FunctionKind::table) resolved.match.result = Type::array(resolved.match.result);
    if (rules_.postgres_literals && call.text == "COALESCE")
      return inheriting(fold(coalesce_node(resolved.match.result, operands), operands), inherited);
    const ScalarFunction& found =
        rules_.postgres_literals ? with_back_references(*resolved.overload.scalar) : *resolved.overload.scalar;
    const PreparedScalar function(rules_.is_standard ? standard_scalar(found) : found, std::move(resolved.match),
                                  describe_arguments(call, operands));
    const bool is_operator = rules_.is_standard && !call.names.empty();
    NodePtr node = call_node(function, operands, is_operator ? NullArgument::gives_null : NullArgument::as_defined);
    is_deterministic_ = is_deterministic_ && function.is_deterministic();
    if (function.is_deterministic()) node = fold(node, operands);
    const bool is_nullif = rules_.is_postgres && call.text == "NULLIF";
    return with_typed_result(is_nullif ? with_nullif_type(node, first, rules_.zone) : inheriting(node, inherited),
                             adapted);
  }

  SqlResult<void> define(DefinedFunction& function, const Expr& body) {
    HW_ASSIGN(const NodePtr node, bind(body));
    HW_ASSIGN(function.body, assign_to(node, function.result, "The result", body.position));
    function.terms = own_terms_ + called_terms_;
    function.depth = body.depth + called_depth_;
    function.is_deterministic = is_deterministic_;
    if (function.terms <= max_expanded_terms && function.depth <= max_expression_depth) return {};
    return invalid(fmt::format("Including the functions that it calls, a function may have at most {} terms, and may "
                               "be nested at most {} levels deep.",
                               max_expanded_terms, max_expression_depth),
                   body.position);
  }

 private:
  SqlResult<NodePtr> call_json_function(std::string_view name, const Expr& written, const Nodes& operands) {
    const Expr& last = *written.args.back();
    if (name == "JSONB_DELETE" && last.kind == ExprKind::call && last.text.starts_with("JSON_GET") &&
        is_literal(*last.args[0]))
      return unsupported("After - on a jsonb, -> and ->> need parentheses: (doc - 'a') -> 'b'.", last.position);
    return apply_function(*make_call(std::string(name), written.args, written.position), operands);
  }

  // Whatever follows these parts is concatenated as text.
  SqlResult<NodePtr> concatenate_jsonb(const Expr& call, Nodes operands, std::size_t parts) {
    Expr rest = call;
    for (; parts > 1; --parts) {
      rest.args[1] = make_call("JSONB_CONCAT", {rest.args[0], rest.args[1]}, call.position);
      HW_ASSIGN(operands[1], apply_function(*rest.args[1], {operands[0], operands[1]}));
      rest.args.erase(rest.args.begin());
      operands.erase(operands.begin());
    }
    return operands.size() == 1 ? operands[0] : apply_function(rest, operands);
  }

  // For @>, <@ and && beside an array.
  void read_quoted_array(const Expr& call, Nodes& operands) const {
    for (std::size_t i = 0; operands.size() == 2 && i < 2; ++i) {
      const Type& other = operands[1 - i]->type();
      if (call.args[i]->kind == ExprKind::string_literal && other.is(TypeKind::array) && !is_captured_type(other) &&
          !other.element().is_nested())
        operands[i] = postgres_conversion(operands[i], quoted_array_type(other.element()), rules_.zone);
    }
  }

  static NodePtr as_array(const NodePtr& node) {
    if (node->type().is_nested() || node->type().is(TypeKind::null)) return node;
    return make_node(Type::array(node->type()),
                     [node](EvalFrame& frame) { return frame.charge(Value::array({node->evaluate(frame)})); });
  }

  // A NULL counts as an empty array. Beside an array, a quoted value is an array, and any other an element.
  SqlResult<NodePtr> concatenate_arrays(const Expr& call, const Nodes& operands) {
    if (operands.size() > max_nesting) return invalid("Too many arrays are concatenated.");
    NodePtr result = operands[0];
    for (std::size_t i = 1; i < operands.size(); ++i) {
      const ExprPtr pair =
          make_call("ARRAY_CONCAT", {i == 1 ? call.args[0] : make_expr({}), call.args[i]}, call.position);
      Nodes both{result, operands[i]};
      // ARRAY_CONCAT would widen a real, where PostgreSQL narrows the other number.
      const auto has_real = [](const NodePtr& it) { return is_real(scalar_of(it->type())); };
      if ((both[0]->type().is(TypeKind::array) || both[1]->type().is(TypeKind::array)) &&
          std::ranges::none_of(both, has_real)) {
        read_quoted_array(*pair, both);
        for (std::size_t side = 0; side < 2; ++side)
          if (pair->args[side]->kind != ExprKind::string_literal) both[side] = as_array(both[side]);
      }
      HW_ASSIGN(ResolvedFunction resolved, resolve_and_coerce(*pair, both, rules_));
      resolved.match.result = Type::array(resolved.match.result.element());
      const PreparedScalar function(*resolved.overload.scalar, std::move(resolved.match), {});
      result = fold(call_node(function, both, NullArgument::as_defined), both);
    }
    return result;
  }

  SqlResult<NodePtr> bind_any(const Expr& call, std::string_view op) {
    HW_ASSIGN(Nodes operands, bind_all(call.args));
    const Type type = operands[0]->type();
    if (call.args[1]->kind == ExprKind::string_literal && !type.is_nested() && !type.is(TypeKind::null)) {
      HW_ASSIGN(operands[1], is_captured_type(type)
                                 ? typed_conversion(operands[1], Type::array(type))
                                 : postgres_conversion(operands[1], quoted_array_type(type), rules_.zone));
    }
    if (!operands[1]->type().is(TypeKind::array)) return invalid("ANY and ALL need an array or a subquery.");
    if (call.args[0]->kind == ExprKind::string_literal && has_padding(operands[1]->type()))
      operands[0] = without_padding(operands[0]);
    const ExprPtr written = make_operator(ExprKind::comparison, {call.args[0], make_column("", "")}, std::string(op));
    Nodes pair{is_constant_node(operands[0]) ? operands[0] : make_column_node(type, 0),
               make_column_node(operands[1]->type().element(), 1)};
    HW_TRY(adapt_typed_operands(*written, pair, rules_));
    HW_TRY(adapt_to_postgres(*written, pair));
    adapt_literals(*written, pair);
    HW_TRY(use_comparison_keys(*written, pair, rules_));
    HW_ASSIGN(const NodePtr test, bind_comparison(op, pair[0], pair[1], logic()));
    return fold(any_element_node(operands[0], operands[1], test), operands);
  }

  SqlResult<NodePtr> bind_defined_call(const Expr& call, const DefinedFunction& function) {
    if (call.args.size() != function.parameters.size())
      return invalid("The number of arguments does not match " + function.signature() + ".");
    called_terms_ += function.terms;
    if (called_terms_ > max_expanded_terms)
      return invalid(
          fmt::format("The functions that an expression calls may expand to at most {} terms.", max_expanded_terms));
    called_depth_ = std::max(called_depth_, function.depth);
    HW_ASSIGN(Nodes operands, bind_all(call.args));
    for (std::size_t i = 0; i < operands.size(); ++i) {
      const auto& [name, type] = function.parameters[i];
      operands[i] = has_own_padding(operands[i]->type()) ? without_padding(operands[i]) : without_calendar(operands[i]);
      HW_ASSIGN(const NodePtr assigned,
                assign_to(operands[i], type, "Argument " + quote_identifier(name) + " of " + function.name,
                          call.args[i]->position));
      operands[i] = fold(assigned, {operands[i]});
    }
    is_deterministic_ = is_deterministic_ && function.is_deterministic;
    const NodePtr node = defined_call_node(function, operands);
    return function.is_deterministic ? fold(node, operands) : node;
  }

  // A constant that fails stays an expression: it fails for each row that reaches it.
  NodePtr fold(const NodePtr& node, const Nodes& operands) {
    if (is_constant_node(node) || !std::ranges::all_of(operands, is_constant_node)) return node;
    std::string error;
    EvalFrame frame{.error = error, .work_bytes = folded_bytes_};
    Value value = node->evaluate(frame);
    folded_bytes_ = frame.work_bytes;
    std::size_t limit = max_folded_bytes;
    for (const NodePtr& operand : operands) limit += operand->constant()->memory_bytes();
    return error.empty() && value.memory_bytes() <= limit ? make_constant(node->type(), std::move(value)) : node;
  }

  SqlResult<NodePtr> bind_operator(const Expr& expr) {
    if (expr.kind == ExprKind::lambda)
      return invalid("Only TRANSFORM, FILTER and REDUCE take a lambda, as their last arguments.");
    if (expr.kind == ExprKind::column && expr.qualifier.empty() && expr.text == "CURRENT_TIMESTAMP")
      return bind_function(*make_call("NOW", {}, expr.position));
    if (expr.kind == ExprKind::column && expr.qualifier.empty() && expr.text == "CURRENT_DATE")
      return bind_function(*make_call("DATE", {make_call("NOW", {})}, expr.position));
    if (expr.kind == ExprKind::column && expr.qualifier.empty() && expr.text == "LOCALTIMESTAMP")
      return bind(*cast_by_name(make_call("NOW", {}, expr.position), "TIMESTAMP"));
    if (const Expr* months = rules_.calendar_intervals ? nullptr : months_in(expr))
      return bind_with_months(expr, *months);
    const bool has_subject = expr.kind == ExprKind::between || expr.kind == ExprKind::simple_case;
    if (has_subject) variables_.emplace_back();
    HW_ASSIGN(Nodes operands, ignores_case(expr) ? bind_without_case(expr) : bind_all(expr.args));
    if (has_subject) variables_.pop_back();
    HW_TRY(check_one_collation(expr, operands, rules_));
    if (expr.kind == ExprKind::simple_case) collation_ = chosen_collation(expr, operands);
    if (rules_.is_postgres && expr.kind == ExprKind::subscript && is_json_text(operands[0]->type())) {
      operands[1] = postgres_conversion(operands[1], TypeKind::string, rules_.zone);
      return call_json_function("JSON_EXTRACT_PATH", expr, operands);
    }
    if (const std::string_view name = json_function_for(expr, operands); !name.empty())
      return call_json_function(name, expr, operands);
    adapt_database_operands(expr, operands, rules_);
    HW_ASSIGN(const Type adapted, adapt_typed_operands(expr, operands, rules_));
    if (expr.kind == ExprKind::comparison || expr.kind == ExprKind::between) HW_TRY(read_time_literals(expr, operands));
    HW_ASSIGN(const DatabaseType inherited, adapt_to_postgres(expr, operands));
    if (rules_.postgres_literals &&
        (expr.kind == ExprKind::comparison || expr.kind == ExprKind::between || expr.kind == ExprKind::arithmetic))
      adapt_literals(expr, operands);
    HW_TRY(expr.kind == ExprKind::like ? fold_like_operands(operands, rules_)
                                       : use_comparison_keys(expr, operands, rules_));
    if (rules_.keeps_scales()) HW_TRY(keep_chosen_scales(expr, operands));
    if (expr.kind == ExprKind::cast && expr.type->name == "STRING" && expr.text.empty())
      operands[0] = refilled_node(operands[0], rules_);
    HW_ASSIGN(const NodePtr node, build(expr, operands));
    if (expr.kind == ExprKind::lambda_variable) return node;
    return with_typed_result(inheriting(fold(node, operands), inherited), adapted);
  }

  // The parser writes ILIKE as a LIKE of two calls of LCASE.
  bool ignores_case(const Expr& expr) const {
    return expr.kind == ExprKind::like && rules_.orders_arrays() &&
           std::ranges::count(expr.args[0]->names, "ILIKE") > 0 && expr.args[1]->kind == ExprKind::call &&
           expr.args[1]->args.size() == 1;
  }

  // One collation decides about the cases of both operands.
  SqlResult<Nodes> bind_without_case(const Expr& like) {
    const std::array texts{like.args[0]->args[0], like.args[1]->args[0]};
    HW_ASSIGN(Nodes operands, bind_all(texts));
    for (std::size_t i = 0; i < operands.size(); ++i) {
      const NodePtr text = with_derived_collation(operands[i], collation_, rules_);
      HW_ASSIGN(const NodePtr lowered, apply_function(*like.args[i], {text}));
      operands[i] = with_derived_collation(fold(lowered, {text}), collation_, rules_);
    }
    return operands;
  }

  SqlResult<NodePtr> bind_with_months(const Expr& expr, const Expr& months) {
    const std::size_t other = expr.args[0].get() == &months ? 1 : 0;
    Nodes operands(2,
                   make_constant(TypeKind::bigint, Value::int64(whole_number<std::int64_t>(months.text).value_or(0))));
    HW_ASSIGN(operands[other], bind(*expr.args[other]));
    if (const NodePtr node = time_arithmetic(expr, operands)) return fold(node, operands);
    return invalid(misplaced_months);
  }

  Logic logic() const {
    if (rules_.is_postgres) return Logic::postgres;
    return rules_.is_standard ? Logic::standard : Logic::ksql;
  }
  Overflow overflow() const { return rules_.is_standard ? Overflow::fail : Overflow::wrap; }

  SqlResult<DatabaseType> adapt_to_postgres(const Expr& expr, Nodes& operands) const {
    adapt_time_operands(expr, operands, rules_);
    HW_TRY(adapt_interval_operands(expr, operands, rules_));
    if (!rules_.is_postgres) return DatabaseType();
    return adapt_postgres_operands(expr, operands, rules_.zone);
  }

  static NodePtr inheriting(const NodePtr& node, DatabaseType type) {
    return type.is_computable() ? retyped(node, type) : node;
  }

  NodePtr time_arithmetic(const Expr& expr, const Nodes& args) const {
    return rules_.is_postgres ? bind_postgres_time_arithmetic(expr, args[0], args[1], rules_.zone)
                              : bind_time_arithmetic(expr, args[0], args[1]);
  }

  SqlResult<NodePtr> build(const Expr& expr, const Nodes& args) {
    for (const auto bind_own : {bind_interval_operator, bind_precision_cast})
      if (SqlResult<NodePtr> node = bind_own(expr, args, rules_); !node || *node) return node;
    switch (expr.kind) {
      case ExprKind::null_literal:
        return make_constant({}, {});
      case ExprKind::boolean_literal:
        return make_constant(TypeKind::boolean, Value::boolean(expr.text == "true"));
      case ExprKind::integer_literal:
      case ExprKind::decimal_literal:
        if (NodePtr number = number_literal(expr.text)) return number;
        return invalid("The number has too many digits.");
      case ExprKind::double_literal:
        if (NodePtr number = rules_.is_postgres ? exponent_literal(expr.text) : nullptr) return number;
        return make_constant(TypeKind::float64, Value::float64(serde::parse_double(expr.text).value_or(0)));
      case ExprKind::string_literal:
        return make_constant(TypeKind::string, Value::string(expr.text));
      case ExprKind::interval_unit:
        return make_constant(TypeKind::bigint, Value::int64(parse_duration("1 " + expr.text).value_or(0)));
      case ExprKind::interval_literal:
        if (const auto length = fixed_interval(expr))
          return make_constant(rules_.is_postgres ? duration_type() : TypeKind::bigint, Value::int64(*length));
        return invalid(misplaced_months);
      case ExprKind::field:
        return bind_field(args[0], expr.text);
      case ExprKind::subscript:
        return bind_subscript(args[0], args[1], rules_.is_postgres ? NegativeIndex::missing : NegativeIndex::from_end);
      case ExprKind::sign:
        return bind_sign(expr.text[0], args[0], overflow());
      case ExprKind::arithmetic:
        if (NodePtr time = time_arithmetic(expr, args)) return time;
        if (rules_.is_postgres) return bind_postgres_arithmetic(expr.text[0], args[0], args[1]);
        return bind_arithmetic(expr.text[0], args[0], args[1], overflow());
      case ExprKind::comparison:
        return bind_comparison(expr.text, args[0], args[1], logic());
      case ExprKind::is_distinct:
        if (rules_.is_postgres && expr.args[1]->kind == ExprKind::null_literal)
          return make_node(TypeKind::boolean, [operand = args[0]](EvalFrame& frame) {
            return Value::boolean(!operand->evaluate(frame).is_null());
          });
        return bind_is_distinct(args[0], args[1]);
      case ExprKind::is_null:
        return make_node(TypeKind::boolean, [operand = args[0]](EvalFrame& frame) {
          return Value::boolean(operand->evaluate(frame).is_null());
        });
      case ExprKind::logical_not:
      case ExprKind::logical_and:
      case ExprKind::logical_or:
        return bind_logical(expr.kind, args, logic());
      case ExprKind::between:
      case ExprKind::simple_case:
        return bind_with_subject(expr, args);
      case ExprKind::like:
        return bind_like(args[0], args[1], rules_.postgres_literals && expr.names.empty() ? "\\" : expr.text);
      case ExprKind::in_list:
        return bind_in_list(args, logic());
      case ExprKind::searched_case:
        return bind_case(args);
      case ExprKind::cast:
        if (rules_.is_postgres) return bind_postgres_cast(expr, args[0], scope_);
        return bind_cast(expr, args[0], scope_.types, overflow(),
                         rules_.postgres_literals ? CastRules::postgres : CastRules::java);
      case ExprKind::make_array:
      case ExprKind::make_map:
      case ExprKind::make_struct:
        return bind_constructor(expr, args);
      case ExprKind::lambda_variable:
        for (std::size_t i = variables_.size(); i-- > 0;) {
          if (variables_[i].name == expr.text) return variable_node(variables_[i].type, i);
        }
        break;
      case ExprKind::aggregate_call:
        return invalid("DISTINCT and FILTER apply only to an aggregate function in SELECT or HAVING.");
      case ExprKind::row_number:
      case ExprKind::over_call:
        return invalid("OVER can be used only in SELECT, outside aggregates and other calls with OVER.");
      case ExprKind::in_query:
      case ExprKind::exists_query:
      case ExprKind::scalar_query:
        return invalid("A subquery cannot be used here. Select its result in a subquery in the FROM clause.");
      case ExprKind::single_value:
        return single_value_node(args[0], args[1]);
      case ExprKind::column:
      case ExprKind::outer_value:
      case ExprKind::call:
      case ExprKind::lambda:
        break;
    }
    return invalid("The column " + quote_identifier(expr.text) + " is not available here.");
  }

  // BETWEEN and CASE x compare their first operand several times. Unless it is a column, it is stored in a variable.
  SqlResult<NodePtr> bind_with_subject(const Expr& expr, const Nodes& args) const {
    const bool is_between = expr.kind == ExprKind::between;
    const std::size_t index = variables_.size();
    const NodePtr subject = expr.args[0]->kind <= ExprKind::column ? args[0] : variable_node(args[0]->type(), index);
    Nodes rest(args.begin() + 1, args.end());
    for (std::size_t i = 0; i + 1 < rest.size(); i += 2) {
      HW_ASSIGN(rest[i], bind_comparison(is_between ? ">=" : "=", subject, rest[i], logic()));
    }
    if (is_between) {
      HW_ASSIGN(rest[1], bind_comparison("<=", subject, rest[1], logic()));
    }
    HW_ASSIGN(NodePtr body, is_between ? bind_logical(ExprKind::logical_and, rest, logic()) : bind_case(rest));
    if (subject == args[0]) return body;
    return make_node(body->type(), [index, body, operand = args[0]](EvalFrame& frame) {
      frame.variables.resize(std::max(frame.variables.size(), index + 1));
      frame.variables[index] = operand->evaluate(frame);
      return body->evaluate(frame);
    });
  }

  bool is_postgres_call(std::string_view name) const { return rules_.is_postgres && has_postgres_override(name); }

  SqlResult<NodePtr> bind_scalar_call(const Expr& call) {
    // These come first, so that a new built-in function changes no stored query.
    if (scope_.functions != nullptr && scope_.functions->contains(call.text) &&
        std::ranges::count(call.names, "&") == 0)
      return bind_defined_call(*without_time_unit(call), *scope_.functions->at(call.text));
    if (rules_.is_postgres && call.text == "TIMESTAMPTZ" && call.args.size() == 1 && is_literal(*call.args[0]))
      return bind(*cast_by_name(call.args[0], "TIMESTAMPTZ"));
    if (call.text == sort_key_function && call.args.size() == 1) {
      HW_ASSIGN(const NodePtr value, bind(*call.args[0]));
      if (value->type().is(TypeKind::float64)) return without_negative_zero(value);
      return sort_key_node(value, rules_);
    }
    if (is_parameter(call)) {
      HW_ASSIGN(const NodePtr typed, bind(*call.args[1]));
      return make_node(typed->type(), [](EvalFrame& frame) { return frame.fail("A parameter has no value"); });
    }
    if (call.text == collate_function && call.args.size() == 2) {
      HW_ASSIGN(const NodePtr value, bind(*call.args[0]));
      HW_ASSIGN(collation_, written_collation(call, value->type(), rules_));
      return with_collation(is_mysql_enum(value->type()) ? retyped(value, {}) : value, collation_);
    }
    if (const std::string_view op = any_operator(call); !op.empty()) return bind_any(call, op);
    if (is_system_call(call, scope_.system) || is_postgres_call(call.text)) return bind_function(call);
    HW_ASSIGN(const FunctionEntry* entry, find_function(call.text, call.position));
    if (function_kind(call.text) != FunctionKind::scalar)
      return invalid(call.text + " is not a scalar function and cannot be used here.");
    return entry->overloads[0].scalar == nullptr ? bind_lambda_call(call, *entry) : bind_function(call);
  }

  SqlResult<NodePtr> bind_lambda_call(const Expr& call, const FunctionEntry& entry) {
    const auto misuse = [&] { return invalid(call.text + " does not accept these arguments. " + usage_of(entry)); };
    const std::size_t values = call.text == "REDUCE" ? 2 : 1;
    if (call.args.size() <= values) return misuse();
    HW_ASSIGN(const Nodes inputs, bind_all(std::span(call.args).first(values)));
    const Type& collection = inputs[0]->type();
    if (!collection.is(TypeKind::array) && !collection.is(TypeKind::map)) return misuse();
    if (call.args.size() != values + (call.text == "TRANSFORM" ? collection.fields().size() : 1)) return misuse();
    const std::size_t first = variables_.size();
    if (values == 2) variables_.push_back({"", inputs[1]->type()});
    variables_.insert(variables_.end(), collection.fields().begin(), collection.fields().end());
    Nodes bodies;
    for (const ExprPtr& lambda : std::span(call.args).subspan(values)) {
      if (lambda->kind != ExprKind::lambda || first + lambda->names.size() != variables_.size()) return misuse();
      for (std::size_t i = 0; i < lambda->names.size(); ++i) {
        if (std::ranges::count(lambda->names, lambda->names[i]) > 1)
          return invalid("The parameters of a lambda need distinct names.", lambda->position);
        variables_[first + i].name = lambda->names[i];
      }
      HW_ASSIGN(bodies.emplace_back(), bind(*lambda->args[0]));
    }
    variables_.resize(first);
    if (call.text == "FILTER") return bind_filter(inputs[0], bodies[0], first);
    return values == 2 ? bind_reduce(inputs[0], inputs[1], bodies[0], first) : bind_transform(inputs[0], bodies, first);
  }

  const Scope& scope_;
  const ExpressionRules& rules_;
  std::vector<Type::Field> variables_;
  Collation collation_;
  std::size_t folded_bytes_ = 0;
  std::size_t own_terms_ = 0;
  std::size_t called_terms_ = 0;    // the sum over all calls of defined functions; at most max_expanded_terms
  std::uint32_t called_depth_ = 0;  // of the deepest of them
  bool is_deterministic_ = true;
};

// Null unless the rules have another function than the built-in one.
AggregatePtr replaced_aggregate(std::string_view name, std::span<const Type> inputs, const ExpressionRules& rules) {
  if (rules.keeps_scales() && inputs.size() == 1 && has_varying_scale(inputs[0]))
    return aggregate_of_numerics(name, inputs[0]);
  if (rules.is_postgres) return postgres_aggregate(name, inputs);
  const bool is_decimal_mean = name == "AVG" && inputs.size() == 1 && inputs[0].is(TypeKind::decimal);
  return rules.postgres_literals && is_decimal_mean ? decimal_mean(inputs[0]) : nullptr;
}

// Returns the keys, if the aggregate chooses one of its values by them.
SqlResult<std::optional<ComparisonKeys>> use_sort_keys(std::string_view name, Nodes& operands,
                                                       const ExpressionRules& rules) {
  if (operands.size() > 1 && sorts_its_values(name) && operands.back()->type().is(TypeKind::structure)) {
    if (name == "MODE" && rules.orders_arrays() && has_spellings(operands[0]->type()) &&
        operands.back()->type().fields().size() == 1) {
      const Type::Field direction = operands.back()->type().fields()[0];
      operands.back() =
          map_values(operands[0], Type::structure({direction, {"KEY", operands[0]->type()}}),
                     [](EvalFrame&, const Value& value) { return Value::structure({Value::boolean(true), value}); });
    }
    HW_ASSIGN(operands.back(), sort_key_node(operands.back(), rules));
  }
  if (operands.empty() || (name != "MIN" && name != "MAX" && name != "MODE" && name != "PERCENTILE_DISC"))
    return std::nullopt;
  const Type type = operands[0]->type();
  HW_ASSIGN(const auto keys, find_comparison_keys({&type, 1}, Compared::for_order, rules));
  // The text of BYTES cannot be read again.
  if (!keys || !keys->keyed || (type.is_nested() && type.contains(TypeKind::bytes))) return std::nullopt;
  operands[0] = convert_values(operands[0], keys->type, keys->keyed);
  return keys;
}

bool was_integer(const Expr& expr, const Scope& scope) {
  const auto widened = scope.properties.find(widened_columns_property);
  if (widened == scope.properties.end() || !scope.find) return false;
  Scope earlier = scope;
  earlier.find = [&](const Expr& part) {
    std::optional<Slot> slot = scope.find(part);
    if (slot && part.kind == ExprKind::column && slot->type.is(TypeKind::bigint) &&
        widened->second.contains('\n' + part.text + '\n'))
      slot->type = TypeKind::integer;
    return slot;
  };
  const SqlResult<NodePtr> node = Binder(earlier).bind(expr);
  return node && (*node)->type().is(TypeKind::integer);
}

SqlResult<BoundExpr> finish_binding(const Expr& expr, SqlResult<NodePtr> node) {
  if (!node) return std::unexpected(std::move(node).error());
  if (const Type& type = (*node)->type(); type.is_nested() && type.contains(TypeKind::null)) {
    return invalid("The type " + type.text() + " is incomplete. Add a CAST, such as CAST(NULL AS STRING).",
                   expr.position);
  }
  return BoundExpr(std::move(*node));
}

}  // namespace

const Type& BoundExpr::type() const { return root_->type(); }
const Value* BoundExpr::constant() const { return root_->constant(); }
std::optional<std::size_t> BoundExpr::column() const { return root_->column(); }

BoundExpr BoundExpr::as_key() const {
  return type().contains(TypeKind::decimal) ? BoundExpr(full_scales_node(root_)) : *this;
}

Value BoundExpr::evaluate(std::span<const Value> row, std::string& error) const {
  EvalFrame frame{.row = row, .error = error};
  Value value = root_->evaluate(frame);
  if (frame.is_exhausted()) value = {};
  return value;
}

bool BoundExpr::test(std::span<const Value> row, std::string& error) const { return evaluate(row, error).as_bool(); }

Truths BoundExpr::test_rows(RowBatch rows, RowSet wanted) const { return root_->test_rows(rows, wanted); }

SqlResult<BoundExpr> bind_expression(const Expr& expr, const Scope& scope) {
  return finish_binding(expr, Binder(scope).bind_result(expr));
}

SqlResult<BoundExpr> bind_table_function(const Expr& call, const Scope& scope) {
  Binder binder(scope);
  SqlResult<NodePtr> rows = binder.bind_function(call);
  if (rows) rows = with_derived_collation(refilled_node(*rows, scope.rules), binder.collation(), scope.rules);
  return finish_binding(call, std::move(rows));
}

SqlResult<BoundExpr> bind_predicate(const Expr& expr, const Scope& scope, std::string_view clause) {
  auto bound = bind_expression(expr, scope);
  if (!bound || bound->type().is(TypeKind::boolean)) return bound;
  return invalid(std::string(clause) + " needs a BOOLEAN, not " + bound->type().text() + ".", expr.position);
}

SqlResult<ExprPtr> sort_expression(const ExprPtr& expr, const Scope& scope) {
  HW_ASSIGN(const NodePtr node, Binder(scope).bind(*expr));
  // The stores of earlier layouts have the number itself in their keys.
  const bool is_float =
      node->type().is(TypeKind::float64) && scope.rules.is_postgres && !scope.rules.has_millisecond_times;
  const bool needs_key = is_float || sort_key_node(node, scope.rules).value_or(nullptr) != node;
  return needs_key ? make_call(std::string(sort_key_function), {expr}, expr->position) : expr;
}

SqlResult<std::vector<BoundExpr>> bind_equality_keys(std::span<const Type> types, const ExpressionRules& rules) {
  std::vector<BoundExpr> all;
  if (!rules.orders_arrays() || std::ranges::none_of(types, has_spellings)) return all;
  for (const Type& type : types) {
    const NodePtr value = make_column_node(type, all.size());
    HW_ASSIGN(const auto keys, find_comparison_keys({&type, 1}, Compared::for_equality, rules));
    all.push_back(BoundExpr(keys ? convert_values(value, keys->type, keys->key_of) : value).as_key());
  }
  return all;
}

SqlResult<std::vector<BoundExpr>> bind_distinct_keys(std::span<const BoundExpr> arguments,
                                                     const ExpressionRules& rules) {
  std::vector<Type> types;
  for (const BoundExpr& argument : arguments) types.push_back(argument.type());
  return bind_equality_keys(types, rules);
}

SqlResult<Value> evaluate_as(const Expr& expr, const Type& type, const Scope& scope) {
  HW_ASSIGN(const NodePtr node, Binder(scope).bind(expr));
  if (!can_assign(node->type(), type))
    return invalid("Expected " + type.text() + ", not " + node->type().text() + ".", expr.position);
  std::string error;
  Value value = BoundExpr(make_conversion(node, type, Conversion::implicit)).evaluate({}, error);
  if (!error.empty()) return invalid(error + ".", expr.position);
  return value;
}

SqlResult<void> bind_body(DefinedFunction& function, const Expr& body, Scope scope) {
  scope.find = [&parameters = function.parameters](const Expr& expr) -> std::optional<Slot> {
    const auto found = std::ranges::find(parameters, expr.text, &Type::Field::name);
    if (expr.kind != ExprKind::column || !expr.qualifier.empty() || found == parameters.end()) return std::nullopt;
    return Slot{static_cast<std::size_t>(found - parameters.begin()), found->type};
  };
  return Binder(scope).define(function, body);
}

FunctionKind function_kind(std::string_view name) {
  const auto found = all_functions().find(name);
  if (found == all_functions().end()) return FunctionKind::unknown;
  if (found->second.category == "TABLE") return FunctionKind::table;
  return found->second.category == "AGGREGATE" ? FunctionKind::aggregate : FunctionKind::scalar;
}

bool is_reserved_function(std::string_view name) {
  const auto found = all_functions().find(name);
  return found != all_functions().end() && found->second.is_reserved;
}

void BoundAggregate::retract_exactly(std::string_view name) {
  if (is_exact) return;
  if (is_null_without_values) name = standard_aggregate_name(name);
  if (AggregatePtr exact = exact_aggregate(name, function->type()))
    rounding = std::exchange(function, null_below(is_null_without_values ? values_needed(name) : 0, std::move(exact)));
}

SqlResult<BoundAggregate> bind_aggregate(const Expr& call, const Scope& scope) {
  Expr full = call;
  const bool is_standard = scope.rules.is_standard;
  if (is_standard) full.text = standard_aggregate_name(call.text);
  if (full.args.empty() && full.text != "COUNT") full.args.push_back(make_column("", "ROWTIME", call.position));
  Binder binder(scope);
  Nodes operands;
  for (const ExprPtr& argument : full.args) {
    HW_ASSIGN(operands.emplace_back(), binder.bind_result(*argument));
  }
  if (full.text == "STRING_AGG" && has_own_padding(operands[0]->type()))
    operands[0] = retyped(without_padding(operands[0]), {});
  const bool interpolates_intervals =
      full.text == "PERCENTILE_CONT" && !scope.rules.has_millisecond_times && is_calendar_interval(operands[0]->type());
  if (interpolates_intervals) operands[0] = bind_interval_cast(interval_length_cast, operands[0]);
  if (full.text == "SUM" || full.text == "AVG")
    for (NodePtr& operand : operands)
      if (is_system_type(operand->type())) operand = retyped(operand, {});
  if (scope.rules.calendar_intervals) adapt_interval_arguments(full.text, operands);
  const Type chosen = operands.empty() ? Type() : operands[0]->type();
  HW_ASSIGN(const std::optional<ComparisonKeys> keys, use_sort_keys(full.text, operands, scope.rules));
  BoundAggregate bound{.is_null_without_values = is_standard};
  std::vector<Type> inputs;
  for (const NodePtr& operand : operands) inputs.push_back(operand->type());
  if (bound.function = replaced_aggregate(full.text, inputs, scope.rules); bound.function) {
    HW_TRY(bound.function->type().check_limits(call.position));
    for (const NodePtr& operand : operands) bound.arguments.emplace_back(operand);
    if (scope.rules.has_full_scales) bound.function = with_full_result_scale(bound.function);
    bound.is_exact = true;
    return bound;
  }
  HW_ASSIGN(const ResolvedFunction resolved, resolve_and_coerce(full, operands, {}));
  AggregateSetup setup{
      .result = resolved.match.result, .properties = scope.properties, .wraps_around = !scope.rules.is_standard};
  if (is_standard) setup.result = standard_aggregate_type(full.text, setup.result);
  if (scope.rules.is_postgres && full.text == "SUM" && !was_integer(*full.args[0], scope))
    setup.result = postgres_sum_type(inputs[0], setup.result);
  for (std::size_t i = 0; i < operands.size(); ++i) {
    const std::string_view parameter = resolved.match.parameters[i];
    const Value* option = operands[i]->constant();
    if (parameter != "INTEGER" && parameter != "BOOLEAN" && parameter != "FRACTION") {
      bound.arguments.emplace_back(operands[i]);
    } else if (option == nullptr || option->is_null()) {
      return invalid("This argument of " + call.text + " must be a constant.", full.args[i]->position);
    } else if (parameter == "FRACTION") {
      setup.fraction = option->as_double();
      if (!(setup.fraction >= 0 && setup.fraction <= 1))
        return invalid("The fraction must be from 0 to 1.", full.args[i]->position);
    } else if (parameter == "BOOLEAN") {
      setup.ignores_nulls = option->as_bool();
    } else {
      setup.count = static_cast<std::size_t>(option->as_int());
    }
  }
  if (setup.count < 1 || setup.count > max_collected_values) {
    return invalid(call.text + " keeps from 1 to " + std::to_string(max_collected_values) + " values.", call.position);
  }
  setup.inputs = std::span(resolved.match.types).first(bound.arguments.size());
  bound.function = null_below(is_standard ? values_needed(full.text) : 0, resolved.overload.aggregate->create(setup));
  if (scope.rules.is_postgres && full.text == "PERCENTILE_CONT" && is_duration(inputs[0]))
    bound.function = with_duration_result(bound.function);
  if (interpolates_intervals) bound.function = with_interval_result(bound.function);
  if (scope.rules.has_full_scales) bound.function = with_full_result_scale(bound.function);
  if (keys) {
    const Type type = is_mysql_enum(chosen) ? chosen.with_database_type({}) : chosen;
    bound.function = with_converted_result(bound.function, type, keys->value_in);
  } else if (has_text(bound.function->type()) && !inputs.empty() && !inputs[0].collation().name.empty()) {
    bound.function = with_result_collation(bound.function, inputs[0].collation());
  }
  return bound;
}

}  // namespace highwater::sql
