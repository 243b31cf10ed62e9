// Runs a push query, or a pull query on a stream, with a consumer of its own. It creates no group, topic or file, so it
// needs only READ on its sources, and a slow client delays nothing else. Its state is in memory.
#pragma once

#include <atomic>
#include <cstddef>

#include "services/sql/runtime/row_sink.h"
#include "services/sql/runtime/topic_reader.h"

namespace highwater::sql {

// For the state of all push queries. Beyond the limit, those that have at least the average share fail.
struct StateBudget {
  std::size_t limit = 0;
  std::atomic<std::size_t> used = 0;
  std::atomic<std::size_t> queries = 0;
};

// Without auto.offset.reset, a query reads tables from the beginning and streams from the end.
bool reads_from_beginning(const Source& source, const Properties& properties);

// Unlike in a persistent query, aggregates need no GROUP BY.
SqlResult<PlanPtr> plan_push_query(const Query& query, const Catalog& catalog, const Properties& properties);

// Fixes where the query starts. A pull query reads what the topics contain now.
SqlResult<std::unique_ptr<TopicReader>> open_sources(const Plan& plan, const Properties& properties, Clients& clients,
                                                     const RegistryPtr& registry);
// The budget and the sink must outlive the result.
SqlResult<StreamedQueryPtr> start_push_query(PlanPtr plan, std::unique_ptr<TopicReader> reader,
                                             const ExecutionContext& context, StateBudget& budget, RowSink& sink);

}  // namespace highwater::sql
