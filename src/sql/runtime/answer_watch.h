// Keeps the facts about a query's answer that its supervisor cannot tell: whether it has caught up with its input
// since this server started or that input resumed, and, in the command log, that it has skipped records or has rows
// with errors. Thread-safe.
#pragma once

#include <atomic>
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
  // Whether finish_notes() has work. It must follow the stop of this object and of the queries, and precede that of the
  // command log.
  bool has_open_notes() const;
  void finish_notes();

  // Whether one of the query's present rows has, or on another server may have, a value that has failed.
  bool has_failed_rows(const PersistentQuery& query, const QueryHealth& health, const LogState& state) const;
  // The queries that read the topic, however indirectly, must catch up again.
  void refill(const std::string& topic);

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

  // Of RecordErrorCounter::open_errors(). A change is noted at once, and its result after a quiet time.
  struct Note {
    RecordErrorCounter counter;
    OpenErrors noted = {};
    std::int64_t seen = 0;
    Instant seen_at = {};
    Instant settled_at = {};
    kafka::Milliseconds quiet_time{};
  };

  kafka::Milliseconds step();
  // Returns when it must be repeated.
  kafka::Milliseconds note_open_errors(const PersistentQuery& query);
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
  const std::string run_;  // random
  // A query's sequence names its state.
  std::map<std::uint64_t, Fill> fills_;  // only for the task
  std::map<std::string, Note> notes_;    // the same; by group
  std::atomic<bool> has_open_notes_ = false;

  mutable Mutex mutex_;
  std::map<std::uint64_t, std::string> progress_ HW_GUARDED_BY(mutex_);  // empty once it has caught up
  std::set<std::uint64_t> awaited_ HW_GUARDED_BY(mutex_);                // these are checked at once
  std::set<std::uint64_t> refilled_ HW_GUARDED_BY(mutex_);               // their present check does not count
  kafka::Task task_;
};

}  // namespace highwater::sql
