// The worker's log sink, with levels by logger that /admin/loggers can change. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/log.h"
#include "common/foundation/base/log_levels.h"
#include "common/foundation/json/json.h"

namespace highwater::connect {

class LogControl final : public LogSink {
 public:
  explicit LogControl(LogSink& sink) : sink_(sink), levels_(sink.threshold()) {}

  LogLevel threshold() const override { return sink_.threshold(); }
  const std::atomic<LogLevel>* level_of(std::string_view logger) override { return &levels_.cell(logger); }
  void write(const LogLine& line) override { sink_.write(line); }

  // Sets the logger and those below it, and returns those that changed. Beyond 1000 loggers, new names are ignored.
  std::vector<std::string> set(std::string_view logger, LogLevel level);
  // {NAME: {"level", "last_modified"}}
  Json describe() const;

 private:
  LogSink& sink_;
  LogLevels levels_;
  mutable std::mutex mutex_;
  std::map<std::string, std::int64_t> modified_ms_;
};

}  // namespace highwater::connect
