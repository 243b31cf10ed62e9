// Why an answer may be wrong or outdated: the conditions of the queries that it comes from, however indirectly.
#pragma once

#include <span>
#include <string>

#include "sql/server/session.h"

namespace highwater::sql {

// For an answer from these queries' state and these sources' topics. Sentences in ASCII, or nothing if all is well.
std::string condition_text(const Session& session, std::span<const PersistentQuery* const> queries,
                           std::span<const SourcePtr> topics = {});
// Waits briefly for those of the same queries that are filling, unless another condition stops one.
void await_fills(const Session& session, std::span<const PersistentQuery* const> queries,
                 std::span<const SourcePtr> topics = {});

}  // namespace highwater::sql
