#include "sql/server/renewal.h"

#include "service/host/renewable_user.h"
#include "sql/server/errors.h"

namespace highwater::sql {

SqlResult<void> make_renewable(Session& session, OpenQuery& open) {
  if (!services::has_token(*session.user)) return {};
  auto user = services::RenewableUser::create(session.user);
  if (!user) return unavailable(user.error().text);
  const ServerSettings& settings = session.backend.settings;
  HW_ASSIGN(session.clients, Clients::open((*user)->client_config(settings.client), settings.runtime));
  session.user = open.renewable_user = std::move(*user);
  session.registry = session.backend.registry.for_user(session.user);
  return {};
}

http::Response renew_query(Backend& backend, const http::Request& request) {
  const SqlResult<Json> body = parse_body(request);
  if (!body) return generic_error(body.error());
  const services::UserPtr user = services::user_of(request);
  const OpenQueryPtr open = backend.open_queries.find((*body)["queryId"].text());
  if (!open || open->owner != user->principal())
    return generic_error(400, "You have no open query with that queryId on this server.");
  if (!open->renewable_user)
    return generic_error(400,
                         "The token can be renewed only for a streamed query that was started with a bearer token.");
  if (const auto renewed = open->renewable_user->renew(user); !renewed)
    return generic_error(400, "The query's bearer token cannot be renewed: " + renewed.error().text + '.');
  open->exchange->renew_login(request.header("Authorization").value_or(""));
  return {};
}

}  // namespace highwater::sql
