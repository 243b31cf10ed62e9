// BrokerHeartbeat: a broker says that it lives, how far it knows the metadata, and whether it may go (KIP-631).
// v1 directories that went offline (KIP-858) · v2 cordoned directories (KIP-1066)
#include <utility>

#include "machines/liveness/report.h"
#include "protocol/messages/broker_heartbeat_request.h"
#include "protocol/messages/broker_heartbeat_response.h"
#include "server/handlers/controller_call.h"
#include "server/handlers/log_call.h"
#include "server/handlers/quorum_handlers.h"

namespace highwater::server {

using messages::BrokerHeartbeatRequest;
using messages::BrokerHeartbeatResponse;

namespace {

// A report is no heartbeat: it renews no session, and waits for neither the controller's queue nor its disk.
BrokerHeartbeatResponse take_report(RequestContext& context) {
  context.exempt_from_request_quota();
  BrokerHeartbeatResponse response;
  auto report = liveness::decode_report(context.frame.view().subspan(context.header.size));
  if (!report.has_value()) {
    response.error_code = api::wire_code(api::ErrorCode::invalid_request);
  } else if (engine::ReportListener* listener = context.doors.broker_connections->report_listener()) {
    listener->on_report(std::move(*report));
  }
  return response;
}

}  // namespace

io::Task<BrokerHeartbeatResponse> broker_heartbeat(const BrokerHeartbeatRequest& request, RequestContext& context) {
  if (context.client_id() == liveness::probe_client_id) co_return take_report(context);
  auto handed = hand_on<BrokerHeartbeatResponse>(request, context, controller_caller(context));
  auto response = co_await std::move(handed);
  if (response.error_code == 0) note_broker(context, request.broker_id);
  co_return response;
}

}  // namespace highwater::server
