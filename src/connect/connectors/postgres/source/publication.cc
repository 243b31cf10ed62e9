#include "connect/connectors/postgres/source/publication.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

using postgres::Connection;
using postgres::quote_name;
using postgres_catalog::Publication;

// Marks a filtered publication that was created without publication.autocreate.mode.
constexpr std::string_view own_comment = "Highwater Connect adds the captured tables.";

struct CatalogTable : CapturedTable {
  bool is_captured = false;
  std::string replica_identity;
  std::optional<std::size_t> parent;  // of a partition
  postgres_catalog::Storage storage;
  // Of a partitioned table, at any depth.
  std::size_t leaves = 0;
  std::size_t captured_leaves = 0;
  std::size_t published_leaves = 0;
};
using CatalogTables = std::vector<CatalogTable>;

// The replica identities that count are those of the partitions.
void count_leaves(CatalogTables& tables) {
  for (const CatalogTable& leaf : tables) {
    for (auto above = leaf.parent; above && !leaf.is_partitioned; above = tables[*above].parent) {
      const bool is_first = tables[*above].leaves++ == 0;
      tables[*above].has_identity = leaf.has_identity && (is_first || tables[*above].has_identity);
      tables[*above].has_full_identity = leaf.has_full_identity && (is_first || tables[*above].has_full_identity);
      tables[*above].blocking_column = std::max(tables[*above].blocking_column, leaf.blocking_column);
      tables[*above].partitions.push_back(leaf.relation.id);
      tables[*above].captured_leaves += leaf.is_captured ? 1 : 0;
      tables[*above].published_leaves += leaf.is_published ? 1 : 0;
    }
  }
}

std::uint32_t combined(std::uint32_t hash, std::uint32_t number) { return (hash * 1'000'003U) + number; }

// A partition's changes are published only while it is attached.
void follow_attachments(CatalogTables& tables) {
  std::vector<std::uint32_t> routes;
  for (CatalogTable& table : tables) {
    if (!table.is_partitioned) table.heaps.push_back({table.storage});
    std::uint32_t attachment = 0;
    std::uint32_t route = 0;
    for (const CatalogTable* below = &table; below->parent; below = &tables[*below->parent]) {
      CatalogTable& above = tables[*below->parent];
      above.has_foreign_partition = above.has_foreign_partition || table.has_foreign_partition;
      attachment = combined(attachment, below->storage.attached_by);
      route = combined(combined(route + attachment, above.versions.membership), above.versions.route);
      if (!table.is_partitioned) above.heaps.push_back({table.storage, attachment});
    }
    routes.push_back(table.versions.route != 0 ? table.versions.route : route);
  }
  for (std::size_t place = 0; place < tables.size(); ++place) tables[place].versions.route = routes[place];
}

// Empty if replica.identity.autoset.values leaves the table as it is.
std::string_view wanted_identity(const CatalogTable& table, const Options& options) {
  const auto rule = std::ranges::find_if(options.replica_identities, [&](const capture::TableRule& known) {
    return known.tables.matches(full_name(table.relation));
  });
  if (!table.is_captured || rule == options.replica_identities.end() || rule->value == table.replica_identity)
    return {};
  return rule->value;
}

BlockingColumn find_blocking_column(const postgres_catalog::Table& entry, std::string_view wanted_identity,
                                    bool publishes_stored) {
  if (!wanted_identity.empty() && wanted_identity != "FULL") return BlockingColumn::none;
  const std::string& kinds = wanted_identity.empty() ? entry.generated_in_identity : entry.generated;
  if (kinds.contains('v')) return BlockingColumn::virtual_column;
  return kinds.contains('s') && !publishes_stored ? BlockingColumn::stored_column : BlockingColumn::none;
}

TaskResult<CatalogTables> read_catalog(Connection& connection, const Options& options) {
  const bool checks_generated = options.streams() && publishes_generated_columns(connection);
  std::optional<Publication> publication;
  if (checks_generated) {
    HW_ASSIGN(publication, postgres_catalog::find_publication(connection, options.publication));
  }
  HW_ASSIGN(auto entries, postgres_catalog::read_tables(connection, options.streams() ? options.publication : ""));
  std::map<std::uint32_t, std::size_t> places;
  for (std::size_t place = 0; place < entries.size(); ++place) places[entries[place].id] = place;
  CatalogTables tables;
  for (postgres_catalog::Table& entry : entries) {
    CatalogTable& table = tables.emplace_back();
    table.relation = {entry.id, std::move(entry.schema), std::move(entry.name)};
    table.is_partitioned = entry.is_partitioned;
    table.published_columns = std::move(entry.published_columns);
    table.row_filter = std::move(entry.row_filter);
    table.versions = entry.versions;
    table.storage = entry.storage;
    table.has_foreign_partition = entry.has_foreign_partition;
    table.is_logged = entry.is_logged;
    table.is_published = entry.is_published;
    table.is_member = entry.is_member;
    if (const auto parent = places.find(entry.parent); parent != places.end()) table.parent = parent->second;
    table.has_identity = entry.has_identity;
    table.has_full_identity = entry.replica_identity == "FULL";
    table.has_published_generated_columns = table.is_published && publishes_generated_columns(connection);
    table.replica_identity = std::move(entry.replica_identity);
    table.is_captured = options.captures(table.relation.schema, table.relation.name);
    table.has_full_identity = table.has_full_identity || wanted_identity(table, options) == "FULL";
    if (checks_generated)
      table.blocking_column =
          find_blocking_column(entry, wanted_identity(table, options), !publication || publication->has_stored_columns);
  }
  count_leaves(tables);
  follow_attachments(tables);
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

TaskResult<Publication> create_publication(Connection& connection, const Options& options, const Logger& log) {
  const std::string name = quote_name(options.publication);
  const std::string via_root = "(publish_via_partition_root = true)";
  HW_ASSIGN(const auto found, postgres_catalog::find_publication(connection, options.publication));
  if (!found) {
    if (options.publication_mode == "disabled")
      return fatal(fmt::format("the publication {} does not exist, and publication.autocreate.mode is disabled", name));
    std::string settings = options.publishes_via_root ? "true" : "false";
    if (publishes_generated_columns(connection)) settings += ", publish_generated_columns = stored";
    const bool has_all_tables = options.publication_mode == "all_tables";
    if (has_all_tables) {
      HW_ASSIGN(const std::vector<CapturedTable> unwritable, list_unwritable(connection, options));
      for (const CapturedTable& table : unwritable)
        if (table.blocking_column != BlockingColumn::none) return fatal(describe_unwritable(table, options));
    }
    std::string create = fmt::format("CREATE PUBLICATION {}{} WITH (publish_via_partition_root = {})", name,
                                     has_all_tables ? " FOR ALL TABLES" : "", settings);
    if (!has_all_tables && !options.has_publication_mode)
      create += fmt::format("; COMMENT ON PUBLICATION {} IS {}", name, postgres::quote_text(own_comment));
    HW_TRY(connection.execute(create));
    return Publication{options.publishes_via_root, has_all_tables};
  }
  const Publication& existing = *found;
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
  log.warn("Partitions that are added to {} later will not be published: {}", full_name(table.relation),
           added.error().text);
  return {};
}

// Another connector with the same publication would lose the table's changes in silence.
TaskResult<> drop_member(Connection& connection, const Relation& table, const Options& options, const Logger& log) {
  const std::string drop =
      fmt::format("ALTER PUBLICATION {} DROP TABLE ONLY {}", quote_name(options.publication), quoted_name(table));
  HW_ASSIGN(const std::string reader,
            postgres_catalog::find_other_reader(connection, options.slot, options.publication));
  const TaskResult<> dropped =
      reader.empty()
          ? connection.execute(drop)
          : fatal(fmt::format("another consumer, with the replication slot {}, may read the publication too", reader));
  if (dropped || dropped.error().is_retriable()) return dropped;
  log.warn("The table {} is not captured but stays published: {}. To remove it, run {}", full_name(table),
           dropped.error().text, drop);
  return {};
}

TaskResult<> adjust_members(Connection& connection, const CatalogTables& tables, bool is_via_root, Start start,
                            const Options& options, const Logger& log) {
  if (std::ranges::none_of(tables, &CatalogTable::is_captured)) {
    constexpr char problem[] = "no table matches the include and exclude lists; they name tables as SCHEMA.TABLE";
    // A migration may have dropped or renamed them. If the lists are wrong instead, only a copy reads the tables again.
    const auto is_left_out = [&](const CatalogTable& table) {
      return table.is_member && !is_signal_table(table, options);
    };
    if (options.has_publication_mode &&
        (start == Start::first || (!options.is_copy && std::ranges::any_of(tables, is_left_out))))
      return fatal(problem);
    log.warn("At present, {}", problem);
    return {};
  }
  const auto belongs = [&](const CatalogTable& table) { return belongs_in_filtered(table, options, is_via_root); };
  // A table may be published through its schema or parent. Tables are added first, so that none is ever missing.
  for (const CatalogTable& table : tables) {
    bool is_leaving = false;
    for (auto above = table.parent; above; above = tables[*above].parent)
      is_leaving = is_leaving || (tables[*above].is_member && !belongs(tables[*above]));
    const bool is_published = owner_of(table, tables, options).is_published;
    if (belongs(table) && !table.is_member && (is_published ? is_leaving : may_publish(table, options)))
      HW_TRY(add_member(connection, table, options, log));
  }
  for (const CatalogTable& table : tables)
    if (table.is_member && !belongs(table)) HW_TRY(drop_member(connection, table.relation, options, log));
  return {};
}

TaskResult<> set_replica_identity(Connection& connection, const CatalogTable& table, const Options& options) {
  const std::string_view wanted = wanted_identity(table, options);
  if (wanted.empty()) return {};
  if (table.blocking_column != BlockingColumn::none)
    return fatal("replica.identity.autoset.values is not applied. " + describe_unwritable(table, options));
  constexpr std::string_view index = "INDEX ";
  const std::string identity =
      wanted.starts_with(index) ? "USING INDEX " + quote_name(trim(wanted.substr(index.size()))) : std::string(wanted);
  return connection.execute(fmt::format("ALTER TABLE {} REPLICA IDENTITY {}", quoted_name(table.relation), identity));
}

// Empty if there is none.
std::string naming_problem(const CatalogTable& table, const CatalogTables& tables, const Options& options) {
  if (!table.is_captured) return "";
  const std::string name = full_name(table.relation);
  const CatalogTable& owner = owner_of(table, tables, options);
  if (!owner.is_captured && options.tables.is_include_list())
    return fmt::format(
        "The changes of the partition {} are published as those of {}; add the latter table to table.include.list",
        name, full_name(owner.relation));
  if (!owner.is_published && table.leaves > 0 && table.captured_leaves == 0 &&
      (table.published_leaves > 0 || (options.publication_mode == "filtered" && !options.publishes_via_root)))
    return fmt::format(
        "The changes of {} are published as those of its partitions, which are not captured; "
        "capture them, or set publish.via.partition.root=true",
        name);
  return "";
}

}  // namespace

// Earlier releases list such columns as published, and do not send them.
bool publishes_generated_columns(const Connection& connection) {
  return PQserverVersion(connection.native()) >= 18'00'00;
}

std::vector<std::uint32_t> CapturedTable::ids() const {
  std::vector<std::uint32_t> all = partitions;
  all.push_back(relation.id);
  return all;
}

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

TaskResult<std::vector<CapturedTable>> list_unwritable(Connection& connection, const Options& options) {
  HW_ASSIGN(const CatalogTables tables, read_catalog(connection, options));
  std::vector<CapturedTable> unwritable;
  for (const CatalogTable& table : tables)
    if (table.is_logged && !table.is_partitioned && !table.stays_writable()) unwritable.push_back(table);
  return unwritable;
}

TaskResult<> choose_publication_mode(Connection& connection, Options& options) {
  if (options.has_publication_mode || !options.streams()) return {};
  HW_ASSIGN(const auto found, postgres_catalog::find_publication(connection, options.publication));
  bool is_filtered = found ? found->comment == own_comment : options.is_copy;
  // An event stream needs the first changes of a new table, which a filtered publication does not have yet.
  if (!found && !is_filtered) {
    HW_ASSIGN(const std::vector<CapturedTable> unwritable, list_unwritable(connection, options));
    is_filtered = !unwritable.empty();
  }
  options.publication_mode = is_filtered ? "filtered" : "all_tables";
  return {};
}

bool may_publish(const CapturedTable& table, const Options& options) {
  return table.blocking_column == BlockingColumn::none &&
         (table.has_identity || options.lists_by_name(full_name(table.relation)) ||
          options.is_signal_table(table.relation.schema, table.relation.name));
}

std::string describe_unwritable(const CapturedTable& table, const Options& options) {
  const std::string problem =
      fmt::format("PostgreSQL refuses updates and deletes of {} while it is published", full_name(table.relation));
  if (table.blocking_column == BlockingColumn::none)
    return problem + "; give it a primary key or REPLICA IDENTITY FULL";
  if (table.blocking_column == BlockingColumn::virtual_column)
    return problem +
           ", because its replica identity has a virtual generated column; use a primary key with REPLICA IDENTITY "
           "DEFAULT, or create the column as STORED";
  return fmt::format(
      "{}, because its replica identity has a generated column that the publication leaves out; run ALTER PUBLICATION "
      "{} SET (publish_generated_columns = stored)",
      problem, quote_name(options.publication));
}

TaskResult<> prepare_publication(Connection& connection, const Options& options, Start start, const Logger& log) {
  HW_ASSIGN(const Publication publication, create_publication(connection, options, log));
  HW_ASSIGN(CatalogTables tables, read_catalog(connection, options));
  for (const CatalogTable& table : tables) HW_TRY(set_replica_identity(connection, table, options));
  if (options.publication_mode == "filtered" && !publication.has_all_tables) {
    if (!options.replica_identities.empty()) {
      HW_ASSIGN(tables, read_catalog(connection, options));
    }
    HW_TRY(adjust_members(connection, tables, publication.is_via_root, start, options, log));
    HW_ASSIGN(tables, read_catalog(connection, options));
  }
  // The others are gaps.
  for (const CatalogTable& table : tables)
    if (!table.is_published && has_own_events(table, tables, options) && !is_expected_in_publication(table, options))
      log.warn("{}", describe_unpublished(table, options));
  const auto gives_signals = [&](const CatalogTable& table) {
    return table.is_published && is_signal_table(table, options);
  };
  if (!options.signal_tables.empty() && std::ranges::none_of(tables, gives_signals))
    log.warn("The signal table {} is missing or not in the publication {}", options.signal_tables.front(),
             quote_name(options.publication));
  return {};
}

TaskResult<std::vector<TableGap>> find_misnamed_partitions(Connection& connection, const Options& options) {
  HW_ASSIGN(const CatalogTables tables, read_catalog(connection, options));
  std::vector<TableGap> gaps;
  for (const CatalogTable& table : tables)
    if (std::string problem = naming_problem(table, tables, options); !problem.empty() && options.streams())
      gaps.push_back({full_name(table.relation), std::move(problem)});
  return gaps;
}

TaskResult<std::string> find_missing_operations(Connection& connection, const Options& options) {
  HW_ASSIGN(const auto found, postgres_catalog::find_publication(connection, options.publication));
  const std::string published = found.value_or(Publication()).operations;
  std::string missing = Publication().operations;
  std::erase_if(missing, [&](char operation) { return published.contains(operation) || options.skips(operation); });
  return missing;
}

std::string describe_missing_operations(std::string_view operations, const Options& options) {
  std::string names;
  for (const auto& [letter, name] : {std::pair{'c', "inserts"}, {'u', "updates"}, {'d', "deletes"}, {'t', "truncates"}})
    if (operations.contains(letter)) names.append(names.empty() ? "" : " and ").append(name);
  return fmt::format(
      "The publication {0} leaves out {1}; run ALTER PUBLICATION {0} SET (publish = 'insert, update, delete, "
      "truncate'){2}",
      quote_name(options.publication), names, options.is_copy ? "" : ", or list them in skipped.operations");
}

bool is_expected_in_publication(const CapturedTable& table, const Options& options) {
  return options.publication_mode == "filtered" || options.tables.is_include_list() ||
         options.schemas.is_include_list() || (!table.is_logged && options.publication_mode == "all_tables");
}

std::string describe_unpublished(const CapturedTable& table, const Options& options) {
  const std::string name = quoted_name(table.relation);
  const std::string publication = quote_name(options.publication);
  if (table.is_logged && table.blocking_column != BlockingColumn::none)
    return fmt::format("The changes of {} are not captured. {}", full_name(table.relation),
                       describe_unwritable(table, options));
  std::string remedy = fmt::format("run ALTER PUBLICATION {} ADD TABLE {}", publication, name);
  if (!table.is_logged) {
    remedy = fmt::format("run ALTER TABLE {} SET LOGGED", name);
  } else if (!table.has_identity) {
    const bool is_added = options.publication_mode == "filtered" && !table.is_partitioned;
    remedy = "give it a primary key or REPLICA IDENTITY FULL" + (is_added ? "" : " and " + remedy);
    if (is_added) remedy += ", or put its exact name into table.include.list if it has only inserts";
  }
  return fmt::format(
      "The table {} is {}, so its changes are not captured; {}, or leave it out of the connector's tables",
      full_name(table.relation), table.is_logged ? "not in the publication " + publication : "unlogged", remedy);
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
