// What a read owes to its session (docs/sql/sql-postgres.md): it has the session's own changes, and with
// real_time_recency all that its sources have now. If that or the isolation level cannot be kept, it fails.
#pragma once

#include <functional>
#include <span>

#include "sql/server/session.h"

namespace highwater::sql {

// Before a pull query on these queries' state and these sources' topics chooses its cut. Raises the session's floor.
// Waits while `goes_on` returns true. A store may be null.
SqlResult<void> prepare_pull(Session& session, std::span<const PersistentQuery* const> stores,
                             std::span<const SourcePtr> topics, const std::function<bool()>& goes_on);
// A push query waits for nothing, since it will get the changes.
SqlResult<void> check_push(const Session& session, std::span<const SourcePtr> topics);

}  // namespace highwater::sql
