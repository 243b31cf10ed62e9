// Up to release 1.4.0, servers noted the errors of a query in the command topic instead of with its tasks.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "common/foundation/json/json.h"
#include "sql/execution/faults.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

struct NotedErrors {
  // The share of one run of a server in the number of failed rows.
  struct Run {
    std::int64_t rows = 0;
    bool is_changing = false;  // so the number may be outdated
  };

  // One server's counts when the query met its first error that lasts. The time is 0 if it has met none.
  std::uint64_t unreadable = 0;
  std::uint64_t unwritable = 0;
  std::uint64_t failed_values = 0;
  std::int64_t time_ms = 0;
  std::map<std::string, Run> runs;

  Faults to_faults(const Plan& plan) const;
};

// Adds what a record of the command topic notes, by the group of its query. Returns whether it notes anything.
bool add_noted_errors(const Json& record, std::map<std::string, NotedErrors>& all);

}  // namespace highwater::sql
