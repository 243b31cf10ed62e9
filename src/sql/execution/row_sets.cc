// Operators that repeat rows, unite them, or give them an identity.
#include <fmt/core.h>

#include <algorithm>

#include "serde/datetime/calendar.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::NodeId;
using streams::Output;

// Sums of a time and a few intervals stay within 64 bits.
constexpr std::int64_t max_window_time = std::int64_t{1} << 60;

class RowCollector final : public Output {
 public:
  void forward(const Event& event) override { rows.push_back(row_at(event.value)); }
  void drop(streams::DropCause dropped) override { cause = dropped; }

  std::vector<Row> rows;
  std::optional<streams::DropCause> cause;
};

// Makes a function that repeats the rows of a stream work on changes. The n-th old row is replaced by the n-th new one.
NodeId add_repetition(const StepInput& input, const OperatorContext& context,
                      const std::function<streams::Transform(const ProcessingLog&)>& make_function) {
  if (!input.changes) return context.graph.transform(input.node, make_function(context.log));
  const streams::Transform of_old = make_function(for_retracted_rows(context.log));
  const streams::Transform of_new = make_function(for_added_rows(context.log));
  return transform_rows(context.graph, input.node, [of_old, of_new](const RowChange& change, Output& out) {
    RowCollector before, after;
    if (change.old_row != nullptr) of_old(change.adding(change.old_row).event(), before);
    if (change.new_row != nullptr) of_new(change.event(), after);
    if (after.cause) out.drop(*after.cause);
    const auto nth = [](const RowCollector& all, std::size_t n) {
      return n < all.rows.size() ? &all.rows[n] : nullptr;
    };
    for (std::size_t n = 0; n < std::max(before.rows.size(), after.rows.size()); ++n)
      forward(out, change.replacing(nth(before, n), nth(after, n)));
  });
}

// Stores the number of copies of each row, by its digest.
class IdentityOperator {
 public:
  IdentityOperator(streams::ProcessorContext& context, const IdentityStep& step)
      : context_(context), state_(context, step.store, std::nullopt) {}

  void process(const RowChange& change) {
    const bool adds = change.new_row != nullptr;
    if (adds && change.old_row != nullptr) return;
    row_ = *change.key;
    bytes_.clear();
    encode_internal(row_, bytes_);
    digest_.clear();
    append_digest(digest_, bytes_);
    state_.open({});
    std::string_view stored = state_.get(digest_);
    const std::int64_t copies = take_number(stored) + (adds ? 1 : -1);
    if (copies < 0) return;  // a repeat after a crash without transactions
    bytes_.clear();
    if (copies > 0) append_number(bytes_, copies);
    state_.put(digest_, bytes_);
    bytes_.clear();
    for (const char byte : digest_) bytes_ += fmt::format("{:02x}", static_cast<std::uint8_t>(byte));
    row_.push_back(Value::string(fmt::format("{}-{}", bytes_, adds ? copies : copies + 1)));
    forward(context_, adds ? change.adding(&row_) : change.removing(&row_));
  }

 private:
  streams::ProcessorContext& context_;
  KeyedState state_;
  Row row_;
  std::string bytes_, digest_;
};

streams::Transform window_repeater(const WindowsStep& step, const ProcessingLog& log) {
  const auto repeat = [time_of = RowProjector({step.time}, log), window = step.window, row = Row()](
                          const RowChange& change, Output& out) mutable {
    if (change.new_row == nullptr) return out.drop(streams::DropCause::null_value);
    const Value& value = time_of(*change.new_row)[0];
    const std::int64_t time = value.as_int();
    if (value.is_null() || time < -max_window_time || time > max_window_time)
      return out.drop(streams::DropCause::invalid_time);
    row = *change.new_row;
    const std::size_t width = row.size();
    const std::int64_t earliest = time - window.size + 1;
    for (std::int64_t start = earliest + datetime::floor_mod(window.offset - earliest, window.slide); start <= time;
         start += window.slide) {
      row.resize(width);
      for (const std::int64_t bound : {start, start + window.size, start + window.size - 1})
        row.push_back(Value::timestamp(bound));
      forward(out, change.adding(&row));
    }
  };
  return row_transform(repeat);
}

}  // namespace

NodeId add_windows(const WindowsStep& step, const StepInput& input, const OperatorContext& context) {
  return add_repetition(input, context, [&](const ProcessingLog& log) { return window_repeater(step, log); });
}

NodeId add_explode(const ExplodeStep& step, const StepInput& input, const OperatorContext& context) {
  return add_repetition(input, context, [&](const ProcessingLog& log) { return row_exploder(step, log); });
}

NodeId add_union(std::span<const StepInput> inputs, streams::Graph& graph) {
  const auto as_changes = [&](const StepInput& input) {
    if (input.changes) return input.node;
    return transform_rows(graph, input.node, [](const RowChange& change, Output& out) {
      if (change.new_row == nullptr) return out.drop(streams::DropCause::null_value);
      forward(out, change.adding(change.new_row));
    });
  };
  NodeId all = as_changes(inputs[0]);
  for (const StepInput& input : inputs.subspan(1)) all = graph.merge(all, as_changes(input));
  return all;
}

NodeId add_identity(const IdentityStep& step, const StepInput& input, const OperatorContext& context) {
  return add_operator<IdentityOperator>(context.graph, input.node, step.store, step);
}

}  // namespace highwater::sql
