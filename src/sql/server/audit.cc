#include "sql/server/audit.h"

#include <fmt/core.h>

#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

bool changes(Kind kind) {
  return is_command(kind) || kind == Kind::insert_values || kind == Kind::delete_rows ||
         kind == Kind::create_connector || kind == Kind::drop_connector;
}

std::string object_of(const Statement& statement) {
  if (statement.inner) return object_of(*statement.inner);
  if (statement.all) return "ALL";
  if (!statement.name.empty() || !statement.query) return statement.name;
  const std::vector<Relation> sources = named_sources(*statement.query);
  return sources.empty() ? "" : sources[0].name;
}

}  // namespace

std::string action_of(const Statement& statement) {
  const Kind kind = statement.kind;
  std::string verb = upper_case(std::string(Lexer(statement.text).next().text));
  if (kind == Kind::insert_values) return "INSERT VALUES";
  if (kind == Kind::delete_rows) return verb;
  if (changes_function(kind)) return verb + " FUNCTION";
  if (changes_index(kind)) return verb + " INDEX";
  if (changes_view(kind)) return verb + " VIEW";
  if (changes_schema(kind)) return verb + " SCHEMA";
  if (changes_database(kind)) return verb + " SOURCE";
  if (kind == Kind::insert_select) return "INSERT SELECT";
  if (kind == Kind::alter_system) return "ALTER SYSTEM";
  if (kind == Kind::create_type || kind == Kind::drop_type) return verb + " TYPE";
  if (kind >= Kind::describe_connector && kind <= Kind::drop_connector) return verb + " CONNECTOR";
  if (!changes(kind) || !names_source(kind)) return verb;
  return fmt::format("{} {}", verb, to_sql(statement.source_kind));
}

void audit(const Session& session, const Statement& statement, const Error* error) {
  using Outcome = services::AuditEvent::Outcome;
  Outcome outcome = Outcome::done;
  if (error != nullptr) outcome = error->kind == ErrorKind::denied ? Outcome::denied : Outcome::failed;
  if (outcome == Outcome::denied || changes(statement.kind))
    session.backend.context.audit(session.exchange->request(), {action_of(statement), object_of(statement), outcome});
}

}  // namespace highwater::sql
