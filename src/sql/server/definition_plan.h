// Compares definitions from the files of `highwater apply` with the catalog (docs/dev/formats/sql-definitions.md).
// Unlike a queries file, they are only a part of it, and have the rights of the request's user.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// Validates the changes in their order, and makes none. A fault of a script is a part of the result.
SqlResult<Json> plan_definitions(Session session, const Json& request);
// Creates or replaces one definition, unless the catalog has it already.
SqlResult<Json> put_definition(Session& session, const Json& request);

}  // namespace highwater::sql
