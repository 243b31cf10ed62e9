// Takes rebuilt tables through their stages (docs/dev/decisions/0036-replacing-a-view.md), and renews the queries whose
// sources have got wider columns or more partitions. The command log has the stage, so any server can continue after a
// crash. Thread-safe.
#pragma once

#include <map>
#include <set>
#include <stop_token>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/catch_up.h"
#include "sql/runtime/persistent_queries.h"

namespace highwater::sql {

class Replacements {
 public:
  Replacements(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries,
               const ServerGroup& servers, ClientsPtr clients, Logger log);

  void stop();

  // What the replacement of a query waits for, as this server sees it.
  std::string progress(const std::string& query_id) const;
  // Waits some seconds for the end of a query's replacement. Returns whether it has ended.
  bool await(const std::string& query_id) const;
  // Why the query cannot be planned again for its changed sources. Empty if that is not known, or it can.
  std::string refusal(const std::string& query_id) const;
  // Lets a query read a column that has another type now. Blocks. The error says why it cannot.
  SqlResult<void> follow_columns(const PersistentQuery& query, const Engine& engine);

 private:
  kafka::Milliseconds step();
  // These two return false if they must be repeated.
  bool refine_earlier_tables(const Engine& engine);
  bool follow_sources(const PersistentQuery& query, const LogState& state);
  SqlResult<void> follow_partitions(const PersistentQuery& query);
  SqlResult<void> renew(const PersistentQuery& query, RenewalCause cause);
  // These return what they wait for.
  SqlResult<std::string> build(const PersistentQuery& query, const LogState& state);
  SqlResult<std::string> publish(const PersistentQuery& query);
  SqlResult<bool> has_switched_everywhere(const PersistentQuery& query);
  SqlResult<void> advance(const PersistentQuery& query, QueryStage stage);
  bool is_leader() const;

  const ServerSettings& settings_;
  CommandLog& commands_;
  PersistentQueries& queries_;
  const ServerGroup& servers_;
  ClientsPtr clients_;
  Logger log_;
  std::stop_source stop_;

  // What the task knows of a query.
  struct Watch {
    std::optional<std::uint64_t> successor;  // the sequence that catch_up follows
    CatchUp catch_up;
    std::optional<std::uint64_t> cleaned;  // the sequence whose staging topic is deleted
    std::string refusal;                   // of its last renewal
    kafka::Milliseconds delay{};           // after a failure
    Instant retry_at;
  };
  std::map<std::string, Watch> watches_;  // by query id
  std::set<std::string> refined_;         // see earlier_tables.h

  mutable Mutex mutex_;
  Properties progress_ HW_GUARDED_BY(mutex_);  // by query id
  Properties refusals_ HW_GUARDED_BY(mutex_);  // the same
  kafka::Task task_;
};

}  // namespace highwater::sql
