// A comparison with the current time. A row has a timer for the next moment at which it appears or leaves, and none
// if there is no such moment.
#include <algorithm>
#include <chrono>
#include <cmath>

#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/timer_queue.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

constexpr streams::Milliseconds clock_interval{250};
constexpr std::int64_t never = std::int64_t{1} << 62;

class TimeFilterOperator {
 public:
  TimeFilterOperator(streams::ProcessorContext& context, const TimeFilterStep& step, const StepInput& input,
                     const ProcessingLog& log)
      : context_(context),
        state_(context, step.store, std::nullopt),
        timers_(context, step.store),
        times_(step.times, input.changes ? for_added_rows(log) : log),
        retracted_times_(step.times, for_retracted_rows(log)),
        bounds_(step.bounds),
        input_(input) {
    state_.open({});
    std::string_view stored = state_.get({});
    saved_clock_ = clock_ = take_number(stored);
    context.schedule(clock_interval, streams::Clock::wall_clock, [this](std::int64_t now) { advance(now); });
  }

  void process(const RowChange& change) {
    if (change.new_row == nullptr && !input_.changes) return context_.drop(streams::DropCause::null_value);
    advance(std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1));
    save_clock();
    const Row* before = input_.changes && update(change.old_row, -1) ? change.old_row : nullptr;
    const Row* after = update(change.new_row, 1) ? change.new_row : nullptr;
    if (before != nullptr || after != nullptr) forward(context_, change.replacing(before, after));
  }

 private:
  struct Lifetime {
    std::int64_t start = 0;
    std::int64_t end = never;
  };

  Lifetime lifetime_of(const Row& times) const {
    Lifetime lifetime;
    for (std::size_t i = 0; i < bounds_.size(); ++i) {
      if (times[i].is_null() || std::isnan(times[i].as_double())) return {0, 0};
      const double time = bounds_[i].is_after ? std::floor(times[i].as_double()) + 1 : std::ceil(times[i].as_double());
      const auto bound = static_cast<std::int64_t>(std::clamp(time, 0.0, static_cast<double>(never)));
      if (bounds_[i].is_end) {
        lifetime.end = std::min(lifetime.end, bound);
      } else {
        lifetime.start = std::max(lifetime.start, bound);
      }
    }
    return lifetime;
  }

  // Adds or removes copies of a row. Returns whether it is in the result now.
  bool update(const Row* row, std::int64_t count) {
    if (row == nullptr) return false;
    const auto [start, end] = lifetime_of((count < 0 ? retracted_times_ : times_)(*row));
    if (end <= std::max(start, clock_)) return false;
    const bool is_present = start <= clock_;
    const std::int64_t next = is_present ? end : start;
    return (next == never || count_copies(next, *row, count)) && is_present;
  }

  // Returns false if there is no copy to remove, as for a repeat after a crash without transactions.
  bool count_copies(std::int64_t time, const Row& row, std::int64_t count) {
    bytes_.clear();
    encode_internal(row, bytes_);
    name_.clear();
    append_digest(name_, bytes_);
    std::string_view stored = timers_.get(time, name_);
    const std::int64_t copies = take_number(stored) + count;
    value_.clear();
    if (copies > 0) {
      append_number(value_, copies);
      value_ += bytes_;
    }
    timers_.put(time, name_, value_);
    return copies >= 0;
  }

  void advance(std::int64_t now) {
    if (now <= clock_) return;
    clock_ = now;
    timers_.fire(now, [this](std::int64_t time, std::string_view, std::string_view value) {
      save_clock();
      const std::int64_t copies = take_number(value);
      const Row* row = &state_.decode(value, input_.width, row_);
      const bool appears = time == lifetime_of(times_(*row)).start;
      if (appears && !update(row, copies)) return;
      for (std::int64_t copy = 0; copy < copies; ++copy)
        forward(context_, {.old_row = appears ? nullptr : row, .new_row = appears ? row : nullptr, .timestamp = time});
    });
  }

  // Which rows are present follows from the clock, so a task must not go on with an earlier one on another server.
  void save_clock() {
    if (std::exchange(saved_clock_, clock_) == clock_) return;
    value_.clear();
    append_number(value_, clock_);
    state_.put({}, value_);
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  TimerQueue timers_;
  RowProjector times_, retracted_times_;
  std::vector<ClockBound> bounds_;
  StepInput input_;
  std::int64_t clock_ = 0;  // all timers up to it have fired
  std::int64_t saved_clock_ = 0;
  Row row_;
  std::string bytes_, name_, value_;
};

}  // namespace

streams::NodeId add_time_filter(const TimeFilterStep& step, const StepInput& input, const OperatorContext& context) {
  return add_operator<TimeFilterOperator>(context.graph, input.node, step.store, step, input, context.log);
}

}  // namespace highwater::sql
