// CREATE SOURCE. The connector is created stopped, and starts only once the command is stored, so that the catalog
// knows every slot. If it then fails at once, the source is dropped again.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/foundation/base/text.h"
#include "common/io/linux/wait.h"
#include "service/host/own_rights.h"
#include "sql/server/connectors.h"
#include "sql/server/database_sources.h"
#include "sql/server/source_settings.h"
#include "sql/server/source_tables.h"
#include "sql/server/statements.h"

namespace highwater::sql {
namespace {

// Clients give up on a statement after 30 s or more.
constexpr kafka::Milliseconds tables_wait{20'000};
constexpr kafka::Milliseconds tables_check_interval{100};

Json config_json(const Properties& config) {
  Json object = Json::object();
  for (const auto& [key, value] : config) object.add(key, value);
  return object;
}

// The connector's lists ignore case.
SqlResult<void> check_selection(const SourceSettings& settings, const Json& setup) {
  const auto is_named = [](const Json& name, const std::string& wanted) {
    return lower_case(name.text()) == lower_case(wanted);
  };
  for (const std::string& schema : settings.schemas)
    if (std::ranges::none_of(setup["schemas"].items(), [&](const Json& it) { return is_named(it, schema); }))
      return invalid(fmt::format("The server has no {} '{}' that its user may see.",
                                 settings.source.slot.empty() ? "database" : "schema", schema));
  for (const DatabaseClause::Table& table : settings.tables)
    if (std::ranges::none_of(setup["tables"].items(), [&](const Json& it) {
          return is_named(it["schema"], table.schema) && is_named(it["name"], table.name);
        }))
      return invalid(fmt::format("The database has no table '{}.{}'.", table.schema, table.name));
  if (setup["tables"].size() <= max_tables_per_source) return {};
  return invalid(
      fmt::format("The database has {} tables, and a source may have at most {}. Add FOR TABLES or FOR SCHEMAS.",
                  setup["tables"].size(), max_tables_per_source));
}

SqlResult<void> check_prepared(const Json& setup) {
  if (setup["obstacles"].size() + setup["statements"].size() == 0) return {};
  std::string text = "The database is not ready.";
  for (const Json& obstacle : setup["obstacles"].items()) text += fmt::format(" {}.", obstacle.text());
  if (setup["statements"].size() > 0) text += " An administrator must run these statements in it:";
  for (const Json& statement : setup["statements"].items()) text += '\n' + statement.text();
  return invalid(std::move(text));
}

class SourceCreation {
 public:
  SourceCreation(Session& session, const Statement& statement, SourceSettings settings)
      : session_(session),
        backend_(session.backend),
        statement_(statement),
        settings_(std::move(settings)),
        source_(settings_.source),
        path_(connector_path(source_.connector)),
        command_{.statement = statement.text, .properties = source_.to_properties()} {}

  SqlResult<Json> run() {
    HW_ASSIGN(Applied applied, Engine(session_.engine()).apply(command_));
    if (!applied.changed) return entity("warning_entity", statement_, {{"message", applied.message}});
    HW_TRY(check_database());
    HW_TRY(choose_owner());
    HW_TRY(check_topics_are_new());
    HW_TRY(create_connector());
    HW_ASSIGN(const std::int64_t sequence, store());
    if (const SqlResult<void> started = start(); !started) return undo(started.error());
    const std::size_t count = present_topics().size();
    applied.message = fmt::format("Source {} created with {} table{}, and the connector {}.",
                                  quote_identifier(source_.name), count, count == 1 ? "" : "s", source_.connector);
    applied.warnings = std::move(warnings_);
    return status_entity(statement_, applied, "", sequence);
  }

 private:
  SqlResult<void> check_database() {
    HW_ASSIGN(const http::Response response,
              send_to_connect(session_, "PUT", "/highwater/setup", config_json(settings_.config)));
    HW_ASSIGN(const Json setup, connect_result(response));
    HW_TRY(check_prepared(setup));
    HW_TRY(check_selection(settings_, setup));
    for (const Json& table : setup["tables"].items()) topics_.push_back(table["topic"].text());
    for (const Json& risk : setup["risks"].items())
      warnings_.push_back(risk.text() + (risk.text().ends_with('.') ? "" : "."));
    if (!settings_.has_own_format && session_.registry && setup["has_registry"] == Json(true))
      use_avro(settings_.config);
    return {};
  }

  // Stands for those of later tables.
  std::string some_topic() const { return topics_.empty() ? source_.prefix + ".schema.table" : topics_.front(); }

  // The queries of the tables run with the server's credentials, in the owner's name.
  SqlResult<void> choose_owner() {
    services::UserPtr owner = session_.user;
    if (const std::string named = property_or(session_.overrides, owner_property, ""); !named.empty()) {
      HW_ASSIGN(owner, backend_.owners.find_owner(session_.user, named, nullptr));
    }
    for (const services::UserPtr& user : {session_.user, owner})
      for (const std::string& topic : topics_.empty() ? std::vector{some_topic()} : topics_)
        HW_TRY(require(*user, api::AclOperation::read, topic));
    const auto table = std::make_shared<Source>(Source{.topic = some_topic()});
    const PersistentQuery query{.kind = PersistentQuery::Kind::source_table,
                                .plan = std::make_shared<Plan>(Plan{.analysis = {.sources = {{"", table}}}})};
    HW_TRY(check_server_may_run(session_, query));
    HW_ASSIGN(command_.grants, backend_.owners.record(*owner, query));
    command_.user = owner->is_anonymous() ? "" : owner->principal();
    return {};
  }

  // A later table gets the topic PREFIX.SCHEMA.TABLE.
  bool may_be_table(const std::string& topic) const {
    return topic.find('.', source_.prefix.size() + 1) != std::string::npos;
  }

  // DROP SOURCE deletes these topics, and the tables would have their records.
  SqlResult<void> check_topics_are_new() const {
    const auto existing = session_.clients->admin().list_topics();
    if (!existing) return cluster_error("Cannot list the topics", existing.error());
    std::set<std::string> own(topics_.begin(), topics_.end());
    for (const std::string& topic : other_topics_of(settings_.config)) own.insert(topic);
    const auto taken = std::ranges::find_if(*existing, [&](const std::string& topic) {
      return own.contains(topic) || (topic.starts_with(source_.prefix + '.') && may_be_table(topic));
    });
    if (taken == existing->end()) return {};
    return invalid(fmt::format("Topic '{}' already exists. Delete it, or add WITH ('topic.prefix'='...').", *taken));
  }

  SqlResult<void> create_connector() const {
    Json body = Json::object(
        {{"name", source_.connector}, {"config", config_json(settings_.config)}, {"initial_state", "STOPPED"}});
    if (session_.overrides.contains(std::string(owner_property))) body.add("owner", command_.user);
    HW_ASSIGN(const http::Response response, send_to_connect(session_, "POST", "/connectors", body));
    if (response.status == 409 && call_connect(session_, "GET", path_ + "/status"))
      return invalid(
          fmt::format("Connector {} already exists. Drop it, or add WITH ('name'='...').", source_.connector));
    HW_TRY(connect_result(response));
    return {};
  }

  SqlResult<std::int64_t> store() {
    const auto outcome = backend_.commands.submit([&](const Engine& engine) -> SqlResult<Submission> {
      HW_ASSIGN(const Applied applied, Engine(engine).apply(command_));
      if (!applied.changed) return invalid(applied.message);
      return Submission{command_id(statement_), command_};
    });
    if (outcome && outcome->applied) return outcome->sequence;
    static_cast<void>(call_connect(session_, "DELETE", path_));
    return std::unexpected(outcome ? outcome->applied.error() : outcome.error());
  }

  std::set<std::string> present_topics() {
    session_.state = backend_.commands.state();
    const Catalog& catalog = session_.engine().catalog();
    std::set<std::string> topics;
    if (const auto found = catalog.databases.find(source_.name); found != catalog.databases.end())
      for (const SourcePtr& table : tables_of(*found->second, catalog)) topics.insert(table->topic);
    return topics;
  }

  // Returns whether its task runs.
  SqlResult<bool> check_connector() const {
    const Json status = call_connect(session_, "GET", path_ + "/status").value_or(Json());
    for (const Json& part : {status["connector"], status["tasks"].at(0)})
      if (const std::string& trace = part["trace"].text(); part["state"].text() == "FAILED")
        return invalid("The connector has failed: " + trace.substr(0, trace.find('\n')));
    return status["tasks"].at(0)["state"].text() == "RUNNING";
  }

  // Those that a problem keeps out are not awaited.
  std::size_t count_awaited(std::vector<std::string>& problems) {
    std::set<std::string> settled = present_topics();
    const auto& sources = session_.engine().catalog().databases;
    const bool are_described = std::ranges::all_of(
        topics_, [&](const std::string& topic) { return backend_.captures.definition_of(topic) != nullptr; });
    if (!sources.contains(source_.name)) return 0;
    if (are_described && settled.size() == std::exchange(last_count_, settled.size()))
      for (auto& [topic, problem] : find_missing_tables(backend_, *sources.at(source_.name), session_.engine()))
        if (!problem.empty() && backend_.own_clients->admin().describe_topic(topic) && settled.insert(topic).second)
          problems.push_back(std::move(problem));
    return static_cast<std::size_t>(
        std::ranges::count_if(topics_, [&](const std::string& topic) { return !settled.contains(topic); }));
  }

  SqlResult<void> start() {
    // An earlier connector of this name may have left offsets.
    HW_TRY(call_connect(session_, "DELETE", path_ + "/offsets"));
    HW_TRY(call_connect(session_, "PUT", path_ + "/resume"));
    const Instant deadline = io::deadline_after(tables_wait);
    const std::string unreported = backend_.captures.ensure_reports(
        some_topic(), session_.user->is_anonymous() ? nullptr : session_.clients.get());
    const kafka::BlockingScope blocking;
    for (;; io::wait_until(io::deadline_after(tables_check_interval))) {
      HW_ASSIGN(const bool is_running, check_connector());
      std::vector<std::string> problems;
      const std::size_t awaited = count_awaited(problems);
      if ((awaited > 0 || !is_running) && !io::has_passed(deadline)) continue;
      warnings_.insert(warnings_.end(), problems.begin(), problems.end());
      if (awaited == 0) return {};
      warnings_.push_back(fmt::format("{} of the {} tables are still being added. SHOW SOURCES; shows the progress.",
                                      awaited, topics_.size()));
      if (!unreported.empty() && awaited == topics_.size()) warnings_.push_back(unreported);
      return {};
    }
  }

  std::unexpected<Error> undo(Error error) {
    const SqlResult<Json> dropped = [&] -> SqlResult<Json> {
      HW_TRY(session_.refresh());
      HW_ASSIGN(const Statement drop,
                parse_statement({fmt::format("DROP SOURCE {};", quote_identifier(source_.name))}));
      return drop_database_source(session_, drop);
    }();
    if (!dropped)
      error.text += fmt::format("\nThe source remains until DROP SOURCE succeeds. {}", dropped.error().text);
    return std::unexpected(std::move(error));
  }

  Session& session_;
  Backend& backend_;
  const Statement& statement_;
  SourceSettings settings_;
  const DatabaseSource& source_;
  std::string path_;
  Command command_;
  std::vector<std::string> topics_;  // of the database's present tables
  std::vector<std::string> warnings_;
  std::size_t last_count_ = 0;  // of the tables in the catalog
};

}  // namespace

SqlResult<Json> create_database_source(Session& session, const Statement& statement) {
  HW_TRY(session.require_command_permission());
  const auto cluster = session.backend.own_clients->admin().describe_cluster();
  if (!cluster) return cluster_error("Cannot read the cluster's id", cluster.error());
  HW_ASSIGN(SourceSettings settings,
            read_source_settings(statement, cluster->id + '/' + session.backend.settings.service_id));
  return SourceCreation(session, statement, std::move(settings)).run();
}

}  // namespace highwater::sql
