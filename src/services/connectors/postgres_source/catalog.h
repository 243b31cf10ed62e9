// What the source reads from PostgreSQL's catalog, and the publication that it creates.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/connectors/postgres_source/table.h"

namespace highwater::connect::postgres_source {

struct Slot {
  Lsn confirmed = 0;
  bool is_lost = false;  // the server has removed log that it needs
  Lsn restart = 0;       // it has no change before this
  Lsn log_end = 0;       // of the server
};

std::string quoted_name(const Relation& relation);

// The captured tables, ordered by name, without their columns.
TaskResult<std::vector<Relation>> list_tables(postgres::Connection& connection, const Options& options);
// Those that pgoutput sends.
TaskResult<std::vector<RelationColumn>> list_columns(postgres::Connection& connection, const Relation& relation);
// Adds what pgoutput does not send: the names of types, the key, defaults and NOT NULL. These are today's.
TaskResult<Table> describe_table(postgres::Connection& connection, const Relation& relation, const Options& options,
                                 const Logger& log);
TaskResult<> prepare_publication(postgres::Connection& connection, const Options& options, const Logger& log);
// A slot in use is a retriable error.
TaskResult<std::optional<Slot>> find_slot(postgres::Connection& connection, const Options& options);

}  // namespace highwater::connect::postgres_source
