#include "broker/server/network/request_context.h"

#include <algorithm>

#include "broker/server/network/authorizer.h"
#include "common/io/reactor.h"

namespace highwater::server {

bool RequestContext::authorize(const access::Action& action, Audit audit) const {
  return doors.authorizer->allows(*this, action, audit);
}

std::int32_t RequestContext::authorized_operations(Resource resource, std::string_view name) const {
  std::int32_t bits = 0;
  for (const Operation operation : api::supported_operations(resource))
    if (allows(operation, resource, name, Audit::quiet)) bits |= 1 << static_cast<int>(operation);
  return bits;
}

void RequestContext::throttle_for(Duration pause) {
  if (pause <= throttle) return;
  throttle = pause;
  peer.muted_until = std::max(peer.muted_until, doors.reactor->now() + pause);
}

void RequestContext::exempt_from_request_quota() {
  request_quota_applies = false;
  if (peer.quotas) peer.quotas->cancel_timer();
}

}  // namespace highwater::server
