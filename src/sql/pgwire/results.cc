#include "sql/pgwire/results.h"

#include <algorithm>

namespace highwater::sql::pg {
namespace {

std::string_view sqlstate_of(const Error& error) {
  switch (error.cause) {
    case ErrorCause::unknown_source:
      return sqlstate::undefined_table;
    case ErrorCause::unknown_column:
      return sqlstate::undefined_column;
    case ErrorCause::unknown_function:
      return sqlstate::undefined_function;
    case ErrorCause::duplicate_source:
      return sqlstate::duplicate_table;
    case ErrorCause::bad_value:
      return sqlstate::data_exception;
    case ErrorCause::unsupported:
      return sqlstate::not_supported;
    case ErrorCause::snapshot_too_old:
      return sqlstate::snapshot_too_old;
    case ErrorCause::serialization_failure:
      return sqlstate::serialization_failure;
    case ErrorCause::other:
      break;
  }
  switch (error.kind) {
    case ErrorKind::syntax:
      return sqlstate::syntax_error;
    case ErrorKind::not_implemented:
      return sqlstate::not_supported;
    case ErrorKind::unavailable:
      return sqlstate::system_error;
    case ErrorKind::denied:
      return sqlstate::insufficient_privilege;
    case ErrorKind::too_large:
      return sqlstate::program_limit;
    case ErrorKind::too_many:
      return sqlstate::configured_limit;
    case ErrorKind::invalid:
      break;
  }
  return sqlstate::rule_violation;
}

bool precedes(Position left, Position right) {
  return std::pair(left.line, left.column) < std::pair(right.line, right.column);
}

}  // namespace

PgError error_in(std::string_view statement, const Error& error, const TokenPlaces& places) {
  PgError converted{sqlstate_of(error), error.text};
  // As over HTTP, a syntax error does not quote what may be a connector's password.
  if (error.quote_bytes > 0 && upper_case(statement.substr(0, statement.find('('))).contains("CONNECTOR"))
    converted.text.replace(converted.text.size() - error.quote_bytes, error.quote_bytes, ".");
  Position position = error.position;
  for (const auto& [in_command, in_statement] : places) {
    if (precedes(error.position, in_command)) break;
    position = in_statement;
  }
  Lexer lexer(statement, Spelling::postgres);
  for (Token token = lexer.next(); token.kind != TokenKind::end && !precedes(position, token.position);
       token = lexer.next())
    converted.offset = token.offset_in(statement);
  return converted;
}

std::vector<PgColumn> result_columns(const Query& query, const Columns& columns) {
  const bool has_items =
      query.select.size() == columns.size() && std::ranges::all_of(query.select, [](const SelectItem& item) {
        return item.kind == SelectItem::Kind::expression;
      });
  std::vector<PgColumn> result;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const Type& type = columns[i].type;
    const bool is_unnamed = has_items && query.select[i].alias.empty();
    const std::string name = is_unnamed ? implicit_name(query.select[i].expr) : columns[i].name;
    result.push_back({swap_case(name.substr(0, name.find(repeated_name_mark))), oid_of(type), modifier_of(type), type});
  }
  return result;
}

}  // namespace highwater::sql::pg
