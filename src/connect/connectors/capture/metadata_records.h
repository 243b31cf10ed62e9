// Debezium's records beside the events: heartbeats, and the bounds of transactions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/capture/options.h"

namespace highwater::connect::capture {

Record heartbeat_record(const Options& options, std::int64_t now_ms);

// Runs heartbeat.action.query and appends a heartbeat, at the interval of the options.
template <class Connection>
struct Heartbeats {
  TaskResult<> beat(const Options& options, std::vector<Record>& records, auto open) {
    if (options.heartbeat_topic.empty() || std::chrono::steady_clock::now() < due) return {};
    if (!options.heartbeat_query.empty()) {
      if (!connection || connection->is_closed()) {
        HW_ASSIGN(connection, open());
      }
      if (const auto done = connection->execute(options.heartbeat_query); !done)
        return std::unexpected(TaskError{done.error().kind, "heartbeat.action.query failed: " + done.error().text});
    }
    records.push_back(heartbeat_record(options, wall_clock_ms()));
    due = std::chrono::steady_clock::now() + options.heartbeat_interval;
    return {};
  }

  std::optional<Connection> connection;
  std::chrono::steady_clock::time_point due;
};

// For provide.transaction.metadata. A transaction without events has no bounds.
class TransactionRecords {
 public:
  explicit TransactionRecords(std::string topic);

  // Numbers the events of one change, which start at `first`. BEGIN goes before the first of a transaction.
  void add(const std::string& table, std::string_view id, std::int64_t time_us, std::vector<Record>& records,
           std::size_t first);
  void end(std::string_view id, std::int64_t time_us, std::vector<Record>& records);

 private:
  Record bound(const char* status, std::string_view id, std::int64_t time_us) const;

  std::string topic_;
  Schema key_schema_;
  Schema value_schema_;
  std::int64_t events_ = 0;                       // of the open transaction
  std::map<std::string, std::int64_t> by_table_;  // they add up to events_
};

}  // namespace highwater::connect::capture
