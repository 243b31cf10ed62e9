// One line for the operator whenever the wall clock has jumped ahead and is not believed yet (ExpiryClock).
#pragma once

#include <cstdint>

#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

// Never returns; destroy its frame to end it. The other cores see the same clocks.
io::Task<void> watch_clock(io::Reactor& reactor, Logger log, std::int64_t doubted_at_start_ms);

}  // namespace highwater::node
