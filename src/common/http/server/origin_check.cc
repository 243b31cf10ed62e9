#include "common/http/server/origin_check.h"

#include <algorithm>

#include "common/http/url.h"

namespace highwater::http {
namespace {

bool is_listed(const std::vector<std::string>& list, std::string_view value) {
  return std::ranges::any_of(
      list, [&](const std::string& entry) { return entry == "*" || equals_ignoring_case(entry, value); });
}

// Browsers send Origin with every method but GET and HEAD. The rest is a heuristic.
bool is_from_browser(const Request& request) {
  return request.header("Origin") ||
         (request.header("Accept-Language") && request.header("User-Agent").value_or("").starts_with("Mozilla/"));
}

OriginVerdict check_host(const OriginPolicy& policy, const ListenerScope& listener, const Request& request) {
  const auto is_host = [](const Field& field) { return equals_ignoring_case(field.name, "Host"); };
  const auto url = Url::parse(request.base_url());
  if (!url || request.header("Host").value_or("").find_first_of("/?#@") != std::string_view::npos ||
      std::ranges::count_if(request.headers, is_host) > 1)
    return OriginVerdict::malformed_host;
  const bool is_known = url->is_loopback() || url->has_numeric_host() || is_listed(listener.own_names, url->host) ||
                        is_listed(policy.hosts, url->host);
  if (is_known ||
      (policy.hosts.empty() && !listener.is_loopback && (request.peer->uses_tls || !is_from_browser(request))))
    return OriginVerdict::accepted;
  return OriginVerdict::unknown_host;
}

bool is_same_origin(std::string_view origin, const Request& request) {
  // An https page reaches a plain listener through a proxy that terminates TLS.
  return equals_ignoring_case(origin, request.base_url()) ||
         equals_ignoring_case(origin, "https://" + std::string(request.header("Host").value_or("")));
}

}  // namespace

OriginVerdict check_origin(const OriginPolicy& policy, const ListenerScope& listener, const Request& request) {
  if (const auto verdict = check_host(policy, listener, request); verdict != OriginVerdict::accepted) return verdict;
  const std::string_view site = request.header("Sec-Fetch-Site").value_or("none");
  if (site == "same-origin") return OriginVerdict::accepted;  // also if a proxy has rewritten Host
  if (const auto origin = request.header("Origin")) {
    if (site == "none" && is_same_origin(*origin, request)) return OriginVerdict::accepted;
    return is_listed(policy.origins, *origin) ? OriginVerdict::accepted_cross_origin : OriginVerdict::foreign_origin;
  }
  const bool follows_link = request.method == "GET" && request.header("Sec-Fetch-Dest") == "document";
  return site == "none" || follows_link ? OriginVerdict::accepted : OriginVerdict::foreign_origin;
}

}  // namespace highwater::http
