// The statements of all servers with one ksql.service.id, in the command topic (docs/dev/formats/sql.md). A write is
// fenced, so it succeeds only if it was prepared on the complete log. Records that no server wrote are skipped.
// Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>

#include "service/topic_log/stray_records.h"
#include "service/topic_log/topic_log.h"
#include "sql/engine/engine.h"
#include "sql/migration/noted_errors.h"
#include "sql/runtime/command_key.h"
#include "sql/runtime/record_errors.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

using StartPositions = std::map<kafka::Partition, kafka::Position>;

// The query of a table that found its topic without rows, and is not known to have shared it since.
struct TableWriter {
  std::string group;
  std::string topic_id;
  std::vector<std::int64_t> ends;  // by partition, after the query had ended and stopped; empty until then
};

struct LogState {
  Engine engine;
  std::set<std::string> result_topics;  // that a query writes or has written
  std::int64_t sequence = -1;           // the offset of the last command
  // By topic.
  std::map<std::string, TableWriter> table_writers;
  std::map<std::string, NotedErrors> noted_errors;  // by a query's group

  std::size_t count_writers(const std::string& topic) const;
};
using LogStatePtr = std::shared_ptr<const LogState>;

struct Submission {
  std::string id;  // "stream/`ORDERS`/create"
  Command command;
  std::string result_topic_id;  // for a new query of a table, unless that topic has rows of others
  Json note;                    // see CommandLog::note_table()
};

struct CommandOutcome {
  std::string id;
  SqlResult<Applied> applied;
  std::string query_id;
  std::int64_t sequence = -1;
};

class CommandLog {
 public:
  CommandLog(const ServerSettings& settings, Logger log);

  // Does not connect. `on_change` runs on the log's thread after each command.
  Result<void> open(std::function<void()> on_change, std::function<void(const std::string&)> on_failure);
  void start();
  void stop();

  // Whether the first replay is complete.
  SqlResult<void> replayed() const;
  // Fails after a command that this release cannot read. The state before it stays in use. Also fails
  // while the topic has commands, and the key verifies none.
  SqlResult<void> healthy() const;
  // Both of these, and the topic can still be read.
  SqlResult<void> ready() const;
  LogStatePtr state() const;
  // Includes every command that was written before the call.
  SqlResult<LogStatePtr> latest_state();
  // `prepare` is called again if another server wrote first.
  SqlResult<CommandOutcome> submit(const std::function<SqlResult<Submission>(const Engine&)>& prepare);
  // Records where the results of the TableWriter with this group end. No `ends` mean that others write its topic too.
  SqlResult<void> note_table(const std::string& topic, const std::string& group, const std::vector<std::int64_t>& ends);
  // The last 1000, oldest first.
  std::deque<CommandOutcome> recent_outcomes() const;
  // Keeps as many as the memory pressure allows.
  void forget_old_outcomes();
  std::uint64_t stray_records() const { return strays_.count(); }

 private:
  // The key never changes once it is known. After the first signed command, no unsigned one counts.
  struct Trust {
    std::optional<CommandKey> key;
    std::string signature;  // of the last command that counted; empty before the first signed one
  };

  Trust trust() const;
  void adopt_key(const CommandKey& key);
  SqlResult<void> load_key(std::string_view signature);
  SqlResult<void> ensure_key();
  kafka::Milliseconds seal();
  void doubt_key();
  void read(const kafka::Received& record);
  void halt(const kafka::Received& record, std::string_view reason);
  void apply(const kafka::Received& record, const Command& command, const Json& json, std::string_view signature);
  void note_new_writer(const PersistentQuery& query, const std::string& topic_id);
  void apply_note(const Json& note);
  std::optional<CommandOutcome> own_outcome() const;

  const ServerSettings& settings_;
  Logger logger_;
  std::function<void()> on_change_;
  std::stop_source stop_;
  services::StrayRecords strays_;
  // Only for the log's task.
  bool has_looked_for_key_ = false;
  // The hashes of the past values of trust_.signature. There is one for every command in the topic, so they are short.
  std::deque<std::size_t> earlier_signatures_;

  mutable std::mutex mutex_;
  Trust trust_;
  LogState state_;
  mutable LogStatePtr snapshot_;  // of state_, made on demand so that a replay copies nothing
  std::deque<CommandOutcome> outcomes_;
  std::string unreadable_;
  bool has_unverified_commands_ = false;  // before the first signature that counted
  bool is_writer_fenced_ = false;         // the last command is another server's
  std::string own_request_;
  std::optional<CommandOutcome> own_outcome_;

  std::unique_ptr<services::TopicLog> log_;
  std::mutex writing_;
  std::optional<services::FencedWriter> writer_;
  kafka::Task sealer_;
};

}  // namespace highwater::sql
