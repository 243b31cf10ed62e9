// The publication, and the tables, columns and rows that a snapshot must read to agree with its stream.
#pragma once

#include <string>
#include <vector>

#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/catalog.h"
#include "connect/connectors/postgres/source/file_state.h"

namespace highwater::connect::postgres_source {

struct CapturedTable {
  Relation relation;                             // without columns
  bool is_partitioned = false;                   // so its events include those of its partitions
  Json published_columns;                        // an array of names; null for all
  std::string row_filter;                        // the publication's
  bool has_published_generated_columns = false;  // those of published_columns
  bool is_logged = false;
  bool is_published = false;  // under its own name
  bool is_member = false;     // the publication names it
  bool has_identity = false;  // so PostgreSQL allows updates while it is published
  bool has_full_identity = false;
  bool has_foreign_partition = false;
  std::vector<std::uint32_t> partitions;  // those with rows, at any depth
  std::vector<Heap> heaps;                // its own, or those of these partitions
  postgres_catalog::Versions versions;    // `route` also covers the tables above a partition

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

// Creates or adjusts the publication and the replica identities. PostgreSQL refuses updates of a published table
// without a replica identity, so a later start adds such a table only if the settings name it.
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
