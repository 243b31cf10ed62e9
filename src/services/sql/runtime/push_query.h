// Runs a push query, or a pull query on a stream, with a consumer of its own. It creates no group, topic or file, so it
// needs only READ on its sources, and a slow client delays nothing else. Its state is in memory.
#pragma once

#include <atomic>
#include <optional>

#include "services/sql/runtime/row_sorter.h"
#include "services/sql/runtime/settings.h"
#include "services/sql/runtime/topic_reader.h"

namespace highwater::sql {

// The references must outlive the query.
struct PushContext {
  ExecutionContext execution;
  const ServerSettings& settings;
  Properties properties;
  StateBudget& budget;
  RowSink& sink;
  std::atomic<std::uint64_t>& late_records;
};

// Without auto.offset.reset, a query reads tables from the beginning and streams from the end.
bool reads_from_beginning(const Source& source, const Properties& properties);

// Unlike in a persistent query, aggregates need no GROUP BY.
SqlResult<PlanPtr> plan_push_query(const Query& query, const Catalog& catalog, const Properties& properties);

// Fixes where the query starts. A pull query reads what the topics contain now.
SqlResult<std::unique_ptr<TopicReader>> open_sources(const Plan& plan, const Properties& properties, Clients& clients,
                                                     const RegistryPtr& registry);
// The plan must have the current partition counts. `sort` is for a pull query with ORDER BY.
SqlResult<StreamedQueryPtr> start_push_query(PlanPtr plan, const std::optional<SortPlan>& sort,
                                             std::unique_ptr<TopicReader> reader, const PushContext& context);

}  // namespace highwater::sql
