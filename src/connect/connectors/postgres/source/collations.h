// Finds out which text the database orders by a language's rules.
#pragma once

#include "connect/connectors/postgres/client/connection.h"
#include "connect/connectors/postgres/source/options.h"
#include "serde/cdc/capture_status.h"

namespace highwater::connect::postgres_source {

TaskResult<cdc::Collations> read_collations(postgres::Connection& connection, const Options& options);

}  // namespace highwater::connect::postgres_source
