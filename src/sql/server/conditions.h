// Why an answer may be wrong or outdated: the conditions of the queries and connectors that it comes from, however
// indirectly.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "sql/server/session.h"

namespace highwater::sql {

// For an answer from these queries' state and these sources' topics. Sentences in ASCII, or nothing if all is well.
std::string condition_text(const Session& session, std::span<const PersistentQuery* const> queries,
                           std::span<const SourcePtr> topics = {});
// The same for a push query on these sources, at the server's latest state, to which it updates the session. Fails if
// one that a query wrote was dropped, because no row can follow then.
SqlResult<std::string> push_condition(Session& session, std::span<const SourcePtr> topics);
std::vector<SourcePtr> sources_of(const Plan& plan);
// Waits briefly for those of the same queries that are filling, unless another condition stops one.
void await_fills(const Session& session, std::span<const PersistentQuery* const> queries,
                 std::span<const SourcePtr> topics = {});
// After a CREATE: for each captured table that it defines or reads, why no answer will show its connector's condition.
// Blocks.
std::vector<std::string> capture_warnings(const Session& session, const Statement& statement);
// A notice is an HTTP header, so other characters than printable ASCII become question marks.
std::string notice_name(std::string name);

}  // namespace highwater::sql
