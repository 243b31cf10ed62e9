// Finds out by which collations the database orders text.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "connect/connectors/postgres/client/connection.h"

namespace highwater::connect::postgres_source {

// With the names of docs/dev/formats/connectors.md. By the numbers of those columns of a table that differ from the
// database, which has the number 0.
TaskResult<std::map<std::int64_t, std::string>> read_collation_names(postgres::Connection& connection,
                                                                     std::uint32_t table);

}  // namespace highwater::connect::postgres_source
