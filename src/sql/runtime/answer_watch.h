// Keeps the two facts about a query's answer that its supervisor cannot tell: whether it has caught up with its input
// once since this server started, and, in the command log, that it has skipped records. Thread-safe.
#pragma once

#include <map>
#include <set>
#include <stop_token>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/catch_up.h"
#include "sql/runtime/persistent_queries.h"

namespace highwater::sql {

class AnswerWatch {
 public:
  AnswerWatch(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries, ClientsPtr clients,
              Logger log);

  void stop();

  // What the query of a view or a source table still has to do. Nothing once it has caught up, and for other queries.
  std::string fill_progress(const PersistentQuery& query) const;
  // Blocks until there is none, or the deadline has passed.
  void await_fill(const PersistentQuery& query, Instant deadline);

 private:
  struct Fill {
    CatchUp catch_up;
    Instant began;
    Instant next_check;
  };

  kafka::Milliseconds step();
  // Returns false if it must be repeated.
  bool note_record_errors(const PersistentQuery& query, const LogState& state);
  // Returns when it must be repeated.
  kafka::Milliseconds follow_fill(const PersistentQuery& query, const LogState& state);

  const ServerSettings& settings_;
  CommandLog& commands_;
  PersistentQueries& queries_;
  ClientsPtr clients_;
  Logger log_;
  std::stop_source stop_;
  // A query's sequence names its state.
  std::map<std::uint64_t, Fill> fills_;  // only for the task

  mutable Mutex mutex_;
  std::map<std::uint64_t, std::string> progress_ HW_GUARDED_BY(mutex_);  // empty once it has caught up
  std::set<std::uint64_t> awaited_ HW_GUARDED_BY(mutex_);                // these are checked at once
  kafka::Task task_;
};

}  // namespace highwater::sql
