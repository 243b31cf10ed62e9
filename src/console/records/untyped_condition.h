// A SQL condition on fields whose types are known only from each record. It is bound once for each combination of types
// that occurs. For one thread.
//
// A whole number is a BIGINT, a fraction a DECIMAL, and an object a STRUCT with names in upper case. An array or object
// that has no SQL type is its JSON text.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "sql/expression/binder.h"

namespace highwater::console {

class UntypedCondition {
 public:
  // `fields` has the nodes of `expr` that are fields, each with its index in the values of evaluate().
  UntypedCondition(sql::ExprPtr expr, const std::map<const sql::Expr*, std::size_t>& fields);

  // A BOOLEAN or NULL. Sets `problem` if the types do not fit or the evaluation fails. `texts` are the values with
  // their times as text, for a condition that does not fit otherwise, such as LIKE. They never decide a direct
  // comparison.
  sql::Value evaluate(std::span<const sql::Value> values, std::span<const sql::Value> texts, std::string& problem);

 private:
  struct Binding {
    std::vector<sql::Type> types;  // by slot
    sql::BoundExpr expr;           // empty: the result is NULL
    std::string problem;
  };

  sql::SqlResult<sql::BoundExpr> bind(std::span<const sql::Type> types) const;
  std::vector<sql::Type> possible_types(const sql::Type& type) const;
  Binding create_binding() const;
  // Also fills row_. Valid until the next call.
  const Binding& binding_for(std::span<const sql::Value> values);
  bool compares_time() const;

  sql::ExprPtr expr_;
  std::map<const sql::Expr*, std::size_t> slots_;
  std::vector<std::size_t> value_indexes_;  // by slot, like the next two
  std::vector<sql::Type> types_;
  std::vector<sql::Value> row_;
  std::vector<Binding> bindings_;
};

}  // namespace highwater::console
