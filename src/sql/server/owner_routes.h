// The routes below /highwater/owners: they list the owners of persistent queries, and hand a query over.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// `backend` outlives the server.
void add_owner_routes(Backend& backend, http::Router& router);

}  // namespace highwater::sql
