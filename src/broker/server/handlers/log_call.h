// How the door of the metadata log is told who asks.
#pragma once

#include <string>

#include "broker/engine/quorum/controller/broker_connections.h"
#include "broker/engine/quorum/raft/raft_service.h"
#include "broker/server/network/request_context.h"

namespace highwater::server {

inline engine::RaftService::Caller log_caller(const RequestContext& context) {
  return {std::string(context.listener()), context.received};
}

// The controller hears from now on when this connection of the broker closes.
inline void note_broker(RequestContext& context, NodeId broker) {
  if (context.peer.badge) return;
  context.peer.badge = context.doors.broker_connections->track(broker, context.received - context.peer.since);
}

}  // namespace highwater::server
