// Counts the errors of single records and writes them to the processing log's topic. Queries never wait for it: entries
// beyond its queue are dropped and counted. Thread-safe.
#pragma once

#include <array>
#include <mutex>
#include <string>
#include <vector>

#include "common/io/linux/clock.h"
#include "sql/execution/processing_log.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

class ProcessingLogWriter {
 public:
  // `clients` have the server's own credentials.
  ProcessingLogWriter(ProcessingLogSettings settings, ClientsPtr clients, Logger log);
  ~ProcessingLogWriter();

  // The result must not outlive this object.
  ProcessingLog for_query(std::string query_id);
  SqlResult<void> ensure_topic();
  void write_metrics(metrics::TextWriter& out);

 private:
  void add(const std::string& query_id, ProcessingError error);
  kafka::Milliseconds step();
  void send(const std::vector<std::string>& entries);

  ProcessingLogSettings settings_;
  ClientsPtr clients_;
  Logger log_;
  std::mutex mutex_;
  std::vector<std::string> queue_;
  std::size_t queued_bytes_ = 0;
  std::array<std::uint64_t, 4> counts_{};  // by kind
  std::shared_ptr<std::atomic<std::uint64_t>> dropped_ = std::make_shared<std::atomic<std::uint64_t>>();
  Instant next_warning_ = io::read_monotonic();
  bool is_idle_ = true;  // otherwise the task will run without a wake
  kafka::Task task_;
};

}  // namespace highwater::sql
