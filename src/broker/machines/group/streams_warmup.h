// Warm-up tasks. A stateful task that the target assignment moves to another process stays where it is until that
// process has a copy within the acceptable lag, so that processing does not pause for the restoration.
#pragma once

#include "broker/machines/group/settings.h"
#include "broker/machines/group/streams_group.h"

namespace highwater::group {

// Plans from the members' current tasks, so a new coordinator continues with the same warm-up tasks. The group has at
// most `settings.replicas` of them; further moves wait for their turn. A standby serves as the copy without counting.
// A task moves at once if nobody runs it or its next owner's client reports no offsets. A copy whose lag is unknown,
// as that of an empty changelog stays, is waited for during two offset intervals.
AssignmentStep plan_step(const StreamsGroup& group, const WarmupSettings& settings, Instant now);

}  // namespace highwater::group
