// Knows for each query what its supervisor cannot tell: its faults on all servers, and whether its result covers the
// input that it must. Thread-safe.
//
// A result is partial until the query has read what its sources held at its creation, and again after a fault or a gap
// upstream has ended, until the query has read the correction. After a start or a pause, it is only behind.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/catch_up.h"
#include "sql/runtime/persistent_queries.h"
#include "sql/runtime/query_faults.h"

namespace highwater::sql {

enum class Coverage : std::uint8_t { partial, behind, current };

class AnswerWatch {
 public:
  struct Progress {
    Coverage coverage = Coverage::partial;
    std::string text = {};  // what the query still has to do
    // A replacement has ended its faults, but its topic does not have the new rows yet.
    bool has_faulty_topic = false;
    streams::CutNumber floor = 0;  // at earlier cuts, the result was partial or wrong
  };

  AnswerWatch(const ServerSettings& settings, const CommandLog& commands, PersistentQueries& queries,
              streams::CutLog& cuts, ClientsPtr clients, Logger log);

  void stop();

  // Null while they are unknown. Also notices faults that have ended, so call it before progress_of(). May block.
  FaultsPtr faults_of(const PersistentQuery& query, const QueryHealth& health, const LogState& state);
  // Unless the query is on cuts, a reader that has begun at `since` need not wait for later corrections.
  Progress progress_of(const PersistentQuery& query, Instant since) const;
  // Since it has stopped or had to catch up; zero while it is current. Nothing until it has caught up once here.
  std::optional<Duration> time_behind(const PersistentQuery& query) const;
  // Whether a view that marks cuts has had tasks on another server since it last caught up here alone. The backlog
  // that it takes over from them has an unknown age.
  bool was_shared(const PersistentQuery& query) const;
  // Has the query's progress checked at once.
  void hurry(const PersistentQuery& query);
  // The queries that read the topic, however indirectly, have at most that coverage until they have caught up again.
  void refill(const std::string& topic, Coverage coverage);

 private:
  struct Track {
    std::optional<Instant> covered;     // see CatchUp
    std::optional<Instant> partial_at;  // the last time at which the result became partial after its first fill
    std::optional<Instant> behind_at;   // unset once the query has caught up
    std::optional<Instant> left_at;     // the last time at which it stopped being current
    streams::CutNumber floor = 0;
    streams::CutRole cut_role = streams::CutRole::none;
    bool has_filled = false;  // as its tasks have stored
    bool is_hurried = false;
    bool was_shared = false;
    std::string progress = "It is starting.";
    // Of its faults, when they were last seen.
    std::optional<std::int64_t> repairs;
    bool has_faults = false;

    Coverage coverage(Instant since) const;
  };
  struct Fill {
    CatchUp catch_up;
    Instant began;
    Instant next_check;
  };

  Track& track_of(const PersistentQuery& query) HW_REQUIRES(mutex_);
  void lower(const PersistentQuery& query, Coverage coverage) HW_REQUIRES(mutex_);
  void follow_sharing(const PersistentQuery& query, const QueryHealth& health);
  kafka::Milliseconds step();
  // Returns when it must be repeated. The queries in `stopped` will write nothing more for now.
  kafka::Milliseconds follow(const PersistentQuery& query, const QueryHealth& health, const LogState& state,
                             const ApplicationIds& stopped);
  SqlResult<std::string> check(const PersistentQuery& query, const Track& track, const LogState& state,
                               const ApplicationIds& stopped, CatchUp& catch_up);
  // The writer of a topic is null unless its cuts say where the topic ends.
  const PersistentQuery* writer_on_cuts(const std::string& topic, const LogState& state) const;
  void probe_sources(const std::vector<const PersistentQuery*>& readers, const LogState& state);

  const ServerSettings& settings_;
  const CommandLog& commands_;
  PersistentQueries& queries_;
  streams::CutLog& cuts_;
  ClientsPtr clients_;
  QueryFaults faults_{settings_, clients_};
  Logger log_;
  std::stop_source stop_;
  StableEnds stable_{clients_};  // only for the task
  Instant next_probe_;           // the same
  // A query's sequence names its state.
  std::map<std::uint64_t, Fill> fills_;  // only for the task
  std::set<std::uint64_t> stopped_;      // the same: at its last step

  mutable Mutex mutex_;
  std::map<std::uint64_t, Track> tracks_ HW_GUARDED_BY(mutex_);
  kafka::Task task_;
};

}  // namespace highwater::sql
