// The executable form of an expression: a tree of closures, each specialized for its operand types. Private to this
// module.
#pragma once

#include <bit>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "sql/expression/row_batch.h"
#include "sql/types/conversion.h"

namespace highwater::sql {

// The state of one evaluation.
struct EvalFrame {
  static constexpr std::size_t max_work_bytes = std::size_t{256} << 20;

  std::span<const Value> row;
  std::string& error;
  std::vector<Value> variables;  // of the enclosing lambdas
  std::size_t work_bytes = 0;
  bool lambda_failed = false;  // an operator met NULL or failed, which ends the enclosing TRANSFORM, FILTER or REDUCE

  // These return NULL.
  Value fail(std::string_view cause);
  Value null_operand() {
    lambda_failed = true;
    return {};
  }
  // Counts an intermediate result, and fails once there were too many.
  Value charge(Value value);
  bool is_exhausted() const { return work_bytes > max_work_bytes; }
};

class ExprNode {
 public:
  explicit ExprNode(Type type) : type_(std::move(type)) {}
  ExprNode(const ExprNode&) = delete;
  ExprNode& operator=(const ExprNode&) = delete;
  virtual ~ExprNode() = default;

  const Type& type() const { return type_; }
  virtual Value evaluate(EvalFrame& frame) const = 0;
  // Of a BOOLEAN, for the rows in `wanted`.
  virtual Truths test_rows(RowBatch rows, RowSet wanted) const;
  const Value* constant() const { return constant_; }
  // The index in the row, if the node only reads a column.
  std::optional<std::size_t> column() const { return column_; }

  // As evaluate(), but without copying a column or a constant. Any other result is stored in `computed`.
  const Value& read(EvalFrame& frame, Value& computed) const {
    if (column_) return frame.row[*column_];
    if (constant_ != nullptr) return *constant_;
    return computed = evaluate(frame);
  }

 protected:
  const Value* constant_ = nullptr;
  std::optional<std::size_t> column_;

 private:
  Type type_;
};
using NodePtr = std::shared_ptr<const ExprNode>;
using Nodes = std::vector<NodePtr>;

template <class Body>
NodePtr make_node(const Type& type, Body body) {
  struct Closure final : ExprNode {
    Closure(const Type& result, Body function) : ExprNode(result), run(std::move(function)) {}
    Value evaluate(EvalFrame& frame) const override { return run(frame); }
    Body run;
  };
  return NodePtr(static_cast<const ExprNode*>(new Closure(type, std::move(body))));
}

template <class Body>
Truths test_each(RowBatch rows, RowSet wanted, const Body& body) {
  // The limit of work applies to a whole expression, so a part must stay far below it.
  constexpr std::size_t max_part_bytes = EvalFrame::max_work_bytes >> 16;
  Truths truths;
  std::string error;
  EvalFrame frame{.error = error};
  for (; wanted != 0; wanted &= wanted - 1) {
    const int index = std::countr_zero(wanted);
    frame.row = rows[static_cast<std::size_t>(index)];
    frame.work_bytes = 0;
    frame.lambda_failed = false;
    const Value value = body(frame);
    if (!value.is_null() && error.empty() && frame.work_bytes <= max_part_bytes)
      (value.as_bool() ? truths.is_true : truths.is_false) |= RowSet{1} << index;
    error.clear();
  }
  return truths;
}

// A BOOLEAN with its own form of test_rows().
template <class Body, class BatchBody>
NodePtr make_condition(Body body, BatchBody batch_body) {
  struct Condition final : ExprNode {
    Condition(Body one, BatchBody many) : ExprNode(TypeKind::boolean), run(std::move(one)), test(std::move(many)) {}
    Value evaluate(EvalFrame& frame) const override { return run(frame); }
    Truths test_rows(RowBatch rows, RowSet wanted) const override { return test(rows, wanted); }
    Body run;
    BatchBody test;
  };
  return NodePtr(static_cast<const ExprNode*>(new Condition(std::move(body), std::move(batch_body))));
}

NodePtr make_constant(const Type& type, Value value);
NodePtr make_column_node(const Type& type, std::size_t index);
// Requires can_cast().
NodePtr make_conversion(const NodePtr& node, const Type& type, Conversion conversion);
// An implicit conversion. That of a constant happens, or fails, at once.
SqlResult<NodePtr> coerce(const NodePtr& node, const Type& type);
// Coerces a list to its common type, which it returns. Literals adapt to the items before them.
SqlResult<Type> coerce_list(Nodes& nodes);

}  // namespace highwater::sql
