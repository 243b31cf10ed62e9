// One request's user, properties and variables, and the parts of the server that its statements use.
#pragma once

#include "services/sql/runtime/command_log.h"
#include "services/sql/runtime/persistent_queries.h"
#include "services/sql/runtime/push_query.h"
#include "services/sql/server/open_queries.h"
#include "services/sql/server/registry_access.h"
#include "services/sql/server/rights.h"
#include "services/sql/syntax/parser.h"

namespace highwater::sql {

// Thread-safe. In the order of construction.
struct Backend {
  Backend(ServerSettings read_settings, const ClientsPtr& own_clients, const services::Context& context);

  const ServerSettings settings;
  ClientCache clients;
  RegistryAccess registry;
  http::Client peers;
  http::Client connect;
  ProcessingLogWriter processing_log;
  CommandLog commands;
  PersistentQueries queries;
  OpenQueries open_queries;
  StateBudget push_state;
};

struct Session {
  Backend& backend;
  http::ExchangePtr exchange;
  services::UserPtr user;
  ClientsPtr clients;    // with the user's credentials
  RegistryPtr registry;  // with the user's rights
  LogStatePtr state;
  Properties overrides = {};
  Variables variables = {};

  // Reads the properties, the variables and commandSequenceNumber of a request's body.
  static SqlResult<Session> open(Backend& backend, const http::ExchangePtr& exchange, const Json& body);

  const Engine& engine() const { return state->engine; }
  // Updates `state` to the end of the command topic.
  SqlResult<void> refresh();
  // The server's file, then ALTER SYSTEM, then the request.
  Properties properties() const;
  SqlResult<Statement> parse(const StatementText& text) const;
  // For calls to other services on the user's behalf.
  http::Headers forwarded_headers() const;

  // Valid until `state` changes.
  Rights rights() const { return {*user, engine()}; }
  // Every change of the catalog needs it.
  SqlResult<void> require_command_permission() const;
};

// A request's body, which must be a JSON object.
SqlResult<Json> parse_body(std::string_view text);
// The statements of the member "ksql" or "sql".
SqlResult<std::vector<StatementText>> statements_of(const Json& body);
// A result of /ksql.
Json entity(std::string_view type, const Statement& statement, std::initializer_list<Json::Member> members = {});
Json list_entity(std::string_view type, const Statement& statement, std::string_view name, Json value);

}  // namespace highwater::sql
