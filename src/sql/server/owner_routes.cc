#include "sql/server/owner_routes.h"

#include "sql/server/errors.h"

namespace highwater::sql {
namespace {

SqlResult<Json> list_owners(Backend& backend, const http::Request& request) {
  const services::UserPtr user = services::user_of(request);
  HW_ASSIGN(const LogStatePtr state, backend.commands.latest_state());
  const bool only_orphaned = request.query_flag("orphaned");
  Json list = Json::array();
  for (const auto& [id, query] : state->engine.queries()) {
    const bool is_orphaned = owner_has_left(query);
    if (only_orphaned && !is_orphaned) continue;
    HW_ASSIGN(const bool is_visible, is_granted(Rights(*user, state->engine).to_describe(query)));
    if (!is_visible) continue;
    const std::string reason = backend.queries.report(query).hold_reason;
    list.push(Json::object({{"id", id},
                            {"owner", query.creator.empty() ? Json() : Json(query.creator)},
                            {"orphaned", is_orphaned},
                            {"holdReason", reason.empty() ? Json() : Json(reason)}}));
  }
  return list;
}

SqlResult<Json> hand_over(Backend& backend, const http::Request& request) {
  using Outcome = services::AuditEvent::Outcome;
  const std::string& id = request.parameter("query");
  const services::UserPtr caller = services::user_of(request);
  HW_ASSIGN(const Json body, parse_body(request));
  if (body.size() != (body["owner"].is_string() ? 1U : 0U))
    return invalid(R"(Expected {"owner": "User:NAME"}, or {} to become the owner.)");
  const std::string owner = body.contains("owner") ? body["owner"].text() : caller->principal();
  const SqlResult<std::string> previous = backend.owners.hand_over(caller, id, owner);
  Outcome outcome = Outcome::done;
  if (!previous) outcome = previous.error().kind == ErrorKind::denied ? Outcome::denied : Outcome::failed;
  backend.context.audit(request, {"HAND OVER", services::hand_over_text(id, previous.value_or(""), owner), outcome});
  if (!previous) return std::unexpected(previous.error());
  return Json::object({{"id", id}, {"owner", owner}});
}

http::Response as_response(const SqlResult<Json>& result) {
  return result ? http::Response::json(200, *result) : generic_error(result.error());
}

}  // namespace

void add_owner_routes(Backend& backend, http::Router& router) {
  router.add("GET", "/highwater/owners",
             [&backend](const http::Request& request) { return as_response(list_owners(backend, request)); });
  router.add("PUT", "/highwater/owners/{query}",
             [&backend](const http::Request& request) { return as_response(hand_over(backend, request)); });
}

}  // namespace highwater::sql
