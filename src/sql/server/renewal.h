// Lets a streamed query outlast the OAuth token with which it began. The query keeps its consumer and its state, and
// only the login changes, so no row is lost or repeated.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// If the user has a token, gives the session a user, clients and a registry that follow renew_query(). Call it before
// the query uses any of them.
SqlResult<void> make_renewable(Session& session, OpenQuery& open);
// POST /renew-query: the request's token replaces that of the user's open query.
http::Response renew_query(Backend& backend, const http::Request& request);

}  // namespace highwater::sql
