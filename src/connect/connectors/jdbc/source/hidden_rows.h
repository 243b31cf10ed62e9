// Finds settings of the database that hide or delay rows. Both calls belong after begin_reading().
#pragma once

#include <cstdint>
#include <string>

#include "connect/connectors/jdbc/source/options.h"

namespace highwater::connect::jdbc_source {

// The text of a warning, or an empty one.
TaskResult<std::string> check_row_security(postgres::Connection& connection);

struct ServerZone {
  std::string name;
  std::int64_t shift_seconds = 0;  // by which its time is ahead of db.timezone
};
TaskResult<ServerZone> server_zone(postgres::Connection& connection, const Options& options);

}  // namespace highwater::connect::jdbc_source
