// DROP SOURCE. The slot goes first, because only that step needs the database. The source stays in the catalog until
// the last one, so a statement that was interrupted can be repeated.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "serde/cdc/capture_status.h"
#include "serde/cdc/column_types.h"
#include "serde/cdc/table_definition.h"
#include "sql/server/audit.h"
#include "sql/server/connectors.h"
#include "sql/server/database_sources.h"
#include "sql/server/source_settings.h"
#include "sql/server/statements.h"
#include "sql/server/topic_uses.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_listed_names = 10;
constexpr kafka::Milliseconds tombstone_limit{3000};

// "2 tables (a, b)"
std::string counted(std::string_view noun, const std::vector<std::string>& names) {
  return fmt::format("{} {}{} ({}{})", names.size(), noun, names.size() == 1 ? "" : "s",
                     fmt::join(names | std::views::take(max_listed_names), ", "),
                     names.size() > max_listed_names ? ", ..." : "");
}

class SourceRemoval {
 public:
  SourceRemoval(Session& session, const Statement& statement, DatabaseSource source)
      : session_(session),
        backend_(session.backend),
        statement_(statement),
        source_(std::move(source)),
        path_(connector_path(source_.connector)),
        topics_(source_.topics) {}

  SqlResult<Json> run() {
    HW_TRY(find_connector());
    HW_TRY(find_topics());
    HW_TRY(remove_slot());
    HW_TRY(remove_tables());
    if (has_connector_) {
      HW_TRY(call_connect(session_, "DELETE", path_ + "/offsets"));
      HW_TRY(call_connect(session_, "DELETE", path_));
      removed_.push_back(fmt::format("the connector {} and its offsets", source_.connector));
    }
    HW_TRY(remove_topics());
    HW_ASSIGN(const std::int64_t sequence, store({}));
    Applied applied{.message = fmt::format("Source {} dropped.", quote_identifier(source_.name)),
                    .warnings = std::move(warnings_)};
    for (const std::string& what : removed_) applied.message += fmt::format("\nRemoved {}.", what);
    return status_entity(statement_, applied, "", sequence);
  }

 private:
  // Somebody may have deleted it, and given its name to another one.
  SqlResult<void> find_connector() {
    HW_ASSIGN(const http::Response response, send_to_connect(session_, "GET", path_ + "/config?hide_secrets=true"));
    if (response.status == 404) return {};
    HW_ASSIGN(const Json config, connect_result(response));
    has_connector_ = config["topic.prefix"].text() == source_.prefix;
    if (!has_connector_) return {};
    Properties settings;
    for (const auto& [key, value] : config.members()) settings[key] = value.text();
    for (const std::string& topic : other_topics_of(settings)) topics_.insert(topic);
    return {};
  }

  void add_written_topics() {
    const Json written = has_connector_ ? call_connect(session_, "GET", path_ + "/topics").value_or(Json()) : Json();
    for (const Json& topic : written[source_.connector]["topics"].items())
      if (topic.text().starts_with(source_.prefix + '.')) topics_.insert(topic.text());
    for (const auto& [topic, definition] : backend_.captures.definitions())
      if (definition->table.connector == source_.connector && topic.starts_with(source_.prefix + '.'))
        topics_.insert(topic);
    for (const SourcePtr& table : tables_of(source_, session_.engine().catalog())) topics_.insert(table->topic);
  }

  SqlResult<void> find_topics() {
    if (source_.slot.empty()) topics_.insert(source_.prefix + "-schema-history");
    add_written_topics();
    for (const std::string& topic : topics_) {
      HW_TRY(require(*session_.user, api::AclOperation::remove, topic));
      HW_TRY(backend_.settings.check_not_read_only(topic));
    }
    return {};
  }

  SqlResult<void> remove_slot() {
    if (!has_connector_) {
      if (!source_.slot.empty() && !source_.is_dropped)
        warnings_.push_back(fmt::format(
            "The connector is gone, so the replication slot may remain, and retain the database's log until its disk "
            "is full. Run there: SELECT pg_drop_replication_slot({});",
            quote_string(source_.slot)));
      return {};
    }
    HW_ASSIGN(const Json status, call_connect(session_, "GET", path_ + "/status"));
    HW_TRY(call_connect(session_, "PUT", path_ + "/stop"));
    if (source_.is_dropped) return {};
    SqlResult<Json> slot = call_connect(session_, "DELETE", path_ + "/slot");
    if (!slot) {
      if (const std::string& state = status["connector"]["state"].text(); state != "STOPPED")
        static_cast<void>(call_connect(session_, "PUT", path_ + (state == "PAUSED" ? "/pause" : "/resume")));
      slot.error().text = fmt::format(
          "Cannot drop the replication slot, so the source stays. If its database is gone for good, first run DROP "
          "CONNECTOR \"{}\";. {}",
          source_.connector, slot.error().text);
      return std::unexpected(slot.error());
    }
    if (const std::string& name = (*slot)["slot"].text(); !name.empty())
      removed_.push_back("the replication slot " + name);
    if (const std::string& name = (*slot)["publication"].text(); !name.empty())
      removed_.push_back("the publication " + name);
    if (const std::string& name = (*slot)["kept_publication"].text(); !name.empty())
      warnings_.push_back(fmt::format("The publication {} stays in the database. Its owner can drop it.", name));
    return {};
  }

  SqlResult<std::int64_t> store(const Properties& properties) {
    const Command command{.statement = statement_.text, .properties = properties, .user = session_.owner_name()};
    HW_ASSIGN(const CommandOutcome outcome,
              backend_.commands.submit([&](const Engine& engine) -> SqlResult<Submission> {
                HW_TRY(check_respects_sources(session_, statement_, engine));
                HW_TRY(Engine(engine).apply(command));
                return Submission{command_id(statement_), command};
              }));
    HW_TRY(SqlResult<Applied>(outcome.applied));
    session_.state = backend_.commands.state();
    return outcome.sequence;
  }

  SqlResult<void> remove_tables() {
    if (source_.is_dropped) return {};
    HW_TRY(session_.refresh());
    HW_ASSIGN(const std::vector<Statement> drops, dependent_drops(session_, statement_, session_.engine()));
    std::vector<std::string> names;
    for (const Statement& drop : drops) {
      HW_TRY(run_statement(session_, drop));
      names.push_back(quote_identifier(drop.name));
    }
    if (!names.empty()) removed_.push_back(counted("dependent view", names));
    add_written_topics();
    names.clear();
    for (const SourcePtr& table : tables_of(source_, session_.engine().catalog())) names.push_back(table->name);
    HW_TRY(store({{dropped_topics_property, fmt::to_string(fmt::join(topics_, ","))}}));
    backend_.queries.settle();
    if (!names.empty()) removed_.push_back(counted("table", names));
    return {};
  }

  SqlResult<void> remove_topics() {
    HW_ASSIGN(Properties uses, find_topic_uses(session_, topics_));
    for (const auto& [name, table] : session_.engine().catalog().sources)
      if (topics_.contains(table->topic)) uses.emplace(table->topic, "a stream or table is declared on it");
    std::vector<std::string> deleted;
    ClusterEnvironment environment(*session_.clients, session_.registry);
    for (const std::string& topic : topics_) {
      if (uses.contains(topic)) {
        warnings_.push_back(
            fmt::format("Topic '{0}' stays, because it is in use: {1}. To delete it, run: highwater "
                        "topic delete {0} --yes",
                        topic, uses.at(topic)));
        continue;
      }
      HW_ASSIGN(const auto existing, environment.describe_topic(topic));
      HW_TRY(environment.delete_topic({.name = source_.name,
                                       .topic = topic,
                                       .key_format = {FormatKind::avro},
                                       .value_format = {FormatKind::avro}}));
      if (existing) deleted.push_back(topic);
      // The schemas of a table that was empty have subjects of their own.
      for (const char* part : {"-key", "-value"})
        if (session_.registry)
          static_cast<void>(session_.registry->remove_subject(topic + cdc::empty_table_suffix + part));
    }
    if (!deleted.empty()) removed_.push_back(counted("topic", deleted));
    forget_definitions();
    return {};
  }

  // A later connector of the same name would seem to have stated them.
  void forget_definitions() const {
    for (const std::string& name :
         {std::string(cdc::capture_status_topic), cdc::scoped_status_topic(source_.prefix + '.')}) {
      const SqlResult<ProducerPtr> producer = backend_.own_clients->producer_for(name);
      if (!producer) continue;
      for (const std::string& topic : topics_)
        static_cast<void>(
            (*producer)->send({.topic = name, .key = std::string(cdc::table_key_prefix) + topic, .partition = 0}));
      static_cast<void>((*producer)->flush(tombstone_limit));
    }
  }

  Session& session_;
  Backend& backend_;
  const Statement& statement_;
  const DatabaseSource source_;
  std::string path_;
  std::set<std::string> topics_;
  bool has_connector_ = false;
  std::vector<std::string> removed_;
  std::vector<std::string> warnings_;
};

}  // namespace

SqlResult<Json> drop_database_source(Session& session, const Statement& statement) {
  Engine copy = session.engine();
  ClusterEnvironment environment(*session.clients, session.registry);
  HW_ASSIGN(const Applied applied, validate_command(session, statement, copy, environment));
  if (!applied.changed) return status_entity(statement, applied, "", session.state->sequence);
  return SourceRemoval(session, statement, *session.engine().catalog().databases.at(statement.name)).run();
}

}  // namespace highwater::sql
