#include "sql/syntax/database_clause.h"

#include <utility>

namespace highwater::sql {
namespace {

std::optional<DatabaseSystem> system_named(const Token& token) {
  if (token.is("POSTGRES") || token.is("POSTGRESQL")) return DatabaseSystem::postgres;
  if (token.is("MYSQL")) return DatabaseSystem::mysql;
  if (token.is("MARIADB")) return DatabaseSystem::mariadb;
  return std::nullopt;
}

void read_selection(TokenCursor& in, DatabaseClause& clause) {
  if (in.accept("ALL", "TABLES")) return;
  const bool lists_tables = in.accept("TABLES");
  if (!lists_tables && !in.accept("SCHEMAS")) in.unexpected();
  in.expect("(");
  do {
    std::string name = in.identifier();
    if (!lists_tables) {
      clause.schemas.push_back(std::move(name));
    } else if (in.accept(".")) {
      clause.tables.push_back({std::move(name), in.identifier()});
    } else {
      clause.tables.push_back({"", std::move(name)});
    }
  } while (in.accept(","));
  in.expect(")");
}

}  // namespace

std::string_view to_sql(DatabaseSystem system) {
  if (system == DatabaseSystem::postgres) return "POSTGRES";
  return system == DatabaseSystem::mysql ? "MYSQL" : "MARIADB";
}

DatabaseClause read_database_clause(TokenCursor& in) {
  in.expect("FROM");
  const std::optional<DatabaseSystem> system = system_named(in.peek());
  if (!system) in.unexpected("POSTGRES, MYSQL or MARIADB");
  in.take();
  DatabaseClause clause{.system = system.value_or(DatabaseSystem::postgres), .uri_position = in.position()};
  if (in.peek().kind != TokenKind::string) in.unexpected("the database's URI in single quotes");
  clause.uri = in.string();
  if (in.accept("FOR")) read_selection(in, clause);
  return clause;
}

std::optional<std::size_t> find_database_login(std::string_view statement) {
  Lexer lexer(statement);
  Token before;
  Token previous;
  bool creates_source = false;
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) {
    const bool is_word = token.kind == TokenKind::word;
    const bool follows_system = before.is("FROM") && system_named(previous);
    if (previous.is("SOURCE") && (before.is("CREATE") || before.is("REPLACE")))
      creates_source = !token.is("STREAM") && !token.is("TABLE") && !token.is("CONNECTOR");
    // A URI without its quotes begins with a word, which is harmless.
    if ((creates_source && !is_word && (token.kind != TokenKind::quoted_identifier || token.text.contains(':'))) ||
        (follows_system && (token.kind == TokenKind::string || token.kind == TokenKind::unterminated)))
      return static_cast<std::size_t>(token.text.data() - statement.data());
    before = std::exchange(previous, token);
  }
  return std::nullopt;
}

}  // namespace highwater::sql
