// A connector of the worker's cluster, as a verification sees it. It is also the context of the connections that are
// opened with its settings.
#pragma once

#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect::verify {

inline constexpr std::string_view moved_source_advice =
    "; if the source runs in another Connect cluster, move the sink there with `highwater connector migrate`";

class Connector final : public TaskContext {
 public:
  // The environment outlives the object.
  Connector(const TaskEnvironment& environment, std::string name, ConnectorPtr state, std::stop_token cancellation);
  Connector(const Connector&) = delete;
  Connector& operator=(const Connector&) = delete;
  ~Connector();

  const TaskEnvironment& environment() const { return environment_; }
  // Complete only if it has no errors.
  const ConnectorConfig& config() const { return config_; }
  // The committed ones, as the route /offsets has them.
  TaskResult<std::vector<SourceOffset>> offsets() const;
  // Fails if its configuration has changed.
  TaskResult<> check_unchanged() const;
  // Fails if it does not move on by itself, as when it is paused or has failed.
  enum class Halt : std::uint8_t { is_obstacle, is_no_obstacle };  // of a sink at a gap
  TaskResult<> check_running(Halt halt = Halt::is_obstacle) const;
  // Lets a sink write despite its gaps, until the object ends. It must be repeated within a few minutes.
  TaskResult<> keep_writing();
  // Those of its status, which may be some seconds old, and those that were last reported here from its offset.
  std::vector<TableGap> gaps() const;

  void report_gaps(std::span<const TableGap> gaps) override { offset_gaps_.assign(gaps.begin(), gaps.end()); }
  const std::string& connector_name() const override { return name_; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return config_.files; }
  bool is_cancelled() const override { return cancellation_.stop_requested(); }
  bool is_restricted() const override { return config_.is_restricted; }

 private:
  const TaskEnvironment& environment_;
  std::string name_;
  ConnectorPtr state_;
  ConnectorConfig config_;
  std::stop_token cancellation_;
  std::vector<TableGap> offset_gaps_;
  std::int64_t writes_until_ms_ = 0;         // on the wall clock
  Logger log_{silent_log_sink(), "verify"};  // the connector's own task logs the same
};

}  // namespace highwater::connect::verify
