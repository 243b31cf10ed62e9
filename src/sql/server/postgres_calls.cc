#include "sql/server/postgres_calls.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "sql/execution/insert.h"
#include "sql/pgwire/catalog/system_catalog.h"
#include "sql/pgwire/encoding.h"
#include "sql/pgwire/results.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/audit.h"
#include "sql/server/errors.h"
#include "sql/server/queries.h"
#include "sql/server/row_changes.h"
#include "sql/server/statement_match.h"
#include "sql/server/statements.h"
#include "sql/server/system_tables.h"
#include "sql/shell/entity_text.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

using pg::PgResult;

constexpr char postgres_reply_type[] = "application/octet-stream";
constexpr std::size_t max_reused_statement_bytes = 16 << 10;
constexpr std::size_t max_bytes_on_loop = 2 << 10;
constexpr int runs_between_plans = 32;
constexpr int max_failed_attempts = 9;

// A push query keeps it after the call has returned.
struct PostgresReply final : ResultEncoder {
  explicit PostgresReply(LinkedCallPtr owner) : linked(std::move(owner)) {}

  const LinkedCallPtr linked;
  const pg::Call& call = linked->call;
  pg::Binding binding{call.parameter_types};  // with the inferred types
  std::vector<pg::Format> result_formats;
  TokenPlaces places;
  std::shared_ptr<const Query> query;
  std::vector<pg::PgColumn> columns;
  std::shared_ptr<const pg::SystemCatalog> system;  // may be null
  std::optional<pg::PgError> own_error;             // behind the Error that begin() or add() has returned
  std::string progress;                             // messages about the transaction, which also precede an error

  bool only_describes() const override { return call.kind == pg::Call::Kind::describe; }

  SqlResult<void> begin(std::string& out, const Columns& planned, const std::string& warning) override {
    columns = pg::result_columns(*query, planned);
    // The precision may depend on a parameter's value.
    if (!call.parameter_types.empty())
      for (pg::PgColumn& column : columns) column.modifier = -1;
    for (pg::PgColumn& column : columns) column.zone = binding.zone;
    HW_TRY(remember(describe(out)));
    HW_TRY(remember(check_interval_style()));
    if (!warning.empty()) pg::append_report(out, pg::Severity::warning, {pg::sqlstate::warning, warning});
    return {};
  }

  SqlResult<void> add(std::string& out, std::span<const Value> row) override {
    if (!system) return remember(pg::append_data_row(out, columns, row));
    append_setting_changes(out);  // before the row, because the client may read no further
    Row named(row.begin(), row.end());
    for (std::size_t i = 0; i < columns.size(); ++i)
      if (const auto type = object_type_of(columns[i].source); type && columns[i].format == pg::Format::text)
        named[i] = system->with_names(*type, named[i]);
    return remember(pg::append_data_row(out, columns, named));
  }

  void end(std::string& out, const std::optional<Error>& error) override {
    if (error) return append_error(out, error_of(*error));
    if (system) append_setting_changes(out);
    pg::MessageWriter(out, 'C').text("SELECT");
  }

  void append_setting_changes(std::string& out) const {
    for (const pg::SettingChange& change : system->take_changes()) change.append_to(out);
  }

  PgResult<void> describe(std::string& out) {
    pg::append_parameter_description(out, binding.types);
    if (columns.empty()) {
      pg::append_message(out, 'n');
      return {};
    }
    const PgResult<void> has_formats = pg::set_formats(columns, result_formats);
    std::string description;
    pg::append_row_description(description, columns);
    // Drivers prepare the statement again after exactly this error.
    if (!call.expected_columns.empty() &&
        call.expected_columns != pg::column_signature(description.substr(pg::message_header_bytes)))
      return std::unexpected(pg::PgError{
          pg::sqlstate::not_supported, "cached plan must not change result type", {}, "RevalidateCachedQuery"});
    if (has_formats) out += description;
    return has_formats;
  }

  PgResult<void> check_interval_style() const {
    const auto is_interval_text = [](const pg::PgColumn& column) {
      const pg::PgType* element = pg::find_element(column.type);
      return column.format == pg::Format::text && (element != nullptr ? element->oid : column.type) == oids::interval;
    };
    if (only_describes() || std::ranges::none_of(columns, is_interval_text) ||
        upper_case(property_or(*call.settings, "intervalstyle", "postgres")) == "POSTGRES")
      return {};
    return pg::pg_error(pg::sqlstate::not_supported,
                        "Intervals can be returned only if IntervalStyle is postgres. Run SET IntervalStyle = "
                        "'postgres', or select EXTRACT(EPOCH FROM ...).");
  }

  SqlResult<void> remember(const PgResult<void>& result) {
    if (result) return {};
    own_error = result.error();
    return invalid(own_error->text);
  }

  pg::PgError error_of(const Error& error) const {
    return own_error.value_or(pg::error_in(call.statement, error, places));
  }

  void append_error(std::string& out, const pg::PgError& error) const {
    const std::size_t before =
        call.characters_before + count_characters(call.statement.substr(0, error.offset.value_or(0)));
    pg::append_report(out, pg::Severity::error, error, error.offset ? before + 1 : 0);
  }
};

bool has_listing(StatementKind kind) {
  return kind == StatementKind::explain ||
         (kind >= StatementKind::show_sources && kind <= StatementKind::describe_connector);
}

std::string command_tag(const Statement& statement, const Catalog& catalog) {
  if (statement.kind == StatementKind::insert_values) return fmt::format("INSERT 0 {}", statement.rows.size());
  if (statement.kind == StatementKind::insert_select) return "INSERT 0 0";
  if (statement.kind == StatementKind::delete_rows)
    return fmt::format("DELETE {}", evaluate_delete(statement, catalog).value_or(DeletedKeys()).keys.size());
  if (statement.is_view) return upper_case(Lexer(statement.text).next().text) + " MATERIALIZED VIEW";
  return action_of(statement);
}

class PostgresCall {
 public:
  // `prepared` may be null. It returns to its connection if the statement is a pull query.
  PostgresCall(Session session, std::shared_ptr<PostgresReply> reply, std::unique_ptr<PreparedQuery> prepared = {})
      : session_(std::move(session)),
        reply_(std::move(reply)),
        call_(reply_->call),
        binding_(reply_->binding),
        prepared_(std::move(prepared)) {
    session_.binding = &binding_;
  }

  // Responds unless it fails.
  PgResult<void> run() {
    if (call_.kind == pg::Call::Kind::commit) {
      HW_TRY(commit());
      return respond("COMMIT");
    }
    for (const auto& [name, value] : call_.properties) HW_TRY(checked(set_property(session_.overrides, name, value)));
    HW_TRY(read_arguments());
    if (std::ranges::count(binding_.types, oids::unspecified) > 0) HW_TRY(infer_types());
    HW_TRY(recode_parameters());
    const std::string zone = property_or(*call_.settings, "timezone", "UTC");
    binding_.zone = find_session_zone(zone).value_or(TimeZone());
    HW_ASSIGN(Statement statement, parse(pg::Parameters::bound));
    HW_TRY(check_search_path(statement));
    HW_TRY(checked(open_system_catalog(session_, statement, *call_.settings)));
    reply_->system = session_.system;
    set_session_zone(statement, zone);
    // A persistent query outlives its session.
    if (zone != "UTC" && (statement.query || statement.inner)) session_.overrides.emplace(time_zone_property, zone);
    if (statement.kind != StatementKind::select) return run_other(statement);
    reply_->query = statement.query;
    if (property_or(*call_.settings, recency_property, "") == "on")
      session_.overrides[std::string(recency_property)] = "true";
    if (prepared_ && !session_.system && statement.query->emit == Emit::none) remember(statement);
    return checked(run_select(session_, statement, format()));
  }

  // Returns whether it has responded.
  bool run(const ReusablePlan& plan) {
    if (!plan.serves(call_, session_.state) || !read_arguments()) return false;
    binding_.types = plan.parameter_types;
    binding_.zone = plan.zone;
    reply_->query = plan.statement.query;
    session_.overrides = plan.overrides;
    if (!recode_parameters() || !plan.has_values(binding_.values)) return false;
    std::optional<Exprs> parameters = pg::constants_for(plan.open, binding_);
    return parameters && run_planned(session_, plan.statement, plan.plans, std::move(*parameters), format());
  }

 private:
  const Catalog& catalog() const { return session_.engine().catalog(); }
  ResultFormat format() const { return {ResultFormat::Items::encoded, false, postgres_reply_type, reply_}; }

  void remember(const Statement& written) {
    if (prepared_->patience-- == 0) {
      prepared_->patience = runs_between_plans;
      if (auto plan = make_reusable_plan(written)) prepared_->plan = std::move(plan);
    }
    reply_->linked->prepared->put(std::move(prepared_));
  }

  std::unique_ptr<ReusablePlan> make_reusable_plan(const Statement& written) {
    // An unused WITH query may name anything, and looking for that would block the event loop.
    const auto is_known = [&](const Relation& it) { return catalog().sources.contains(it.name); };
    if (!std::ranges::all_of(named_sources(*written.query), is_known)) return nullptr;
    const LogStatePtr state = session_.state;
    Session second = session_;
    second.memory = std::make_shared<http::Reservation>(session_.exchange->request().reservation());
    PgResult<pg::ParsedStatement> parsed = second.parse_postgres(call_.statement, pg::Parameters::open);
    const std::optional<Exprs> parameters = parsed ? pg::constants_for(parsed->open, binding_) : std::nullopt;
    if (!parameters) return nullptr;
    set_session_zone(parsed->statement, written.query->session_zone);
    std::optional<PullPlans> plans = plan_for_reuse(session_, parsed->statement, *parameters, written);
    if (!plans || session_.state != state) return nullptr;
    std::map<std::size_t, pg::Parameter> bound;
    for (const std::size_t index : parsed->bound)
      bound[index] = index < binding_.values.size() ? binding_.values[index] : pg::Parameter();
    return std::make_unique<ReusablePlan>(state, call_.settings, call_.properties, std::move(bound), binding_.types,
                                          std::move(parsed->open), binding_.zone, session_.overrides,
                                          std::move(parsed->statement), std::move(*plans));
  }

  template <class T>
  PgResult<T> checked(SqlResult<T> result) const {
    if (!result) return std::unexpected(reply_->error_of(result.error()));
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }

  PgResult<void> read_arguments() {
    constexpr std::size_t copies = 5;
    if (const auto fits =
            session_.exchange->request().reserve(copies * (call_.statement.size() + call_.arguments.size()));
        !fits)
      return std::unexpected(postgres_error(fits.error()));
    HW_ASSIGN(pg::Arguments arguments, pg::Arguments::parse(call_.arguments));
    binding_.values = std::move(arguments.parameters);
    reply_->result_formats = std::move(arguments.result_formats);
    return {};
  }

  PgResult<Statement> parse(pg::Parameters parameters) {
    HW_ASSIGN(pg::ParsedStatement parsed, session_.parse_postgres(call_.statement, parameters));
    binding_.types = std::move(parsed.types);
    reply_->places = std::move(parsed.places);
    return std::move(parsed.statement);
  }

  // A name without a schema is always in public, so the statement must not mean another one in PostgreSQL.
  PgResult<void> check_search_path(const Statement& statement) const {
    const bool creates = creates_source(statement.kind) || statement.kind == StatementKind::create_view;
    for (const std::string& item : list_items(property_or(*call_.settings, "search_path", ""))) {
      const std::string schema =
          swap_case(item == "$user" ? property_or(*call_.settings, "session_authorization", "") : item);
      if (schema == "PUBLIC") break;
      if (!catalog().schemas.contains(schema)) continue;
      const auto is_hidden = [&](const std::string& name) { return catalog().has_relation(schema + '.' + name); };
      if ((creates && statement.schema.empty()) || is_hidden(statement.name) ||
          std::ranges::any_of(statement.inputs, is_hidden, &NameUse::name))
        return pg::pg_error(pg::sqlstate::not_supported,
                            fmt::format("Searching a schema other than public is not supported. Write {0}.name, or "
                                        "remove {0} from search_path.",
                                        swap_case(schema)));
    }
    return {};
  }

  PgResult<void> infer_types() {
    HW_ASSIGN(const Statement statement, parse(pg::Parameters::placeholders));
    HW_TRY(checked(open_system_catalog(session_, statement, *call_.settings)));
    HW_TRY(check_names(statement));  // the types would tell something about a hidden source
    const Catalog with_system = session_.system ? session_.system->catalog_for(*statement.query, catalog()) : Catalog();
    pg::infer_parameter_types(statement, session_.system ? with_system : catalog(), postgres_expression_rules(),
                              binding_.types);
    return {};
  }

  PgResult<void> check_names(const Statement& statement) {
    const SqlResult<void> visible = check_named_sources(session_, statement);
    if (!visible) audit(session_, statement, &visible.error());
    return checked(visible);
  }

  PgResult<void> recode_parameters() {
    const pg::Encoding encoding = pg::client_encoding(*call_.settings);
    std::vector<pg::Parameter>& all = binding_.values;
    for (std::size_t i = 0; i < std::min(all.size(), binding_.types.size()) && encoding != pg::Encoding::utf8; ++i) {
      if (!all[i].bytes) continue;
      HW_ASSIGN(all[i].bytes, pg::to_utf8(*all[i].bytes, binding_.types[i], all[i].format, encoding));
    }
    return {};
  }

  PgResult<void> run_other(const Statement& statement) {
    const bool changes_rows =
        statement.kind == StatementKind::insert_values || statement.kind == StatementKind::delete_rows;
    if (changes_rows && reply_->only_describes()) {
      HW_TRY(check_names(statement));
      HW_TRY(checked(session_.rights().require_source(statement.name, statement.position)));
    }
    if (has_listing(statement.kind)) reply_->columns = {{"result"}};
    HW_TRY(reply_->describe(out_));
    if (reply_->only_describes()) return respond("");
    HW_TRY(checked(session_.refresh()));
    HW_TRY(checked(create_processing_log_stream(session_, statement)));
    HW_ASSIGN(Json result, changes_rows ? change_rows(statement) : run_at_once(statement));
    if (changes_session(statement.kind)) {
      pg::MessageWriter message(out_, pg::properties_message);
      pg::write_properties(message, session_.overrides);
    }
    for (const Json& warning : result["warnings"].items())
      pg::append_report(out_, pg::Severity::warning, {pg::sqlstate::warning, warning["message"].text()});
    result.erase("warnings");
    if (!result.is_null()) HW_TRY(add_lines(entity_text(result)));
    return respond(command_tag(statement, catalog()));
  }

  PgResult<Json> change_rows(const Statement& statement) {
    const bool is_last = call_.place == pg::Call::Place::end_of_batch;
    // One record needs no transaction.
    if (is_last && statement.rows.size() == 1 && session_.changes->pending_topics().empty()) {
      session_.transaction.reset();
      return checked(run_statement(session_, statement));
    }
    HW_TRY(checked(run_statement(session_, statement)));
    pg::append_message(reply_->progress, pg::deferred_message);
    if (is_last) HW_TRY(commit());
    return Json();
  }

  // A script's CREATE or DROP cannot be undone, and expects the rows before it. In a block, they wait for COMMIT.
  PgResult<Json> run_at_once(const Statement& statement) {
    if (is_command(statement.kind) && call_.place != pg::Call::Place::block &&
        !session_.changes->pending_topics().empty()) {
      Engine engine = session_.engine();
      ClusterEnvironment environment(*session_.clients, session_.registry);
      if (validate_command(session_, statement, engine, environment)) HW_TRY(commit());
    }
    return checked(run_statement(session_, statement));
  }

  PgResult<void> commit() {
    HW_TRY(checked(commit_changes(session_)));
    pg::append_message(reply_->progress, pg::committed_message);
    return {};
  }

  PgResult<void> add_lines(std::string_view text) {
    while (!text.empty()) {
      const std::string_view line = text.substr(0, text.find('\n'));
      text.remove_prefix(std::min(text.size(), line.size() + 1));
      if (reply_->columns.empty()) {
        pg::append_report(out_, pg::Severity::notice, {pg::sqlstate::success, std::string(line)});
      } else {
        HW_TRY(pg::append_data_row(out_, reply_->columns, Row{Value::string(line)}));
      }
    }
    return {};
  }

  PgResult<void> respond(std::string_view tag) {
    if (!reply_->only_describes()) pg::MessageWriter(out_, 'C').text(tag);
    session_.exchange->respond({200, postgres_reply_type, reply_->progress + out_});
    return {};
  }

  Session session_;
  std::shared_ptr<PostgresReply> reply_;
  const pg::Call& call_;
  pg::Binding& binding_;
  std::unique_ptr<PreparedQuery> prepared_;
  std::string out_;
};

// Fails where the user's rights would have to be fetched.
class CachedRightsUser final : public services::User {
 public:
  explicit CachedRightsUser(services::UserPtr user) : user_(std::move(user)) {}

  bool is_anonymous() const override { return user_->is_anonymous(); }
  bool acts_as_service() const override { return user_->acts_as_service(); }
  const std::string& principal() const override { return user_->principal(); }
  const std::string& id() const override { return user_->id(); }
  kafka::Config client_config(kafka::Config base) const override { return user_->client_config(std::move(base)); }
  std::optional<bool> may_cached(const services::Permission& permission) const override {
    return user_->may_cached(permission);
  }
  Result<bool> may(const services::Permission& permission) const override {
    if (const std::optional<bool> allowed = may_cached(permission)) return *allowed;
    return failure(would_wait().error().text);
  }
  Result<std::vector<bool>> may_each(api::AclOperation /*operation*/, api::AclResource /*resource*/,
                                     std::span<const std::string> /*names*/) const override {
    return failure(would_wait().error().text);
  }

 private:
  services::UserPtr user_;
};

bool may_have_plan(const LinkedCall& linked) {
  const pg::Call& call = linked.call;
  return linked.prepared && call.is_prepared && call.kind == pg::Call::Kind::execute &&
         call.statement.size() <= max_reused_statement_bytes;
}

bool answer_at_once(Backend& backend, const LinkedCallPtr& linked, const http::ExchangePtr& exchange,
                    const ReusablePlan& plan) {
  Session session{.backend = backend,
                  .exchange = exchange,
                  .user = std::make_shared<CachedRightsUser>(services::user_of(exchange->request())),
                  .state = backend.commands.state(),
                  .memory = nullptr,
                  .read_point = linked->read_point,
                  .changes = linked->changes,
                  .transaction = linked->epoch,
                  .never_waits = true};
  return PostgresCall(std::move(session), std::make_shared<PostgresReply>(linked)).run(plan);
}

}  // namespace

pg::PgError postgres_error(const http::Rejection& rejection) {
  namespace state = pg::sqlstate;
  constexpr std::pair<int, std::string_view> codes[] = {
      {400, state::rule_violation}, {401, state::invalid_password}, {403, state::insufficient_privilege},
      {413, state::program_limit},  {429, state::configured_limit}, {503, state::system_error}};
  for (const auto& [status, code] : codes)
    if (status == rejection.status) return {code, rejection.message};
  return {state::internal_error, rejection.message};
}

void try_postgres_call(Backend& backend, const LinkedCallPtr& linked, const http::ExchangePtr& exchange) {
  if (linked->call.kind == pg::Call::Kind::login) {
    std::string out;
    pg::MessageWriter(out, 'C').text("LOGIN");
    return exchange->respond({200, postgres_reply_type, std::move(out)});
  }
  // The others may have to wait for a cut.
  if (!may_have_plan(*linked) || linked->call.statement.size() + linked->call.arguments.size() > max_bytes_on_loop ||
      linked->read_point->holds() || !linked->changes->is_empty())
    return;
  std::unique_ptr<PreparedQuery> query = linked->prepared->take(linked->call);
  const ReusablePlan* plan = query->plan.get();
  if (query->thread_runs > 0) {
    --query->thread_runs;
  } else if (plan != nullptr && plan->plans.may_be_short() &&
             property_or(plan->overrides, recency_property, "") != "true") {
    const bool has_answered = answer_at_once(backend, linked, exchange, *plan);
    query->failed_attempts = has_answered ? 0 : std::min(query->failed_attempts + 1, max_failed_attempts);
    query->thread_runs = (1 << query->failed_attempts) / 4;
    if (has_answered) query->patience = runs_between_plans;
  }
  if (plan != nullptr || query->patience != PreparedQuery().patience) linked->prepared->put(std::move(query));
}

void run_postgres_call(Backend& backend, const LinkedCallPtr& linked, const http::ExchangePtr& exchange) {
  SqlResult<Session> session = Session::open(backend, exchange, Json::object());
  if (!session) return exchange->respond(generic_error(session.error()));
  const pg::Call& call = linked->call;
  session->read_point = linked->read_point;
  session->changes = linked->changes;
  session->transaction = linked->epoch;
  if (call.kind == pg::Call::Kind::declare) session->read_stage = ReadStage::declare;
  if (call.kind == pg::Call::Kind::fetch) session->read_stage = ReadStage::fetch;
  std::unique_ptr<PreparedQuery> query = may_have_plan(*linked) ? linked->prepared->take(call) : nullptr;
  if (query && query->plan && !query->plan->serves(call, session->state)) *query = {std::move(query->key)};
  if (query && query->plan && PostgresCall(*session, std::make_shared<PostgresReply>(linked)).run(*query->plan)) {
    query->patience = runs_between_plans;
    return linked->prepared->put(std::move(query));
  }
  const auto reply = std::make_shared<PostgresReply>(linked);
  const PgResult<void> result = PostgresCall(std::move(*session), reply, std::move(query)).run();
  if (result) return;
  std::string out = reply->progress;
  reply->append_error(out, result.error());
  exchange->respond({200, postgres_reply_type, std::move(out)});
}

}  // namespace highwater::sql
