#include "sql/server/errors.h"

#include <optional>
#include <string>

#include "sql/runtime/pull_query.h"
#include "sql/syntax/database_clause.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

// The text before the configuration of CREATE ... CONNECTOR. The statement need not be valid.
std::optional<std::string_view> before_connector_config(std::string_view statement) {
  Lexer lexer(statement);
  bool creates = false;
  bool is_connector = false;
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) {
    const bool is_name = token.kind == TokenKind::word || token.kind == TokenKind::quoted_identifier;
    if (is_connector && (token.is("WITH") || !is_name)) return std::string_view(statement.begin(), token.text.begin());
    is_connector = is_connector || (creates && token.is("CONNECTOR"));
    creates = token.is("CREATE") || (creates && is_name && !token.is("STREAM") && !token.is("TABLE"));
  }
  return std::nullopt;
}

}  // namespace

int status_of(const Error& error) {
  if (error.kind == ErrorKind::denied) return 403;
  if (error.kind == ErrorKind::too_large) return 413;
  if (error.kind == ErrorKind::too_many) return 429;
  return error.kind == ErrorKind::unavailable ? 503 : 400;
}

std::unexpected<Error> rejected(const http::Rejection& rejection) {
  if (rejection.status == 400) return invalid("The request is not JSON: " + rejection.message);
  ErrorKind kind = rejection.status == 413 ? ErrorKind::too_large : ErrorKind::unavailable;
  if (rejection.status == 429) kind = ErrorKind::too_many;
  return std::unexpected(Error{kind, rejection.message});
}

Json error_json(int status, std::string_view message) {
  return Json::object({{"@type", "generic_error"}, {"error_code", status * 100}, {"message", message}});
}

http::Response generic_error(int status, std::string_view message) {
  return http::Response::json(status, error_json(status, message));
}

http::Response generic_error(const Error& error) { return generic_error(status_of(error), error.message()); }

http::Response statement_error(const Error& error, std::string_view statement, std::string_view entities) {
  const int status = status_of(error);
  const char* prefix = error.kind == ErrorKind::not_implemented ? "Not implemented: " : "";
  std::string message = prefix + error.message();
  std::string text(statement);
  // A configuration may hold passwords, and responses are often logged. A syntax error quotes a token.
  const auto start = before_connector_config(statement);
  const auto login = find_database_login(statement);
  if (start || login) {
    text = start ? std::string(*start) + "WITH (...);" : text.substr(0, *login) + "'...';";
    if (error.quote_bytes > 0) message = message.substr(0, message.size() - error.quote_bytes) + ".";
  }
  const int code = status == 400 ? 40001 : status * 100;
  const Json body =
      Json::object({{"@type", "statement_error"},
                    {"error_code", error.cause == ErrorCause::snapshot_too_old ? lost_snapshot_code : code},
                    {"message", message},
                    {"statementText", text}});
  http::Response response = http::Response::json(status, body);
  response.body.pop_back();
  response.body.reserve(response.body.size() + entities.size() + 16);
  response.body.append(R"(,"entities":[)").append(entities).append("]}");
  return response;
}

}  // namespace highwater::sql
