// Finds out when a query has caught up on all servers. Calls block. Not thread-safe.
//
// A round ends when all that the sources held at its start has passed every task. Under load, the query is then behind
// by the round's duration, so rounds are repeated while they get shorter.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"
#include "streams/runtime/cut_log.h"
#include "streams/runtime/progress_tracker.h"

namespace highwater::sql {

// Lists the last stable offsets of topics.
class StableEnds {
 public:
  explicit StableEnds(ClientsPtr clients) : clients_(std::move(clients)) {}

  // Leaves out the topics that do not exist.
  SqlResult<streams::Ends> of(const std::set<std::string>& topics);
  void close() { consumer_.reset(); }

 private:
  ClientsPtr clients_;
  std::optional<kafka::Consumer> consumer_;
};

// What a query that follows cuts depends on.
struct CutInputs {
  streams::ResultId result;
  std::set<std::string> sources = {};  // the topics that it reads, directly or through other queries on cuts
  streams::Writers writers = {};
  std::vector<streams::ResultId> idle = {};        // those of the other queries that it need not wait for
  std::map<std::string, std::string> marked = {};  // as `sources`, with the application that marks the topic's cuts
};

class CatchUp {
 public:
  // Returns what the query still has to do; nothing if it has caught up. `writers` are those of its sources.
  SqlResult<std::string> check(const PersistentQuery& query, streams::Writers writers, const ServerSettings& settings,
                               Clients& clients);

  // The same for a query that marks cuts. Its round ends when it has marked a cut after that.
  SqlResult<std::string> check_marks(const PersistentQuery& query, streams::Writers writers,
                                     const ServerSettings& settings, streams::CutLog& cuts, Clients& clients);

  // The same for a query that follows cuts. Its round ends when the result can be read at a cut that has the input.
  SqlResult<std::string> check(const CutInputs& inputs, streams::CutLog& cuts, StableEnds& stable, Clients& clients);

  // The first cut at which the result has the input of the last complete round; 0 unless it is on cuts.
  streams::CutNumber covered_cut() const { return covered_cut_; }
  // When the last complete round began. The query has processed all that its sources held then.
  std::optional<Instant> covered() const { return covered_; }

 private:
  SqlResult<void> begin_round(const PersistentQuery& query, const ServerSettings& settings, Clients& clients);
  // Returns what the round waits for.
  SqlResult<std::string> check_offsets(const PersistentQuery& query, streams::Writers writers,
                                       const ServerSettings& settings, Clients& clients);
  SqlResult<void> begin_round(const CutInputs& inputs, Clients& clients);
  // Returns what the round's cut waits for.
  SqlResult<std::string> choose_cut(const CutInputs& inputs, streams::CutLog& cuts, StableEnds& stable,
                                    Clients& clients);
  void observe_writers(Clients& clients);
  // Returns whether another round would be useless.
  bool end_round();

  streams::Writers writers_;
  std::optional<streams::ProgressTracker> tracker_;  // during a round
  kafka::Partitions inputs_;                         // with the repartition topics
  kafka::Offsets targets_;                           // of those inputs whose writers are done with the round
  std::int64_t epoch_ = 0;
  std::optional<streams::CutNumber> cut_;  // of the round
  std::int64_t cut_epoch_ = -1;
  streams::CutNumber covered_cut_ = 0;
  Instant began_;
  std::optional<Instant> covered_;
  std::optional<std::int64_t> last_round_ms_;
};

}  // namespace highwater::sql
