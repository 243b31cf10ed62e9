// The functions that the steps of a plan hand to the operators of the streams library. Each reuses its result row.
// An expression that fails yields NULL and an entry in the processing log.
#pragma once

#include <cstddef>

#include "sql/execution/processing_log.h"
#include "sql/formats/row.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

// A view leaves a row out while one of its values fails, because the readers of its topic would take NULL for right.
enum class FailedRows : bool { kept, left_out };

// Returns null for a row that is left out.
streams::Mapper row_projector(const BoundExprs& columns, const ProcessingLog& log,
                              FailedRows failed = FailedRows::kept);
streams::Predicate row_predicate(const BoundExpr& predicate, const ProcessingLog& log);
// The same test for a batch of a source's events. `reader` is their row_reader(), if they need one.
streams::Selector row_selector(const BoundExpr& predicate, const streams::Mapper& reader);
// Returns null for a null key.
streams::Mapper key_selector(const RekeyStep& step, const ProcessingLog& log);
streams::Transform row_exploder(const ExplodeStep& step, const ProcessingLog& log);

// Bit i stands for source i of a query.
using SourceSet = std::uint64_t;

// An outer join leaves the columns of a missing source NULL, but its record keeps the key. A later join on such a
// column compares keys, so the row lists the sources that it lacks, in one more value after its columns.
struct MissingSources {
  SourceSet joined = 0;        // the right side of this join
  SourceSet tested = 0;        // a left row without this source has no partner
  SourceSet tested_later = 0;  // what the result must list
};
SourceSet missing_sources(const Row& row, std::size_t width);
streams::Joiner row_joiner(const JoinStep& step, std::size_t left_width, std::size_t right_width,
                           const MissingSources& missing);

// These three share the object that holds a group's state. An aggregate that fails, such as a sum that overflows, fails
// the query before the record is committed.
streams::Aggregator row_aggregator(const AggregateStep& step, const ProcessingLog& log);
CodecPtr aggregate_codec(const AggregateStep& step);
streams::Mapper aggregate_reader(const AggregateStep& step);

}  // namespace highwater::sql
