// The catalog and the persistent queries, as a function of a log of commands.
//
// prepare() checks a statement against the cluster and fixes everything that it looked up in a Command. apply() reads
// nothing but the command, so all servers reach the same state, now or in a later replay. The engine runs no query: see
// execution/topology.h. A copy is a cheap snapshot; const functions may be called on any thread.
//
// To validate a script before any of it takes effect, prepare it with Effects::skip and apply it to a copy.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sql/engine/environment.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

// Checked when a statement is prepared, so a longer log still replays.
inline constexpr std::size_t max_sources = 10'000;
inline constexpr std::size_t max_plain_views = 10'000;
inline constexpr std::size_t max_schemas = 1000;
inline constexpr std::size_t max_custom_types = 10'000;
inline constexpr std::size_t max_defined_functions = 1000;

// For a table whose topic may lack versions that a lookup needs. With neither, it has them from now on.
enum class LookupMode : std::uint8_t {
  complete,    // it has had no input yet, and so will lack none
  recomputed,  // see RecomputedTable
};
using LookupModes = std::map<std::string, LookupMode>;  // by the table's name

// Of a query that replaces another one with new state (docs/dev/decisions/0036-replacing-a-view.md).
enum class QueryStage : std::uint8_t {
  live,
  building,    // beside the earlier query, into a staging topic
  publishing,  // it answers pull queries, and is paused until the table's topic has its rows
};
enum class RenewalCause : std::uint8_t { wider_column, inexact_state, added_partitions, changed_table };

struct Command {
  // A release that cannot apply a command must stop there, because skipping it would change the ids of later queries.
  // The next number is the signed form. sql/migration reads the lower ones.
  static constexpr int format = 19;

  std::string statement;
  Properties properties;
  SourcePtr source;            // what a CREATE or ALTER defines; without a statement, a captured table that has changed
  std::string query_id;        // of the query that it starts or replaces
  std::string user;            // who sent it, as "User:alice"; empty without login
  Json grants;                 // that user's services::OwnerGrants for the query; null if no loss can be detected
  PartitionCounts partitions;  // of the query's sources, where they differ from the catalog
  bool replaces = false;       // as OR REPLACE, whatever the statement says
  StateLayout layout;          // of new state
  bool keeps_layout = false;   // instead, that of the query which it rebuilds
  bool changes_owner = false;  // it has no statement, only `query_id`, `user` and `grants`
  LookupModes lookups;
  std::set<std::string> java_partitioned;  // see Plan
  std::vector<ReadStart> starts;
  Properties topic_ids;             // of the sources of a table's new state, by topic
  bool rebuilds = false;            // the replacement starts with new state, as the running query's successor
  bool renews = false;              // a server repeats the query's statement, because a source has changed
  bool follows_tables = false;      // a renewal that takes all present types and keys of its sources
  std::optional<QueryStage> stage;  // instead of a statement: the replacement of `query_id` enters this stage
  Properties routes;                // instead of a statement: the latest plan of `query_id` gains these
  std::set<std::string> expired;    // topics that no longer have all records that a table's new state needs
  bool shares_rows = false;         // a captured table publishes its rows, or a view may read those

  static Command advancing(std::string query_id, QueryStage stage) {
    return {.query_id = std::move(query_id), .stage = stage};
  }
  Json to_json() const;
  static SqlResult<Command> from_json(const Json& json);
};

Json layout_to_json(const StateLayout& layout);

struct PersistentQuery {
  enum class Kind : std::uint8_t { create_as_select, insert, source_table };

  std::string id;
  Kind kind = Kind::create_as_select;
  std::string statement;
  Properties properties;
  SourcePtr target;                   // the sink; a source_table query only materializes it
  std::shared_ptr<const Plan> plan;   // a different one after CREATE OR REPLACE
  std::uint64_t sequence = 0;         // of the command that created or rebuilt it; names its state
  DefinedFunctions functions;         // that the plan calls directly
  std::map<std::string, Type> types;  // the custom types that the statement may name
  bool paused = false;
  bool is_replaced = false;   // its stores may hold results of an earlier plan
  std::uint64_t resumes = 0;  // each RESUME also restarts a query that has failed
  std::string creator;        // the owner: Command::user of its current statement, or of a later change
  Json grants;                // Command::grants of the same
  Properties topic_ids;
  std::set<std::string> expired;  // see Command
  QueryStage stage = QueryStage::live;
  std::shared_ptr<const PersistentQuery> successor;  // it is building, has the same id, and has no successor
  std::optional<std::uint64_t> predecessor;          // the sequence of the query that it has succeeded
  std::set<std::string> inputs = {};                 // the sources and plain views that its statement names
  TableChange change = {};                           // of an input since it was planned
  bool is_frozen = false;                            // it takes no input, because the change would make its rows wrong
  std::vector<IndexPtr> indexes = {};                // of its target; a successor has none yet

  // Of its sources and its target.
  std::vector<std::string> topics() const;
  bool uses(const std::string& source) const {
    return target->name == source || plan->reads(source) || latest().plan->reads(source);
  }
  // The version that the last statement has defined.
  const PersistentQuery& latest() const { return successor ? *successor : *this; }
  bool is_being_replaced() const { return successor || stage == QueryStage::publishing; }
};

struct Applied {
  std::string message;
  bool changed = true;  // false if IF EXISTS or IF NOT EXISTS applied
  // After DROP ... DELETE TOPIC. The server that took the request deletes the topic and its subjects; a replay must
  // not.
  SourcePtr topic_to_delete;
  std::vector<std::string> topics;  // of the source or query that the command names
  std::vector<std::string> warnings;
  bool replaces = false;  // it may have replaced or dropped a source
};

// Whether prepare() creates topics and registers schemas.
enum class Effects : std::uint8_t { perform, skip };

// Whether such statements go through prepare() and apply().
bool is_command(StatementKind kind);
// CREATE FUNCTION and DROP FUNCTION.
bool changes_function(StatementKind kind);
// CREATE VIEW, DROP VIEW and RENAME.
bool changes_view(StatementKind kind);
// CREATE SCHEMA and DROP SCHEMA.
bool changes_schema(StatementKind kind);
// CREATE SOURCE ... FROM and DROP SOURCE.
bool changes_database(StatementKind kind);
// CREATE INDEX and DROP INDEX.
bool changes_index(StatementKind kind);
// TERMINATE, PAUSE and RESUME.
bool controls_queries(StatementKind kind);
// Whether the statement's name is that of a source, which may be a new one.
bool names_source(StatementKind kind);

// The current counts of those sources of a query whose topics no longer have the catalog's.
SqlResult<PartitionCounts> changed_partitions(const Query& query, const Catalog& catalog, Environment& environment);

class Engine {
 public:
  // `properties` are the server's query settings with the request's on top. They are stored, so pass no secrets.
  SqlResult<Command> prepare(const Statement& statement, const Properties& properties, Environment& environment,
                             Effects effects = Effects::perform) const;
  // The same as if it had OR REPLACE. `query_id` is the running query that an INSERT INTO replaces.
  SqlResult<Command> prepare_replacement(Statement statement, const std::string& query_id, const Properties& properties,
                                         Environment& environment, Effects effects) const;
  // The query's own statement again, for a source that has changed. The query must exist.
  SqlResult<Command> prepare_renewal(const std::string& query_id, RenewalCause cause, Environment& environment,
                                     Effects effects) const;
  // If it fails, it only counts the command.
  SqlResult<Applied> apply(const Command& command);

  // The query that EXPLAIN describes. One that is not running has an empty id, and a SELECT has no target.
  SqlResult<PersistentQuery> explain(const Statement& statement, const Properties& properties,
                                     Environment& environment) const;

  const Catalog& catalog() const { return catalog_; }
  // With the tables that are being rebuilt as they will be. New persistent queries are planned with these.
  Catalog latest_catalog() const;
  SourcePtr latest_source(const std::string& name) const;
  // The same, but a captured table as its database has it, also before its own query is being rebuilt.
  SourcePtr described_source(const std::string& name) const;
  // That one, with the names that a plan has for its columns.
  SourcePtr present_form_of(const Source& read) const { return with_names_of(read, described_source(read.name)); }
  // The worst one among the sources of the query.
  TableChange find_change(const PersistentQuery& query) const;
  // Whether the query reads a captured table whose own query has yet to get the present definition.
  bool awaits_table(const PersistentQuery& query) const;
  const std::map<std::string, PersistentQuery>& queries() const { return queries_; }
  // The query that CREATE ... AS SELECT or CREATE SOURCE TABLE started for a source, or null.
  const PersistentQuery* query_of(const std::string& source) const;
  // The sources and plain views that a plain view or the query of a source names.
  std::set<std::string> inputs_of(const std::string& name) const;
  // What a DROP with CASCADE must drop first, each before those that it reads. Each is a command of its own.
  std::vector<std::string> dependents_of(const Statement& drop) const;
  // Command::user of the statement that created the source or view, schema, type or function; empty if unknown.
  std::string schema_owner(const std::string& name) const { return property_or(schema_owners_, name, ""); }
  std::string source_owner(const std::string& name) const { return property_or(source_owners_, name, ""); }
  std::string type_owner(const std::string& name) const { return property_or(type_owners_, name, ""); }
  std::string function_owner(const std::string& name) const { return property_or(function_owners_, name, ""); }
  // Set by ALTER SYSTEM.
  const Properties& system_properties() const { return system_properties_; }

 private:
  enum class ViewTopic : bool { same, other };
  SqlResult<Command> complete(Command command, const Statement& parsed, Environment& environment, Effects effects,
                              ViewTopic topic = ViewTopic::same) const;
  SqlResult<Applied> apply_command(const Command& command);
  SqlResult<void> describe_new_state(const Plan& plan, Environment& environment, Effects effects,
                                     Command& command) const;
  SqlResult<void> check_readers(const Source& replacement) const;
  // These are in rebuild.cc.
  SqlResult<Command> choose_replacement(Command command, const Statement& statement, Environment& environment,
                                        Effects effects) const;
  bool may_rebuild(const Statement& statement) const;
  bool prefers_rebuild(const Statement& statement) const;
  SqlResult<void> check_rebuild(const Plan& plan, Environment& environment, Command& command) const;
  SqlResult<void> check_history(const Plan& plan, Environment& environment, Command& command) const;
  Catalog catalog_for(const Command& command) const;
  SqlResult<Applied> advance(const Command& command);
  SqlResult<Applied> add_routes(const Command& command);
  SqlResult<Command> renew_in_topic(Command command, const Statement& statement, RenewalCause cause,
                                    Environment& environment, Effects effects) const;

  // These are in table_changes.cc.
  SqlResult<Applied> change_table(const Source& changed);
  bool has_captured_input(const Source& source) const;
  void note_table_changes();

  // These are in views.cc.
  SqlResult<Statement> with_current_views(const Statement& statement, const Command& command) const;
  static void follow_renamed_columns(Catalog& catalog);
  void rebind_views(const std::string& table);
  std::vector<std::string> readers_of(const std::set<std::string>& names) const;
  SqlResult<void> check_schema_exists(const Statement& statement) const;
  SqlResult<void> check_no_view_reads(const std::string& name) const;
  SqlResult<Applied> define_view(const Statement& statement, const Command& command);
  SqlResult<Applied> drop_view(const Statement& statement);
  SqlResult<Applied> rename_view(const Statement& statement);
  SqlResult<Applied> change_schema(const Statement& statement, const Command& command);
  void note_dropped_view(const Source& view);

  // These are in indexes.cc.
  SqlResult<Applied> create_index(const Statement& statement);
  SqlResult<Applied> drop_index(const Statement& statement);
  void follow_indexes();

  // These are in database_sources.cc.
  SqlResult<Applied> create_database(const Statement& statement, const Command& command);
  SqlResult<Applied> drop_database(const Statement& statement, const Command& command);
  void note_schema_source(const std::string& schema, const Command& command);

  SqlResult<void> check_new_name(const Statement& statement) const;
  SqlResult<std::string> choose_query_id(const Statement& statement) const;
  SqlResult<PartitionCounts> choose_partitions(const Statement& statement, const Command& command,
                                               Environment& environment) const;
  SqlResult<PersistentQuery> require_query(const Statement& statement) const;
  std::vector<std::string> topics_named_by(const Statement& statement) const;
  SqlResult<Applied> dispatch(const Statement& statement, const Command& command);
  SqlResult<Applied> define_source(const Statement& statement, const Command& command);
  SqlResult<Applied> start_query(const Statement& statement, const Command& command, const SourcePtr& target);
  StateLayout layout_for(const Command& command) const;
  // These two are in lookups.cc.
  SqlResult<PlanPtr> with_lookups(const Plan& planned, const Command& command) const;
  void ask_for_versions(const Plan& reader, const LookupModes& modes);
  SqlResult<Applied> drop_source(const Statement& statement);
  SqlResult<Applied> change_type(const Statement& statement, const Command& command);
  SqlResult<Applied> change_function(const Statement& statement, const Command& command);
  SqlResult<Applied> change_owner(const Command& command);
  SqlResult<Applied> control_queries(const Statement& statement);

  Catalog catalog_;
  std::map<std::string, SourcePtr> next_sources_;  // the target of each successor, by name
  std::map<std::string, SourcePtr> described_;     // the captured tables whose own queries must be rebuilt with these
  std::map<std::string, PersistentQuery> queries_;
  std::map<std::string, PersistentQuery> ended_views_;  // the terminated query of each view without one, by name
  Properties source_owners_, schema_owners_, type_owners_, function_owners_;  // an entry for each name in catalog_
  Properties system_properties_;
  std::uint64_t applied_ = 0;
};

}  // namespace highwater::sql
