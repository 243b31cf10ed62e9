#include "sql/server/statements.h"

#include <fmt/core.h>

#include <algorithm>

#include "sql/server/audit.h"
#include "sql/server/database_sources.h"
#include "sql/server/errors.h"
#include "sql/server/inserts.h"
#include "sql/server/migrated_tables.h"
#include "sql/server/row_changes.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

// Returns null if the statement has no entity.
using Handler = SqlResult<Json> (*)(Session&, const Statement&);

SqlResult<Json> change_session(Session& session, const Statement& statement) {
  HW_TRY(apply_to_session(statement, session.overrides, session.variables));
  return Json();
}

SqlResult<Json> refuse(Session&, const Statement& statement) {
  if (statement.kind == Kind::run_script)
    return invalid("RUN SCRIPT is a command of the shell. Send the file's statements instead.", statement.position);
  return invalid("Send SELECT and PRINT to /query or /query-stream.", statement.position);
}

// A materialized view is always being refreshed, but tools that manage views ask for it.
SqlResult<Json> refresh_view(Session& session, const Statement& statement) {
  HW_ASSIGN(const SourcePtr source, session.rights().require_source(statement.name, statement.position));
  if (source->is_view) return Json();
  return invalid(quote_identifier(source->name) + " is not a materialized view.", statement.position);
}

Handler handler_of(Kind kind) {
  static const std::map<Kind, Handler> handlers = {{Kind::insert_values, insert_values},
                                                   {Kind::delete_rows, delete_rows},
                                                   {Kind::explain, explain},
                                                   {Kind::set, change_session},
                                                   {Kind::unset, change_session},
                                                   {Kind::define, change_session},
                                                   {Kind::undefine, change_session},
                                                   {Kind::show_sources, show_sources},
                                                   {Kind::show_topics, show_topics},
                                                   {Kind::show_queries, show_queries},
                                                   {Kind::show_functions, show_functions},
                                                   {Kind::show_properties, show_properties},
                                                   {Kind::show_types, show_types},
                                                   {Kind::show_variables, show_variables},
                                                   {Kind::show_databases, show_database_sources},
                                                   {Kind::create_database, create_database_source},
                                                   {Kind::drop_database, drop_database_source},
                                                   {Kind::show_connectors, show_connectors},
                                                   {Kind::show_plugins, show_plugins},
                                                   {Kind::describe_source, describe_source},
                                                   {Kind::describe_sources, describe_sources},
                                                   {Kind::describe_function, describe_function},
                                                   {Kind::describe_connector, describe_connector},
                                                   {Kind::create_connector, create_connector},
                                                   {Kind::drop_connector, drop_connector},
                                                   {Kind::refresh_view, refresh_view},
                                                   {Kind::assert_topic, assert_topic},
                                                   {Kind::assert_schema, assert_schema}};
  if (is_command(kind) && !changes_database(kind)) return run_command;
  const auto found = handlers.find(kind);
  return found == handlers.end() ? refuse : found->second;
}

class Validator {
 public:
  explicit Validator(Session session)
      : session_(std::move(session)),
        state_(std::make_shared<LogState>(*session_.state)),
        environment_(*session_.clients, session_.registry, session_.backend.definitions()) {
    session_.state = state_;
  }

  SqlResult<void> check(const StatementText& text) {
    HW_ASSIGN(const Statement statement, session_.parse(text));
    const SqlResult<void> valid = check(statement);
    if (!valid) audit(session_, statement, &valid.error());
    return valid;
  }

 private:
  SqlResult<void> check(const Statement& statement) {
    const Handler handler = handler_of(statement.kind);
    if (handler == change_session || handler == refuse) HW_TRY(handler(session_, statement));
    // Later statements may need what an ASSERT waits for, or the tables of a source.
    has_waited_ =
        has_waited_ || handler == assert_topic || handler == assert_schema || handler == create_database_source;
    if (has_waited_) return {};
    if (handler == insert_values) {
      HW_TRY(insert_target(session_, statement));
      HW_TRY(evaluate_insert(statement, state_->engine.catalog()));
    }
    if (handler == delete_rows) {
      HW_TRY(insert_target(session_, statement));
      HW_TRY(evaluate_delete(statement, state_->engine.catalog()));
    }
    if (!is_command(statement.kind)) return {};
    HW_ASSIGN(const Applied applied, validate_command(session_, statement, state_->engine, environment_));
    if (applied.topic_to_delete) environment_.assume_deleted(applied.topic_to_delete->topic);
    return {};
  }

  Session session_;
  std::shared_ptr<LogState> state_;
  ClusterEnvironment environment_;
  bool has_waited_ = false;
};

// The results of a request, which are kept as text because that is a tenth of their size as Json.
class Results {
 public:
  explicit Results(const http::Request& request) : memory_(request.reservation()) {}

  // A statement runs only if there is room for a small result, so that a change is never reported as refused.
  SqlResult<void> run(Session& session, const StatementText& text) {
    if (text_.size() > max_bytes)
      return std::unexpected(
          Error{ErrorKind::too_large,
                fmt::format("The results of this request exceed {} MiB. Send the remaining statements in another one.",
                            max_bytes >> 20)});
    const std::size_t needed = copies * (text_.size() + 2 * text.text.size() + small_result_bytes);
    if (const auto reserved = memory_.resize(needed); !reserved) return rejected(reserved.error());
    HW_ASSIGN(const Statement statement, session.parse(text));
    const SqlResult<Json> result = run_statement(session, statement);
    if (!result) return std::unexpected(result.error());
    if (result->is_null()) return {};
    if (!text_.empty()) text_ += ',';
    result->dump_to(text_);
    memory_.force(copies * text_.size());
    return {};
  }

  // JSON values with commas between them.
  const std::string& text() const { return text_; }

 private:
  static constexpr std::size_t max_bytes = 16 << 20;
  static constexpr std::size_t small_result_bytes = 4096;
  static constexpr std::size_t copies = 3;  // a string doubles, and the response copies it

  http::Reservation memory_;
  std::string text_;
};

}  // namespace

SqlResult<Json> run_statement(Session& session, const Statement& statement) {
  if (statement.query) await_new_tables(session, *statement.query);
  SqlResult<Json> result = handler_of(statement.kind)(session, statement);
  audit(session, statement, result ? nullptr : &result.error());
  return result;
}

SqlResult<void> create_processing_log_stream(Session& session, const std::vector<StatementText>& texts) {
  for (std::size_t i = 0; i < texts.size() && session.state->sequence < 0; ++i)
    if (const SqlResult<Statement> parsed = session.parse(texts[i]))
      HW_TRY(create_processing_log_stream(session, *parsed));
  return {};
}

SqlResult<void> create_processing_log_stream(Session& session, const Statement& first) {
  Backend& backend = session.backend;
  const ProcessingLogSettings& log = backend.settings.processing_log;
  if (log.stream.empty() || session.state->sequence >= 0) return {};
  const Statement& inner = first.inner ? *first.inner : first;
  const bool needs_it =
      is_command(first.kind) || (inner.kind == Kind::describe_source && inner.name == log.stream) ||
      (inner.query && std::ranges::count(named_sources(*inner.query), log.stream, &Relation::name) > 0);
  if (!needs_it || !session.require_command_permission()) return {};
  HW_TRY(backend.processing_log.ensure_topic());
  const std::string text = processing_log_statement(log.stream, log.topic);
  HW_ASSIGN(const Statement statement, parse_statement({text}));
  HW_ASSIGN(const ClientsPtr own, Clients::open(backend.settings.client, backend.settings.runtime));
  ClusterEnvironment environment(*own, nullptr);
  HW_TRY(backend.commands.submit([&](const Engine& engine) -> SqlResult<Submission> {
    HW_ASSIGN(Command command, engine.prepare(statement, {}, environment));
    return Submission{"stream/`" + log.stream + "`/create", std::move(command)};
  }));
  return session.refresh();
}

http::Response run_statements(Backend& backend, const http::ExchangePtr& exchange) {
  const SqlResult<Json> body = parse_body(exchange->request());
  if (!body) return generic_error(body.error());
  const auto texts = statements_of(exchange->request(), *body);
  if (!texts) return generic_error(texts.error());
  SqlResult<Session> session = Session::open(backend, exchange, *body);
  if (!session) return generic_error(session.error());
  SqlResult<void> ready = session->refresh();
  if (ready) ready = create_processing_log_stream(*session, *texts);
  if (!ready) return generic_error(ready.error());
  if (texts->size() > 1) {
    Validator validator(*session);
    for (const StatementText& text : *texts)
      if (const auto valid = validator.check(text); !valid) return statement_error(valid.error(), text.text);
  }
  Results results(exchange->request());
  for (const StatementText& text : *texts)
    if (const auto done = results.run(*session, text); !done)
      return statement_error(done.error(), text.text, results.text());
  return {200, "application/json", fmt::format("[{}]", results.text())};
}

}  // namespace highwater::sql
