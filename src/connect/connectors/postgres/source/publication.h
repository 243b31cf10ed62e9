// The publication, and the tables, columns and rows that a snapshot must read to agree with its stream.
#pragma once

#include <string>
#include <vector>

#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/catalog.h"
#include "connect/connectors/postgres/source/file_state.h"

namespace highwater::connect::postgres_source {

// Since release 18, PostgreSQL refuses updates and deletes of a published table whose replica identity has a generated
// column that is not published. A virtual one never is.
enum class BlockingColumn : std::uint8_t { none, stored_column, virtual_column };

struct CapturedTable {
  Relation relation;                             // without columns
  bool is_partitioned = false;                   // so its events include those of its partitions
  Json published_columns;                        // an array of names; null for all
  std::string row_filter;                        // the publication's
  bool has_published_generated_columns = false;  // those of published_columns
  bool is_logged = false;
  bool is_published = false;  // under its own name
  bool is_member = false;     // the publication names it
  bool has_identity = false;  // a replica identity
  // These two count replica.identity.autoset.values as applied.
  BlockingColumn blocking_column = BlockingColumn::none;
  bool has_full_identity = false;
  bool has_foreign_partition = false;
  std::vector<std::uint32_t> partitions;  // those with rows, at any depth
  std::vector<Heap> heaps;                // its own, or those of these partitions
  postgres_catalog::Versions versions;    // `route` also covers the tables above a partition

  // Whether PostgreSQL allows updates and deletes while the table is published.
  bool stays_writable() const { return has_identity && blocking_column == BlockingColumn::none; }
  // For a FROM clause.
  std::string source() const { return (is_partitioned ? "" : "ONLY ") + quoted_name(relation); }
  // For a WHERE clause.
  std::string condition() const { return row_filter.empty() ? "true" : row_filter; }
  // Its own and those of its partitions.
  std::vector<std::uint32_t> ids() const;
  // With the columns that pgoutput sends.
  Relation published(const Attributes& attributes) const;
};

// Ordered by name.
TaskResult<std::vector<CapturedTable>> list_tables(postgres::Connection& connection, const Options& options);

enum class Start : bool { first, later };

// Without publication.autocreate.mode, a publication that somebody else has created is used as it is. A new one is
// filtered, except for an event stream from a database where all tables would stay writable.
TaskResult<> choose_publication_mode(postgres::Connection& connection, Options& options);
// The tables, captured or not, that a publication of all tables would make unwritable.
TaskResult<std::vector<CapturedTable>> list_unwritable(postgres::Connection& connection, const Options& options);
// Whether a filtered publication gets the table. One without a replica identity may only have inserts, which the user
// states by naming it.
bool may_publish(const CapturedTable& table, const Options& options);
// For a table that does not stay writable. With the remedy.
std::string describe_unwritable(const CapturedTable& table, const Options& options);

// Creates or adjusts the publication and the replica identities.
TaskResult<> prepare_publication(postgres::Connection& connection, const Options& options, Start start,
                                 const Logger& log);
bool publishes_generated_columns(const postgres::Connection& connection);

// The captured tables whose changes are published under a name that is not captured.
TaskResult<std::vector<TableGap>> find_misnamed_partitions(postgres::Connection& connection, const Options& options);
// The letters of the operations that the settings want and the publication leaves out.
TaskResult<std::string> find_missing_operations(postgres::Connection& connection, const Options& options);
std::string describe_missing_operations(std::string_view operations, const Options& options);
// False if the settings leave the choice of tables to the publication.
bool is_expected_in_publication(const CapturedTable& table, const Options& options);
std::string describe_unpublished(const CapturedTable& table, const Options& options);

// Adds a table to a filtered publication.
TaskResult<> publish_table(postgres::Connection& connection, const Relation& table, const Options& options);

// An item for each cell of a tuple, with NULL for those that the table does not use.
std::string select_list(const Relation& relation, const Table& table);

}  // namespace highwater::connect::postgres_source
