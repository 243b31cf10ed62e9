#include "connect/connectors/postgres/source/obstacles.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/chosen_key.h"
#include "connect/connectors/postgres/source/left_out_columns.h"
#include "connect/connectors/postgres/source/replication.h"

namespace highwater::connect::postgres_source {
namespace {

// Each takes two queries. The task finds the same in the others when it reads them.
constexpr std::size_t max_described_tables = 500;

class Inspection {
 public:
  Inspection(postgres::Connection& connection, const Options& options, Findings& findings)
      : connection_(connection), options_(options), findings_(findings) {}

  TaskResult<> check_server(const TaskContext& context) {
    HW_ASSIGN(const std::string problem, check_wal_level(connection_));
    if (!problem.empty()) findings_.obstacles.push_back(problem);
    HW_ASSIGN(const auto slot, postgres_catalog::find_slot(connection_, options_.slot));
    Options probed = options_;
    if (slot && slot->has_other_plugin()) {
      findings_.slot_problem = describe_other_plugin(options_.slot, slot->plugin);
      probed.slot.clear();
    }
    if (const auto opened = open_replication(probed, context); !opened && !opened.error().is_retriable())
      findings_.obstacles.push_back("The connector cannot use replication: " + opened.error().text);
    HW_ASSIGN(publication_, postgres_catalog::find_publication(connection_, options_.publication));
    findings_.ignores_filter = publication_ && publication_->has_all_tables && options_.publication_mode == "filtered";
    if (!publication_ && options_.publication_mode == "disabled")
      findings_.obstacles.push_back(
          fmt::format("The publication {} does not exist; create it", postgres::quote_name(options_.publication)));
    if (!publication_ && options_.publication_mode != "disabled") HW_TRY(check_may_create_publication());
    if (!publication_ && options_.publication_mode == "all_tables") HW_TRY(check_other_tables());
    HW_ASSIGN(const std::string missing, find_missing_operations(connection_, options_));
    if (!missing.empty()) findings_.obstacles.push_back(describe_missing_operations(missing, options_));
    return {};
  }

  // Unlike list_tables(), it has a partitioned table as well as its partitions, since a list may name either.
  TaskResult<> find_captured_names() {
    HW_ASSIGN(const auto rows, connection_.query("SELECT nspname, relname FROM pg_catalog.pg_class JOIN "
                                                 "pg_catalog.pg_namespace n ON n.oid = relnamespace WHERE relkind IN "
                                                 "('r', 'p')"));
    std::vector<std::string>& names = findings_.captured.emplace();
    for (int row = 0; row < rows.size(); ++row)
      if (options_.captures(rows.text(row, 0), rows.text(row, 1)))
        names.push_back(rows.text(row, 0) + "." + rows.text(row, 1));
    return {};
  }

  TaskResult<> check_tables() {
    HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection_, options_));
    HW_ASSIGN(auto access, postgres_catalog::read_access(connection_));
    HW_ASSIGN(const std::vector<TableGap> misnamed, find_misnamed_partitions(connection_, options_));
    for (const TableGap& gap : misnamed) add(gap.table, gap.reason, !options_.publishes_via_root);
    capture::TopicOwners topics;
    for (std::size_t count = 0; CapturedTable & table : tables) {
      const std::string name = full_name(table.relation);
      if (const std::string clash = topics.try_claim(name, options_); !clash.empty()) add(name, clash, true);
      check_access(table, access[table.relation.id]);
      if (!options_.streams() || !check_published(table, access[table.relation.id])) continue;
      if (++count <= max_described_tables) HW_TRY(check_columns(table));
    }
    return {};
  }

 private:
  void add(const std::string& table, std::string problem, bool is_certain) {
    const bool is_obstacle = is_certain && !options_.incomplete_tables.matches(table);
    (is_obstacle ? findings_.obstacles : findings_.risks).push_back(std::move(problem));
  }

  TaskResult<> check_may_create_publication() {
    HW_ASSIGN(const auto denied,
              connection_.query(
                  "SELECT WHERE NOT pg_catalog.has_database_privilege(pg_catalog.current_database(), 'CREATE')"));
    if (denied.size() > 0)
      findings_.obstacles.push_back(
          fmt::format("The user may not create the publication {}; grant it CREATE on the database, or let the tables' "
                      "owner create the publication",
                      postgres::quote_name(options_.publication)));
    return {};
  }

  // A publication of all tables also concerns those that are not captured.
  TaskResult<> check_other_tables() {
    HW_ASSIGN(const std::vector<CapturedTable> tables, list_unwritable(connection_, options_));
    for (const CapturedTable& table : tables)
      if (!options_.captures(table.relation.schema, table.relation.name))
        (table.blocking_column == BlockingColumn::none ? findings_.risks : findings_.obstacles)
            .push_back(describe_unwritable(table, options_) + ", or remove publication.autocreate.mode");
    return {};
  }

  void check_access(const CapturedTable& table, const postgres_catalog::Access& access) {
    const std::string name = full_name(table.relation);
    const bool is_read = options_.snapshot_mode != "no_data" && options_.is_in_snapshot(name) &&
                         !options_.snapshot_queries.contains(name);
    if (!access.may_select) add(name, fmt::format("The user may not read {}; grant it SELECT", name), is_read);
    if (access.has_row_security)
      add(name, fmt::format("Row-level security may hide rows of {}; give the user BYPASSRLS", name), is_read);
  }

  bool gets_identity(const CapturedTable& table) const {
    return table.blocking_column == BlockingColumn::none &&
           std::ranges::any_of(options_.replica_identities, [&](const capture::TableRule& rule) {
             return rule.value != "NOTHING" && rule.tables.matches(full_name(table.relation));
           });
  }

  // Whether the table is published, once the task has created or extended the publication.
  bool check_published(CapturedTable& table, const postgres_catalog::Access& access) {
    if (table.is_published) return true;
    const std::string name = full_name(table.relation);
    const std::string& mode = options_.publication_mode;
    const bool is_added = mode == "filtered" && (may_publish(table, options_) || gets_identity(table));
    if (table.is_logged && (is_added ? access.is_owner : mode == "all_tables" && !publication_)) {
      table.has_published_generated_columns =
          publication_ ? publication_->has_stored_columns : publishes_generated_columns(connection_);
      return true;
    }
    if (table.is_logged && is_added) {
      add(name,
          fmt::format("The database user cannot add {} to the publication, because the user does not own the table; "
                      "ask the table's owner to add it",
                      name),
          true);
    } else if (is_expected_in_publication(table, options_) && (publication_ || mode != "disabled")) {
      // An empty table can be published later.
      const auto rows = connection_.query(fmt::format("SELECT FROM {} LIMIT 1", table.source()));
      const bool is_needed = !rows || rows->size() > 0 || table.blocking_column != BlockingColumn::none;
      add(name, describe_unpublished(table, options_), options_.lists_by_name(name) && is_needed);
    }
    return false;
  }

  TaskResult<> check_columns(const CapturedTable& table) {
    const std::string name = full_name(table.relation);
    HW_ASSIGN(const Attributes attributes, list_attributes(connection_, table.relation));
    const Relation relation = table.published(attributes);
    const auto events = describe_table(connection_, relation, attributes, options_, Logger(silent_log_sink(), ""));
    if (!events && events.error().is_retriable()) return std::unexpected(events.error());
    if (!events) {
      if (options_.hides_columns()) findings_.refusal = events.error().text;
      add(name, events.error().text, true);
      return {};
    }
    check_key(table, events->events().key_columns());
    HW_ASSIGN(std::string key_problem, find_key_problem(connection_, table, attributes, options_));
    if (!key_problem.empty()) add(name, std::move(key_problem), true);
    for (LeftOutColumn& column : describe_left_out_columns(table, attributes, *events, options_))
      add(name, std::move(column.problem), false);
    return {};
  }

  void check_key(const CapturedTable& table, std::span<const capture::Column> key) {
    const std::string name = full_name(table.relation);
    if (!table.stays_writable() && !gets_identity(table)) {
      add(name, describe_unwritable(table, options_), table.blocking_column != BlockingColumn::none);
    } else if (key.empty()) {
      add(name,
          fmt::format("{} has no key, so a sink cannot apply its updates and deletes; give it a primary key", name),
          false);
    }
  }

  postgres::Connection& connection_;
  const Options& options_;
  Findings& findings_;
  std::optional<postgres_catalog::Publication> publication_;
};

}  // namespace

TaskResult<> find_obstacles(const Options& options, const TaskContext& context, Findings& findings) {
  HW_ASSIGN(postgres::Connection connection, open_database(options, context));
  Options chosen = options;
  HW_TRY(choose_publication_mode(connection, chosen));
  Inspection inspection(connection, chosen, findings);
  if (options.streams()) HW_TRY(inspection.check_server(context));
  HW_TRY(inspection.find_captured_names());
  return inspection.check_tables();
}

}  // namespace highwater::connect::postgres_source
