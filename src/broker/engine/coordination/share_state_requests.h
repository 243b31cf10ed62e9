// Sends operations on share partitions to the share coordinator of another broker, as Kafka's requests 83 to 87.
#pragma once

#include <memory>
#include <vector>

#include "broker/machines/share_state/operations.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/link/channel.h"

namespace highwater::engine {

struct ShareStateCall {
  share_state::Key key;
  share_state::Operation operation;
};

// Returns one outcome per call, NETWORK_EXCEPTION where no response came. Calls of one kind and group share a request.
io::Task<std::vector<share_state::Outcome>> send_share_state_calls(io::Reactor& reactor,
                                                                   std::shared_ptr<link::Channel> channel,
                                                                   std::vector<ShareStateCall> calls);

}  // namespace highwater::engine
