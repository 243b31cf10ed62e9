// Appends a time at which the row has the values that it has now: the last millisecond before its next change. A row
// that will change is stored with that time. For any other, the time is always the same.
#include "sql/execution/clock_search.h"
#include "sql/execution/clock_timers.h"
#include "sql/execution/relational_operators.h"

namespace highwater::sql {
namespace {

class ClockOperator {
 public:
  ClockOperator(streams::ProcessorContext& context, const ClockStep& step, const StepInput& input)
      : context_(context),
        search_(step.tests),
        timers_(context, step.store, {input.width, input.width + 1},
                [this](std::int64_t time, const Row& row, std::int64_t copies) { fire(time, row, copies); }),
        input_changes_(input.changes) {}

  void process(const RowChange& change) {
    if (change.new_row == nullptr && !input_changes_) return context_.drop(streams::DropCause::null_value);
    timers_.prepare();
    const Row* before = input_changes_ ? update(change.old_row, -1, old_) : nullptr;
    const Row* after = update(change.new_row, 1, new_);
    if (before != nullptr || after != nullptr) forward(context_, change.replacing(before, after));
  }

 private:
  static const Row* valid_until(std::int64_t end, const Row& row, Row& out) {
    out = row;
    out.push_back(Value::timestamp(end - 1));
    return &out;
  }

  // Adds or removes a copy, which shares the timer of the others, even if that is overdue. Null if there is none to
  // remove.
  const Row* update(const Row* row, std::int64_t count, Row& out) {
    if (row == nullptr) return nullptr;
    timers_.open(*row);
    const std::int64_t noted = timers_.noted_time();
    const std::int64_t end = noted != 0 ? noted : search_.next_change(*row, timers_.now());
    if (end == ClockSearch::horizon) return valid_until(end, *row, out);
    const std::int64_t copies = timers_.add_copies(end, count);
    if (const std::int64_t wanted = copies > 0 ? end : 0; wanted != noted) timers_.note_time(wanted);
    return copies < 0 ? nullptr : valid_until(end, *row, out);
  }

  void fire(std::int64_t time, const Row& row, std::int64_t copies) {
    const std::int64_t end = search_.next_change(row, timers_.now());
    if (end != ClockSearch::horizon) timers_.add_copies(end, copies);
    timers_.note_time(end != ClockSearch::horizon ? end : 0);
    timers_.emit({.old_row = valid_until(time, row, old_), .new_row = valid_until(end, row, new_), .timestamp = time},
                 copies);
  }

  streams::ProcessorContext& context_;
  ClockSearch search_;
  ClockTimers timers_;
  bool input_changes_;
  Row old_, new_;
};

}  // namespace

streams::NodeId add_clock(const ClockStep& step, const StepInput& input, const OperatorContext& context) {
  return add_operator<ClockOperator>(context.graph, input.node, step.store, step, input);
}

}  // namespace highwater::sql
