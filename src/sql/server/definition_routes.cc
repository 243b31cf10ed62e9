#include "sql/server/definition_routes.h"

#include "sql/server/definition_list.h"
#include "sql/server/definition_plan.h"
#include "sql/server/errors.h"

namespace highwater::sql {
namespace {

SqlResult<Json> handle_definitions(Backend& backend, const http::ExchangePtr& exchange, std::string_view method) {
  Json body = Json::object();
  if (method != "GET") {
    HW_ASSIGN(body, parse_body(exchange->request()));
  }
  HW_ASSIGN(Session session, Session::open(backend, exchange, body));
  HW_TRY(session.refresh());
  if (method == "GET") return list_definitions(session);
  return method == "PUT" ? put_definition(session, body) : plan_definitions(std::move(session), body);
}

}  // namespace

void add_definition_routes(Backend& backend, http::Router& router) {
  const auto add = [&](std::string_view method, std::string_view path, const std::string& members) {
    router.add_async(method, path,
                     [&backend, method](const http::ExchangePtr& exchange) {
                       const SqlResult<Json> result = handle_definitions(backend, exchange, method);
                       exchange->respond(result ? http::Response::json(200, *result) : generic_error(result.error()));
                     },
                     {.run = http::Run::thread, .audit = http::Audit::denials, .accepts = {.members = members}});
  };
  add("GET", "/highwater/definitions", "");
  add("POST", "/highwater/definitions/plan", with_session_members("scripts owners topics subjects prunes"));
  add("PUT", "/highwater/definitions", with_session_members("ksql sql queryId"));
}

}  // namespace highwater::sql
