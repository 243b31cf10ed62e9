#include "sql/engine/function_definition.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/crypto/secrets.h"
#include "sql/expression/binder.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_function_bytes = 64 << 10;
constexpr std::size_t max_function_parameters = 100;

bool calls_name(const Expr& expr, const std::string& name) {
  return (expr.kind == ExprKind::call && expr.text == name) ||
         std::ranges::any_of(expr.args, [&](const ExprPtr& arg) { return calls_name(*arg, name); });
}

SqlResult<std::vector<Type::Field>> resolve_parameters(const Statement& statement, const Catalog& catalog) {
  if (statement.columns.size() > max_function_parameters)
    return invalid(fmt::format("A function may have at most {} parameters.", max_function_parameters));
  std::vector<Type::Field> parameters;
  for (const ColumnDefinition& parameter : statement.columns) {
    if (std::ranges::count(parameters, parameter.name, &Type::Field::name) > 0)
      return invalid(fmt::format("Two parameters are named {}.", quote_identifier(parameter.name)), parameter.position);
    HW_ASSIGN(const Type type, catalog.resolve(parameter.type));
    parameters.push_back({parameter.name, type});
  }
  return parameters;
}

}  // namespace

SqlResult<DefinedFunction> define_function(const Statement& statement, const Catalog& catalog) {
  if (statement.text.size() > max_function_bytes)
    return invalid(fmt::format("The definition of a function may have at most {} KiB.", max_function_bytes >> 10));
  DefinedFunction function{.name = statement.name, .statement = statement.text};
  HW_ASSIGN(function.parameters, resolve_parameters(statement, catalog));
  HW_ASSIGN(function.result, catalog.resolve(*statement.type));
  std::string identity = function.signature() + to_sql(*statement.body);
  DefinedFunctions called;
  find_called(statement.body, catalog.functions, called);
  for (const auto& [name, callee] : called) {
    function.callees.insert(name);
    function.callees.insert(callee->callees.begin(), callee->callees.end());
    identity += callee->fingerprint;
  }
  if (function.callees.contains(function.name) || calls_name(*statement.body, function.name))
    return invalid("A function cannot call itself, directly or through another one.", statement.body->position);
  const CustomTypes types = [&identity, find = catalog.custom_types()](const std::string& name) {
    const std::optional<Type> type = find(name);
    if (type) identity += crypto::hash_of(crypto::Hash::sha_256, type->text());
    return type;
  };
  HW_TRY(bind_body(function, *statement.body, {.types = types, .functions = &catalog.functions}));
  function.fingerprint = crypto::hash_of(crypto::Hash::sha_256, identity);
  return function;
}

DefinedFunctions functions_called_by(const Query& query, const Catalog& catalog) {
  DefinedFunctions called;
  for (const ExprPtr& expr : expressions_of(query)) find_called(expr, catalog.functions, called);
  return called;
}

std::map<std::string, Type> types_named_in(std::string_view statement, const Catalog& catalog) {
  std::map<std::string, Type> named;
  Lexer lexer(statement);
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) {
    const std::string name = token.kind == TokenKind::quoted_identifier ? token.unquoted() : upper_case(token.text);
    if (const auto found = catalog.types.find(name); found != catalog.types.end()) named.insert(*found);
  }
  return named;
}

std::set<std::string> redefined_functions(const DefinedFunctions& before, const DefinedFunctions& after) {
  std::set<std::string> names;
  for (const auto& [name, function] : before)
    if (after.contains(name) && after.at(name)->fingerprint != function->fingerprint) names.insert(name);
  return names;
}

}  // namespace highwater::sql
