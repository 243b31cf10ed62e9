// What a source of change events has last said about its progress, kept for the worker's CaptureReporter. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "connect/api/capture_task.h"
#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/gap_list.h"
#include "connect/runtime/tasks/ends_tracker.h"

namespace highwater::connect {

class CaptureFacts {
 public:
  struct Snapshot {
    bool is_in_snapshot = false;
    std::optional<std::int64_t> current_ms;                 // see CaptureProgress
    std::optional<std::vector<cdc::Gap>> gaps;              // by topic, once a task has polled
    std::shared_ptr<const std::set<std::string>> captured;  // as in cdc::CaptureOutputs
    cdc::ReplicaState replica = cdc::ReplicaState::current;
    bool states_ends = true;
    std::shared_ptr<EndsTracker> ends;  // of the last task that has started
    std::int64_t gaps_span = 0;         // the gaps that have ended last until this span is stated
  };

  // `ends` is null for a task that cannot state them.
  void on_started(std::shared_ptr<EndsTracker> ends);
  // After each poll. Returns whether the task has a new gap, which readers must learn of before its later events.
  bool on_polled(const CaptureTask& task, const CaptureProgress& progress, const ConnectorConfig& config,
                 const GapList& gaps);
  // The topics of the tables, and of those whose rows are being sent again.
  CaptureEnds::Patterns captured() const;
  CaptureEnds::Patterns held() const;
  void on_released();
  Snapshot get() const;

 private:
  struct ReportedGap {
    cdc::Gap gap;
    std::int64_t until_ms = 0;  // in monotonic_ms()
  };

  mutable Mutex mutex_;
  Snapshot facts_ HW_GUARDED_BY(mutex_);     // its list of gaps stays empty
  TableNames tables_ HW_GUARDED_BY(mutex_);  // that facts_.captured follows from
  // By topic, column and cause.
  std::map<std::tuple<std::string, std::string, std::string>, ReportedGap> gaps_ HW_GUARDED_BY(mutex_);
  // The gaps are listed again when one of these two changes, and when that is due.
  GapList shown_gaps_ HW_GUARDED_BY(mutex_);
  std::vector<std::string> unread_tables_ HW_GUARDED_BY(mutex_);
  CaptureEnds::Patterns held_ HW_GUARDED_BY(mutex_);  // the topics of those
  std::int64_t gaps_due_ms_ HW_GUARDED_BY(mutex_) = 0;
};

}  // namespace highwater::connect
