#include "sql/execution/topology.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "sql/execution/fault_ledger.h"
#include "sql/execution/index_order.h"
#include "sql/execution/key_order.h"
#include "sql/execution/pass_through.h"
#include "sql/execution/scale_header.h"
#include "sql/execution/shared_rows.h"
#include "sql/execution/source_reader.h"
#include "sql/execution/step_builder.h"
#include "sql/execution/stored_columns.h"
#include "sql/execution/task_steps.h"
#include "sql/execution/topic_steps.h"
#include "sql/formats/internal_format.h"
#include "sql/plan/change_events.h"
#include "sql/plan/final_group.h"
#include "sql/plan/row_order.h"
#include "sql/types/scales.h"
#include "streams/operators/query.h"
#include "streams/operators/topics.h"
#include "streams/state/indexes.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::Milliseconds;
using streams::NodeId;

void log_record_error(const streams::RecordError& error, streams::ErrorAction action, const ProcessingLog& log) {
  using Stage = streams::RecordError::Stage;
  using Kind = ProcessingError::Kind;
  std::string text = error.error.text;
  // Such an entry has no member for the topic.
  if (error.stage == Stage::produce) text = fmt::format("Cannot write to topic '{}': {}", error.topic, text);
  if (error.record != nullptr) text += input_place(error.record->topic, error.record->partition, error.record->offset);
  ProcessingError entry{
      .kind = error.stage == Stage::produce ? Kind::production : Kind::processing, .text = text, .topic = error.topic};
  if (error.stage != Stage::produce && error.stage != Stage::timestamp) {
    const bool of_key = error.stage == Stage::decode_key || error.stage == Stage::encode_key;
    const bool decoding = error.stage == Stage::decode_key || error.stage == Stage::decode_value;
    entry.kind = decoding ? Kind::deserialization : Kind::serialization;
    entry.target = of_key ? "key" : "value";
    if (decoding && error.record != nullptr) entry.record = of_key ? error.record->key : error.record->value;
  }
  entry.is_fatal = action == streams::ErrorAction::fail;
  log(entry);
}

// In these, a later record replaces an unreadable one with the same key.
std::set<std::string, std::less<>> topics_of_plain_tables(const Plan& plan) {
  std::set<std::string, std::less<>> topics;
  for (const auto& [alias, source] : plan.analysis.sources) topics.insert(source->topic);
  for (const auto& [alias, source] : plan.analysis.sources)
    if (source->kind != SourceKind::table || reads_change_events(plan, *source)) topics.erase(source->topic);
  return topics;
}

streams::ErrorHandler error_handler(const Plan& plan, const ExecutionContext& context) {
  return [log = context.log, faults = context.faults, tables = topics_of_plain_tables(plan),
          on_timestamp = plan.fails_on_invalid_timestamp, on_input = plan.fails_on_undecodable_record,
          on_output = plan.fails_on_production_error](const streams::RecordError& error) {
    using Stage = streams::RecordError::Stage;
    bool fails = error.stage == Stage::timestamp ? on_timestamp : on_output;
    if (error.stage == Stage::decode_key || error.stage == Stage::decode_value) fails = on_input;
    // While the registry is down, skipping would lose good records.
    const auto action = fails || error.error.kind == streams::Error::Kind::unreachable ? streams::ErrorAction::fail
                                                                                       : streams::ErrorAction::skip;
    log_record_error(error, action, log);
    const kafka::Received* record = error.record;
    if (faults && record != nullptr && action == streams::ErrorAction::skip && error.stage <= Stage::timestamp) {
      const bool has_key = error.stage != Stage::decode_key && record->key && tables.contains(record->topic);
      faults->report_unreadable(*record, error.error.text, has_key ? fault_id(*record->key) : 0);
    }
    return action;
  };
}

std::unique_ptr<StepBuilder> builder_of(const PlanGraph& part) {
  return part.plan.is_relational ? relational_builder(part) : ksql_builder(part);
}

// Unlike LATEST_BY_OFFSET, it wants a topic with several writers sorted even if their timestamps go back.
bool is_ordered_by_time(const Step& step) {
  const auto* rank = std::get_if<RankStep>(&step.operation);
  return rank != nullptr ? rank->keeps_first && !rank->order.empty() : is_any<OverStep>(step) && !step.changes;
}

void set_scope(const PlanGraph& part, const StepOrder& order, bool is_by_time) {
  streams::GraphScope scope{part.prefix};
  if (is_by_time) scope.max_lead = Milliseconds(0);
  if (!keeps_versions(part.plan) && part.use == ResultUse::written && order.need != OrderNeed::time)
    scope.max_lead = order.need == OrderNeed::none ? Milliseconds::max() : Milliseconds(order.max_lead);
  part.graph.set_scope(std::move(scope));
}

// The log of the step that is being added, which also keeps its faults. In ksqlDB's dialect, NULL is the right result
// of an expression that fails.
ProcessingLog log_of_step(const PlanGraph& part) {
  const ExecutionContext& context = part.shared.context;
  if (!context.faults) return context.log;
  const bool is_revised = part.use == ResultUse::written && part.index() > final_group(part.plan).value_or(0);
  return [log = context.log, faults = context.faults, is_ksql = !part.plan.rules.expressions.is_standard,
          revision = is_revised ? part.plan.revision + 1 : 0](ProcessingError error) {
    log(error);
    // A value of an input has failed before any step.
    if (error.topic.empty()) error.revision = revision;
    if (!is_ksql || !error.topic.empty()) faults->report(error);
  };
}

SqlResult<void> add_steps(PlanGraph& part);

SqlResult<void> add_recomputed_tables(const Plan& plan, SharedGraph& shared) {
  const auto& tables = shared.query.recomputed;
  for (const Step& step : plan.steps) {
    const Source* source = source_of(step);
    const auto found = source != nullptr ? tables.find(source->name) : tables.end();
    if (found == tables.end() || shared.tables.contains(source->name)) continue;
    PlanGraph table(*found->second.plan, shared,
                    fmt::format("recomputed-{}-", std::distance(tables.begin(), found) + 1));
    HW_TRY(add_steps(table));
    HW_ASSIGN(shared.tables[source->name], as_records(table, table.outputs.back().node, *found->second.table));
  }
  return {};
}

SqlResult<void> add_steps(PlanGraph& part) {
  HW_TRY(add_recomputed_tables(part.plan, part.shared));
  streams::Graph& graph = part.graph;
  const std::unique_ptr<StepBuilder> builder = builder_of(part);
  const auto is_delayed = [&](std::size_t input) { return graph.disorder(part.outputs[input].node).count() > 0; };
  for (const Step& step : part.plan.steps) {
    const BuiltStep built{fmt::format("{}{}-{}", part.prefix, step.name(), part.index()), part.order(),
                          count_nodes(graph), std::ranges::any_of(step.inputs, is_delayed)};
    set_scope(part, part.order(), is_ordered_by_time(step));
    part.log = log_of_step(part);
    HW_ASSIGN(StepOutput output, builder->add_step(step));
    if (count_nodes(graph) > built.first_node) graph.name(output.node, built.name);
    part.outputs.push_back(std::move(output));
    add_step_delays(graph, built, part.shared.delays);
  }
  set_scope(part, {}, false);
  return {};
}

Topology finish_topology(SharedGraph& shared, QueryUse use) {
  add_query_delays(shared.query, use, shared.delays);
  return {.graph = std::move(shared.graph),
          .on_error = error_handler(shared.query, shared.context),
          .delays = std::move(shared.delays)};
}

std::shared_ptr<const KeyOrder> order_store(const Source& target, std::string_view store, streams::Graph& graph) {
  auto order = std::make_shared<const KeyOrder>(target);
  const auto append = [order](const void* key, std::string& out) { order->append(static_cast<const Row*>(key), out); };
  streams::order_keys(graph, store, {order->name(), append});
  return order;
}

// `records` are those of a SharedRowStore.
TableView publish_rows(const PlanGraph& part, NodeId records, const Source& table) {
  const ExecutionContext& context = part.shared.context;
  const std::string topic =
      context.sink_topic.empty() ? rows_topic_name(context.topic_prefix, part.plan.published_as) : context.sink_topic;
  part.graph.lower_refused_timestamps(part.graph.name(part.graph.sink(records, topic, bytes_format()), "SINK"));
  return {.store = std::string(shared_store_name),
          .order = order_store(table, shared_store_name, part.graph),
          .locates_keys = false,
          .columns = std::make_shared<const StoredColumns>(StoredColumns::of_shared_rows(table))};
}

// Also gives the store its order.
TableView table_view(const Plan& plan, const Source& target, const StoredRows& store, streams::Graph& graph) {
  const std::shared_ptr<const KeyOrder> order = order_store(target, store.name, graph);
  Columns stored = target.columns;
  std::erase_if(stored, [](const Column& column) { return column.role == ColumnRole::key; });
  const Columns copies = copied_key_columns(plan, target), readable = target.readable_columns();
  stored.insert(stored.begin(), copies.begin(), copies.end());
  streams::Mapper reader = row_reader(target, stored, readable);
  if (plan.rules.layout.has_full_scales) reader = with_stated_scales(std::move(reader), readable);
  if (copies.empty()) reader = with_key_scales(std::move(reader), readable);
  std::vector<streams::Mapper> mappers = store.mappers;
  mappers.push_back(std::move(reader));
  const auto read = [mappers](Event event) {
    for (const streams::Mapper& mapper : mappers) {
      if (event.value != nullptr) event.value = mapper(event);
    }
    return event.value;
  };
  const Partitioning& by = plan.steps.back().partitioning;
  TableView view{store.name, order, by.is_reproducible() && !plan.is_relational, by.source != nullptr, read};
  const auto is_rescaled = [&](const Column& column) {
    return contains_varying_scale(column.type) &&
           (plan.rules.layout.has_full_scales || (copies.empty() && column.role == ColumnRole::key));
  };
  if (store.mappers.empty() && std::ranges::none_of(readable, is_rescaled))
    view.columns = std::make_shared<const StoredColumns>(target, stored);
  return view;
}

Row tombstone(const std::vector<ResultColumn>& columns, const Event& event) {
  Row row;
  for (const ResultColumn& column : columns) {
    row.push_back(column.key_index && event.key != nullptr ? row_at(event.key)[*column.key_index] : Value());
    // GROUP BY on a windowed table can make the bounds part of a key without a window.
    if (column.key_index || column.expr->kind != ExprKind::column || !is_window_bound(column.expr->text)) continue;
    row.back() = Value::int64(column.expr->text == "WINDOWSTART" ? event.window.start : event.window.end);
  }
  return row;
}

}  // namespace

SqlResult<Topology> persistent_topology(const Plan& plan, const Source& target, const ExecutionContext& context) {
  SharedGraph shared{plan, context};
  PlanGraph part(plan, shared);
  if (plan.published_as.empty()) part.passed = find_pass_through(plan, target);
  part.combining_steps = find_combining_steps(plan, part.orders);
  HW_TRY(add_steps(part));
  std::optional<TableOutput> table;
  std::optional<TableView> shared_table;
  if (!plan.published_as.empty()) {
    shared_table = publish_rows(part, part.outputs.back().node, target);
  } else {
    if (target.kind == SourceKind::table) table = builder_of(part)->add_table(part.outputs.back());
    if (!target.read_only) HW_TRY(add_sink(part, table ? table->node : part.outputs.back().node, target));
  }
  shared.graph.allow_missing_sources();  // of UNION ALL
  if (context.faults) {
    context.faults->set_revision(plan.revision + 1);
    streams::keep_notes(shared.graph, context.faults);
  }
  Topology topology = finish_topology(shared, QueryUse::persistent);
  topology.table = table ? table_view(plan, target, table->store, topology.graph) : shared_table;
  if (table && target.is_view && !target.window) {
    topology.table->indexes = std::make_shared<streams::IndexList>();
    topology.table->version = stored_rows_version(plan, target);
    streams::index_entries(topology.graph, topology.table->store, topology.table->indexes);
  }
  if (table && table->source_store)
    topology.derived_table = table_view(plan, target, *table->source_store, topology.graph);
  return topology;
}

ResultTiming result_timing(const Plan& plan) {
  const auto is_delayed = [](const AliasedSource& from) {
    return from.source->disorder > 0 || from.source->order != RowOrder::by_time;
  };
  if (!plan.uses_stream_time() && std::ranges::none_of(plan.analysis.sources, is_delayed)) return {};
  const ExecutionContext context;
  SharedGraph shared{plan, context};
  PlanGraph part(plan, shared);
  if (!add_steps(part)) return {};
  std::vector<std::int64_t> delays;
  delays.reserve(part.outputs.size());
  for (const StepOutput& output : part.outputs) delays.push_back(shared.graph.disorder(output.node).count());
  return {delays.back(), result_order(plan, delays)};
}

SqlResult<Topology> push_topology(const Plan& plan, const RowConsumer& consumer, const ExecutionContext& context) {
  SharedGraph shared{plan, context};
  PlanGraph part(plan, shared);
  HW_TRY(add_steps(part));
  const NodeId rows = builder_of(part)->add_pushed_rows(part.outputs.back());
  const auto deliver = [consumer, columns = plan.analysis.columns, kind = plan.analysis.kind](const Event& event,
                                                                                              streams::Output&) {
    if (event.value != nullptr) {
      consumer({row_at(event.value)});
    } else if (kind == SourceKind::table) {
      consumer({tombstone(columns, event), true});
    }
  };
  shared.graph.name(shared.graph.transform(rows, deliver), "CLIENT");
  return finish_topology(shared, QueryUse::push);
}

}  // namespace highwater::sql
