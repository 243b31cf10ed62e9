// The records of a test case: serializes inputs and checks outputs, as a producer and a consumer of the topic would.
#pragma once

#include "sql/testing/memory_cluster.h"
#include "sql/testing/value_match.h"

namespace highwater::sql {

// In both, the topic must have a source.
Result<streams::OutputRecord> serialize_input(const Json& input, const MemoryCluster::Topic& topic,
                                              const RegistryPtr& registry);
Result<void> check_output(const Json& expected, const streams::OutputRecord& actual, const MemoryCluster::Topic& topic,
                          const RegistryPtr& registry, MatchOptions options);

}  // namespace highwater::sql
