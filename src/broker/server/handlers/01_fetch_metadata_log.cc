// Fetch on a controller's listener: the metadata log, for the nodes that follow it (KIP-595).
// v17 directory ids (KIP-853) · v18 the follower's watermark (KIP-1166)
#include <algorithm>

#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::server {

using messages::FetchRequest;
using messages::FetchResponse;

namespace {

Uuid directory_of(const FetchRequest& request) {
  if (request.topics.empty() || request.topics[0].partitions.empty()) return {};
  return request.topics[0].partitions[0].replica_directory_id;
}

}  // namespace

io::Task<FetchResponse> fetch_metadata_log(const FetchRequest& request, RequestContext& context) {
  const NodeId follower = std::max(request.replica_id, request.replica_state.replica_id);
  if (follower >= 0 && context.doors.broker_connections->is_brokers_fetch(follower, directory_of(request)))
    note_broker(context, follower);
  auto response = co_await context.doors.metadata_log->fetch(request, log_caller(context));
  co_return response;
}

}  // namespace highwater::server
