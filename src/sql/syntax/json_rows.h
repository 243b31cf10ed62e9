// PostgreSQL's JSON functions that return rows, such as jsonb_each, as the arrays that UNNEST takes.
#pragma once

#include <string>
#include <vector>

#include "sql/syntax/expression.h"

namespace highwater::sql {

struct JsonRows {
  std::vector<ExprPtr> arrays;
  std::vector<std::string> columns;  // an empty name stands for the alias
};

// Empty unless the expression calls such a function.
JsonRows json_rows_of(const Expr& call);
// Whether json_rows_of() has made it of the elements of a JSON array.
bool lists_json_elements(const Expr& array);

ExprPtr make_jsonb_cast(const ExprPtr& operand);

}  // namespace highwater::sql
