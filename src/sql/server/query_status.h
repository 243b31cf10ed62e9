// The status of a query on all servers. Each one reports its share to the server that a client asks.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sql/server/session.h"

namespace highwater::sql {

inline constexpr std::string_view query_reports_path = "/highwater/queries";

struct HostMessage {
  std::int64_t time_ms = 0;
  std::string text;
  std::string host;
};

struct QueryWait {
  std::string topic;
  std::string query_id;  // of the writer that is behind; empty for a transaction, and if the user may not see it
  std::string state;     // of that query
  std::string text;
  std::int64_t since_ms = 0;
};

struct QueryStatus {
  std::map<std::string, std::string> hosts;  // state_name() or UNRESPONSIVE, by HOST:PORT
  // Of the server that is worst off. Empty if the query does not run, and the phase also for a push query.
  std::string state;
  std::string phase;
  std::string hold_reason;
  bool is_read_only = false;              // that, and not its owner, is the reason
  std::int64_t stalled_ms = 0;            // see StallClock
  std::optional<HostMessage> last_error;  // of a server in the state ERROR, if there is one
  std::optional<std::int64_t> last_progress_time;
  std::vector<HostMessage> errors;    // the last ten
  std::vector<HostMessage> warnings;  // the last ten
  std::vector<QueryWait> waits;       // at most ten
  RecordCounts counts;
  RecordErrors record_errors;
  std::vector<streams::Held> held;
  std::uint64_t waiting = 0;  // input records behind `waits`
  std::uint64_t produced = 0;
  std::uint64_t failed = 0;
};

// For one statement. It asks the other servers once, at the first persistent query.
class StatusCollector {
 public:
  // With `only_id`, of() must get no other query.
  explicit StatusCollector(const Session& session, std::string only_id = {})
      : session_(session), only_id_(std::move(only_id)) {}

  QueryStatus of(const PersistentQuery& query);

 private:
  using Reports = std::map<std::string, std::optional<Json>>;  // by URL; nothing if the server has not answered
  Reports ask_peers() const;
  // Without the states of the queries that it waits for.
  QueryStatus collect(const PersistentQuery& query);

  const Session& session_;
  std::string only_id_;
  std::optional<Reports> reports_;
};

// The counts, and the rows that are held, as members of a response. They are null if the query does not run.
void add_counts(const QueryStatus& status, Json& json);

// This server's share of the persistent queries that the user may see.
http::Response report_queries(Backend& backend, const http::ExchangePtr& exchange);

}  // namespace highwater::sql
