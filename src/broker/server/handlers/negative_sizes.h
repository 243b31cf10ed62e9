// Fetches with a negative size limit. Kafka's LogSegment.read throws on one, so a partition that has records to read
// returns UNKNOWN_SERVER_ERROR, and one that has none ignores the limit.
#pragma once

#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/server/network/request_context.h"
#include "common/io/future.h"

namespace highwater::server {

// Reads the parts that `negative` marks separately, so that they do not affect the limits of the others. If one of them
// fails, the fetch does not wait. Outcome i belongs to part i.
io::Task<std::vector<engine::ReadOutcome>> read_with_negative_sizes(const std::vector<engine::ReadPart>& parts,
                                                                    const std::vector<bool>& negative,
                                                                    engine::ReadOptions options,
                                                                    RequestContext& context);

}  // namespace highwater::server
