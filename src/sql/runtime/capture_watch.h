// Follows what Connect's workers report about the connectors behind captured tables (serde/cdc/capture_status.h).
// Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/answer_watch.h"
#include "sql/runtime/capture_reports.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/persistent_queries.h"

namespace highwater::sql {

// Whether its records are change events, with or without ENVELOPE.
bool is_captured(const Source& source);

class CaptureWatch {
 public:
  // `on_recovered` is called with a captured table's topic before its trouble or one of its gaps ends. The readers of
  // the topic then have at most that coverage.
  using OnRecovered = std::function<void(const std::string& topic, Coverage)>;
  CaptureWatch(const ServerSettings& settings, const CommandLog& commands, PersistentQueries& queries,
               ClientsPtr clients, OnRecovered on_recovered);

  void stop() { task_.stop(); }

  // Whether the reports have been read once. The server reads none until it has a captured table.
  bool is_loaded() const;
  std::optional<CaptureTrouble> trouble_of(const std::string& topic) const;
  std::vector<ConnectorGap> gaps_of(const std::string& topic) const;

  // For a statement about a captured table. Returns why its readers would not be warned, or nothing. `user` is not
  // null if rights may be limited to a prefix, and creates the status topic there. Blocks for a few seconds at most.
  std::string ensure_reports(const std::string& topic, Clients* user);

 private:
  // Of one status topic.
  struct Feed {
    std::optional<kafka::Consumer> consumer;
    std::string topic_id;
    std::int64_t first_end = 0;  // earlier records were written before the consumer was opened
    bool is_settled = false;     // it was read to there, or cannot be read
    Instant check_due = {};
  };
  struct Reports {
    CaptureReports reports;
    Instant opened;
  };

  kafka::Milliseconds step();
  void check(const std::string& name, Feed& feed);
  void read(const std::string& name, Feed& feed);
  void close(const std::string& name, Feed& feed);
  void note_troubles();
  void find_other_writers();
  void await_pass(Instant deadline);
  const CaptureReports* reports_on(const std::string& topic) const HW_REQUIRES(mutex_);
  std::optional<CaptureTrouble> present_trouble(const std::string& topic) const HW_REQUIRES(mutex_);
  std::vector<ConnectorGap> present_gaps(const std::string& topic) const HW_REQUIRES(mutex_);

  const ServerSettings& settings_;
  const CommandLog& commands_;
  ClientsPtr clients_;
  OnRecovered on_recovered_;
  // Only for the task.
  std::set<std::string> topics_;  // of the captured tables
  std::int64_t sequence_ = -1;    // of the command that they follow from
  std::map<std::string, Feed> feeds_;
  Instant writers_due_ = {};

  mutable Mutex mutex_;
  std::map<std::string, Reports> reports_ HW_GUARDED_BY(mutex_);          // by status topic, while it can be read
  std::map<std::string, CaptureTrouble> troubles_ HW_GUARDED_BY(mutex_);  // until on_recovered_ has been called
  std::map<std::string, std::vector<ConnectorGap>> gaps_ HW_GUARDED_BY(mutex_);  // the same
  // By topic: the time of an unattended trouble after which another writer has continued.
  std::map<std::string, std::int64_t> continued_ HW_GUARDED_BY(mutex_);
  bool is_loaded_ HW_GUARDED_BY(mutex_) = false;
  std::uint64_t requested_passes_ HW_GUARDED_BY(mutex_) = 0;  // each looks for the status topics at once
  std::uint64_t finished_passes_ HW_GUARDED_BY(mutex_) = 0;
  std::uint64_t begun_passes_ = 0;  // only for the task
  kafka::Task task_;
};

}  // namespace highwater::sql
