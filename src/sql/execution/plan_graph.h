// The part of a streams graph that one plan has built so far, step by step. The builders of both kinds of plan, and
// the code for sources and sinks, add to it.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/topology.h"
#include "sql/formats/passing_codec.h"
#include "sql/plan/step_order.h"

namespace highwater::sql {

// What a query shares with the tables that it computes again.
struct SharedGraph {
  const Plan& query;
  const ExecutionContext& context;
  streams::Graph graph = {};
  std::map<std::string, streams::NodeId> tables = {};  // the keys and values of those that are built, by name
  std::vector<Delay> delays = {};
};

// A store from whose entries the rows of a step can be derived.
struct StoredRows {
  std::string name;
  streams::NodeId node{};
  bool is_source = false;                     // it has whole rows of the query's only source
  std::vector<streams::Mapper> mappers = {};  // from an entry to the step's row, in order
};

struct StepOutput {
  streams::NodeId node{};
  std::optional<StoredRows> store = {};
  // Set if `node` has the rows of a source as they are read: their row_reader(), which is empty if they need none.
  std::optional<streams::Mapper> source_reader = {};
};

struct PlanGraph {
  // `store_prefix` is that of a recomputed table's stores and topics.
  PlanGraph(const Plan& own_plan, SharedGraph& shared_graph, std::string store_prefix = {});

  const Plan& plan;
  SharedGraph& shared;
  streams::Graph& graph;
  ProcessingLog log;  // of the step that is being added
  const std::string prefix;
  const ResultUse use;
  const std::vector<bool> looked_up_steps;
  const std::vector<StepOrder> orders;  // by step
  // These two only for a persistent query.
  std::vector<bool> combining_steps;
  std::optional<PassThrough> passed;
  std::vector<StepOutput> outputs;  // of the steps before the one that is being added

  // Of the step that is being added.
  std::size_t index() const { return outputs.size(); }
  const StepOrder& order() const { return orders[index()]; }
  bool needs_time_order() const { return order().need == OrderNeed::time; }
  bool is_looked_up() const { return looked_up_steps[index()]; }
  bool may_combine() const { return index() < combining_steps.size() && combining_steps[index()]; }
  OperatorContext operators() const {
    return {graph, log, may_combine(), FailedRows{plan.rules.is_view && !plan.rules.layout.has_failed_rows}};
  }

  const StepOutput& input(const Step& step, std::size_t side = 0) const { return outputs[step.inputs[side]]; }
  StepInput rows(const Step& step, std::size_t side = 0) const;
  // For a step's output in stores and internal topics. Keys keep the bytes that decided their partition.
  streams::Format stored_format(const Step& step) const;
  // The store of a table's result.
  streams::StoreSpec result_store() const;
};

// `join` is one of the plan's steps, and a JoinStep.
MissingSources missing_sources_at(const Plan& plan, const Step& join);

// Drops the events that have no value.
streams::NodeId filter_stream(streams::Graph& graph, streams::NodeId stream, streams::Predicate keep);
// Passes them on.
streams::NodeId map_stream(streams::Graph& graph, streams::NodeId stream, streams::Mapper function);
// Returns null for a row that fails.
streams::Mapper as_mapper(streams::Predicate keep);
// A filter that keeps all rows. It makes the table send old values, and omits the deletion of a row that it lacked.
streams::NodeId with_old_values(streams::Graph& graph, streams::NodeId table);

// For steps whose events have no old row.
streams::NodeId add_filter(const PlanGraph& part, const FilterStep& filter, const Step& step);
streams::NodeId add_projection(const PlanGraph& part, const streams::Mapper& project, const Step& step);

}  // namespace highwater::sql
