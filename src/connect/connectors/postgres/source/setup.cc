#include "connect/connectors/postgres/source/setup.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>

#include "common/foundation/base/try.h"
#include "common/io/linux/wait.h"
#include "connect/connectors/postgres/source/obstacles.h"
#include "connect/connectors/postgres/source/publication.h"
#include "connect/connectors/postgres/source/replication.h"

namespace highwater::connect::postgres_source {
namespace {

using postgres::quote_name;

constexpr Milliseconds slot_release_interval{100};

class SetupCheck {
 public:
  SetupCheck(postgres::Connection& connection, const Options& options, const TaskContext& context)
      : connection_(connection), options_(options), context_(context) {}

  TaskResult<capture::Setup> run() {
    HW_TRY(check_server());
    HW_ASSIGN(const postgres::Rows schemas, connection_.query("SELECT nspname FROM pg_catalog.pg_namespace"));
    for (int row = 0; row < schemas.size(); ++row) setup_.schemas.push_back(schemas.text(row, 0));
    HW_ASSIGN(auto entries, postgres_catalog::read_tables(connection_, ""));
    for (postgres_catalog::Table& entry : entries) entries_[entry.id] = std::move(entry);
    HW_ASSIGN(access_, postgres_catalog::read_access(connection_));
    HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection_, options_));
    for (const CapturedTable& table : tables)
      setup_.tables.push_back(
          {table.relation.schema, table.relation.name, options_.topic_of(full_name(table.relation))});
    check_access(tables);
    std::erase_if(tables, [&](const CapturedTable& table) { return !table.is_logged || !check_identity(table); });
    HW_TRY(check_publication(tables));
    if (!setup_.statements.empty() || !setup_.obstacles.empty()) return std::move(setup_);
    Findings findings;
    HW_TRY(find_obstacles(options_, context_, findings));
    setup_.obstacles = std::move(findings.obstacles);
    std::ranges::move(findings.risks, std::back_inserter(setup_.risks));
    return std::move(setup_);
  }

 private:
  TaskResult<> check_server() {
    HW_ASSIGN(const postgres::Rows facts,
              connection_.query("SELECT current_user, current_setting('wal_level') = 'logical', "
                                "has_database_privilege(current_database(), 'CREATE'), (SELECT count(*) FROM "
                                "pg_replication_slots) >= current_setting('max_replication_slots')::int, (SELECT "
                                "rolsuper OR rolreplication FROM pg_roles WHERE rolname = session_user)"));
    role_ = quote_name(facts.text(0, 0));
    may_create_ = facts.flag(0, 2);
    if (!facts.flag(0, 1)) add("ALTER SYSTEM SET wal_level = logical; -- and then restart PostgreSQL");
    if (facts.flag(0, 3))
      setup_.obstacles.emplace_back("All replication slots are in use; drop one, or raise max_replication_slots");
    HW_ASSIGN(const auto slot, postgres_catalog::find_slot(connection_, options_.slot));
    if (slot) {
      setup_.obstacles.push_back(
          fmt::format("The replication slot {} exists already; if nothing needs it, run SELECT "
                      "pg_drop_replication_slot({})",
                      options_.slot, postgres::quote_text(options_.slot)));
    } else if (!facts.flag(0, 4) && !open_replication(options_, context_)) {
      // A managed server has a role in place of the attribute.
      add(fmt::format("ALTER ROLE {} REPLICATION;", role_));
    }
    return {};
  }

  void add(std::string statement) {
    if (added_.insert(statement).second) setup_.statements.push_back(std::move(statement));
  }

  void check_access(const std::vector<CapturedTable>& tables) {
    std::vector<std::string> unreadable;
    for (const CapturedTable& table : tables) {
      const postgres_catalog::Access& access = access_[table.relation.id];
      if (access.has_row_security) add(fmt::format("ALTER ROLE {} BYPASSRLS;", role_));
      if (access.may_select) continue;
      add(fmt::format("GRANT USAGE ON SCHEMA {} TO {};", quote_name(table.relation.schema), role_));
      unreadable.push_back(quoted_name(table.relation));
    }
    if (!unreadable.empty()) add(fmt::format("GRANT SELECT ON {} TO {};", fmt::join(unreadable, ", "), role_));
  }

  // Returns whether the table can be published after the statements. The old rows of a partitioned table are complete
  // only if it and all its partitions have the full identity.
  bool check_identity(const CapturedTable& table) {
    const std::string name = full_name(table.relation);
    if (table.blocking_column != BlockingColumn::none) {
      setup_.obstacles.push_back(describe_unwritable(table, options_));
      return false;
    }
    if (table.has_identity && !(table.is_partitioned && table.has_full_identity)) return true;
    if (!table.has_identity && entries_[table.relation.id].generated.contains('v')) {
      setup_.obstacles.push_back(name + " has a virtual generated column, so it needs a primary key");
      return false;
    }
    for (const std::uint32_t id : table.ids())
      if (const postgres_catalog::Table& part = entries_[id]; part.replica_identity != "FULL")
        add(fmt::format("ALTER TABLE {}.{} REPLICA IDENTITY FULL;", quote_name(part.schema), quote_name(part.name)));
    if (table.is_partitioned)
      setup_.risks.push_back(fmt::format(
          "Unless {} has a primary key, give each new partition REPLICA IDENTITY FULL, or PostgreSQL will refuse its "
          "updates and deletes",
          name));
    return true;
  }

  // A publication of all tables would make PostgreSQL refuse the updates of a later table without a key.
  TaskResult<> check_publication(const std::vector<CapturedTable>& tables) {
    HW_ASSIGN(const auto publication, postgres_catalog::find_publication(connection_, options_.publication));
    const std::string name = quote_name(options_.publication);
    const std::string& mode = options_.publication_mode;
    std::vector<std::string> missing;
    bool may_add = mode == "filtered" || (mode == "all_tables" && !publication);
    for (const CapturedTable& table : tables) {
      if (table.is_published) continue;
      missing.push_back("ONLY " + quoted_name(table.relation));
      may_add = may_add && access_[table.relation.id].is_owner;
    }
    if (may_add && (publication || may_create_)) return {};
    if (!publication) {
      add(fmt::format("CREATE PUBLICATION {}{}{} WITH (publish_via_partition_root = {}{});", name,
                      missing.empty() ? "" : " FOR TABLE ", fmt::join(missing, ", "), options_.publishes_via_root,
                      publishes_generated_columns(connection_) ? ", publish_generated_columns = stored" : ""));
      return {};
    }
    if (!missing.empty()) add(fmt::format("ALTER PUBLICATION {} ADD TABLE {};", name, fmt::join(missing, ", ")));
    const auto is_partitioned = [&](const auto& entry) {
      return entry.second.is_partitioned && options_.captures(entry.second.schema, entry.second.name);
    };
    if (options_.publishes_via_root && !publication->is_via_root && std::ranges::any_of(entries_, is_partitioned))
      add(fmt::format("ALTER PUBLICATION {} SET (publish_via_partition_root = true);", name));
    if (!publication->has_all_tables && !options_.tables.is_include_list())
      setup_.risks.push_back(fmt::format(
          "A later table is captured only after an administrator has granted SELECT on it, and has run ALTER "
          "PUBLICATION {} ADD TABLE",
          name));
    return {};
  }

  postgres::Connection& connection_;
  const Options& options_;
  const TaskContext& context_;
  capture::Setup setup_;
  std::set<std::string> added_;  // the statements of setup_
  std::string role_;             // in quotes
  bool may_create_ = false;
  std::map<std::uint32_t, postgres_catalog::Table> entries_;
  std::map<std::uint32_t, postgres_catalog::Access> access_;
};

TaskResult<bool> drop_when_idle(postgres::Connection& connection, const Options& options, const TaskContext& context) {
  for (;; io::wait_until(io::deadline_after(slot_release_interval))) {
    HW_ASSIGN(const auto slot, postgres_catalog::find_slot(connection, options.slot));
    if (!slot || !slot->is_in_database) return false;
    if (!slot->is_active) break;
    if (context.is_cancelled()) return retriable("another connection reads the replication slot " + options.slot);
  }
  HW_TRY(connection.execute(fmt::format("SELECT pg_drop_replication_slot({})", postgres::quote_literal(options.slot))));
  return true;
}

}  // namespace

TaskResult<capture::Setup> check_setup(Config config, const TaskContext& context) {
  Options options(config);
  HW_ASSIGN(postgres::Connection connection, open_database(options, context));
  HW_TRY(choose_publication_mode(connection, options));
  return SetupCheck(connection, options, context).run();
}

TaskResult<Removal> remove_slot(Config config, const TaskContext& context) {
  Options options(config);
  HW_ASSIGN(postgres::Connection connection, open_database(options, context));
  HW_ASSIGN(const bool had_slot, drop_when_idle(connection, options, context));
  Removal removal{.slot = had_slot ? options.slot : ""};
  // From here on, a failure must not hide that the slot is gone.
  const auto publication = postgres_catalog::find_publication(connection, options.publication);
  if (publication && !*publication) return removal;
  // One that has the name of the slot was made for it.
  const bool is_own = !options.has_publication_mode && choose_publication_mode(connection, options) &&
                      options.publication_mode == "filtered" &&
                      (options.publication == options.slot ||
                       postgres_catalog::find_other_reader(connection, options.slot, options.publication) == "");
  const bool is_dropped = is_own && connection.execute("DROP PUBLICATION " + quote_name(options.publication));
  (is_dropped ? removal.publication : removal.kept_publication) = options.publication;
  return removal;
}

}  // namespace highwater::connect::postgres_source
