#include "service/host/audit_log.h"

#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"
#include "common/http/server/usage.h"
#include "service/host/cluster_user.h"

namespace highwater::services {
namespace {

using Outcome = AuditEvent::Outcome;

constexpr std::size_t audit_field_bytes_max = 1024;

// A JSON string without control characters, so that a caller's text can end neither the field nor the line.
std::string audit_field(std::string_view text) {
  std::string quoted;
  append_json_string(
      quoted, printable(text.substr(0, audit_field_bytes_max)) + (text.size() > audit_field_bytes_max ? "..." : ""));
  return quoted;
}

Outcome outcome_of(int status) {
  if (status == 401 || status == 403) return Outcome::denied;
  return status < 400 ? Outcome::done : Outcome::failed;
}

std::string user_of_line(const http::Request& request) {
  std::string user = request.usage ? request.usage->user() : "";
  return user.empty() ? std::string(anonymous_principal) : user;
}

bool mark_audited(const http::Request& request) { return request.usage && request.usage->is_audited().exchange(true); }

}  // namespace

void AuditLog::record(const http::Request& request, const AuditEvent& event) const {
  mark_audited(request);
  write(request, user_of_line(request), event, 0);
}

void AuditLog::record_outcome(const http::Request& request, const http::Route& route,
                              const http::Response& response) const {
  const bool is_read = request.method == "GET" || request.method == "HEAD" || request.method == "OPTIONS";
  // A 401 either has its line as a failed login, or asks for credentials.
  const bool is_change = route.options.audit == http::Audit::changes && !is_read && response.status != 401;
  if ((!is_change && response.status != 403) || mark_audited(request)) return;
  // The query may hold secrets.
  write(request, user_of_line(request), {request.method, request.path(), outcome_of(response.status)}, response.status);
}

void AuditLog::record_failed_login(const http::Request& request, std::string_view user, int status) const {
  mark_audited(request);
  write(request, user, {"LOGIN", request.path(), outcome_of(status)}, status);
}

void AuditLog::write(const http::Request& request, std::string_view user, const AuditEvent& event, int status) const {
  constexpr std::string_view outcomes[] = {"done", "denied", "failed"};
  log_.info("service={} user={} address={} action={} object={} outcome={}{}", service_, audit_field(user),
            request.peer ? request.peer->address : "-", audit_field(event.action), audit_field(event.object),
            outcomes[std::to_underlying(event.outcome)], status == 0 ? "" : fmt::format(" status={}", status));
}

}  // namespace highwater::services
