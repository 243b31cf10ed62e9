// What a pull query reads of its tables, for EXPLAIN.
#pragma once

#include <string>

#include "sql/server/queries.h"

namespace highwater::sql {

// One line for each scan.
std::string scans_text(const PullPlans& plans, const Catalog& catalog);

}  // namespace highwater::sql
