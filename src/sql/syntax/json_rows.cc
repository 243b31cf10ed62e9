#include "sql/syntax/json_rows.h"

namespace highwater::sql {

JsonRows json_rows_of(const Expr& call) {
  const bool is_jsonb = call.text.starts_with("JSONB_");
  if (call.kind != ExprKind::call || call.args.size() != 1 || (!is_jsonb && !call.text.starts_with("JSON_"))) return {};
  const std::string name = call.text.substr(call.text.find('_') + 1);
  const auto list = [&](const char* function) {
    return make_call(function, {is_jsonb ? make_jsonb_cast(call.args[0]) : call.args[0]}, call.position);
  };
  if (name == "ARRAY_ELEMENTS") return {{list("JSON_ELEMENT_LIST")}, {"VALUE"}};
  if (name == "ARRAY_ELEMENTS_TEXT") return {{list("JSON_ELEMENT_TEXT_LIST")}, {"VALUE"}};
  if (name == "OBJECT_KEYS") return {{list("JSON_KEY_LIST")}, {""}};
  if (name != "EACH" && name != "EACH_TEXT") return {};
  return {{list("JSON_KEY_LIST"), list(name == "EACH" ? "JSON_VALUE_LIST" : "JSON_VALUE_TEXT_LIST")}, {"KEY", "VALUE"}};
}

bool lists_json_elements(const Expr& array) {
  return array.kind == ExprKind::call && array.text.starts_with("JSON_ELEMENT_");
}

ExprPtr make_jsonb_cast(const ExprPtr& operand) {
  return make_expr({.kind = ExprKind::cast,
                    .args = {operand},
                    .type = std::make_shared<TypeName>(TypeName{.name = "JSONB"}),
                    .position = operand->position});
}

}  // namespace highwater::sql
