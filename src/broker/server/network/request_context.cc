#include "broker/server/network/request_context.h"

#include <algorithm>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/network/authorizer.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/server_metrics.h"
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
  const Instant now = doors.reactor->now();
  const Instant before = std::max(peer.muted_until, now);
  peer.muted_until = std::max(before, now + pause);
  if (usage == nullptr) return;
  usage->counters.throttled_ms += static_cast<std::uint64_t>((peer.muted_until - before).ms());
  doors.activity->reached_quotas.warn(*usage, now, [&] {
    return fmt::format("a {} request exceeded a quota, and is throttled for {} ms", header.api->name, pause.ms());
  });
}

io::Task<void> RequestContext::reserve_listing(std::size_t items) {
  if (listings == nullptr) co_return;
  listing = co_await listings->reserve(header.api->key, items);
  listing_budget = ListingBudget::of(*doors.memory);
  image = doors.metadata->image();
}

void RequestContext::count_error(std::int16_t code) {
  const api::ErrorCode error = api::error_from_wire(code);
  if (first_error == api::ErrorCode::none) first_error = error;
  if (doors.metrics != nullptr) ++doors.metrics->errors[{header.key, error}];
  if (usage != nullptr) usage->add_error(error);
}

void RequestContext::describe(RequestRecord& out) const {
  out.api_key = header.key;
  out.api_version = header.version;
  out.correlation_id = header.correlation_id;
  out.error = first_error;
  out.requested_wait = requested_wait;
  out.throttle = throttle;
  if (record == nullptr) out.started = out.suspended = received;
}

void RequestContext::exempt_from_request_quota() {
  request_quota_applies = false;
  if (peer.quotas) peer.quotas->cancel_timer();
}

}  // namespace highwater::server
