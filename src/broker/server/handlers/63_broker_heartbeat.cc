// BrokerHeartbeat: a broker says that it lives, how far it knows the metadata, and whether it may go (KIP-631).
// v1 directories that went offline (KIP-858) · v2 cordoned directories (KIP-1066)
#include <utility>

#include "broker/machines/liveness/lease_request.h"
#include "broker/machines/liveness/report.h"
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/broker_heartbeat_request.h"
#include "common/protocol/messages/broker_heartbeat_response.h"

namespace highwater::server {

using messages::BrokerHeartbeatRequest;
using messages::BrokerHeartbeatResponse;

namespace {

// Reports and lease requests renew no session, and wait for neither the controller's queue nor its disk.
BrokerHeartbeatResponse take_report(RequestContext& context) {
  context.exempt_from_request_quota();
  BrokerHeartbeatResponse response;
  const ByteView body = context.frame.view().subspan(context.header.size);
  engine::ReportListener* const listener = context.doors.broker_connections->report_listener();
  if (auto report = liveness::decode_report(body)) {
    if (listener != nullptr) listener->on_report(std::move(*report));
  } else if (auto request = liveness::decode_lease_request(body)) {
    const auto lease =
        listener != nullptr ? listener->on_lease_request(std::move(*request)) : liveness::LeaseResponse{};
    response.is_caught_up = lease.is_granted;
    response.is_fenced = !lease.is_stored;
  } else {
    response.error_code = api::wire_code(api::ErrorCode::invalid_request);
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
