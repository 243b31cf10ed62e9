// Follows which persistent queries are stalled or behind on this server, and writes the metrics of held, failed and
// stalled ones. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "sql/runtime/persistent_queries.h"
#include "sql/server/stall_clock.h"
#include "streams/runtime/cut_log.h"

namespace highwater::sql {

class Stalls {
 public:
  // As of the last look.
  struct Delays {
    LagClock::Reading own;
    Duration cuts;  // for so long, no cut could be made
  };

  // All three outlive the object.
  Stalls(const CommandLog& commands, const PersistentQueries& queries, const streams::CutLog& cuts)
      : commands_(commands), queries_(queries), cuts_(cuts) {}

  // Looks at all queries every few seconds, so that the first caller of duration() gets an answer too.
  void start(const kafka::Runtime& runtime);
  void stop() { task_.stop(); }

  // `report` is the query's current one.
  Duration duration(const PersistentQuery& query, const QueryReport& report);
  Delays delays_of(const PersistentQuery& query) const;
  void write_metrics(metrics::TextWriter& out);

 private:
  struct Clocks {
    StallClock stall;
    LagClock lag;
    LagClock::Reading reading;
  };

  kafka::Milliseconds look();

  const CommandLog& commands_;
  const PersistentQueries& queries_;
  const streams::CutLog& cuts_;
  mutable std::mutex mutex_;
  std::map<std::string, Clocks> clocks_;  // by query id
  std::optional<Instant> lacks_cuts_since_;
  Duration without_cuts_;
  kafka::Task task_;
};

}  // namespace highwater::sql
