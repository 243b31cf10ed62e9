// One line for the operator whenever the wall clock has jumped ahead and is not believed yet (ExpiryClock), and the
// record with which the next start compares its clock.
#pragma once

#include <cstdint>

#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/machines/recovery/clock_record.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

// Never returns; destroy its frame to end it. The other cores see the same clocks.
io::Task<void> watch_clock(io::Reactor& reactor, Logger log, std::int64_t doubted_at_start_ms);
// Likewise. A failed write can only make a later start doubt its clock.
io::Task<void> record_clock(io::Reactor& reactor, engine::LogDirs& directories, recovery::ClockRecord record);

}  // namespace highwater::node
