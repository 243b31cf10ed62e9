#include "sql/execution/topic_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/default_partitioners.h"
#include "sql/execution/captured_table.h"
#include "sql/execution/fault_ledger.h"
#include "sql/execution/recomputed_rows.h"
#include "sql/execution/scale_header.h"
#include "sql/execution/source_reader.h"
#include "sql/execution/union_cycles.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/internal_format.h"
#include "sql/plan/change_events.h"
#include "sql/plan/generated_columns.h"
#include "sql/plan/shared_topics.h"
#include "streams/operators/topics.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::Milliseconds;
using streams::NodeId;

// A delayed version would meet later rows of the other tables, and take their time.
Milliseconds common_table_delay(const PlanGraph& part) {
  Milliseconds delay{};
  if (part.use != ResultUse::recomputed || part.plan.analysis.joins.empty()) return delay;
  for (const Step& step : part.plan.steps) {
    const Source* source = source_of(step);
    if (source == nullptr) continue;
    if (source->kind == SourceKind::stream) return {};
    const auto built = part.shared.tables.find(source->name);
    delay = std::max(
        delay, built != part.shared.tables.end() ? part.graph.disorder(built->second) : Milliseconds(source->disorder));
  }
  return delay;
}

// It must be in the task of the join: alone, a table without updates would never release its last ones.
NodeId with_table_delay(const PlanGraph& part, NodeId updates, const streams::StoreSpec& rows) {
  const Milliseconds delay = common_table_delay(part);
  return delay.count() > 0 ? add_update_delay(part.graph, updates, rows, delay) : updates;
}

SqlResult<StepOutput> route(const PlanGraph& part, NodeId rows, const Source& source, const Step& step) {
  const std::string_view name = part.shared.query.routes.at(source.topic);
  const auto* partitioner = std::ranges::find(client::default_partitioners, name, &client::DefaultPartitioner::name);
  if (partitioner == client::default_partitioners.end()) return invalid(fmt::format("Unknown partitioner {}.", name));
  // Neither a replacement in place nor another route changes this number.
  const auto reads = std::count_if(part.plan.steps.data(), &step, [](const Step& it) { return is_any<ReadStep>(it); });
  const NodeId routed =
      streams::route_by_input_key(part.graph, rows, {fmt::format("routed-{}", reads + 1), part.stored_format(step)},
                                  source.partitions, partitioner->partition);
  if (source.kind == SourceKind::table) part.graph.require_order(routed);
  return StepOutput{routed};
}

// The earlier reads of change events number the store.
std::string captured_table_name(const PlanGraph& part, const Step& step) {
  const auto is_captured = [&](const Step& other) {
    const Source* source = source_of(other);
    return source != nullptr && !part.shared.tables.contains(source->name) && reads_change_events(part.plan, *source);
  };
  return fmt::format("capture-{}", std::count_if(part.plan.steps.data(), &step, is_captured) + 1);
}

// A record of a table replaces an unreadable one with its key, and is unreadable itself if it has no key.
NodeId with_row_faults(const PlanGraph& part, NodeId records, const Source& source) {
  const std::shared_ptr<FaultLedger>& ledger = part.shared.context.faults;
  if (!ledger || source.kind != SourceKind::table) return records;
  return part.graph.transform(records, [ledger, needs_key = !source.derived](const Event& event, streams::Output& out) {
    if (event.key != nullptr) {
      ledger->on_row(*event.origin);
    } else if (needs_key && event.value != nullptr) {
      ledger->report_unreadable(*event.origin, "It has no key");
    }
    out.forward(event);
  });
}

// The rows have the columns `stored`, which begin with those that are read. It follows the table's copy, because an
// event may lack a large input.
SqlResult<NodeId> with_generated_values(const PlanGraph& part, NodeId rows, const ReadStep& read,
                                        const Columns& stored) {
  std::vector<std::pair<std::size_t, BoundExpr>> generated;
  for (std::size_t i = 0; i < read.columns.size(); ++i) {
    if (stored[i].generation.expression.empty()) continue;
    HW_ASSIGN(const BoundExpr value, bind_generation(*read.source, stored[i].generation, stored));
    generated.emplace_back(i, value);
  }
  if (generated.empty()) return rows;
  return part.graph.transform(rows, [generated, row = Row(), width = read.columns.size(), log = part.log,
                                     topic = read.source->topic](Event event, streams::Output& out) mutable {
    if (event.value == nullptr) return out.forward(event);
    std::string error;
    row = row_at(event.value);
    for (const auto& [index, value] : generated) row[index] = value.evaluate(row_at(event.value), error);
    if (!error.empty()) return log({.text = error, .topic = topic, .is_of_value = true});
    row.resize(width);
    event.value = &row;
    out.forward(event);
  });
}

SqlResult<StepOutput> add_captured_rows(const PlanGraph& part, NodeId events, const ReadStep& read, const Step& step) {
  const Columns stored = with_generation_inputs(*read.source, read.columns);
  streams::Mapper reader = row_reader(*read.source, decoded_columns(*read.source, stored), stored);
  if (!part.plan.rules.layout.has_full_scales) reader = with_key_scales(std::move(reader), stored);
  streams::Format format = part.stored_format(step);
  if (stored.size() > read.columns.size()) format.value = internal_codec(stored.size());
  CapturedTable table{read.source, captured_table_name(part, step), std::move(reader), stored.size(),
                      format,      part.shared.context.faults};
  if (!part.plan.published_as.empty()) {
    HW_ASSIGN(table.shared, bind_generated_columns(*read.source));
    table.has_one_partition = read.source->partitions == 1 && part.plan.routes.empty();
    return StepOutput{add_captured_table(table, events, part.operators())};
  }
  HW_ASSIGN(const NodeId rows,
            with_generated_values(part, add_captured_table(table, events, part.operators()), read, stored));
  return StepOutput{rows};
}

// The state of earlier releases has numerics filled up.
streams::Mapper scaled_reader(const Plan& plan, streams::Mapper reader, const Columns& columns) {
  return plan.rules.layout.has_full_scales ? std::move(reader) : with_stated_scales(std::move(reader), columns);
}

SqlResult<StepOutput> read_topic(const PlanGraph& part, const ReadStep& read, const Step& step) {
  const Plan& plan = part.plan;
  const Source& source = *read.source;
  const RegistryPtr& registry = part.shared.context.registry;
  const Columns decoded = decoded_columns(source, with_generation_inputs(source, read.columns));
  HW_ASSIGN(auto timestamp, timestamp_extractor(source, decoded));
  const bool is_captured = reads_change_events(plan, source);
  if (is_captured) timestamp = for_change_events(std::move(timestamp));
  if (read.ignores_time) timestamp = [](const Event&) { return std::int64_t{0}; };
  const ExtraDigits digits = plan.is_relational ? ExtraDigits::rounded : ExtraDigits::refused;
  const streams::Format format =
      is_captured ? change_event_format(source, registry, decoded, FailedValues{!plan.published_as.empty()})
                  : with_pass_through(topic_format(source, registry, &decoded, digits,
                                                   [log = part.log, topic = source.topic](std::string_view text) {
                                                     log({.text = text, .topic = topic, .is_of_value = true});
                                                   }),
                                      part.passed);
  NodeId node = part.graph.source(source.topic, format, std::move(timestamp));
  if (source.disorder > 0 && !plan.rules.layout.lacks_delay_stores && !read.ignores_time)
    part.graph.declare_disorder(node, Milliseconds(source.disorder));
  if (!part.shared.query.recomputed.empty()) part.graph.start_at(node, start_positions(plan, source.topic));
  if (is_captured) return add_captured_rows(part, node, read, step);
  node = with_row_faults(part, node, source);
  streams::Mapper reader;
  if (schema_text(decoded) != schema_text(read.columns)) reader = row_reader(source, decoded, read.columns);
  reader = scaled_reader(plan, std::move(reader), read.columns);
  if (reader) node = map_stream(part.graph, node, reader);
  if (part.shared.query.routes.contains(source.topic)) return route(part, node, source, step);
  return StepOutput{.node = node, .source_reader = std::make_optional(std::move(reader))};
}

SqlResult<StepOutput> read_rows(const PlanGraph& part, const ReadStep& read, const Step& step) {
  const Source& source = *read.source;
  const auto built = part.shared.tables.find(source.name);
  if (built == part.shared.tables.end()) return read_topic(part, read, step);
  streams::Mapper reader = row_reader(source, source.columns_of(RecordPart::value), read.columns);
  return StepOutput{map_stream(part.graph, built->second, scaled_reader(part.plan, std::move(reader), read.columns))};
}

StepOutput read_shared_rows(const PlanGraph& part, const std::string& publisher) {
  const NodeId records =
      part.graph.source(rows_topic_name(part.shared.context.topic_prefix, publisher), bytes_format());
  streams::declare_compaction(part.graph, records, Milliseconds(shared_rows_lag_ms / 3));
  if (!closes_union_cycle(part.plan, part.index())) return {records};
  return {part.graph.repartition(records, fmt::format("source-{}", part.index()), bytes_format(), 1)};
}

}  // namespace

SqlResult<StepOutput> add_read(const PlanGraph& part, const ReadStep& read, const Step& step) {
  const Plan& plan = part.plan;
  if (const auto shared = plan.shared_rows.find(read.source->name); shared != plan.shared_rows.end())
    return read_shared_rows(part, shared->second);
  HW_ASSIGN(StepOutput output, read_rows(part, read, step));
  // A recomputed table may share a topic with any other step, and a task cannot wait for itself.
  const auto is_moved = [&](Strays strays) {
    return !part.shared.query.recomputed.empty() || closes_union_cycle(plan, part.index()) ||
           (!plan.rules.layout.lacks_delay_stores && meets_own_repartition(plan, *read.source, strays));
  };
  if (!is_moved(Strays::counted)) return output;
  const streams::StoreSpec rows{fmt::format("source-{}", part.index()), part.stored_format(step)};
  const NodeId moved = is_moved(Strays::ignored)
                           ? part.graph.repartition(output.node, rows.name, rows.format, read.source->partitions)
                           : streams::repartition_strays(part.graph, output.node, rows, read.source->partitions);
  const auto is_moved_again = [&](const Step& next) {
    const auto* repartition = std::get_if<RepartitionStep>(&next.operation);
    return repartition != nullptr && repartition->of_source && !plan.omits(*repartition) &&
           next.inputs[0] == part.index();
  };
  return StepOutput{std::ranges::any_of(plan.steps, is_moved_again) ? moved : with_table_delay(part, moved, rows)};
}

StepOutput add_repartition(const PlanGraph& part, const RepartitionStep& repartition, const Step& step) {
  const Plan& plan = part.plan;
  if (repartition.of_source && plan.shared_rows.contains(repartition.of_source->name)) return part.input(step);
  if (plan.omits(repartition)) {
    if (part.shared.query.recomputed.empty() && !plan.routes.contains(repartition.of_source->topic) &&
        !reads_change_events(plan, *repartition.of_source))
      part.graph.check_partitioning(repartition.of_source->topic, repartition.accepts_other_partitioners);
    return part.input(step);
  }
  const streams::StoreSpec rows{repartition.name, part.stored_format(step)};
  const NodeId input = part.input(step).node;
  const NodeId moved = repartition.of_source
                           ? streams::repartition_strays(part.graph, input, rows, repartition.partitions)
                           : part.graph.repartition(input, rows.name, rows.format, repartition.partitions);
  if (repartition.merges_table()) part.graph.require_order(moved);
  const bool follows_read = repartition.of_source && is_any<ReadStep>(plan.steps[step.inputs[0]]);
  return {follows_read ? with_table_delay(part, moved, rows) : moved};
}

SqlResult<NodeId> as_records(const PlanGraph& part, NodeId rows, const Source& target) {
  rows = add_scale_header(part.graph, rows, part.plan, target);
  HW_ASSIGN(const auto extract, timestamp_extractor(target, target.columns_of(RecordPart::value)));
  if (!extract) return rows;
  return part.graph.transform(rows, [extract, log = part.log](Event event, streams::Output& out) {
    const auto time = extract(event);
    if (!time) {
      log({.text = time.error().text});
      return out.drop(streams::DropCause::invalid_time);
    }
    event.timestamp = *time;
    out.forward(event);
  });
}

SqlResult<void> add_sink(const PlanGraph& part, NodeId rows, const Source& target) {
  const ExecutionContext& context = part.shared.context;
  HW_ASSIGN(const NodeId node, as_records(part, rows, target));
  const streams::Format format = with_pass_through(topic_format(target, context.registry), part.passed);
  const std::string& topic = context.sink_topic.empty() ? target.topic : context.sink_topic;
  const NodeId sink = part.graph.name(part.graph.sink(node, topic, format), "SINK");
  // Otherwise one record from the future would stop the query. In a table, all later results of its key would be
  // skipped.
  if (part.plan.fails_on_production_error || (target.kind == SourceKind::table && !target.window))
    part.graph.lower_refused_timestamps(sink);
  return {};
}

}  // namespace highwater::sql
