#include <algorithm>
#include <array>
#include <utility>

#include "common/foundation/base/nearest_word.h"
#include "sql/expression/operators.h"
#include "sql/types/database_type.h"
#include "sql/types/system_type.h"

namespace highwater::sql {
namespace {

Value container_of(const Type& type, std::vector<Value> items) {
  if (type.is(TypeKind::structure)) return Value::structure(std::move(items));
  return type.is(TypeKind::map) ? Value::map(std::move(items)) : Value::array(std::move(items));
}

SqlResult<Type> constructed_type(const Expr& expr, Nodes& items) {
  if (expr.kind == ExprKind::make_struct) {
    std::vector<Type::Field> fields(items.size());
    for (std::size_t i = 0; i < items.size(); ++i) fields[i] = {expr.names[i], items[i]->type()};
    return Type::structure(std::move(fields));
  }
  if (expr.kind == ExprKind::make_array) {
    HW_ASSIGN(const Type element, coerce_list(items));
    return Type::array(element);
  }
  std::array<Nodes, 2> sides;
  for (std::size_t i = 0; i < items.size(); ++i) sides[i % 2].push_back(items[i]);
  HW_ASSIGN(const Type key, coerce_list(sides[0]));
  HW_ASSIGN(const Type value, coerce_list(sides[1]));
  for (std::size_t i = 0; i < items.size(); ++i) items[i] = sides[i % 2][i / 2];
  return Type::map(key, value);
}

// Calls `visit` with each element, or key and value, after storing them as variables. Returns false if a lambda failed.
template <class Visit>
bool for_each_entry(EvalFrame& frame, const Value& collection, std::size_t first_variable, Visit visit) {
  const std::size_t width = collection.type() == serde::Type::map ? 2 : 1;
  frame.variables.resize(std::max(frame.variables.size(), first_variable + width));
  const bool failed_before = std::exchange(frame.lambda_failed, false);
  for (std::size_t i = 0; i < collection.size() && !frame.lambda_failed; ++i) {
    const std::span<const Value> entry = collection.items().subspan(i * width, width);
    std::ranges::copy(entry, &frame.variables[first_variable]);
    visit(entry);
  }
  if (frame.lambda_failed && frame.error.empty()) frame.error = "An operator in a lambda was given NULL. Use IFNULL";
  return !std::exchange(frame.lambda_failed, failed_before);
}

}  // namespace

SqlResult<NodePtr> bind_field(const NodePtr& base, const std::string& name) {
  const auto found = base->type().field_index(name);
  if (is_json_text(base->type()))
    return invalid("Write a key in quotes, as in -> 'key', and a column that holds one in parentheses.");
  if (!found) {
    NearestWord nearest(name);
    for (const Type::Field& field : base->type().fields()) nearest.offer(field.name);
    return invalid(base->type().text() + " has no field " + name + "." + did_you_mean(nearest.found()));
  }
  return make_node(base->type().fields()[*found].type, [base, index = *found](EvalFrame& frame) {
    Value computed;
    const Value& value = base->read(frame, computed);
    return index < value.size() ? value[index] : Value();
  });
}

SqlResult<NodePtr> bind_subscript(const NodePtr& base, NodePtr index, NegativeIndex negative) {
  const Type& type = base->type();
  if (type.is(TypeKind::map) && can_assign(index->type(), type.key())) {
    HW_ASSIGN(index, coerce(index, type.key()));
    return make_node(type.element(), [=](EvalFrame& frame) {
      const Value map = base->evaluate(frame);
      const Value* found = map.is_null() ? nullptr : map.find(index->evaluate(frame));
      return found != nullptr ? *found : Value();
    });
  }
  if (!type.is(TypeKind::array) || !can_assign(index->type(), TypeKind::bigint))
    return invalid("Cannot index " + type.text() + " with " + index->type().text() + ".");
  return make_node(type.element(), [=, starts_at_zero = is_vector(type)](EvalFrame& frame) {
    const Value array = base->evaluate(frame);
    const Value subscript = index->evaluate(frame);
    const std::int64_t position = subscript.as_int();
    if (starts_at_zero)
      return subscript.is_null() || std::cmp_greater_equal(position, array.size()) || position < 0
                 ? Value()
                 : array[static_cast<std::size_t>(position)];
    if (position < 0 && negative == NegativeIndex::missing) return Value();
    const auto at = static_cast<std::size_t>(position < 0 ? position + std::ssize(array.items()) : position - 1);
    return at < array.size() ? array[at] : Value();
  });
}

SqlResult<NodePtr> bind_constructor(const Expr& expr, Nodes items) {
  HW_ASSIGN(const Type type, constructed_type(expr, items));
  return make_node(type, [=](EvalFrame& frame) {
    const bool failed_before = frame.lambda_failed;
    std::vector<Value> values(items.size());
    for (std::size_t i = 0; i < items.size(); ++i) values[i] = frame.charge(items[i]->evaluate(frame));
    frame.lambda_failed = failed_before;
    return container_of(type, std::move(values));
  });
}

SqlResult<NodePtr> bind_filter(const NodePtr& collection, const NodePtr& predicate, std::size_t first_variable) {
  if (!predicate->type().is(TypeKind::boolean))
    return invalid("The lambda of FILTER must return a BOOLEAN, not " + predicate->type().text() + ".");
  return make_node(collection->type(), [=](EvalFrame& frame) {
    const Value input = collection->evaluate(frame);
    std::vector<Value> items;
    const bool is_complete = for_each_entry(frame, input, first_variable, [&](std::span<const Value> entry) {
      if (frame.charge(predicate->evaluate(frame)).as_bool()) items.insert(items.end(), entry.begin(), entry.end());
    });
    return is_complete && !input.is_null() ? container_of(collection->type(), std::move(items)) : Value();
  });
}

SqlResult<NodePtr> bind_transform(const NodePtr& collection, const Nodes& bodies, std::size_t first_variable) {
  const Type type =
      bodies.size() == 2 ? Type::map(bodies[0]->type(), bodies[1]->type()) : Type::array(bodies[0]->type());
  return make_node(type, [=](EvalFrame& frame) {
    const Value input = collection->evaluate(frame);
    std::vector<Value> items;
    const bool is_complete = for_each_entry(frame, input, first_variable, [&](std::span<const Value>) {
      for (const NodePtr& body : bodies) items.push_back(frame.charge(body->evaluate(frame)));
    });
    if (!is_complete || input.is_null()) return Value();
    Value result = container_of(type, std::move(items));
    if (result.size() != input.size()) return frame.fail("TRANSFORM: Two entries have the same new key");
    return result;
  });
}

SqlResult<NodePtr> bind_reduce(const NodePtr& collection, const NodePtr& initial, NodePtr body,
                               std::size_t first_variable) {
  if (!can_assign(body->type(), initial->type())) {
    return invalid("The lambda of REDUCE returns " + body->type().text() + ", but its state is " +
                   initial->type().text() + ". Add a CAST.");
  }
  HW_ASSIGN(body, coerce(body, initial->type()));
  return make_node(initial->type(), [=](EvalFrame& frame) {
    Value state = initial->evaluate(frame);
    if (state.is_null()) return state;
    const bool is_complete =
        for_each_entry(frame, collection->evaluate(frame), first_variable + 1, [&](std::span<const Value>) {
          frame.variables[first_variable] = std::move(state);
          state = frame.charge(body->evaluate(frame));
        });
    return is_complete ? state : Value();
  });
}

}  // namespace highwater::sql
