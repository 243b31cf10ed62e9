// OVER in the order of event time. One operator numbers and stores the rows of a partition, and a second one moves the
// frames along them. Between the two, a row may wait for the others with its timestamp.
#include <algorithm>

#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/timer_queue.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

constexpr std::string_view frames_name = "f";

std::string stored_row_name(std::int64_t number) {
  std::string name = "r";
  append_number(name, number);
  return name;
}

// Stores the count and the latest timestamp of each partition's rows, and for each row its timestamp and the arguments
// of each function. Appends the row's number.
class RowLogOperator {
 public:
  RowLogOperator(streams::ProcessorContext& context, const OverStep& step, const ProcessingLog& log)
      : context_(context), state_(context, step.store, step.expiry) {
    for (const OverFunction& function : step.functions) arguments_.emplace_back(function.arguments, log);
  }

  void process(RowChange change) {
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    std::string_view stored = state_.get({});
    const std::int64_t number = take_number(stored);
    take_later_time(change, take_number(stored), context_, std::nullopt);
    value_.clear();
    append_number(value_, number + 1);
    append_number(value_, change.timestamp);
    state_.put({}, value_);
    row_.assign(1, Value::int64(change.timestamp));
    for (const RowProjector& arguments : arguments_) row_.push_back(Value::structure(arguments(*change.new_row)));
    value_.clear();
    encode_internal(row_, value_);
    state_.put(stored_row_name(number), value_);
    row_ = *change.new_row;
    row_.push_back(Value::int64(number));
    forward(context_, change.adding(&row_));
  }

 private:
  streams::ProcessorContext& context_;
  KeyedState state_;
  std::vector<RowProjector> arguments_;
  Row row_;
  std::string value_;
};

// Stores the number of the first stored row, the timestamp of the previous row, and a cursor for each function.
class FrameOperator {
 public:
  FrameOperator(streams::ProcessorContext& context, const OverStep& step, const StepInput& input)
      : context_(context),
        state_(context, step.store, step.expiry),
        timers_(context, step.store, step.ttl, input.key_width),
        functions_(step.functions),
        ttl_(step.ttl) {}

  void process(const RowChange& change) {
    timers_.advance(change.timestamp, [this](const Row& key, std::int64_t horizon) { return sweep(key, horizon); });
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    row_ = *change.new_row;
    number_ = row_.back().as_int();
    row_.pop_back();
    time_ = change.timestamp;
    std::string_view stored = state_.get({});
    count_ = take_number(stored);
    if (number_ == 0) timers_.start(*change.key, time_);
    frames_.assign(2 + functions_.size(), Value());
    if (stored = state_.get(frames_name); !stored.empty()) state_.decode(stored, frames_.size(), frames_);
    // This row has kept the timer from dropping the partition.
    if (ttl_ && time_ - frames_[1].as_int() >= *ttl_) std::ranges::fill(std::span(frames_).subspan(2), Value());
    std::int64_t needed = number_ + 1;
    for (std::size_t slot = 0; slot < functions_.size(); ++slot) {
      Cursor cursor = load_cursor(slot);
      row_.push_back(result_of(slot, cursor));
      needed = std::min(needed, cursor.start);
      frames_[2 + slot] = Value::structure({Value::int64(cursor.start), Value::int64(cursor.end), cursor.state});
    }
    std::int64_t first = frames_[0].as_int();
    for (; first < needed; ++first) state_.put(stored_row_name(first), {});
    frames_[0] = Value::int64(first);
    frames_[1] = Value::int64(time_);
    value_.clear();
    encode_internal(frames_, value_);
    state_.put(frames_name, value_);
    forward(context_, change.adding(&row_));
  }

 private:
  // The state covers the rows before `end`. Those before `start` are no longer needed. For LAG, `end` is the
  // first row of the partition.
  struct Cursor {
    std::int64_t start = 0;
    std::int64_t end = 0;
    Value state;
  };

  std::optional<std::int64_t> sweep(const Row& key, std::int64_t horizon) {
    state_.open(key);
    std::string_view stored = state_.get({});
    take_number(stored);
    if (const std::int64_t latest = take_number(stored); latest > horizon) return latest;
    state_.clear();
    return std::nullopt;
  }

  Cursor load_cursor(std::size_t slot) const {
    const Value& stored = frames_[2 + slot];
    if (!stored.is_null()) return {stored[0].as_int(), stored[1].as_int(), stored[2]};
    return {number_, number_, functions_[slot].aggregate ? functions_[slot].aggregate->initial() : Value()};
  }

  const Row& load(std::int64_t number) {
    return state_.decode(state_.get(stored_row_name(number)), 1 + functions_.size(), loaded_);
  }

  // From row `from` on, the first one that is at least this far from the current one.
  std::int64_t edge(const Frame& frame, std::int64_t distance, std::int64_t from) {
    if (!frame.is_range) return std::max(from, number_ + distance);
    while (from < count_ && load(from)[0].as_int() < time_ + distance) ++from;
    return from;
  }

  void check(const Result<void>& done) {
    if (!done) context_.fail(done.error().text);
  }

  Value result_of(std::size_t slot, Cursor& cursor) {
    const OverFunction& function = functions_[slot];
    if (function.is_rank()) {
      cursor = {number_ + 1, number_ + 1, next_rank_state(cursor.state, time_ <=> frames_[1].as_int())};
      return rank_result(function.kind, cursor.state);
    }
    if (!function.aggregate) {
      const std::int64_t neighbour = number_ + function.frame.start.value_or(0);
      cursor.start = neighbour + 1;
      const Value& arguments = load(neighbour >= cursor.end ? neighbour : number_)[1 + slot];
      const std::size_t chosen = neighbour >= cursor.end ? 0 : 1;
      return chosen < arguments.size() ? arguments[chosen] : Value();
    }
    const Frame& frame = function.frame;
    if (frame.start) remove_before(edge(frame, *frame.start, cursor.start), slot, cursor);
    for (const std::int64_t end = edge(frame, frame.end.value_or(0) + 1, cursor.end); cursor.end < end; ++cursor.end)
      check(function.aggregate->add(cursor.state, load(cursor.end)[1 + slot].items()));
    if (!frame.start) cursor.start = cursor.end;
    return function.aggregate->result(cursor.state);
  }

  // An aggregate that cannot remove a row begins anew.
  void remove_before(std::int64_t start, std::size_t slot, Cursor& cursor) {
    const OverFunction& function = functions_[slot];
    for (; cursor.start < start; ++cursor.start) {
      if (start < cursor.end) {
        const std::span<const Value> arguments = load(cursor.start)[1 + slot].items();
        if (function.can_remove) check(function.aggregate->undo(cursor.state, arguments));
        if (function.can_remove || (function.is_extreme && arguments[0] != cursor.state)) continue;
      }
      cursor = {start, start, function.aggregate->initial()};
      return;
    }
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  KeyTimers timers_;
  std::vector<OverFunction> functions_;
  TimeToLive ttl_;
  std::int64_t number_ = 0;  // of the current row
  std::int64_t time_ = 0;
  std::int64_t count_ = 0;  // of the partition's rows, with those that wait
  Row row_, frames_, loaded_;
  std::string value_;
};

}  // namespace

streams::NodeId add_stream_over(const OverStep& step, const StepInput& input, const OperatorContext& context) {
  streams::Graph& graph = context.graph;
  const OverStep delayed = with_delay(step, graph, input.node);
  StepInput numbered{add_operator<RowLogOperator>(graph, input.node, step.store, delayed, context.log), input.key_width,
                     input.width + 1};
  if (step.waits_for_peers) numbered.node = add_delay(numbered, step.store + "-peers", streams::Milliseconds(1), graph);
  return add_operator<FrameOperator>(graph, numbered.node, step.store, delayed, input);
}

}  // namespace highwater::sql
