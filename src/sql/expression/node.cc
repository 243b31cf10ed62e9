#include "sql/expression/node.h"

#include "sql/expression/operators.h"

namespace highwater::sql {
namespace {

class ConstantNode final : public ExprNode {
 public:
  ConstantNode(const Type& type, Value value) : ExprNode(type), value_(std::move(value)) { constant_ = &value_; }
  Value evaluate(EvalFrame& /*frame*/) const override { return value_; }

 private:
  Value value_;
};

class ColumnNode final : public ExprNode {
 public:
  ColumnNode(const Type& type, std::size_t index) : ExprNode(type) { column_ = index; }
  Value evaluate(EvalFrame& frame) const override { return frame.row[*column_]; }
};

// The common type of `common` and a literal of type `own`.
std::optional<Type> widen_for_literal(const Type& common, const Value& value, const Type& own) {
  if (auto type = common_type(common, own)) return type;
  if (value.is_null() || (common.is(TypeKind::string) && !own.is_nested())) return common;
  if (own.is(TypeKind::string)) {
    const auto number = common.is_numeric() ? number_literal(trim_controls(value.as_string())) : nullptr;
    return number ? common_type(common, number->type()) : common;
  }
  if (own.kind() != common.kind()) return std::nullopt;
  std::vector<Type::Field> fields(common.fields().begin(), common.fields().end());
  for (std::size_t i = 0; i < value.items().size(); ++i) {
    const Type::Field& field = own.fields()[i % own.fields().size()];
    const std::size_t index =
        own.is(TypeKind::structure) ? common.field_index(field.name).value_or(fields.size()) : i % fields.size();
    if (index == fields.size()) fields.push_back(field);
    const auto type = widen_for_literal(fields[index].type, value[i], field.type);
    if (!type) return std::nullopt;
    fields[index].type = *type;
  }
  if (own.is(TypeKind::structure)) return Type::structure(std::move(fields));
  return own.is(TypeKind::map) ? Type::map(fields[0].type, fields[1].type) : Type::array(fields[0].type);
}

}  // namespace

Value EvalFrame::fail(std::string_view cause) {
  error = cause;
  return null_operand();
}

Value EvalFrame::charge(Value value) {
  if (!is_exhausted()) work_bytes += value.memory_bytes();
  if (!is_exhausted()) return value;
  return fail("The expression computes more than " + std::to_string(max_work_bytes >> 20) + " MiB for one row");
}

Truths ExprNode::test_rows(RowBatch rows, RowSet wanted) const {
  return test_each(rows, wanted, [this](EvalFrame& frame) { return evaluate(frame); });
}

NodePtr make_constant(const Type& type, Value value) { return std::make_shared<ConstantNode>(type, std::move(value)); }

NodePtr make_column_node(const Type& type, std::size_t index) { return std::make_shared<ColumnNode>(type, index); }

NodePtr make_conversion(const NodePtr& node, const Type& type, Conversion conversion) {
  if (node->type() == type) return node;
  return make_node(type, [=](EvalFrame& frame) {
    auto value = convert(node->evaluate(frame), node->type(), type, conversion);
    return value ? frame.charge(std::move(*value)) : frame.fail(value.error().text);
  });
}

SqlResult<NodePtr> coerce(const NodePtr& node, const Type& type) {
  if (!can_cast(node->type(), type))
    return invalid("Cannot convert " + node->type().text() + " to " + type.text() + ".");
  if (node->constant() == nullptr || node->type() == type) return make_conversion(node, type, Conversion::implicit);
  auto value = convert(*node->constant(), node->type(), type, Conversion::implicit);
  if (!value) return invalid(value.error().text + ".");
  return make_constant(type, std::move(*value));
}

SqlResult<Type> coerce_list(Nodes& nodes) {
  Type common;
  for (const NodePtr& node : nodes) {
    const auto next = node->constant() != nullptr ? widen_for_literal(common, *node->constant(), node->type())
                                                  : common_type(common, node->type());
    if (!next) return invalid(common.text() + " and " + node->type().text() + " have no common type. Add a CAST.");
    common = *next;
  }
  HW_TRY(common.check_limits({}));
  for (NodePtr& node : nodes) {
    HW_ASSIGN(node, coerce(node, common));
  }
  return common;
}

}  // namespace highwater::sql
