// The context of a connector's code that runs for a request instead of in a task. It is cancelled after `limit`.
#pragma once

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

class CheckContext final : public TaskContext {
 public:
  CheckContext(const ConnectorConfig& config, Milliseconds limit)
      : config_(config), deadline_ms_(monotonic_ms() + limit.count()) {}

  const std::string& connector_name() const override { return config_.common.text("name"); }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return config_.files; }
  bool is_cancelled() const override { return monotonic_ms() > deadline_ms_; }

 private:
  const ConnectorConfig& config_;
  Logger log_{silent_log_sink(), "validation"};
  std::int64_t deadline_ms_;
};

}  // namespace highwater::connect
