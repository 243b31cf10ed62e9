// Connects the tasks of one subtopology in one worker to a ProgressTracker: it begins the epochs and hands out the
// frontiers. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>

#include "streams/runtime/progress_tracker.h"
#include "streams/runtime/task_inputs.h"

namespace highwater::streams {

class SubtopologyProgress {
 public:
  // An epoch is observed only `delay_ms` after it began, so that its sources have that long to get their records.
  SubtopologyProgress(ProgressTracker::Options options, std::int64_t delay_ms)
      : tracker_(std::move(options)), delay_ms_(delay_ms) {}

  // Before an observation. Returns its epoch.
  std::int64_t begin(std::span<TaskInputs* const> tasks, std::int64_t now);
  ProgressTracker& tracker() { return tracker_; }
  // After it.
  void end(std::span<TaskInputs* const> tasks) const;
  Obstacle explain(const TaskInputs::Block& block) const;

 private:
  struct Epoch {
    std::int64_t number;
    std::int64_t due;
  };

  ProgressTracker tracker_;
  std::int64_t delay_ms_;
  std::int64_t newest_ = 1;
  std::int64_t observed_ = 1;
  std::deque<Epoch> delayed_;
};

// Sorts a result topic's partition from now on, if it is mixed or was when the cursors were saved. Returns whether it
// has changed the buffer, in either direction.
bool order_mixed_input(Task& task, TaskInput& input, const Cursors& cursors);
// Sorts the partition of a table from `start` on.
void sort_table_input(Task& task, TaskInput& input, std::int64_t start);

}  // namespace highwater::streams
