// FetchSnapshot: a part of a snapshot of the metadata log, for nodes whose own log ends before the leader's begins.
// v1 directory ids, address of the leader (KIP-853)
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"

namespace highwater::server {

using messages::FetchSnapshotRequest;
using messages::FetchSnapshotResponse;

io::Task<FetchSnapshotResponse> fetch_snapshot(const FetchSnapshotRequest& request, RequestContext& context) {
  return context.doors.metadata_log->fetch_snapshot(request, log_caller(context));
}

}  // namespace highwater::server
