#include "sql/functions/system_functions.h"

#include <algorithm>

namespace highwater::sql {

Value SystemFunctions::with_names(Oid type, const Value& value) const {
  if (value.is_null()) return value;
  if (value.type() != serde::Type::array) return Value::string(object_name(type, value.as_int()));
  Value names = value;
  for (Value& item : names.mutable_items()) item = with_names(type, item);
  return names;
}

bool is_session_keyword(const Expr& column) {
  constexpr std::string_view keywords[] = {"CURRENT_CATALOG", "CURRENT_ROLE", "CURRENT_SCHEMA",
                                           "CURRENT_USER",    "SESSION_USER", "USER"};
  return column.kind == ExprKind::column && column.qualifier.empty() && std::ranges::count(keywords, column.text) > 0;
}

}  // namespace highwater::sql
