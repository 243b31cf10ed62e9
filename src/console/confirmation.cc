#include "console/confirmation.h"

#include <fmt/core.h>

#include "common/foundation/json/json.h"
#include "common/http/server/options.h"

namespace highwater::console {

bool is_confirmed(const http::Request& request) { return request.query_flag("confirm"); }

Result<void, http::Response> require_confirmation(const http::Request& request, std::string_view loss) {
  if (is_confirmed(request)) return {};
  http::Response refusal = http::Response::json(
      409, Json::object({{"error_code", 409},
                         {"message", fmt::format("{} To go ahead, add confirm=true to the query.", loss)},
                         {"loss", loss}}));
  refusal.headers.push_back({http::error_cause_header, "unconfirmed"});
  return std::unexpected(std::move(refusal));
}

std::string_view loss_in_service(std::string_view service, std::string_view method, std::span<const std::string> path) {
  if (service == "connect" && (method == "DELETE" || method == "PATCH") && path.size() > 2 &&
      path.back() == "offsets" && path[path.size() - 3] == "connectors")
    return "The connector would lose its position, and skip or repeat records.";
  if (service != "registry" || method != "DELETE") return {};
  if (path.size() > 2 && path[0] == "contexts") path = path.subspan(2);
  if (path.empty() || path[0] == "config" || path[0] == "mode") return {};
  return "Schemas would be deleted, which producers and stored records may need.";
}

std::string without_confirmation(std::string_view target) {
  const std::size_t mark = target.find('?');
  std::string rest(target.substr(0, mark));
  if (mark == std::string_view::npos) return rest;
  for (const std::string_view parameter : http::split_list(target.substr(mark + 1), '&'))
    if (!parameter.starts_with("confirm=")) rest.append(rest.size() == mark ? "?" : "&").append(parameter);
  return rest;
}

}  // namespace highwater::console
