// Turns the steps of a plan into operators. ksql_builder.cc has ksqlDB's steps, and relational_builder.cc the others.
// A builder keeps nothing between steps: what a later step needs is in the StepOutput of its input.
#pragma once

#include <memory>
#include <optional>

#include "sql/execution/plan_graph.h"

namespace highwater::sql {

struct TableOutput {
  streams::NodeId node{};  // the updates for the table's topic
  StoredRows store;        // serves pull queries
  std::optional<StoredRows> source_store = {};
};

class StepBuilder {
 public:
  virtual ~StepBuilder() = default;

  // `step` is the one at PlanGraph::index().
  virtual SqlResult<StepOutput> add_step(const Step& step) = 0;
  // One of these two may follow the last step: for a persistent query of a table, or for a push query.
  virtual TableOutput add_table(const StepOutput& last) = 0;
  virtual streams::NodeId add_pushed_rows(const StepOutput& last) = 0;
};

// `part` must outlive them.
std::unique_ptr<StepBuilder> ksql_builder(const PlanGraph& part);
std::unique_ptr<StepBuilder> relational_builder(const PlanGraph& part);

}  // namespace highwater::sql
