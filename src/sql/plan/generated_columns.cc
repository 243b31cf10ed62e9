#include "sql/plan/generated_columns.h"

#include <algorithm>

#include "sql/plan/name_scope.h"
#include "sql/plan/rules.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

// A quoted name of the database was inferred in upper case.
Columns::const_iterator find_input(const Columns& columns, const std::string& name) {
  const auto exact = std::ranges::find(columns, name, &Column::name);
  if (exact != columns.end()) return exact;
  return std::ranges::find_if(columns, [&](const Column& it) { return upper_case(it.name) == upper_case(name); });
}

void show_at(Source& table, const Column& added) {
  std::vector<std::string> names;
  for (const Column& column : table.star_columns()) names.push_back(column.name);
  names.insert(names.begin() + static_cast<std::ptrdiff_t>(std::min(added.generation.place, names.size())), added.name);
  table.shown = std::move(names);
}

}  // namespace

Columns with_generation_inputs(const Source& table, Columns wanted) {
  std::vector<ExprPtr> expressions;
  for (const Column& column : wanted)
    if (!column.generation.expression.empty())
      expressions.push_back(parse_expression(column.generation.expression).value_or(nullptr));
  for (const ExprPtr& name : columns_in(expressions)) {
    const auto input = find_input(table.columns, name->text);
    if (input != table.columns.end() && std::ranges::count(wanted, input->name, &Column::name) == 0)
      wanted.push_back(*input);
  }
  return wanted;
}

SqlResult<BoundExpr> bind_generation(const Source& table, const Generation& generation, const Columns& row) {
  HW_ASSIGN(const ExprPtr expr, parse_expression(generation.expression));
  Scope scope{.rules = postgres_expression_rules()};
  if (std::string collation = default_collation(table.columns); !collation.empty())
    scope.rules.collation = std::move(collation);
  scope.find = [&](const Expr& part) -> std::optional<Slot> {
    const auto input = part.kind == ExprKind::column ? find_input(row, part.text) : row.end();
    if (input == row.end()) return std::nullopt;
    return Slot{static_cast<std::size_t>(input - row.begin()), input->type};
  };
  return bind_expression(*expr, scope);
}

SqlResult<void> settle_unsent_columns(Source& table, const Source* existing, ColumnOrigin origin) {
  const auto first = std::ranges::find_if(table.columns, [](const Column& it) { return it.type.is(TypeKind::null); });
  Columns unsent(first, table.columns.end());
  table.columns.erase(first, table.columns.end());
  for (Column& column : unsent) {
    const SqlResult<BoundExpr> bound = bind_generation(table, column.generation, table.columns);
    const auto known = std::ranges::find(table.columns, column.name, &Column::name);
    if (bound) column.type = bound->type().with_collation(column.type.collation());
    if (known != table.columns.end()) {
      if (!bound || known->role != ColumnRole::value) return invalid(absent_column_text(table, column.name));
      *known = column;
    } else if (origin == ColumnOrigin::inferred && bound) {
      if (existing == nullptr) show_at(table, column);
      table.columns.push_back(column);
    } else if (origin == ColumnOrigin::inferred) {
      table.absent.push_back(column.name);
    }
  }
  // A query's stored rows have the inputs of the expressions.
  for (const Column& column : table.columns)
    if (const Column* before = existing != nullptr ? existing->find(column.name) : nullptr;
        before != nullptr && before->generation.expression != column.generation.expression)
      return invalid("The generation of the column " + quote_identifier(column.name) +
                     " has changed. Drop the table and its views, and create them again.");
  return {};
}

}  // namespace highwater::sql
