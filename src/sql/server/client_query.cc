#include "sql/server/client_query.h"

#include "common/foundation/crypto/base64.h"

namespace highwater::sql {

void add_binding(Json& body, const pg::Binding& binding, pg::Parameters parameters) {
  Json& types = body.add("parameterTypes", Json::array());
  for (const Oid type : binding.types) types.push(std::int64_t{type});
  body.add("arguments", crypto::encode_base64(pg::Arguments{binding.values, {}}.encode()));
  if (parameters == pg::Parameters::open) body.add("opensParameters", true);
}

SqlResult<pg::Binding> read_binding(const Json& body) {
  const std::optional<TimeZone> zone = find_session_zone(body["sessionZone"].text());
  if (!zone)
    return invalid("One of the SQL servers does not know the session's time zone. Install tzdata on every server.");
  const std::optional<std::string> bytes = crypto::decode_base64(body["arguments"].text());
  pg::PgResult<pg::Arguments> arguments = pg::Arguments::parse(bytes.value_or(""));
  if (!bytes || !arguments) return invalid("The arguments of the forwarded query are malformed.");
  pg::Binding binding{{}, std::move(arguments->parameters), *zone};
  for (const Json& type : body["parameterTypes"].items())
    binding.types.push_back(static_cast<Oid>(type.as_int().value_or(0)));
  return binding;
}

SqlResult<ClientQuery> parse_client_query(const Session& session, std::string_view text, pg::Parameters parameters) {
  if (text.size() > max_statement_bytes) return invalid("The query is too long.");
  pg::PgResult<pg::ParsedStatement> parsed = session.parse_postgres(text, parameters);
  if (!parsed) {
    const bool is_busy = parsed.error().code == pg::sqlstate::configured_limit;
    return std::unexpected(Error{is_busy ? ErrorKind::too_many : ErrorKind::invalid, parsed.error().text});
  }
  std::optional<std::vector<ExprPtr>> constants = pg::constants_for(parsed->open, *session.binding);
  if (parsed->statement.kind != StatementKind::select || !constants)
    return invalid("The forwarded statement is not a query, or lacks a parameter.");
  return ClientQuery{std::move(parsed->statement), std::move(*constants)};
}

}  // namespace highwater::sql
