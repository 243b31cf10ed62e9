#include "services/sql/runtime/push_query.h"

#include <highwater/streams/local_executor.h>

#include <algorithm>
#include <utility>

#include "services/sql/execution/source_reader.h"
#include "services/sql/plan/layout.h"

namespace highwater::sql {
namespace {

class StateShare {
 public:
  explicit StateShare(StateBudget& budget) : budget_(budget) { ++budget_.queries; }
  StateShare(const StateShare&) = delete;
  StateShare& operator=(const StateShare&) = delete;
  ~StateShare() {
    budget_.used -= bytes_;
    --budget_.queries;
  }

  SqlResult<void> update(std::size_t bytes) {
    const std::size_t total = budget_.used += bytes - std::exchange(bytes_, bytes);
    if (total <= budget_.limit || bytes * budget_.queries < total) return {};
    return invalid(
        "The state of push queries exceeds highwater.sql.push.max.state.bytes. Use CREATE ... AS SELECT, which keeps "
        "its state on disk.");
  }

 private:
  StateBudget& budget_;
  std::size_t bytes_ = 0;
};

// Windows and joins need the merge in event time. A record without one comes first, and the topology reports it.
std::function<std::int64_t(const kafka::Received&)> event_time(const Source& source, const RegistryPtr& registry) {
  const Columns decoded = decoded_columns(source, {});
  const auto extract = timestamp_extractor(source, decoded).value_or(nullptr);
  if (!extract) return {};
  const streams::Format format = topic_format(source, registry, &decoded);
  const std::shared_ptr<streams::Codec> keys = format.key->clone();
  const std::shared_ptr<streams::Codec> values = format.value->clone();
  return [extract, keys, values, key = Row(), value = Row()](const kafka::Received& record) mutable {
    streams::Event event{.timestamp = record.timestamp};
    if (record.key && keys->decode(*record.key, &key).value_or(false)) event.key = &key;
    if (record.value && values->decode(*record.value, &value).value_or(false)) event.value = &value;
    return extract(event).value_or(-1);
  };
}

bool depends_on_order(const Plan& plan) { return !plan.analysis.joins.empty() || plan.analysis.query.window; }

}  // namespace

bool reads_from_beginning(const Source& source, const Properties& properties) {
  const char* fallback = source.kind == SourceKind::table ? "earliest" : "latest";
  return property_or(properties, "auto.offset.reset", fallback) == "earliest";
}

SqlResult<PlanPtr> plan_push_query(const Query& query, const Catalog& catalog, const Properties& properties) {
  std::vector<ExprPtr> selected;
  for (const SelectItem& item : query.select)
    if (item.expr) selected.push_back(item.expr);
  Query grouped = query;
  if (query.emit != Emit::none && query.group_by.empty() && !calls_in(selected, FunctionKind::aggregate).empty())
    grouped.group_by = {make_expr({.kind = ExprKind::integer_literal, .text = "1", .position = query.from.position})};
  return plan_query(grouped, catalog, properties, QueryUse::push);
}

SqlResult<TopicReader> open_sources(const Plan& plan, const Properties& properties, Clients& clients,
                                    const RegistryPtr& registry) {
  const bool is_bounded = plan.analysis.query.emit == Emit::none;
  std::vector<TopicReader::Input> inputs;
  for (const SourceKind kind : {SourceKind::table, SourceKind::stream}) {
    for (const auto& [alias, source] : plan.analysis.sources) {
      if (source->kind != kind) continue;
      inputs.push_back({source->topic, is_bounded || reads_from_beginning(*source, properties)});
      if (depends_on_order(plan)) inputs.back().timestamp = event_time(*source, registry);
    }
  }
  using enum TopicReader::Mode;
  if (is_bounded) return TopicReader::open(clients, inputs, bounded);
  return TopicReader::open(clients, inputs, depends_on_order(plan) ? merge : follow);
}

SqlResult<void> run_push_query(const Plan& plan, TopicReader& reader, const ExecutionContext& context,
                               StateBudget& budget, RowSink& sink) {
  bool continues = true;
  const auto consume = [&](const PushedRow& row) { continues = continues && sink.add(row); };
  HW_ASSIGN(const Topology topology, push_topology(plan, consume, context));
  auto driver = streams::LocalExecutor::open(topology.graph, topology.on_error);
  if (!driver) return invalid(driver.error().text);
  StateShare share(budget);
  streams::Result<void> processed;
  while (continues && sink.tick() && !reader.is_complete()) {
    HW_TRY(reader.read([&](const kafka::Received& record) {
      processed = driver->pipe_received(record);
      return processed && continues;
    }));
    if (!processed) return cluster_error("The query failed", processed.error());
    HW_TRY(share.update(driver->trim_state()));
  }
  return {};
}

}  // namespace highwater::sql
