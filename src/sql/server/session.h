// One request's user, properties and variables, and the parts of the server that its statements use.
#pragma once

#include "sql/pgwire/parameters.h"
#include "sql/runtime/answer_watch.h"
#include "sql/runtime/capture_watch.h"
#include "sql/runtime/command_log.h"
#include "sql/runtime/persistent_queries.h"
#include "sql/runtime/push_query.h"
#include "sql/runtime/replacements.h"
#include "sql/runtime/row_deletion.h"
#include "sql/runtime/server_group.h"
#include "sql/server/open_queries.h"
#include "sql/server/own_changes.h"
#include "sql/server/owners.h"
#include "sql/server/read_point.h"
#include "sql/server/registry_access.h"
#include "sql/server/rights.h"
#include "sql/server/stalls.h"
#include "sql/server/streamed_results.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {

namespace pg {
class SystemCatalog;
}

// Thread-safe. In the order of construction.
struct Backend {
  Backend(ServerSettings read_settings, ClientsPtr own, services::Context& service);

  // For the environment of a statement that may declare a captured table.
  ClusterEnvironment::FindDefinition definitions() {
    return [this](const std::string& topic) { return captures.await_definition(topic); };
  }

  services::Context& context;
  const ServerSettings settings;
  const ClientsPtr own_clients;
  ClientCache clients;
  RegistryAccess registry;
  http::Client peers;
  http::Client connect;
  ProcessingLogWriter processing_log;
  CommandLog commands;
  Owners owners;
  ServerGroup servers;
  streams::CutLog cuts;
  PersistentQueries queries;
  Replacements replacements{settings, commands, queries, servers, own_clients, context.log()};
  AnswerWatch answers{settings, commands, queries, cuts, own_clients, context.log()};
  CaptureWatch captures{settings,
                        commands,
                        queries,
                        cuts,
                        {commands, replacements, context.log()},
                        own_clients,
                        CaptureWatch::HasLogins{context.requires_login()},
                        [this](const std::string& topic, Coverage coverage) { answers.refill(topic, coverage); }};
  Stalls stalls;
  OpenQueries open_queries;
  StateBudget push_state;
  AtomicWriter atomic_writer{settings.prefix(), own_clients};
  SearchedOffsets searched_offsets;
  StreamedResults streamed_results{settings.runtime};
};

// The query of a cursor runs twice: DECLARE does all that precedes the rows, and the first FETCH reads them.
enum class ReadStage : std::uint8_t { whole, declare, fetch };

struct Session {
  Backend& backend;
  http::ExchangePtr exchange;
  services::UserPtr user;
  ClientsPtr clients;    // with the user's credentials
  RegistryPtr registry;  // with the user's rights
  LogStatePtr state;
  Properties overrides = {};
  Variables variables = {};
  // For one statement at a time: its syntax tree, and its result until that is text.
  std::shared_ptr<http::Reservation> memory = std::make_shared<http::Reservation>(exchange->request().reservation());
  // If set, a statement replaces what exists, whatever its text says. It is the query's id for an INSERT INTO.
  std::optional<std::string> replaced_query = {};
  std::shared_ptr<const pg::SystemCatalog> system = {};  // see open_system_catalog()
  const pg::Binding* binding = nullptr;                  // of a statement in PostgreSQL's dialect
  std::shared_ptr<ReadPoint> read_point =
      std::make_shared<ReadPoint>();  // a connection of the PostgreSQL port keeps one
  std::shared_ptr<OwnChanges> changes = std::make_shared<OwnChanges>();
  std::optional<OwnChanges::Epoch> transaction = {};  // if set, INSERT and DELETE wait for commit_changes()
  ReadStage read_stage = ReadStage::whole;
  bool reports_offsets = false;  // the request has writtenOffsets
  // A pull query on the event loop. It has no `clients`, no own changes and no held cut. It fails before it would wait,
  // and has then sent nothing.
  bool never_waits = false;

  // Reads the properties, the variables, commandSequenceNumber and writtenOffsets of a request's body.
  static SqlResult<Session> open(Backend& backend, const http::ExchangePtr& exchange, const Json& body);

  const Engine& engine() const { return state->engine; }
  // Updates `state` to the end of the command topic.
  SqlResult<void> refresh();
  // The server's file, then ALTER SYSTEM, then the request.
  Properties properties() const;
  // Replaces the reservation of the previous statement.
  SqlResult<Statement> parse(const StatementText& text) const;
  // The same in PostgreSQL's dialect, with `binding`.
  pg::PgResult<pg::ParsedStatement> parse_postgres(std::string_view text, pg::Parameters parameters) const;
  // Adds an item to a list whose length depends on the catalog, if there is memory for it.
  SqlResult<void> append(Json& list, Json item) const;
  // The principal; empty without login.
  std::string owner_name() const { return user->is_anonymous() ? "" : user->principal(); }
  // For calls to other services on the user's behalf.
  http::Headers forwarded_headers() const;

  // Valid until `state` changes.
  Rights rights() const { return {*user, engine(), &backend.queries}; }
  // Every change of the catalog needs it.
  SqlResult<void> require_command_permission() const;
  // For a type or a function, which has no topic whose ACLs could decide. The user must be its owner or an operator.
  SqlResult<void> require_control(const std::string& owner) const;
  // The functions whose definitions the user may read: those that she may change.
  SqlResult<DefinedFunctions> visible_functions() const;
};

// Adds the properties of ALTER SYSTEM, and then those of the server's file. Removes those that no query stores.
Properties with_defaults(Properties all, const Engine& engine, const ServerSettings& settings);
// SET, UNSET, DEFINE and UNDEFINE.
bool changes_session(StatementKind kind);
SqlResult<void> apply_to_session(const Statement& statement, Properties& overrides, Variables& variables);
// A request's body, which must be a JSON object.
// The members that Session::open() reads, and `own`. ksqlDB's clients also send requestProperties, which is for
// requests between its servers.
std::string with_session_members(std::string_view own);
SqlResult<Json> parse_body(const http::Request& request);
// The statements of the member "ksql" or "sql".
SqlResult<std::vector<StatementText>> statements_of(const http::Request& request, const Json& body);
// A result of /ksql.
Json entity(std::string_view type, const Statement& statement, std::initializer_list<Json::Member> members = {});
Json list_entity(std::string_view type, const Statement& statement, std::string_view name, Json value);

}  // namespace highwater::sql
