// ksqlDB's steps, in which a record has the key of its row. The operators are those of the streams library.
#include <fmt/core.h>

#include <functional>
#include <utility>

#include "sql/execution/step_builder.h"
#include "sql/execution/topic_steps.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::NodeId;

// For a store that only records which keys exist.
class EmptyCodec final : public RowCodec {
 public:
  std::unique_ptr<Codec> clone() const override { return std::make_unique<EmptyCodec>(); }
  streams::Result<bool> encode(const void*, std::string&) override { return true; }
  streams::Result<bool> decode(std::string_view, void*) override { return true; }
};

// The output of a step that applies `mapper` to each row of `input`.
StepOutput derived_output(const StepOutput& input, NodeId node, streams::Mapper mapper) {
  StepOutput output{node, input.store};
  if (output.store) output.store->mappers.push_back(std::move(mapper));
  return output;
}

class KsqlBuilder final : public StepBuilder {
 public:
  explicit KsqlBuilder(const PlanGraph& part) : part_(part), plan_(part.plan), graph_(part.graph) {}

  SqlResult<StepOutput> add_step(const Step& step) override;

  // An aggregate's store serves pull queries too; other tables get a store of their result.
  TableOutput add_table(const StepOutput& last) override {
    const NodeId rows = plan_.revision > 0 && last.store ? with_repeated_rows(last.node, *last.store) : last.node;
    if (last.store && !last.store->is_source) return {rows, *last.store};
    const streams::StoreSpec result = part_.result_store();
    const NodeId stored = graph_.to_table(rows, result);
    const bool has_filter = last.store && plan_.analysis.query.where;
    return {has_filter ? with_old_values(graph_, stored) : rows, {result.name, stored}, last.store};
  }

  NodeId add_pushed_rows(const StepOutput& last) override {
    if (!deletes_absent_rows()) return last.node;
    const Step& step = plan_.steps.back();
    const streams::Format keys{internal_codec(step.key_width), std::make_shared<EmptyCodec>()};
    return with_old_values(graph_, graph_.to_table(last.node, {"sent", with_window(keys, step.partitioning.window)}));
  }

 private:
  NodeId input(const Step& step) const { return part_.input(step).node; }

  // A filter that has no old values turns every row that does not match into a deletion, and so may a foreign-key join.
  // Other joins and aggregates know the old values.
  bool deletes_absent_rows() const {
    const Analysis& analysis = plan_.analysis;
    if (analysis.kind != SourceKind::table || !analysis.query.group_by.empty()) return false;
    return analysis.joins.empty() ? analysis.query.where != nullptr
                                  : analysis.joins[0].strategy == JoinStrategy::foreign_key;
  }

  // CREATE OR REPLACE has changed what the stored rows yield.
  NodeId with_repeated_rows(NodeId updates, const StoredRows& store) const {
    NodeId rows = graph_.repeat_rows(store.node, "revision", plan_.revision);
    for (const streams::Mapper& mapper : store.mappers) rows = map_stream(graph_, rows, mapper);
    return graph_.merge(updates, rows);
  }

  template <class Relational>
  static SqlResult<StepOutput> add(const Relational&, const Step& step) {
    return invalid(fmt::format("A plan with ksqlDB's steps cannot have the step {}.", step.name()));
  }

  SqlResult<StepOutput> add(const ReadStep& read, const Step& step) const { return add_read(part_, read, step); }
  StepOutput add(const RepartitionStep& it, const Step& step) const { return add_repartition(part_, it, step); }
  StepOutput add(const ExplodeStep& it, const Step& step) const {
    return {add_explode(it, part_.rows(step), part_.operators())};
  }

  StepOutput add(const RekeyStep& rekey, const Step& step) const {
    const auto set_key = [select = key_selector(rekey, part_.log), drops = rekey.drops_nulls](Event event,
                                                                                              streams::Output& out) {
      event.key = select(event);
      if (event.key == nullptr && drops) return out.drop(streams::DropCause::null_key);
      out.forward(event);
    };
    return {graph_.transform(input(step), set_key)};
  }

  StepOutput add(const TableStep& table, const Step& step) const {
    const NodeId node = graph_.to_table(input(step), {table.store, part_.stored_format(step)});
    if (table.store.empty() || !plan_.analysis.joins.empty()) return {node};
    return {node, StoredRows{.name = table.store, .node = node, .is_source = true}};
  }

  StepOutput add(const FilterStep& filter, const Step& step) const {
    const StepOutput& from = part_.input(step);
    const streams::Mapper keep = as_mapper(row_predicate(filter.predicate, part_.log));
    // The old row may have passed the condition of a replaced query, so the result's store decides about deletions.
    const bool has_source_store = from.store && from.store->is_source;
    return derived_output(
        from, has_source_store ? map_stream(graph_, from.node, keep) : add_filter(part_, filter, step), keep);
  }

  StepOutput add(const ProjectStep& project, const Step& step) const {
    const streams::Mapper map = row_projector(project.columns, part_.log);
    return derived_output(part_.input(step), add_projection(part_, map, step), map);
  }

  // Rows whose join column is NULL because their source is missing stay out of the join, except in a LEFT join with a
  // table, where the joiner ignores the one partner.
  StepOutput add(const JoinStep& operation, const Step& step) const {
    const AnalyzedJoin& join = operation.join;
    const MissingSources missing = missing_sources_at(plan_, step);
    const std::size_t width = plan_.steps[step.inputs[0]].width;
    const streams::Joiner joiner = row_joiner(operation, width, plan_.steps[step.inputs[1]].width, missing);
    const bool keeps_left = join.kind == JoinKind::left || join.kind == JoinKind::outer;
    const NodeId all = input(step);
    if (missing.tested == 0 || (keeps_left && join.strategy != JoinStrategy::stream_stream))
      return {add_join(operation, step, all, joiner)};
    const auto has_column = [width, tested = missing.tested](const Event& event) {
      return (missing_sources(row_at(event.value), width) & tested) == 0;
    };
    const NodeId joinable =
        step.kind == SourceKind::table ? graph_.filter_table(all, has_column) : filter_stream(graph_, all, has_column);
    const NodeId joined = add_join(operation, step, joinable, joiner);
    if (!keeps_left) return {joined};
    const auto alone = [joiner](const Event& event) { return joiner(event, event.value, nullptr); };
    return {graph_.merge(joined, map_stream(graph_, filter_stream(graph_, all, std::not_fn(has_column)), alone))};
  }

  NodeId add_join(const JoinStep& operation, const Step& step, NodeId left, const streams::Joiner& joiner) const {
    const AnalyzedJoin& join = operation.join;
    NodeId right = part_.input(step, 1).node;
    streams::Format left_format = part_.stored_format(plan_.steps[step.inputs[0]]);
    streams::Format right_format = part_.stored_format(plan_.steps[step.inputs[1]]);
    if (join.kind == JoinKind::right) {
      std::swap(left, right);
      std::swap(left_format, right_format);
    }
    const streams::JoinKind kind = library_join_kind(join.kind);
    if (join.strategy == JoinStrategy::stream_table) {
      const NodeId stream = await_table(graph_, left, right, {operation.name + "-sorted", left_format});
      return graph_.join_stream_table(stream, right, kind, joiner);
    }
    if (join.strategy == JoinStrategy::table_table) return graph_.join_tables(left, right, kind, joiner);
    if (join.strategy == JoinStrategy::foreign_key) {
      const auto join_by_key = !plan_.rules.layout.lacks_delay_stores ? &streams::Graph::join_foreign_key_ordered
                                                                      : &streams::Graph::join_foreign_key;
      return (graph_.*join_by_key)(left, right, kind, key_selector({{operation.foreign_key}}, part_.log), joiner,
                                   left_format, right_format, {"", part_.stored_format(step)});
    }
    return graph_.join_streams(left, right, kind, join_windows(join.kind, *join.within), joiner,
                               {operation.name + "-left", left_format}, {operation.name + "-right", right_format});
  }

  NodeId sorted_input(const Step& step) const {
    if (plan_.rules.layout.lacks_delay_stores || !part_.needs_time_order()) return input(step);
    return graph_.sort_by_time(input(step), {"aggregate-sorted", part_.stored_format(plan_.steps[step.inputs[0]])});
  }

  StepOutput add(const AggregateStep& aggregate, const Step& step) const {
    const streams::StoreSpec store{"aggregate", {part_.stored_format(step).key, aggregate_codec(aggregate)}};
    const streams::Aggregator aggregator = row_aggregator(aggregate, part_.log);
    NodeId node{};
    if (!aggregate.table_key.empty()) {
      node = graph_.aggregate_table(
          input(step), key_selector({.key = aggregate.table_key, .drops_nulls = true}, part_.log),
          {store.format.key, internal_codec(plan_.steps[step.inputs[0]].width)}, aggregator, store);
    } else if (aggregate.window) {
      const bool has_versions = part_.is_looked_up() && !aggregate.is_final;
      node = graph_.aggregate_windows(
          has_versions ? sorted_input(step) : input(step),
          aggregate_windows(*aggregate.window, aggregate.is_final ? Emit::final : Emit::changes), aggregator, store);
    } else {
      node = graph_.aggregate(sorted_input(step), aggregator, store);
    }
    const streams::Mapper read = aggregate_reader(aggregate);
    return {graph_.map_table(node, read), StoredRows{.name = store.name, .node = node, .mappers = {read}}};
  }

  const PlanGraph& part_;
  const Plan& plan_;
  streams::Graph& graph_;
};

SqlResult<StepOutput> KsqlBuilder::add_step(const Step& step) {
  return std::visit([&](const auto& it) -> SqlResult<StepOutput> { return add(it, step); }, step.operation);
}

}  // namespace

std::unique_ptr<StepBuilder> ksql_builder(const PlanGraph& part) { return std::make_unique<KsqlBuilder>(part); }

}  // namespace highwater::sql
