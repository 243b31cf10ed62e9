// The rows of an operator that wait for a time of their task's clock (docs/dev/formats/sql.md). Timers fire in a
// punctuation, and many over several commits, so a change may come for a row whose timer is overdue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "sql/execution/keyed_state.h"
#include "sql/execution/timer_queue.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {

class ClockTimers {
 public:
  // Gets the rows of a timer that has been removed. They are open. It may call emit() once.
  using Handler = std::function<void(std::int64_t time, const Row& row, std::int64_t copies)>;
  struct Widths {
    std::size_t input = 0;
    std::size_t output = 0;
  };

  ClockTimers(streams::ProcessorContext& context, std::string_view store, Widths widths, Handler handler);
  ClockTimers(const ClockTimers&) = delete;
  ClockTimers& operator=(const ClockTimers&) = delete;

  // Before each change of the input.
  void prepare();
  // It never goes back, also on another server.
  std::int64_t now() const { return now_; }
  bool may_be_overdue() const { return queue_.lower_bound() <= now_; }

  // Chooses the row of the next four functions.
  void open(const Row& row);
  bool has_timer(std::int64_t time) { return !queue_.get(time, digest_).empty(); }
  // Returns the copies that the timer then has. That is negative for a repeat after a crash without transactions.
  std::int64_t add_copies(std::int64_t time, std::int64_t count);
  // A time that is stored for the row; 0 for none.
  std::int64_t noted_time();
  void note_time(std::int64_t time);

  // Forwards the change `copies` times, perhaps over several commits.
  void emit(const RowChange& change, std::int64_t copies);

 private:
  enum class Pace : bool { bounded, at_once };

  void advance(std::int64_t time);
  void defer();
  // Returns whether all that is due has been emitted.
  bool catch_up();
  void emit(const RowChange& change, std::int64_t copies, Pace pace);
  void emit_backlog(Pace pace);

  streams::TaskContext& context_;
  KeyedState state_;
  TimerQueue queue_;
  Widths widths_;
  Handler handler_;
  std::int64_t now_ = 0;
  bool is_deferred_ = false;
  std::string backlog_;  // the rest of an emit(), as it is stored
  std::string bytes_, digest_, value_;
  Row row_;
};

}  // namespace highwater::sql
