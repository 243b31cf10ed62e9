// Compares what one sink has written with its source tables, on a thread of its own; see docs/connector-verify.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "connect/runtime/tasks/task_runner.h"
#include "connect/verify/comparison/table_comparison.h"

namespace highwater::connect::verify {

struct Request {
  std::string sink;
  ConnectorPtr sink_state;
  std::map<std::string, ConnectorPtr> sources;
  bool omits_sources = false;            // that may feed the sink too
  std::set<std::string> tables, topics;  // empty: all
  std::int64_t bytes_per_second = 32 << 20;
  comparison::Settings settings;
  std::function<void(const std::string& connector)> hasten_commits;  // of its tasks on this worker
};

// Whether the copies of this class, or its source tables, can be compared.
bool is_verifiable(const ConnectorClass& type);
// Whether the sink, which is valid, may read a topic of the source.
bool may_feed(const ConnectorConfig& source, const ConnectorConfig& sink);

// Thread-safe.
class Verification final : private comparison::Pace {
 public:
  // Starts it. The environment outlives the object.
  Verification(const TaskEnvironment& environment, Request request);
  ~Verification();

  const Request& request() const { return request_; }
  std::int64_t started_ms() const { return started_ms_; }
  bool is_running() const { return is_running_; }
  void cancel();
  // The body of the route.
  Json status() const;

 private:
  struct Copy;
  struct Survey;
  struct Thread;

  void run();
  TaskResult<> verify_all();
  TaskResult<> survey_source(Survey& survey, const std::string& name, const ConnectorPtr& state);
  void report_omissions(const Survey& survey);
  std::string redacted(std::string text) const;
  void add_result(const std::string& name, const comparison::Outcome& outcome);
  void add_unknown(const std::string& name, std::string reason);
  template <class Call>
  auto retrying(const Call& call) -> decltype(call());

  TaskResult<> on_read(std::size_t bytes) override;
  TaskResult<> pause(Milliseconds time) override;
  void report(std::string activity) override;

  const TaskEnvironment& environment_;
  const Request request_;
  const std::int64_t started_ms_ = wall_clock_ms();
  std::stop_source cancellation_;
  std::atomic<bool> is_running_ = true;
  std::atomic<std::int64_t> rows_read_ = 0;

  // Only for its thread.
  std::vector<Secrets> secrets_;
  std::int64_t unpaced_bytes_ = 0;
  std::int64_t paced_until_us_ = 0;

  mutable std::mutex mutex_;  // guards the rest; its thread reads them without it
  std::string table_, activity_;
  std::size_t table_count_ = 0;
  Json results_ = Json::array();
  comparison::Verdict verdict_ = comparison::Verdict::equal;
  std::int64_t finished_ms_ = 0;
  std::unique_ptr<Thread> thread_;
};

}  // namespace highwater::connect::verify
