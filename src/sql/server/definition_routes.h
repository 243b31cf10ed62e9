// The routes with which `highwater apply` and `export` manage definitions (docs/dev/formats/sql-definitions.md).
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

void add_definition_routes(Backend& backend, http::Router& router);

}  // namespace highwater::sql
