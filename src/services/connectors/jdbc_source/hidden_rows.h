// Finds settings of the database under which the JDBC source misses rows without an error. Both calls belong after
// begin_reading(), and give the text of a warning, or an empty one.
#pragma once

#include <string>

#include "services/connectors/jdbc_source/options.h"

namespace highwater::connect::jdbc_source {

TaskResult<std::string> check_row_security(postgres::Connection& connection);
// For timestamp columns without a zone.
TaskResult<std::string> check_time_zone(postgres::Connection& connection, const Options& options);

}  // namespace highwater::connect::jdbc_source
