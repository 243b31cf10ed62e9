#include "sql/expression/defined_function.h"

namespace highwater::sql {

std::string DefinedFunction::signature() const {
  std::string list;
  for (const Type::Field& parameter : parameters)
    list += (list.empty() ? "" : ", ") + quote_identifier(parameter.name) + " " + parameter.type.text();
  return quote_identifier(name) + "(" + list + ") " + result.text();
}

void find_called(const ExprPtr& expr, const DefinedFunctions& all, DefinedFunctions& called) {
  if (!expr) return;
  if (const auto found = all.find(expr->text); expr->kind == ExprKind::call && found != all.end())
    called.insert(*found);
  for (const ExprPtr& arg : expr->args) find_called(arg, all, called);
}

}  // namespace highwater::sql
