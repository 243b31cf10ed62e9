// Finds out from the cluster when a rebuilt query has caught up on all servers. Calls block. Not thread-safe.
//
// A round ends when all that the sources held at its start has passed every task. Under load, the query is then behind
// by the round's duration, so rounds are repeated while they get shorter.
#pragma once

#include <optional>
#include <string>

#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"
#include "streams/runtime/progress_tracker.h"

namespace highwater::sql {

class CatchUp {
 public:
  // Returns what the query still has to do; nothing if it has caught up. `writers` are those of its sources.
  SqlResult<std::string> check(const PersistentQuery& query, streams::Writers writers, const ServerSettings& settings,
                               Clients& clients);

  // When the last complete round began. The query has processed all that its sources held then.
  std::optional<Instant> covered() const { return covered_; }

 private:
  SqlResult<void> begin_round(const PersistentQuery& query, const ServerSettings& settings, Clients& clients);

  streams::Writers writers_;
  std::optional<streams::ProgressTracker> tracker_;  // during a round
  kafka::Partitions inputs_;                         // with the repartition topics
  kafka::Offsets targets_;                           // of those inputs whose writers are done with the round
  std::int64_t epoch_ = 0;
  Instant began_;
  std::optional<Instant> covered_;
  std::optional<std::int64_t> last_round_ms_;
};

}  // namespace highwater::sql
