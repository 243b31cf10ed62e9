// Where `highwater consume` starts with --offset, --since or --last. Calls block.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/consumer/consumer.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/session.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {

bool has_start_option(const Arguments& arguments);
// Empty without such an option. `options` have no group.
Outcome<Offsets> find_start_offsets(Session& session, const Arguments& arguments, const PartitionNames& partitions,
                                    const client::ConsumerOptions& options);

// Milliseconds since 1970, from a date with an optional time and zone, from an age such as 15m, or from that number.
Outcome<std::int64_t> parse_start_time(std::string_view text, std::int64_t now_ms);

}  // namespace highwater::tools
