// Where a log begins, locally and in its files, and the removal of the segments below that.
// Kafka: UnifiedLog.deleteSegments, LocalLog.removeAndDeleteSegments.
#pragma once

#include <optional>
#include <utility>

#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/retention/retired_segments.h"

namespace highwater::engine {

class LogStart {
 public:
  struct Deps {
    LogStore& store;
    StoreControl& control;
    SegmentList& segments;
    RetiredSegments& retired;
    Tail& tail;
    io::TaskGroup& tasks;
  };
  explicit LogStart(Deps deps)
      : store_(deps.store),
        control_(deps.control),
        segments_(deps.segments),
        retired_(deps.retired),
        tail_(deps.tail),
        tasks_(deps.tasks) {}

  Result<void, StoreError> move_start(Offset offset);
  io::Task<Result<void, StoreError>> advance_start(Offset offset);
  bool has_segments_below_start() const;
  io::Task<void> remove_below_start();
  io::Task<bool> drop_files_below(Offset offset);

  // One removal at a time, and no replacement begins meanwhile. False if one is under way.
  bool begin_removal() { return !std::exchange(removing_, true); }
  void end_removal() { removing_ = false; }
  bool is_removing() const { return removing_; }

  Offset files_begin() const { return files_begin_; }
  void set_files_begin(Offset offset) { files_begin_ = offset; }

  // Of a tiered log (tiered_log.h).
  Offset local_floor() const { return local_floor_; }
  void set_local_floor(Offset offset) { local_floor_ = offset; }
  std::optional<Offset> uploaded_end() const { return uploaded_end_; }
  void set_uploaded_end(std::optional<Offset> end) { uploaded_end_ = end; }
  void on_truncated(Offset end) {
    if (uploaded_end_ > end) uploaded_end_ = end;
  }
  bool has_local_start_file() const { return has_local_start_file_; }
  void note_local_start_file() { has_local_start_file_ = true; }
  io::Task<void> record_local_start();

 private:
  LogStore& store_;
  StoreControl& control_;
  SegmentList& segments_;
  RetiredSegments& retired_;
  Tail& tail_;
  io::TaskGroup& tasks_;
  Offset files_begin_ = 0;  // no power cut brings back a segment below it
  Offset local_floor_ = 0;  // the segments below it were dropped for their remote copies; at most the log's end
  std::optional<Offset> uploaded_end_;
  bool has_local_start_file_ = false;
  bool removing_ = false;
};

}  // namespace highwater::engine
