// Why a persistent query does not work, for the status routes (docs/dev/formats/status.md).
#pragma once

#include "sql/server/query_status.h"

namespace highwater::sql {

// Null if it works, is idle, or was paused by a user.
Json problem_json(const PersistentQuery& query, const QueryStatus& status);

}  // namespace highwater::sql
