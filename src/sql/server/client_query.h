// The query of a client of PostgreSQL with its parameters, as one server forwards it to another.
#pragma once

#include <string_view>
#include <vector>

#include "sql/server/session.h"

namespace highwater::sql {

void add_binding(Json& body, const pg::Binding& binding, pg::Parameters parameters);
SqlResult<pg::Binding> read_binding(const Json& body);

struct ClientQuery {
  Statement statement;
  std::vector<ExprPtr> parameters;  // for the open ones
};
// With the session's binding. The statement must be a SELECT.
SqlResult<ClientQuery> parse_client_query(const Session& session, std::string_view text, pg::Parameters parameters);

}  // namespace highwater::sql
