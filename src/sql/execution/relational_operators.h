// The operators for the steps of plan/relational_steps.h. Each takes and emits a RowChange.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "sql/execution/processing_log.h"
#include "sql/execution/row_change.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

struct StepInput {
  streams::NodeId node{};
  std::size_t key_width = 0;
  std::size_t width = 0;
  bool changes = false;
};

struct OperatorContext {
  streams::Graph& graph;
  const ProcessingLog& log;
  bool may_combine = false;  // see find_combining_steps()
  FailedRows failed_rows = FailedRows::kept;
};

// Applies the function to the old and the new row; null removes one. A change that changes nothing is dropped.
streams::NodeId add_change_mapper(streams::Graph& graph, streams::NodeId input, const streams::Mapper& function);
// The same for a function that reports errors.
streams::NodeId add_change_mapper(streams::Graph& graph, streams::NodeId input, const ProcessingLog& log,
                                  const std::function<streams::Mapper(const ProcessingLog&)>& make_function);
// After CREATE OR REPLACE, any row may have passed the replaced condition, so each that fails is deleted.
streams::NodeId add_revised_filter(streams::Graph& graph, streams::NodeId input, const BoundExpr& predicate,
                                   const ProcessingLog& log);
// The same for a projection that leaves failed rows out.
streams::NodeId add_revised_projection(streams::Graph& graph, streams::NodeId input, const BoundExprs& columns,
                                       const ProcessingLog& log);

streams::NodeId add_rowtime(const StepInput& input, const OperatorContext& context);
streams::NodeId add_exchange(const ExchangeStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_latest(const LatestStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_result(const Step& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_row_join(const RowJoinStep& step, const StepInput& left, const StepInput& right,
                             const OperatorContext& context);
// With a `revision`, it also emits each stored group once as an addition; see Graph::repeat_rows().
streams::NodeId add_group(const GroupStep& step, const StepInput& input, const OperatorContext& context,
                          std::uint64_t revision);
streams::NodeId add_rank(const RankStep& step, const StepInput& input, const OperatorContext& context);

streams::NodeId add_changing_over(const OverStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_stream_over(const OverStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_time_filter(const TimeFilterStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_clock(const ClockStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_windows(const WindowsStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_explode(const ExplodeStep& step, const StepInput& input, const OperatorContext& context);
streams::NodeId add_union(std::span<const StepInput> inputs, streams::Graph& graph);
streams::NodeId add_recursion(const RecursionStep& step, std::span<const StepInput> inputs,
                              const OperatorContext& context);
streams::NodeId add_identity(const IdentityStep& step, const StepInput& input, const OperatorContext& context);

// Computes the values of ORDER BY.
RowProjector sort_projector(std::span<const SortColumn> order, const ProcessingLog& log);
streams::Windows aggregate_windows(const WindowClause& window, Emit emit);
// A RIGHT join runs as a LEFT join with its inputs exchanged.
streams::JoinWindows join_windows(JoinKind kind, JoinWindow within);
streams::JoinKind library_join_kind(JoinKind kind);
// Delays a stream for as long as the updates of the table that it joins may be delayed.
streams::NodeId await_table(streams::Graph& graph, streams::NodeId stream, streams::NodeId table,
                            streams::StoreSpec store);

// A row's versions cannot go back in time, so a record that comes after a later one of its key takes that one's time.
// That is normal among the results of one window, so it is counted only for keys without an expiry.
inline void take_later_time(RowChange& change, std::int64_t stored, streams::ProcessorContext& context,
                            const std::optional<Expiry>& expiry) {
  if (change.timestamp >= stored) return;
  change.timestamp = stored;
  if (!expiry) context.count_out_of_order();
}

// Gives a retraction no earlier timestamp than the addition of its row, so that sorting cannot swap them.
streams::NodeId add_retraction_times(const StepInput& input, const std::string& store, streams::Graph& graph);
// Holds rows or changes back for `delay`, and passes them on by timestamp.
streams::NodeId add_delay(const StepInput& input, std::string store, streams::Milliseconds delay,
                          streams::Graph& graph);

// Turns each -0 into 0, so that equal values have equal bytes.
void unsign_zeros(std::span<serde::Value> values);

}  // namespace highwater::sql
