// Follows what Connect's workers report about the connectors behind captured tables (serde/cdc/capture_status.h), and
// tells the log of cuts where their transactions end, or that nobody states this. A table gets a new definition before
// any cut has the events that follow it. Thread-safe.
#pragma once

#include <condition_variable>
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
#include "sql/runtime/table_follower.h"
#include "streams/runtime/cut_log.h"

namespace highwater::sql {

// Whether its records are change events, with or without ENVELOPE.
bool is_captured(const Source& source);

struct CaptureAge {
  std::int64_t as_of_ms = 0;  // by this server's wall clock: the stated ends have all that was committed until then
  std::string cause = {};     // a clause that says why they are behind; may be empty
};

class CaptureWatch {
 public:
  // `on_recovered` is called with a captured table's topic before its trouble or one of its gaps ends. The readers of
  // the topic then have at most that coverage.
  using OnRecovered = std::function<void(const std::string& topic, Coverage)>;
  // With logins, a statement may create a status topic for the scope of its user.
  enum class HasLogins : bool { no, yes };
  CaptureWatch(const ServerSettings& settings, const CommandLog& commands, PersistentQueries& queries,
               streams::CutLog& cuts, TableFollower follower, ClientsPtr clients, HasLogins has_logins,
               OnRecovered on_recovered);

  void stop() { task_.stop(); }

  // Whether the reports have been read once. The server reads none until it has a captured table.
  bool is_loaded() const;
  std::optional<CaptureTrouble> trouble_of(const std::string& topic) const;
  std::vector<ConnectorGap> gaps_of(const std::string& topic) const;
  // Nothing if nobody states the ends of the topic. For a quiet database, the time follows its heartbeats.
  std::optional<CaptureAge> as_of(const std::string& topic) const;
  // Waits until the log of cuts has statements with all that the databases of these topics have committed before the
  // call. It skips the topics that nobody states. The error names the connector.
  kafka::Result<void> await_present(const std::set<std::string>& topics, Instant deadline);

  // Null if no connector that speaks for the topic has stated one.
  DefinitionPtr definition_of(const std::string& topic) const;
  // Why a table of the topic cannot take that definition, and so gets no later events.
  std::optional<Error> follow_failure(const std::string& topic) const;
  // definition_of() for a topic that need not have a table yet. Blocks for a few seconds at most.
  DefinitionPtr await_definition(const std::string& topic);
  // By topic: all that the status topics have, while the server reads them.
  std::map<std::string, DefinitionPtr> definitions() const;
  // The function runs on the watch's task after each new definition, and must not block.
  void on_definitions(std::function<void()> notify);

  // For a statement about a captured table. Returns a warning if nobody states its transactions. `user` is not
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
    bool was_missing = false;
    bool is_blank = false;  // it has no record
    // By connector: the last statement before first_end, with its time. Only that one is parsed.
    std::map<std::string, std::pair<std::optional<std::string>, std::int64_t>> unparsed = {};
  };
  // A status topic, and the id of a connector whose statements come from it.
  using Stater = std::pair<std::string, std::string>;
  using Requests = std::map<Stater, std::int64_t>;  // with the offset of the first one
  struct Reports {
    CaptureReports reports;
    Instant opened;
    Instant complete;  // by then, each worker has found the topic
  };

  kafka::Milliseconds step();
  void follow_catalog(const LogState& state);
  void follow_definitions();
  void state_ends(streams::Ends ends);
  DefinitionPtr present_definition(const std::string& topic) const HW_REQUIRES(mutex_);
  void check(const std::string& name, Feed& feed);
  void read(const std::string& name, Feed& feed);
  void close(const std::string& name, Feed& feed);
  void on_record(const std::string& name, Feed& feed, const kafka::Received& record);
  void on_statement(const std::string& name, const std::string& id, std::optional<std::string_view> value,
                    std::int64_t written_ms);
  void parse_statements(const std::string& name, Feed& feed);
  void pass_kept_statements();
  bool decide_topics();
  void mark_if_blank(const std::string& name, Feed& feed);
  void note_troubles();
  void find_other_writers();
  void find_copied_statements();
  void await_pass(Instant deadline);
  kafka::Result<std::int64_t> send_request(const Stater& stater, Instant deadline);
  std::map<Stater, std::string> find_unanswered(const std::set<std::string>& topics, const Requests& requests) const
      HW_REQUIRES(mutex_);
  std::string describe_silence(const std::string& topic) const HW_REQUIRES(mutex_);
  bool is_overruled(const std::string& name, const std::string& id) const HW_REQUIRES(mutex_);
  std::vector<Stater> staters_of(const std::string& topic) const HW_REQUIRES(mutex_);
  const KeptStatement* statement_of(const Stater& stater) const HW_REQUIRES(mutex_);
  const CaptureReports* reports_on(const std::string& topic) const HW_REQUIRES(mutex_);
  std::optional<CaptureTrouble> present_trouble(const std::string& topic) const HW_REQUIRES(mutex_);
  std::vector<ConnectorGap> present_gaps(const std::string& topic) const HW_REQUIRES(mutex_);

  const ServerSettings& settings_;
  const CommandLog& commands_;
  streams::CutLog& cuts_;
  TableFollower follower_;  // only for the task
  ClientsPtr clients_;
  const HasLogins has_logins_;
  OnRecovered on_recovered_;
  // Only for the task.
  std::set<std::string> topics_;                    // of the captured tables
  std::multimap<std::string, std::string> tables_;  // the names of those with ENVELOPE, by topic
  std::int64_t sequence_ = -1;                      // of the command that they follow from
  std::map<std::string, Feed> feeds_;
  std::set<std::string> withheld_;  // the log of cuts lacks their ends, because their tables lacked a definition
  bool has_new_definitions_ = false;
  Instant writers_due_ = {};
  std::map<std::string, std::string> checked_ids_;  // by topic: the stated id that was last compared with its own
  Instant pass_due_ = {};                           // until then, a step only reads
  bool has_news_ = false;                           // so a pass is due
  bool owes_statements_ = false;                    // the log of cuts may lack some of those that are kept
  std::map<std::string, Instant> new_topics_;       // until then, the status topic of their scope may still be created

  mutable Mutex mutex_;
  std::map<std::string, Reports> reports_ HW_GUARDED_BY(mutex_);          // by status topic, while it can be read
  std::map<std::string, CaptureTrouble> troubles_ HW_GUARDED_BY(mutex_);  // until on_recovered_ has been called
  std::map<std::string, std::vector<ConnectorGap>> gaps_ HW_GUARDED_BY(mutex_);  // the same
  // By topic: the time of an unattended trouble after which another writer has continued.
  std::map<std::string, std::int64_t> continued_ HW_GUARDED_BY(mutex_);
  // Their statements are about another topic with the same name, as in a mirror or a restored backup.
  std::set<std::string> misstated_ HW_GUARDED_BY(mutex_);
  std::set<std::string> stated_ HW_GUARDED_BY(mutex_);  // a topic is in neither of these two until that is known
  std::set<std::string> unstated_ HW_GUARDED_BY(mutex_);
  std::set<std::string> unfollowed_ HW_GUARDED_BY(mutex_);  // their tables may lack a definition
  std::map<std::string, Error> follow_failures_ HW_GUARDED_BY(mutex_);
  std::map<std::string, Instant> asked_ HW_GUARDED_BY(mutex_);  // by topic: when a statement first asked
  std::vector<std::function<void()>> on_definitions_ HW_GUARDED_BY(mutex_);
  std::condition_variable changed_;  // those two, or a statement
  bool is_loaded_ HW_GUARDED_BY(mutex_) = false;
  std::uint64_t requested_passes_ HW_GUARDED_BY(mutex_) = 0;  // each looks for the status topics at once
  std::uint64_t finished_passes_ HW_GUARDED_BY(mutex_) = 0;
  std::uint64_t begun_passes_ = 0;  // only for the task
  kafka::Task task_;
};

}  // namespace highwater::sql
