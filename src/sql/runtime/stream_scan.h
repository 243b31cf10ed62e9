// Reads a stream to its current end on the calling thread, for a pull query that combines its rows.
#pragma once

#include "sql/runtime/push_query.h"

namespace highwater::sql {

// The plan is that of a pull query. The rows go to `context.sink`, until that declines one.
SqlResult<void> scan_stream(const PlanPtr& plan, const streams::Ends& ends, const PushContext& context);

}  // namespace highwater::sql
