#include "sql/server/owner_routes.h"

#include "sql/server/errors.h"
#include "sql/server/query_problems.h"

namespace highwater::sql {
namespace {

SqlResult<Json> list_owners(Backend& backend, const http::ExchangePtr& exchange) {
  HW_ASSIGN(Session session, Session::open(backend, exchange, Json::object()));
  HW_TRY(session.refresh());
  StatusCollector collector(session);
  const bool only_orphaned = exchange->request().query_flag("orphaned");
  Json list = Json::array();
  for (const auto& [id, query] : session.engine().queries()) {
    const bool is_orphaned = owner_has_left(query);
    if (only_orphaned && !is_orphaned) continue;
    HW_ASSIGN(const bool is_visible, is_granted(session.rights().to_describe(query)));
    if (!is_visible) continue;
    const QueryStatus status = collector.of(query);
    list.push(Json::object({{"id", id},
                            {"owner", query.creator.empty() ? Json() : Json(query.creator)},
                            {"orphaned", is_orphaned},
                            {"holdReason", status.hold_reason.empty() ? Json() : Json(status.hold_reason)},
                            {"state", status.state},
                            {"problem", problem_json(query, status)}}));
  }
  return list;
}

SqlResult<Json> hand_over(Backend& backend, const http::Request& request) {
  using Outcome = services::AuditEvent::Outcome;
  const std::string& id = request.parameter("query");
  const services::UserPtr caller = services::user_of(request);
  HW_ASSIGN(const Json body, parse_body(request));
  if (body.size() != (body["owner"].is_string() ? 1U : 0U))
    return invalid(R"(Expected {"owner": "Group:NAME"}, {"owner": "User:NAME"}, or {} to become the owner.)");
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

void add_owner_list(Backend& backend, http::Router& router) {
  router.add_async("GET", "/highwater/owners",
                   [&backend](const http::ExchangePtr& it) { it->respond(as_response(list_owners(backend, it))); },
                   {.run = http::Run::thread, .accepts = {"orphaned:bool"}});
}

void add_owner_routes(Backend& backend, http::Router& router) {
  router.add("PUT", "/highwater/owners/{query}",
             [&backend](const http::Request& request) { return as_response(hand_over(backend, request)); },
             {.accepts = {.members = "owner"}});
}

}  // namespace highwater::sql
