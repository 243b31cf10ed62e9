// The tables, publications and replication slots in PostgreSQL's catalog. None of these queries needs a privilege.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "connect/connectors/postgres/catalog/columns.h"

namespace highwater::connect::postgres_catalog {

// -- Tables --

struct RelationName {
  std::string schema;
  std::string name;
  std::string database;
};

// `kinds` are letters of pg_class.relkind, and the pattern is one for LIKE. Ordered by name, without the server's own.
TaskResult<std::vector<RelationName>> list_relations(postgres::Connection& connection, std::string_view kinds,
                                                     std::string_view schema_pattern);
TaskResult<std::optional<RelationName>> find_name(postgres::Connection& connection, const TableId& table);
// The highest of any relation.
TaskResult<Oid> read_newest_id(postgres::Connection& connection);
// Also true after a change of its owner.
TaskResult<bool> was_renamed(postgres::Connection& connection, Oid table);
// A command that has changed the catalog.
struct Command {
  std::uint32_t transaction = 0;
  std::uint32_t number = 0;  // within it
};
// The last that has changed the table's columns, key or file since its creation.
TaskResult<std::optional<Command>> find_alteration(postgres::Connection& connection, Oid table);
// Those whose file has never had a row. It waits for their locks.
TaskResult<std::set<Oid>> list_blank(postgres::Connection& connection, std::span<const Oid> tables);
// Not a view, and with SELECT on the whole table, which its system columns need.
TaskResult<bool> is_readable_table(postgres::Connection& connection, const TableId& table);

// What still shows that a table has had another name, or has left the publication, after that was undone.
struct Versions {
  std::int64_t name = 0;  // the transaction that last changed its name, schema or owner
  Oid owner = 0;
  Oid membership = 0;  // of its entry in the publication, which a new filter replaces too; 0 without one
  // Of the publication's entry for its schema, or of a publication of all tables; 0 without one.
  std::uint32_t route = 0;
};

// Where the rows of a table or a partition are.
struct Storage {
  Oid table = 0;
  Oid file = 0;                   // TRUNCATE and every rewrite give it a new one
  Command changed_by;             // its row in pg_class, by those and by most other DDL
  std::uint32_t attached_by = 0;  // the transaction that has made it a partition
  bool is_logged = false;
};

struct Table {
  Oid id = 0;
  std::string schema;
  std::string name;
  bool is_partitioned = false;
  bool has_foreign_partition = false;  // directly below it
  Oid parent = 0;                      // of a partition
  bool is_logged = false;
  std::string replica_identity;  // DEFAULT, FULL, NOTHING or INDEX NAME
  bool has_identity = false;     // so PostgreSQL allows updates while it is published
  bool is_published = false;     // under its own name
  bool is_member = false;        // the publication names it
  Json published_columns;        // an array of names; null for all
  std::string row_filter;
  Versions versions;
  Storage storage;
  // The kinds of its generated columns, as in pg_attribute.attgenerated: s for stored and v for virtual.
  std::string generated;
  std::string generated_in_identity;
};

// Ordered by name, without the server's own. The publication need not exist.
TaskResult<std::vector<Table>> read_tables(postgres::Connection& connection, std::string_view publication);

// What the connection's user may do with a table.
struct Access {
  bool may_select = false;  // at least one column
  bool has_row_security = false;
  bool is_owner = false;
};

TaskResult<std::map<Oid, Access>> read_access(postgres::Connection& connection);

struct ForeignKey {
  RelationName child, parent;
  std::vector<std::string> child_columns, parent_columns;
};

// Those from the table and those to it.
TaskResult<std::vector<ForeignKey>> read_foreign_keys(postgres::Connection& connection, const TableId& table);

// The latest attachment of a partition, or of a table above it.
struct Attachment {
  std::string bounds;  // of the partition, as a condition
  Command command;
  bool follows_creation = false;  // in a later transaction
};

TaskResult<std::optional<Attachment>> find_attachment(postgres::Connection& connection, Oid partition);

// -- Publications and slots --

struct Publication {
  bool is_via_root = false;
  bool has_all_tables = false;
  std::string operations = "cudt";  // those that it publishes, as the letters of change events
  std::string version = {};         // HASH:TRANSACTION, of its settings and of their last change
  bool has_stored_columns = false;  // publish_generated_columns = stored
  std::string comment = {};
};

TaskResult<std::optional<Publication>> find_publication(postgres::Connection& connection, std::string_view name);

struct Slot {
  std::int64_t confirmed = 0;
  std::int64_t restart = 0;
  bool is_in_database = false;  // that of the connection
  bool is_active = false;
  bool is_lost = false;
  std::string plugin;
  std::string reader;         // the application_name of the connection that has it
  bool has_failover = false;  // standbys copy it
  bool is_synced = false;     // from a primary

  bool has_other_plugin() const { return is_in_database && plugin != "pgoutput"; }
};

TaskResult<std::optional<Slot>> find_slot(postgres::Connection& connection, std::string_view name);
// An idle slot of this database that has the changes after `position`; empty if there is none.
TaskResult<std::string> find_slot_before(postgres::Connection& connection, std::int64_t position);
// Another slot that may read the publication; empty if there is none.
TaskResult<std::string> find_other_reader(postgres::Connection& connection, std::string_view slot,
                                          std::string_view publication);
// Tables with a column that a transaction changed after their creation, and possibly after the slot's position.
TaskResult<std::set<Oid>> list_altered_since_slot(postgres::Connection& connection, std::string_view slot);

}  // namespace highwater::connect::postgres_catalog
