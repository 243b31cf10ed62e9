// The catalog as statements that would rebuild it (docs/dev/formats/sql-definitions.md).
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// Files declare a result, so a new query of theirs reads its streams from the start unless they set this.
inline constexpr const char* start_property = "auto.offset.reset";

// The members id, kind, name, target and needs of a definition. `query_id` is that of an INSERT INTO, if it is known.
Json identify_definition(const Statement& statement, const std::string& query_id, const Catalog& catalog);
// Of CREATE INDEX, as in Catalog::indexes.
std::string full_index_name(const Statement& create);
std::string quoted_index_name(const Index& index, const std::string& schema);
// The SET statements with which the query would get its properties now.
Properties overrides_of(const PersistentQuery& query, const Session& session);
// Those that the user may see, each after the ones that it needs.
SqlResult<Json> list_definitions(const Session& session);

}  // namespace highwater::sql
