// Checks a test case's `post`: the sources and topics that exist after its statements.
#pragma once

#include "sql/catalog/catalog.h"
#include "sql/testing/memory_cluster.h"

namespace highwater::sql {

Result<void> check_post_conditions(const Json& post, const Catalog& catalog, MemoryCluster& cluster);

}  // namespace highwater::sql
