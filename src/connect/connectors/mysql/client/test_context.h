// A task's context for tests of connections.
#pragma once

#include <string>
#include <string_view>

#include "connect/api/connector.h"

namespace highwater::connect::mysql {

class TestContext final : public TaskContext {
 public:
  const std::string& connector_name() const override { return name_; }
  int task_index() const override { return 0; }
  int task_count() const override { return 1; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return files_; }
  bool is_cancelled() const override { return checks_until_cancelled >= 0 && checks_++ >= checks_until_cancelled; }
  TaskResult<> back_off(std::string_view /*reason*/, Milliseconds /*at_least*/) override { return {}; }
  void request_commit() override {}

  int checks_until_cancelled = -1;  // never

 private:
  mutable int checks_ = 0;
  std::string name_ = "test";
  Logger log_{silent_log_sink(), "test"};
  AllowedPaths files_;
};

}  // namespace highwater::connect::mysql
