#include "connect/connectors/postgres/source/publication.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

using postgres::Connection;
using postgres::quote_name;
using postgres::quote_text;

// pg_publication_tables has the names under which changes are sent: a partitioned table only if the publication has
// publish_via_partition_root, and otherwise its partitions. It has filters and columns since PostgreSQL 15.
constexpr std::string_view tables_query = R"(
WITH p AS MATERIALIZED (SELECT schemaname, tablename, to_jsonb(t) AS facts FROM pg_publication_tables t WHERE pubname = {0})
SELECT c.oid, nspname, relname, relkind = 'p', facts->>'attnames', facts->>'rowfilter', relpersistence = 'p', facts IS NOT NULL,
       c.oid IN (SELECT prrelid FROM pg_publication_rel JOIN pg_publication u ON u.oid = prpubid WHERE pubname = {0}),
       (SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid AND relispartition),
       CASE relreplident WHEN 'd' THEN 'DEFAULT' WHEN 'f' THEN 'FULL' WHEN 'n' THEN 'NOTHING' ELSE
         (SELECT 'INDEX ' || i.relname FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = c.oid AND indisreplident) END,
       relreplident = 'f' OR EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indisreplident OR (indisprimary AND indimmediate AND relreplident = 'd')))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN p ON schemaname = nspname AND tablename = relname
WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema' ORDER BY nspname, relname)";

// A slot does not say which publication it reads. Only the command of an active reader does.
constexpr std::string_view other_readers_query = R"(
SELECT slot_name FROM pg_replication_slots s LEFT JOIN pg_stat_activity ON pid = active_pid
WHERE plugin = 'pgoutput' AND s.database = current_database() AND slot_name <> {0}
  AND NOT coalesce(query ~ '^START_REPLICATION.*publication_names' AND strpos(lower(substring(query FROM 'publication_names.*')), lower({1})) = 0, false))";

struct CatalogTable : CapturedTable {
  bool is_captured = false;
  std::string replica_identity;
  std::optional<std::size_t> parent;  // of a partition
  // Of a partitioned table, at any depth.
  std::size_t leaves = 0;
  std::size_t captured_leaves = 0;
  std::size_t published_leaves = 0;
};
using CatalogTables = std::vector<CatalogTable>;

// Earlier releases list such columns as published, and do not send them.
bool publishes_generated_columns(const Connection& connection) {
  return PQserverVersion(connection.native()) >= 18'00'00;
}

void count_leaves(CatalogTables& tables) {
  for (const CatalogTable& leaf : tables) {
    for (auto above = leaf.parent; above && !leaf.is_partitioned; above = tables[*above].parent) {
      ++tables[*above].leaves;
      tables[*above].partitions.push_back(leaf.relation.id);
      tables[*above].captured_leaves += leaf.is_captured ? 1 : 0;
      tables[*above].published_leaves += leaf.is_published ? 1 : 0;
    }
  }
}

TaskResult<CatalogTables> read_catalog(Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(tables_query, options.streams() ? quote_text(options.publication) : "NULL")));
  std::map<std::int64_t, std::size_t> places;
  for (int row = 0; row < rows.size(); ++row) places[rows.integer(row, 0)] = static_cast<std::size_t>(row);
  CatalogTables tables(static_cast<std::size_t>(rows.size()));
  for (int row = 0; CatalogTable & table : tables) {
    table.relation = {static_cast<std::uint32_t>(rows.integer(row, 0)), rows.text(row, 1), rows.text(row, 2)};
    table.is_partitioned = rows.flag(row, 3);
    if (!rows.is_null(row, 4)) table.published_columns = Json::parse(rows.text(row, 4)).value_or(Json());
    table.row_filter = rows.text(row, 5);
    table.is_logged = rows.flag(row, 6);
    table.is_published = rows.flag(row, 7);
    table.is_member = rows.flag(row, 8);
    if (const auto parent = places.find(rows.integer(row, 9)); parent != places.end()) table.parent = parent->second;
    table.has_identity = rows.flag(row, 11);
    table.has_published_generated_columns = table.is_published && publishes_generated_columns(connection);
    table.replica_identity = rows.text(row++, 10);
    table.is_captured = options.captures(table.relation.schema, table.relation.name);
  }
  count_leaves(tables);
  return tables;
}

// Whether the rows of this partitioned table's partitions count as its own.
bool stands_for_partitions(const CatalogTable& table, const Options& options) {
  if (table.is_published) return true;
  return table.is_captured && table.leaves > 0 && table.published_leaves == 0 &&
         (options.publishes_via_root || table.captured_leaves == 0);
}

// The highest table that stands for this partition; otherwise the table itself.
const CatalogTable& owner_of(const CatalogTable& table, const CatalogTables& tables, const Options& options) {
  const CatalogTable* owner = &table;
  for (auto above = table.parent; above; above = tables[*above].parent)
    if (tables[*above].is_published || (!owner->is_published && stands_for_partitions(tables[*above], options)))
      owner = &tables[*above];
  return *owner;
}

bool has_own_events(const CatalogTable& table, const CatalogTables& tables, const Options& options) {
  return table.is_captured && &owner_of(table, tables, options) == &table &&
         (!table.is_partitioned || stands_for_partitions(table, options));
}

bool is_signal_table(const CatalogTable& table, const Options& options) {
  return options.is_signal_table(table.relation.schema, table.relation.name);
}

// A partitioned table brings all its partitions into a publication, also later ones.
bool belongs_in_filtered(const CatalogTable& table, const Options& options, bool is_via_root) {
  return table.is_logged && (table.is_captured || is_signal_table(table, options)) &&
         (is_via_root || table.captured_leaves == table.leaves);
}

struct Publication {
  bool is_via_root = false;
  bool has_all_tables = false;
};

TaskResult<Publication> create_publication(Connection& connection, const Options& options, const Logger& log) {
  const std::string name = quote_name(options.publication);
  const std::string via_root = "(publish_via_partition_root = true)";
  HW_ASSIGN(const postgres::Rows found,
            connection.query("SELECT pubviaroot, puballtables FROM pg_publication WHERE pubname = " +
                             quote_text(options.publication)));
  if (found.size() == 0) {
    if (options.publication_mode == "disabled")
      return fatal(fmt::format("the publication {} does not exist, and publication.autocreate.mode is disabled", name));
    std::string settings = options.publishes_via_root ? "true" : "false";
    if (publishes_generated_columns(connection)) settings += ", publish_generated_columns = stored";
    HW_TRY(
        connection.execute(fmt::format("CREATE PUBLICATION {}{} WITH (publish_via_partition_root = {})", name,
                                       options.publication_mode == "all_tables" ? " FOR ALL TABLES" : "", settings)));
    return Publication{options.publishes_via_root, options.publication_mode == "all_tables"};
  }
  const Publication existing{found.flag(0, 0), found.flag(0, 1)};
  if (existing.is_via_root || !options.publishes_via_root) return existing;
  const std::string alter = fmt::format("ALTER PUBLICATION {} SET {}", name, via_root);
  if (options.publication_mode != "filtered" || existing.has_all_tables) {
    log.warn("publish.via.partition.root has no effect on the existing publication until you run {}", alter);
    return existing;
  }
  HW_TRY(connection.execute(alter));
  return Publication{.is_via_root = true};
}

TaskResult<> add_member(Connection& connection, const CatalogTable& table, const Options& options, const Logger& log) {
  const TaskResult<> added = publish_table(connection, table.relation, options);
  // The owner may have published the partitions for a user who cannot alter the publication.
  if (added || added.error().is_retriable() || !table.is_partitioned || table.published_leaves < table.leaves)
    return added;
  log.warn("Later partitions of {} will not be published: {}", full_name(table.relation), added.error().text);
  return {};
}

// Another connector with the same publication would lose the table's changes in silence.
TaskResult<> drop_member(Connection& connection, const Relation& table, const Options& options, const Logger& log) {
  const std::string drop =
      fmt::format("ALTER PUBLICATION {} DROP TABLE ONLY {}", quote_name(options.publication), quoted_name(table));
  HW_ASSIGN(const postgres::Rows readers, connection.query(fmt::format(other_readers_query, quote_text(options.slot),
                                                                       quote_text(options.publication))));
  const TaskResult<> dropped = readers.size() == 0
                                   ? connection.execute(drop)
                                   : fatal(fmt::format("the slot {} may read the publication too", readers.text(0, 0)));
  if (dropped || dropped.error().is_retriable()) return dropped;
  log.warn("The table {} is not captured but stays published: {}. To remove it, run {}", full_name(table),
           dropped.error().text, drop);
  return {};
}

TaskResult<> adjust_members(Connection& connection, const CatalogTables& tables, bool is_via_root,
                            const Options& options, const Logger& log) {
  if (std::ranges::none_of(tables, &CatalogTable::is_captured))
    return fatal("no table matches the include and exclude lists; they name tables as SCHEMA.TABLE");
  const auto belongs = [&](const CatalogTable& table) { return belongs_in_filtered(table, options, is_via_root); };
  // A table may be published through its schema or parent. Tables are added first, so that none is ever missing.
  for (const CatalogTable& table : tables) {
    bool is_leaving = false;
    for (auto above = table.parent; above; above = tables[*above].parent)
      is_leaving = is_leaving || (tables[*above].is_member && !belongs(tables[*above]));
    const bool is_published = owner_of(table, tables, options).is_published && !is_leaving;
    if (belongs(table) && !table.is_member && !is_published) HW_TRY(add_member(connection, table, options, log));
  }
  for (const CatalogTable& table : tables)
    if (table.is_member && !belongs(table)) HW_TRY(drop_member(connection, table.relation, options, log));
  return {};
}

TaskResult<> set_replica_identity(Connection& connection, const CatalogTable& table, const Options& options) {
  const auto rule = std::ranges::find_if(options.replica_identities, [&](const capture::TableRule& known) {
    return known.tables.matches(full_name(table.relation));
  });
  if (!table.is_captured || rule == options.replica_identities.end() || rule->value == table.replica_identity)
    return {};
  constexpr std::string_view index = "INDEX ";
  const std::string identity = rule->value.starts_with(index)
                                   ? "USING INDEX " + quote_name(trim(rule->value.substr(index.size())))
                                   : rule->value;
  return connection.execute(fmt::format("ALTER TABLE {} REPLICA IDENTITY {}", quoted_name(table.relation), identity));
}

TaskResult<> check_published(const CatalogTable& table, const CatalogTables& tables, const Options& options,
                             const Logger& log) {
  if (!table.is_captured) return {};
  const std::string name = full_name(table.relation);
  const CatalogTable& owner = owner_of(table, tables, options);
  if (!owner.is_captured && options.tables.is_include_list())
    return fatal(
        fmt::format("the changes of the partition {} are published as those of {}; add that to table.include.list",
                    name, full_name(owner.relation)));
  if (!owner.is_published && table.leaves > 0 && table.captured_leaves == 0 &&
      (table.published_leaves > 0 || options.publication_mode == "filtered"))
    return fatal(
        fmt::format("the changes of {} are published as those of its partitions, which are not captured; "
                    "capture them, or set publish.via.partition.root=true",
                    name));
  if (table.is_published || !has_own_events(table, tables, options)) return {};
  log.warn("The table {} is {}, so its changes are not captured", name,
           table.is_logged ? "not in the publication " + quote_name(options.publication) : "unlogged");
  return {};
}

}  // namespace

Relation CapturedTable::published(const Attributes& attributes) const {
  Relation sent = relation;
  for (const Attribute& attribute : attributes) {
    const auto names = published_columns.items();
    const bool is_listed =
        !published_columns.is_array() || std::ranges::count(names, attribute.column.name, &Json::text) > 0;
    if (is_listed && (!attribute.is_generated || has_published_generated_columns))
      sent.columns.push_back(attribute.column);
  }
  return sent;
}

TaskResult<std::vector<CapturedTable>> list_tables(Connection& connection, const Options& options) {
  HW_ASSIGN(const CatalogTables tables, read_catalog(connection, options));
  std::vector<CapturedTable> captured;
  for (const CatalogTable& table : tables)
    if (has_own_events(table, tables, options)) captured.push_back(table);
  return captured;
}

TaskResult<> prepare_publication(Connection& connection, const Options& options, const Logger& log) {
  HW_ASSIGN(const Publication publication, create_publication(connection, options, log));
  HW_ASSIGN(CatalogTables tables, read_catalog(connection, options));
  for (const CatalogTable& table : tables) HW_TRY(set_replica_identity(connection, table, options));
  if (options.publication_mode == "filtered" && !publication.has_all_tables) {
    HW_TRY(adjust_members(connection, tables, publication.is_via_root, options, log));
    HW_ASSIGN(tables, read_catalog(connection, options));
  }
  for (const CatalogTable& table : tables) HW_TRY(check_published(table, tables, options, log));
  const auto gives_signals = [&](const CatalogTable& table) {
    return table.is_published && is_signal_table(table, options);
  };
  if (!options.signal_tables.empty() && std::ranges::none_of(tables, gives_signals))
    log.warn("The signal table {} is missing or not in the publication {}", options.signal_tables.front(),
             quote_name(options.publication));
  return {};
}

TaskResult<> publish_table(Connection& connection, const Relation& table, const Options& options) {
  return connection.execute(
      fmt::format("ALTER PUBLICATION {} ADD TABLE ONLY {}", quote_name(options.publication), quoted_name(table)));
}

std::string select_list(const Relation& relation, const Table& table) {
  std::string list;
  for (std::size_t cell = 0; cell < relation.columns.size(); ++cell)
    list += (cell == 0 ? "" : ", ") + (table.uses(cell) ? quote_name(relation.columns[cell].name) : "NULL");
  return list;
}

}  // namespace highwater::connect::postgres_source
