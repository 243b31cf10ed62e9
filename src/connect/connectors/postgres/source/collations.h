// Finds out which text the database orders by a language's rules.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "connect/connectors/postgres/client/connection.h"
#include "connect/connectors/postgres/source/options.h"
#include "serde/cdc/capture_status.h"

namespace highwater::connect::postgres_source {

TaskResult<cdc::Collations> read_collations(postgres::Connection& connection, const Options& options);

// With the names of docs/formats/connectors.md. By the numbers of those columns of a table that differ from the
// database, which has the number 0.
TaskResult<std::map<std::int64_t, std::string>> read_collation_names(postgres::Connection& connection,
                                                                     std::uint32_t table);

}  // namespace highwater::connect::postgres_source
