// Finds settings of the database that hide or delay rows. The calls belong after begin_reading().
#pragma once

#include <cstdint>
#include <string>

#include "connect/connectors/jdbc/source/row_format.h"

namespace highwater::connect::jdbc_source {

// Fails if row-level security applies to `relation`, unless a policy was made for this user or hides nothing.
TaskResult<> check_row_security(postgres::Connection& connection, const std::string& relation);
// Fails if the column's sequence gives each session its own range of ids.
TaskResult<> check_sequence_cache(postgres::Connection& connection, const ResultColumn& id_column);

struct ServerZone {
  std::string name;
  std::int64_t shift_seconds = 0;  // by which its time is ahead of db.timezone
};
TaskResult<ServerZone> server_zone(postgres::Connection& connection, const Options& options);

}  // namespace highwater::connect::jdbc_source
