// The listener for PostgreSQL's clients. It is part of the HTTP server: the login and each statement become a request
// there, and so have its logins, limits and audit log. An idle connection holds no thread.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// Does nothing unless the server's file names an address. Call it while the service is created.
Result<void> listen_for_postgres(Backend& backend);

}  // namespace highwater::sql
