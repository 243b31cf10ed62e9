// Compares what one sink has written with its source tables, on its own thread; see docs/connect/connector-verify.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "connect/runtime/tasks/sink_gaps.h"
#include "connect/verify/repair/repair.h"
#include "connect/verify/survey.h"

namespace highwater::connect::verify {

struct Request {
  SinkAndSources own;
  std::vector<SinkAndSources> other_sinks;  // that may write the same tables
  std::set<std::string> tables, topics;     // empty: all
  std::int64_t bytes_per_second = 32 << 20;
  comparison::Settings settings;
  std::optional<repair::Settings> repair;
  std::function<void(const std::string& connector)> hasten_commits;  // of its tasks on this worker
};

// Thread-safe.
class Verification final : private comparison::Pace, private repair::Listener {
 public:
  static constexpr std::size_t max_plan_lines = 10'000;

  // Starts it. The environment outlives the object.
  Verification(const TaskEnvironment& environment, Request request);
  ~Verification();

  const Request& request() const { return request_; }
  std::int64_t started_ms() const { return started_ms_; }
  bool is_running() const { return is_running_; }
  void cancel();
  // The body of the route.
  Json status() const;
  // Those whose tables a status may show that was read before this call.
  std::map<std::string, ConnectorPtr> connectors() const;

 private:
  struct Thread;
  struct TableResult {
    comparison::Verdict verdict = comparison::Verdict::equal;
    Json json;
  };

  void run();
  TaskResult<> verify_all();
  void add_secrets(const Survey& survey);
  void add_connectors(const SinkAndSources& connectors);
  // In a repair, a sink that has stopped at a gap must write.
  TaskResult<> resume_for_repair(Connector& sink);
  bool is_chosen(const Feed& feed) const;
  void report_omissions(Survey& survey);
  // Behind a gap, records that the sink has yet to apply can spoil rows that a comparison finds equal.
  void catch_up_behind_gaps(std::span<const repair::Candidate> candidates);
  // A sink that catches up may find a gap again, which then is newer than the comparison that found the table equal.
  void close_renewed_gaps();
  // Whether each copy that the sink makes of the topic was found equal.
  bool is_repaired(const std::string& topic) const;
  // The other sinks that copy its topic get them.
  TaskResult<> close_gaps(const TableRoute& route, const Feed& feed, const std::set<std::string>& reasons);
  std::string redacted(std::string text) const;
  comparison::Verdict verdict() const;
  // Adds one if `place` is the number of results.
  void set_result(std::size_t place, const std::string& name, const comparison::Outcome& outcome,
                  const std::vector<std::string>& gaps = {});
  void add_unknown(const std::string& name, std::string reason);

  TaskResult<> on_read(std::size_t bytes) override;
  TaskResult<> pause(Milliseconds time) override;
  void report(std::string activity) override;

  void on_table(std::size_t table) override;
  void on_result(std::size_t table, const comparison::Outcome& compared) override;
  void on_plan(std::size_t table, std::size_t stage, const std::string& text) override;

  const TaskEnvironment& environment_;
  const Request request_;
  const std::int64_t started_ms_ = wall_clock_ms();
  const Logger log_;
  std::stop_source cancellation_;
  std::atomic<bool> is_running_ = true;
  std::atomic<std::int64_t> rows_read_ = 0;

  // Only for its thread.
  std::vector<Secrets> secrets_;
  std::deque<TableRoute>* routes_ = nullptr;                   // during the comparisons
  std::map<std::size_t, std::size_t> result_places_;           // by route
  std::vector<std::set<std::string>> earlier_gaps_;            // by feed, from before the present comparison
  std::vector<std::vector<SinkGaps::Gap>> earlier_sink_gaps_;  // the same for the feeds' sinks
  std::set<std::size_t> repaired_;                             // routes whose gaps may be closed
  std::map<std::size_t, comparison::Outcome> equal_;  // by route: results of a repair that closed a sink's gaps
  std::map<std::size_t, std::string> behind_;         // by route: why a sink with a gap has not caught up
  std::set<Connector*> resumed_;                      // sinks, during verify_all()
  std::int64_t unpaced_bytes_ = 0;
  std::int64_t paced_until_us_ = 0;

  mutable std::mutex mutex_;  // guards the rest; its thread reads them without it
  std::string table_, activity_;
  std::size_t table_count_ = 0;
  std::map<std::string, ConnectorPtr> connectors_;
  std::vector<TableResult> results_;
  Json plan_ = Json::array();
  std::int64_t finished_ms_ = 0;
  std::unique_ptr<Thread> thread_;
};

}  // namespace highwater::connect::verify
