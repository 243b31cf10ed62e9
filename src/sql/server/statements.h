// POST /ksql, and the statements that it runs. Each returns its entity of the response.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// Validates all statements first, so that a mistake late in a script changes nothing.
http::Response run_statements(Backend& backend, const http::ExchangePtr& exchange);
// Returns null if the statement has no entity. Refresh the session first.
SqlResult<Json> run_statement(Session& session, const Statement& statement);

// Declares it if the command topic is empty and one of the statements stores something or names that stream. Until
// then, the server creates no topic. Refresh the session first.
SqlResult<void> create_processing_log_stream(Session& session, const std::vector<StatementText>& texts);
SqlResult<void> create_processing_log_stream(Session& session, const Statement& statement);

// commands.cc: statements that change the catalog. The first applies one to `engine` without any effect.
SqlResult<Applied> validate_command(const Session& session, const Statement& statement, Engine& engine,
                                    ClusterEnvironment& environment);
SqlResult<Json> run_command(Session& session, const Statement& statement);
// The statements that CASCADE stands for. Another request may drop the same views meanwhile.
SqlResult<std::vector<Statement>> dependent_drops(const Session& session, const Statement& statement,
                                                  const Engine& engine);
SqlResult<void> check_server_may_run(const Session& session, const PersistentQuery& query);
Json status_entity(const Statement& statement, const Applied& applied, const std::string& query_id,
                   std::int64_t sequence);
// The key of its record in the command topic.
std::string command_id(const Statement& statement);
// Records what a query that does not run yet finds in its topics.
SqlResult<void> describe_new_query(Clients& clients, const PersistentQuery& query, Submission& submission);

// listings.cc
SqlResult<Json> show_sources(Session& session, const Statement& statement);
SqlResult<Json> show_topics(Session& session, const Statement& statement);
SqlResult<Json> show_functions(Session& session, const Statement& statement);
SqlResult<Json> describe_function(Session& session, const Statement& statement);
SqlResult<Json> show_properties(Session& session, const Statement& statement);
SqlResult<Json> show_variables(Session& session, const Statement& statement);

// descriptions.cc
SqlResult<Json> show_types(Session& session, const Statement& statement);
SqlResult<Json> show_queries(Session& session, const Statement& statement);
SqlResult<Json> describe_source(Session& session, const Statement& statement);
SqlResult<Json> describe_sources(Session& session, const Statement& statement);
SqlResult<Json> explain(Session& session, const Statement& statement);

// connectors.cc: calls of Connect's REST API.
SqlResult<Json> create_connector(Session& session, const Statement& statement);
SqlResult<Json> drop_connector(Session& session, const Statement& statement);
SqlResult<Json> describe_connector(Session& session, const Statement& statement);
SqlResult<Json> show_connectors(Session& session, const Statement& statement);
SqlResult<Json> show_plugins(Session& session, const Statement& statement);

// assertions.cc
SqlResult<Json> assert_topic(Session& session, const Statement& statement);
SqlResult<Json> assert_schema(Session& session, const Statement& statement);

}  // namespace highwater::sql
