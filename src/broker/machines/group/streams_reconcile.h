// How a member of a streams group moves towards its tasks. Kafka: the streams CurrentAssignmentBuilder.
#pragma once

#include <optional>

#include "broker/machines/group/streams_group.h"

namespace highwater::group {

// A member first revokes what it must give up. Only then does it reach the assignment epoch, and get the tasks that
// others have released. A task that only changes its role stays with the member throughout, so that the client keeps
// its stores open. `owned` is what the heartbeat lists, if it does.
StreamsMember::Current next_tasks(const StreamsGroup& group, const StreamsMember& member, const StreamsTasks& wanted,
                                  const std::optional<StreamsTasks>& owned);

}  // namespace highwater::group
