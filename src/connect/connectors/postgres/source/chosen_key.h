// Whether the key that message.key.columns gives a table can stand for its rows in a copy.
#pragma once

#include <string>

#include "connect/connectors/postgres/source/publication.h"

namespace highwater::connect::postgres_source {

// A sentence with the remedy. Empty if the table has its own key, or if the chosen one is unique and known for the old
// row of each update and delete.
TaskResult<std::string> find_key_problem(postgres::Connection& connection, const CapturedTable& table,
                                         const Attributes& attributes, const Options& options);

}  // namespace highwater::connect::postgres_source
