// The audit log's line for a statement.
#pragma once

#include <string>

#include "sql/server/session.h"

namespace highwater::sql {

// Writes one for a denial, and for every outcome of a statement that changes something. `error` is null on success.
void audit(const Session& session, const Statement& statement, const Error* error);
// The first keyword and the kind of object. The rest of the text may hold secrets and data.
std::string action_of(const Statement& statement);

}  // namespace highwater::sql
