#include "sql/server/index_fill.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/io/linux/wait.h"
#include "sql/runtime/pull_query.h"
#include "sql/server/read_cut.h"

namespace highwater::sql {

std::string await_indexes(const Session& session, const std::string& view) {
  constexpr kafka::Milliseconds check_interval{20};
  Backend& backend = session.backend;
  const PersistentQuery* query = session.engine().query_of(view);
  if (query == nullptr || session.replaced_query) return {};
  const Instant deadline = io::deadline_after(backend.settings.pull_timeout);
  const auto goes_on = [&] { return !session.exchange->is_closed() && !io::has_passed(deadline); };
  // The statement reads nothing, so it must not choose the cut of a transaction.
  Session apart = session;
  apart.read_point = std::make_shared<ReadPoint>();
  const kafka::BlockingScope blocking;
  while (goes_on() && !query->paused && !backend.queries.is_outdated(*query) &&
         !backend.queries.health(*query).is_held) {
    if (backend.queries.running(*query)) {
      const SqlResult<ReadCut> cut = choose_cut(apart, {{&query, 1}, {}, true, false, deadline, goes_on});
      if (!cut) break;
      if (!cut->shared)
        return fmt::format("Reads do not use the indexes of {}, because it has no cuts.", quote_identifier(view));
      if (has_local_indexes(*query, backend.queries, session.engine().catalog(), cut->stop_of(*query))) return {};
    }
    io::wait_until(io::deadline_after(check_interval));
  }
  return fmt::format("The index is not built yet. Until it is, {} is read without it.", quote_identifier(view));
}

}  // namespace highwater::sql
