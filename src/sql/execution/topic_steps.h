// The sources, repartitions of sources, and sinks, which both kinds of plan have.
#pragma once

#include "sql/execution/plan_graph.h"

namespace highwater::sql {

// A table that the query computes again must already be in SharedGraph::tables.
SqlResult<StepOutput> add_read(const PlanGraph& part, const ReadStep& read, const Step& step);
StepOutput add_repartition(const PlanGraph& part, const RepartitionStep& repartition, const Step& step);

// Gives the rows of a result their header, and the time of the target's TIMESTAMP column if it has one.
SqlResult<streams::NodeId> as_records(const PlanGraph& part, streams::NodeId rows, const Source& target);
SqlResult<void> add_sink(const PlanGraph& part, streams::NodeId rows, const Source& target);

}  // namespace highwater::sql
