// Queries that read one topic through several sources.
#pragma once

#include <algorithm>
#include <string>
#include <variant>

#include "sql/plan/plan.h"

namespace highwater::sql {

// The repartitions that only allow for other partitioners.
enum class Strays : bool { ignored, counted };

// Whether a plain join could meet a repartition of the source's own topic. A task cannot wait for itself, so such a
// source needs a repartition of its own to be read in the order of time. So does one of a lookup, because a record
// must wait for all updates of the table that have its timestamp.
inline bool meets_own_repartition(const Plan& plan, const Source& source, Strays strays = Strays::counted) {
  const auto shares_topic = [&](const AliasedSource& other) { return other.source->topic == source.topic; };
  const auto repartitions = [&](const Step& step) {
    const auto* join = std::get_if<JoinStep>(&step.operation);
    const auto* repartition = std::get_if<RepartitionStep>(&step.operation);
    return join != nullptr
               ? join->join.strategy == JoinStrategy::foreign_key || join->join.strategy == JoinStrategy::stream_table
               : repartition != nullptr &&
                     (strays == Strays::counted ? !plan.omits(*repartition) : !repartition->of_source);
  };
  const auto is_join = [](const Step& step) { return std::holds_alternative<JoinStep>(step.operation); };
  return std::ranges::count_if(plan.analysis.sources, shares_topic) > 1 &&
         std::any_of(std::find_if(plan.steps.rbegin(), plan.steps.rend(), is_join), plan.steps.rend(), repartitions);
}

// Several tasks may write each partition of a query's result. Sorting it by time could either swap two rows of the
// table or skip a record of the stream.
template <class IsResult>
SqlResult<void> check_shared_results(const Plan& plan, const IsResult& is_result) {
  for (const AliasedSource& table : plan.analysis.sources) {
    const auto is_its_stream = [&](const AliasedSource& other) {
      return other.source->kind == SourceKind::stream && other.source->topic == table.source->topic;
    };
    if (table.source->kind == SourceKind::table && table.source->partitions > 1 &&
        std::ranges::any_of(plan.analysis.sources, is_its_stream) && is_result(table.source->topic)) {
      return invalid(
          "A query writes topic '" + table.source->topic +
          "', so its records may be out of time order, and one query cannot sort them both as a stream and as a table. "
          "Give the stream its own topic with CREATE STREAM ... AS SELECT, and join that stream.");
    }
  }
  return {};
}

}  // namespace highwater::sql
