// A comparison with the current time. A row has a timer for the next moment at which it appears or leaves, and none
// if there is no such moment.
#include <algorithm>
#include <cmath>

#include "sql/execution/clock_timers.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t never = std::int64_t{1} << 62;

class TimeFilterOperator {
 public:
  TimeFilterOperator(streams::ProcessorContext& context, const TimeFilterStep& step, const StepInput& input,
                     const ProcessingLog& log)
      : context_(context),
        timers_(context, step.store, {input.width, input.width},
                [this](std::int64_t time, const Row& row, std::int64_t copies) { fire(time, row, copies); }),
        times_(step.times, input.changes ? for_added_rows(log) : log),
        retracted_times_(step.times, for_retracted_rows(log)),
        bounds_(step.bounds),
        input_(input) {}

  void process(const RowChange& change) {
    if (change.new_row == nullptr && !input_.changes) return context_.drop(streams::DropCause::null_value);
    timers_.prepare();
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
    const Lifetime lifetime = lifetime_of((count < 0 ? retracted_times_ : times_)(*row));
    std::int64_t now = timers_.now();
    if (timers_.may_be_overdue()) {
      // A copy must be where the others are.
      timers_.open(*row);
      for (const std::int64_t time : {lifetime.start, lifetime.end})
        if (time <= now && timers_.has_timer(time)) now = time - 1;
    }
    return place(*row, lifetime, count, now);
  }

  bool place(const Row& row, const Lifetime& lifetime, std::int64_t count, std::int64_t now) {
    if (lifetime.end <= std::max(lifetime.start, now)) return false;
    const bool is_present = lifetime.start <= now;
    const std::int64_t next = is_present ? lifetime.end : lifetime.start;
    if (next == never) return is_present;
    timers_.open(row);
    return timers_.add_copies(next, count) >= 0 && is_present;
  }

  void fire(std::int64_t time, const Row& row, std::int64_t copies) {
    const Lifetime lifetime = lifetime_of(times_(row));
    const bool appears = time == lifetime.start;
    if (appears && !place(row, lifetime, copies, timers_.now())) return;
    timers_.emit({.old_row = appears ? nullptr : &row, .new_row = appears ? &row : nullptr, .timestamp = time}, copies);
  }

  streams::ProcessorContext& context_;
  ClockTimers timers_;
  RowProjector times_, retracted_times_;
  std::vector<ClockBound> bounds_;
  StepInput input_;
};

}  // namespace

streams::NodeId add_time_filter(const TimeFilterStep& step, const StepInput& input, const OperatorContext& context) {
  return add_operator<TimeFilterOperator>(context.graph, input.node, step.store, step, input, context.log);
}

}  // namespace highwater::sql
