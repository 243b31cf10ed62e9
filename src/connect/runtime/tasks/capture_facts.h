// What a source of change events has last said about its progress, kept for the worker's CaptureReporter. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "common/foundation/base/mutex.h"
#include "connect/api/capture_task.h"
#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/gap_list.h"

namespace highwater::connect {

class CaptureFacts {
 public:
  struct Snapshot {
    bool is_in_snapshot = false;
    std::optional<std::int64_t> current_ms;                 // see CaptureProgress
    std::set<std::string> rereads, gaps;                    // topics before the transforms
    std::set<std::string> column_gaps;                      // as in cdc::CaptureStatus
    std::shared_ptr<const std::set<std::string>> captured;  // as in cdc::CaptureOutputs
    std::optional<cdc::Collations> collations;              // once a task has started
  };

  void on_started(const CaptureTask& task);
  // After each poll. Returns whether the task has begun to read a table.
  bool on_polled(const CaptureTask& task, const ConnectorConfig& config, const GapList& gaps);
  void on_released();
  Snapshot get() const;

 private:
  mutable Mutex mutex_;
  Snapshot facts_ HW_GUARDED_BY(mutex_);  // without the first member and `rereads`
  GapList gaps_ HW_GUARDED_BY(mutex_);
  std::int64_t gaps_due_ms_ HW_GUARDED_BY(mutex_) = 0;
  TableNames tables_ HW_GUARDED_BY(mutex_);  // that facts_.captured follows from
  // Until when each read is reported, in monotonic_ms(). cdc::every_topic stands for the snapshot.
  std::map<std::string, std::int64_t> reads_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::connect
