#include "sql/execution/topology.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>

#include "client/internal/default_partitioners.h"
#include "sql/execution/captured_table.h"
#include "sql/execution/combined_changes.h"
#include "sql/execution/pass_through.h"
#include "sql/execution/recomputed_rows.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/source_reader.h"
#include "sql/execution/task_steps.h"
#include "sql/execution/union_cycles.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/internal_format.h"
#include "sql/plan/change_events.h"
#include "sql/plan/final_group.h"
#include "sql/plan/row_order.h"
#include "sql/plan/shared_topics.h"
#include "streams/operators/topics.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::Milliseconds;
using streams::NodeId;
using streams::Output;

void log_record_error(const streams::RecordError& error, streams::ErrorAction action, const ProcessingLog& log) {
  using Stage = streams::RecordError::Stage;
  using Kind = ProcessingError::Kind;
  std::string text = error.error.text;
  // Such an entry has no member for the topic.
  if (error.stage == Stage::produce) text = fmt::format("Cannot write to topic '{}': {}", error.topic, text);
  if (error.record != nullptr)
    text +=
        fmt::format(" (input {}-{}, offset {})", error.record->topic, error.record->partition, error.record->offset);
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

streams::ErrorHandler error_handler(const Plan& plan, const ProcessingLog& log) {
  return [log, on_timestamp = plan.fails_on_invalid_timestamp, on_input = plan.fails_on_undecodable_record,
          on_output = plan.fails_on_production_error](const streams::RecordError& error) {
    using Stage = streams::RecordError::Stage;
    bool fails = error.stage == Stage::timestamp ? on_timestamp : on_output;
    if (error.stage == Stage::decode_key || error.stage == Stage::decode_value) fails = on_input;
    // While the registry is down, skipping would lose good records.
    const auto action = fails || error.error.kind == streams::Error::Kind::unreachable ? streams::ErrorAction::fail
                                                                                       : streams::ErrorAction::skip;
    log_record_error(error, action, log);
    return action;
  };
}

// For a store that only records which keys exist.
class EmptyCodec final : public RowCodec {
 public:
  std::unique_ptr<Codec> clone() const override { return std::make_unique<EmptyCodec>(); }
  streams::Result<bool> encode(const void*, std::string&) override { return true; }
  streams::Result<bool> decode(std::string_view, void*) override { return true; }
};

// By join.
std::vector<MissingSources> find_missing_sources(const Analysis& analysis) {
  static_assert(max_joins < 63);
  std::vector<MissingSources> result;
  SourceSet optional = 0;
  for (const AnalyzedJoin& join : analysis.joins) {
    MissingSources own{.joined = SourceSet{2} << result.size()};
    // A table cannot have two rows without a partner under one key.
    if (join.left_is_key && (join.strategy != JoinStrategy::table_table || join.kind != JoinKind::outer)) {
      const auto source =
          std::ranges::find(analysis.sources, columns_in({join.left})[0]->qualifier, &AliasedSource::alias);
      own.tested = optional & (SourceSet{1} << (source - analysis.sources.begin()));
    }
    for (MissingSources& earlier : result) earlier.tested_later |= own.tested;
    if (join.kind == JoinKind::left || join.kind == JoinKind::outer) optional |= own.joined;
    if (join.kind == JoinKind::right || join.kind == JoinKind::outer) optional |= own.joined - 1;
    result.push_back(own);
  }
  return result;
}

// What a query shares with the tables that it computes again.
struct SharedGraph {
  const Plan& query;
  streams::Graph graph = {};
  std::map<std::string, NodeId> tables = {};  // the keys and values of those that are built, by name
  std::vector<Delay> delays = {};
};

class TopologyBuilder {
 public:
  // `prefix` is that of a recomputed table's stores and topics.
  TopologyBuilder(const Plan& plan, const ExecutionContext& context, SharedGraph& shared, std::string prefix = {})
      : plan_(plan),
        context_(context),
        shared_(shared),
        graph_(shared.graph),
        prefix_(std::move(prefix)),
        use_(prefix_.empty() ? ResultUse::written : ResultUse::recomputed),
        missing_(find_missing_sources(plan.analysis)),
        is_looked_up_(find_looked_up_steps(plan, use_)),
        orders_(derive_order(plan, use_)) {}

  SqlResult<Topology> persistent(const Source& target) {
    passed_ = find_pass_through(plan_, target);
    may_combine_ = find_combining_steps(plan_, orders_);
    HW_TRY(add_steps());
    Topology topology{.on_error = error_handler(plan_, context_.log)};
    if (plan_.revision > 0 && !plan_.is_relational) add_repeated_rows();
    if (!source_store_.empty()) topology.derived_table = view(target, source_store_);
    if (target.kind == SourceKind::table && store_.empty()) add_result_store();
    if (target.kind == SourceKind::table) topology.table = view(target, store_);
    if (!target.read_only) HW_TRY(add_sink(target));
    graph_.allow_missing_sources();  // of UNION ALL
    topology.graph = std::move(graph_);
    topology.delays = std::move(shared_.delays);
    add_query_delays(plan_, QueryUse::persistent, topology.delays);
    return topology;
  }

  SqlResult<Topology> push(const RowConsumer& consumer) {
    HW_TRY(add_steps());
    if (deletes_absent_rows()) {
      const Step& last = plan_.steps.back();
      const streams::Format keys{internal_codec(last.key_width), std::make_shared<EmptyCodec>()};
      drop_absent_deletions(graph_.to_table(nodes_.back(), {"sent", with_window(keys, last.partitioning.window)}));
    }
    const auto deliver = [consumer, columns = plan_.analysis.columns, kind = plan_.analysis.kind](const Event& event,
                                                                                                  Output&) {
      if (event.value != nullptr) {
        consumer({row_at(event.value)});
      } else if (kind == SourceKind::table) {
        consumer({tombstone(columns, event), true});
      }
    };
    graph_.name(graph_.transform(nodes_.back(), deliver), "CLIENT");
    add_query_delays(plan_, QueryUse::push, shared_.delays);
    return Topology{.graph = std::move(graph_),
                    .on_error = error_handler(plan_, context_.log),
                    .delays = std::move(shared_.delays)};
  }

  ResultTiming timing() {
    if (!add_steps()) return {};
    std::vector<std::int64_t> delays;
    delays.reserve(nodes_.size());
    for (const NodeId node : nodes_) delays.push_back(graph_.disorder(node).count());
    return {delays.back(), result_order(plan_, delays)};
  }

 private:
  static Row tombstone(const std::vector<ResultColumn>& columns, const Event& event) {
    Row row;
    for (const ResultColumn& column : columns) {
      row.push_back(column.key_index && event.key != nullptr ? row_at(event.key)[*column.key_index] : Value());
      // GROUP BY on a windowed table can make the bounds part of a key without a window.
      if (column.key_index || column.expr->kind != ExprKind::column || !is_window_bound(column.expr->text)) continue;
      row.back() = Value::int64(column.expr->text == "WINDOWSTART" ? event.window.start : event.window.end);
    }
    return row;
  }

  // A filter that has no old values turns every row that does not match into a deletion, and so may a foreign-key join.
  // Other joins and aggregates know the old values.
  bool deletes_absent_rows() const {
    const Analysis& analysis = plan_.analysis;
    if (plan_.is_relational || analysis.kind != SourceKind::table || !analysis.query.group_by.empty()) return false;
    return analysis.joins.empty() ? analysis.query.where != nullptr
                                  : analysis.joins[0].strategy == JoinStrategy::foreign_key;
  }

  // A filter of a stored table omits the deletion of a row that the store did not have.
  void drop_absent_deletions(NodeId stored) {
    nodes_.push_back(graph_.filter_table(stored, [](const Event&) { return true; }));
  }

  SqlResult<void> add_steps() {
    HW_TRY(add_recomputed_tables());
    const auto is_delayed = [this](std::size_t input) { return graph_.disorder(nodes_[input]).count() > 0; };
    for (const Step& step : plan_.steps) {
      const BuiltStep built{fmt::format("{}{}-{}", prefix_, step.name(), nodes_.size()), order(), count_nodes(graph_),
                            std::ranges::any_of(step.inputs, is_delayed)};
      set_scope(order(), is_ordered_by_time(step));
      HW_ASSIGN(
          const NodeId node,
          std::visit([&](const auto& operation) -> SqlResult<NodeId> { return add(operation, step); }, step.operation));
      nodes_.push_back(count_nodes(graph_) > built.first_node ? graph_.name(node, built.name) : node);
      add_step_delays(graph_, built, shared_.delays);
    }
    set_scope({}, false);
    return {};
  }

  // Of the step that is being added.
  const StepOrder& order() const { return orders_[nodes_.size()]; }
  bool needs_time_order() const { return order().need == OrderNeed::time; }

  // Unlike LATEST_BY_OFFSET, it wants a topic with several writers sorted even if their timestamps go back.
  static bool is_ordered_by_time(const Step& step) {
    const auto* rank = std::get_if<RankStep>(&step.operation);
    return rank != nullptr ? rank->keeps_first && !rank->order.empty() : is_any<OverStep>(step) && !step.changes;
  }

  void set_scope(const StepOrder& order, bool is_by_time) {
    streams::GraphScope scope{prefix_};
    if (is_by_time) scope.max_lead = Milliseconds(0);
    if (!keeps_versions(plan_) && use_ == ResultUse::written && order.need != OrderNeed::time)
      scope.max_lead = order.need == OrderNeed::none ? Milliseconds::max() : Milliseconds(order.max_lead);
    graph_.set_scope(std::move(scope));
  }

  SqlResult<void> add_recomputed_tables() {
    const auto& tables = shared_.query.recomputed;
    for (const Step& step : plan_.steps) {
      const Source* source = source_of(step);
      const auto found = source != nullptr ? tables.find(source->name) : tables.end();
      if (found == tables.end() || shared_.tables.contains(source->name)) continue;
      TopologyBuilder builder(*found->second.plan, context_, shared_,
                              fmt::format("recomputed-{}-", std::distance(tables.begin(), found) + 1));
      HW_TRY(builder.add_steps());
      HW_ASSIGN(shared_.tables[source->name], builder.with_result_time(*found->second.table));
    }
    return {};
  }

  // A delayed version would meet later rows of the other tables, and take their time.
  Milliseconds common_table_delay() const {
    Milliseconds delay{};
    if (use_ != ResultUse::recomputed || plan_.analysis.joins.empty()) return delay;
    for (const Step& step : plan_.steps) {
      const Source* source = source_of(step);
      if (source == nullptr) continue;
      if (source->kind == SourceKind::stream) return {};
      const auto built = shared_.tables.find(source->name);
      delay = std::max(delay,
                       built != shared_.tables.end() ? graph_.disorder(built->second) : Milliseconds(source->disorder));
    }
    return delay;
  }

  NodeId input(const Step& step) const { return nodes_[step.inputs[0]]; }

  // For a step's output in stores and internal topics. Keys keep the bytes that decided their partition.
  streams::Format stored_format(const Step& step) const {
    const Partitioning& by = step.partitioning;
    const CodecPtr key =
        by.source && by.is_reproducible() ? topic_format(*by.source, nullptr).key : internal_codec(step.key_width);
    return with_window({key, internal_codec(step.width + (lists_missing_sources(step) ? 1 : 0))}, by.window);
  }

  const MissingSources& missing_at(const Step& join) const {
    const auto is_join = [](const Step& step) { return std::holds_alternative<JoinStep>(step.operation); };
    return missing_[static_cast<std::size_t>(std::count_if(plan_.steps.data(), &join, is_join))];
  }

  bool lists_missing_sources(const Step& step) const {
    if (std::holds_alternative<JoinStep>(step.operation)) return missing_at(step).tested_later != 0;
    return !step.inputs.empty() && lists_missing_sources(plan_.steps[step.inputs[0]]);
  }

  NodeId filter_stream(NodeId stream, streams::Predicate keep) {
    return graph_.transform(stream, [test = std::move(keep)](const Event& event, Output& out) {
      if (event.value != nullptr && test(event)) out.forward(event);
    });
  }

  NodeId map_stream(NodeId stream, streams::Mapper function) {
    return graph_.transform(stream, [map = std::move(function)](Event event, Output& out) {
      if (event.value != nullptr) event.value = map(event);
      out.forward(event);
    });
  }

  SqlResult<NodeId> add(const ReadStep& read, const Step& step) {
    const Source& source = *read.source;
    const auto built = shared_.tables.find(source.name);
    HW_ASSIGN(NodeId node,
              built == shared_.tables.end()
                  ? read_topic(read, step)
                  : map_stream(built->second, row_reader(source, source.columns_of(RecordPart::value), read.columns)));
    // A recomputed table may share a topic with any other step, and a task cannot wait for itself.
    if (shared_.query.recomputed.empty() &&
        (!plan_.rules.waits_for_delayed_rows || !meets_own_repartition(plan_, source)) &&
        !closes_union_cycle(plan_, nodes_.size()))
      return node;
    const streams::StoreSpec rows{fmt::format("source-{}", nodes_.size()), stored_format(step)};
    node = graph_.repartition(node, rows.name, rows.format, source.partitions);
    const auto is_moved_again = [this](const Step& next) {
      const auto* repartition = std::get_if<RepartitionStep>(&next.operation);
      return repartition != nullptr && repartition->of_source && !plan_.omits(*repartition) &&
             next.inputs[0] == nodes_.size();
    };
    return std::ranges::any_of(plan_.steps, is_moved_again) ? node : with_table_delay(node, rows);
  }

  // It must be in the task of the join: alone, a table without updates would never release its last ones.
  NodeId with_table_delay(NodeId updates, const streams::StoreSpec& rows) {
    const Milliseconds delay = common_table_delay();
    return delay.count() > 0 ? add_update_delay(graph_, updates, rows, delay) : updates;
  }

  SqlResult<NodeId> read_topic(const ReadStep& read, const Step& step) {
    const Source& source = *read.source;
    const Columns decoded = decoded_columns(source, read.columns);
    HW_ASSIGN(auto timestamp, timestamp_extractor(source, decoded));
    const bool is_captured = reads_change_events(plan_, source);
    if (is_captured) timestamp = for_change_events(std::move(timestamp));
    if (read.ignores_time) timestamp = [](const Event&) { return std::int64_t{0}; };
    const ExtraDigits digits = plan_.rules.rounds_extra_digits ? ExtraDigits::rounded : ExtraDigits::refused;
    const streams::Format format =
        is_captured ? change_event_format(source, context_.registry, decoded)
                    : with_pass_through(topic_format(source, context_.registry, &decoded, digits), passed_);
    NodeId node = graph_.source(source.topic, format, std::move(timestamp));
    if (source.disorder > 0 && plan_.rules.waits_for_delayed_rows && !read.ignores_time)
      graph_.declare_disorder(node, Milliseconds(source.disorder));
    if (!shared_.query.recomputed.empty()) graph_.start_at(node, start_positions(plan_, source.topic));
    if (is_captured) {
      return add_captured_table({read.source, fmt::format("capture-{}", ++captured_tables_),
                                 row_reader(source, decoded, read.columns), read.columns.size(), stored_format(step)},
                                node, operators());
    }
    streams::Mapper reader;
    if (schema_text(decoded) != schema_text(read.columns)) reader = row_reader(source, decoded, read.columns);
    if (reader) node = map_stream(node, reader);
    if (shared_.query.routes.contains(source.topic)) return route(node, source, step);
    readers_.emplace(node, std::move(reader));
    return node;
  }

  SqlResult<NodeId> route(NodeId rows, const Source& source, const Step& step) {
    const std::string_view name = shared_.query.routes.at(source.topic);
    const auto* partitioner = std::ranges::find(client::default_partitioners, name, &client::DefaultPartitioner::name);
    if (partitioner == client::default_partitioners.end()) return invalid(fmt::format("Unknown partitioner {}.", name));
    // Neither a replacement in place nor another route changes this number.
    const auto reads = std::count_if(plan_.steps.data(), &step, [](const Step& it) { return is_any<ReadStep>(it); });
    const NodeId routed =
        streams::route_by_input_key(graph_, rows, {fmt::format("routed-{}", reads + 1), stored_format(step)},
                                    source.partitions, partitioner->partition);
    if (source.kind == SourceKind::table) graph_.require_order(routed);
    return routed;
  }

  NodeId add(const RekeyStep& rekey, const Step& step) {
    return graph_.transform(
        input(step), [select = key_selector(rekey, context_.log), drops = rekey.drops_nulls](Event event, Output& out) {
          event.key = select(event);
          if (event.key == nullptr && drops) return out.drop(streams::DropCause::null_key);
          out.forward(event);
        });
  }

  NodeId add(const RepartitionStep& repartition, const Step& step) {
    if (plan_.omits(repartition)) {
      if (shared_.query.recomputed.empty() && !plan_.routes.contains(repartition.of_source->topic) &&
          !reads_change_events(plan_, *repartition.of_source))
        graph_.check_partitioning(repartition.of_source->topic, repartition.accepts_other_partitioners);
      return input(step);
    }
    const streams::StoreSpec rows{repartition.name, stored_format(step)};
    const NodeId moved = graph_.repartition(input(step), rows.name, rows.format, repartition.partitions);
    if (repartition.merges_table()) graph_.require_order(moved);
    return repartition.of_source && is_any<ReadStep>(plan_.steps[step.inputs[0]]) ? with_table_delay(moved, rows)
                                                                                  : moved;
  }

  NodeId add(const TableStep& table, const Step& step) {
    if (plan_.analysis.joins.empty()) source_store_ = table.store;
    return stored_rows_ = graph_.to_table(input(step), {table.store, stored_format(step)});
  }

  // Rows whose join column is NULL because their source is missing stay out of the join, except in a LEFT join with a
  // table, where the joiner ignores the one partner.
  NodeId add(const JoinStep& operation, const Step& step) {
    const AnalyzedJoin& join = operation.join;
    const MissingSources& missing = missing_at(step);
    const std::size_t width = plan_.steps[step.inputs[0]].width;
    const streams::Joiner joiner = row_joiner(operation, width, plan_.steps[step.inputs[1]].width, missing);
    const bool keeps_left = join.kind == JoinKind::left || join.kind == JoinKind::outer;
    if (missing.tested == 0 || (keeps_left && join.strategy != JoinStrategy::stream_stream))
      return add_join(operation, step, joiner);
    const auto has_column = [width, tested = missing.tested](const Event& event) {
      return (missing_sources(row_at(event.value), width) & tested) == 0;
    };
    const NodeId all = input(step);
    nodes_[step.inputs[0]] =
        step.kind == SourceKind::table ? graph_.filter_table(all, has_column) : filter_stream(all, has_column);
    const NodeId joined = add_join(operation, step, joiner);
    if (!keeps_left) return joined;
    const auto alone = [joiner](const Event& event) { return joiner(event, event.value, nullptr); };
    return graph_.merge(joined, map_stream(filter_stream(all, std::not_fn(has_column)), alone));
  }

  NodeId add_join(const JoinStep& operation, const Step& step, const streams::Joiner& joiner) {
    const AnalyzedJoin& join = operation.join;
    std::size_t left = step.inputs[0];
    std::size_t right = step.inputs[1];
    if (join.kind == JoinKind::right) std::swap(left, right);
    const streams::JoinKind kind = library_join_kind(join.kind);
    if (join.strategy == JoinStrategy::stream_table) {
      const NodeId stream = await_table(graph_, nodes_[left], nodes_[right],
                                        {operation.name + "-sorted", stored_format(plan_.steps[left])});
      return graph_.join_stream_table(stream, nodes_[right], kind, joiner);
    }
    if (join.strategy == JoinStrategy::table_table)
      return graph_.join_tables(nodes_[left], nodes_[right], kind, joiner);
    const streams::Format left_format = stored_format(plan_.steps[left]);
    const streams::Format right_format = stored_format(plan_.steps[right]);
    if (join.strategy == JoinStrategy::foreign_key) {
      const auto add = plan_.rules.waits_for_delayed_rows ? &streams::Graph::join_foreign_key_ordered
                                                          : &streams::Graph::join_foreign_key;
      return (graph_.*add)(nodes_[left], nodes_[right], kind, key_selector({{operation.foreign_key}}, context_.log),
                           joiner, left_format, right_format, {"", stored_format(step)});
    }
    return graph_.join_streams(nodes_[left], nodes_[right], kind, join_windows(join.kind, *join.within), joiner,
                               {operation.name + "-left", left_format}, {operation.name + "-right", right_format});
  }

  NodeId add(const FilterStep& filter, const Step& step) {
    const streams::Predicate keep = row_predicate(filter.predicate, context_.log);
    after_store_.emplace_back([keep](const Event& event) { return keep(event) ? event.value : nullptr; });
    if (repeats_changes() && nodes_.size() > final_group(plan_).value_or(0)) return filter_revised(input(step), keep);
    if (step.changes) return add_change_mapper(graph_, input(step), after_store_.back());
    // The old row may have passed the condition of a replaced query, so the result's store decides about deletions.
    if (!source_store_.empty()) return map_stream(input(step), after_store_.back());
    if (step.kind == SourceKind::table) return graph_.filter_table(input(step), keep);
    const NodeId filtered = filter_stream(input(step), keep);
    if (const auto reader = readers_.find(input(step)); reader != readers_.end())
      graph_.select_in_batches(filtered, row_selector(filter.predicate, reader->second));
    return filtered;
  }

  NodeId add(const ExplodeStep& it, const Step& step) { return add_explode(it, rows(step), operators()); }

  NodeId sorted_input(const Step& step) {
    if (!plan_.rules.waits_for_delayed_rows || !needs_time_order()) return input(step);
    return graph_.sort_by_time(input(step), {"aggregate-sorted", stored_format(plan_.steps[step.inputs[0]])});
  }

  NodeId add(const AggregateStep& aggregate, const Step& step) {
    const streams::StoreSpec store{"aggregate", {stored_format(step).key, aggregate_codec(aggregate)}};
    const streams::Aggregator aggregator = row_aggregator(aggregate, context_.log);
    NodeId node{};
    if (!aggregate.table_key.empty()) {
      node = graph_.aggregate_table(
          input(step), key_selector({.key = aggregate.table_key, .drops_nulls = true}, context_.log),
          {store.format.key, internal_codec(plan_.steps[step.inputs[0]].width)}, aggregator, store);
    } else if (aggregate.window) {
      const bool has_versions = is_looked_up_[nodes_.size()] && !aggregate.is_final;
      node = graph_.aggregate_windows(
          has_versions ? sorted_input(step) : input(step),
          aggregate_windows(*aggregate.window, aggregate.is_final ? Emit::final : Emit::changes), aggregator, store);
    } else {
      node = graph_.aggregate(sorted_input(step), aggregator, store);
    }
    store_ = store.name;
    stored_rows_ = node;
    after_store_ = {aggregate_reader(aggregate)};
    return graph_.map_table(node, after_store_[0]);
  }

  NodeId add(const ProjectStep& project, const Step& step) {
    const streams::Mapper& map = after_store_.emplace_back(row_projector(project.columns, context_.log));
    if (step.changes) return add_change_mapper(graph_, input(step), map);
    return step.kind == SourceKind::table ? graph_.map_table(input(step), map) : map_stream(input(step), map);
  }

  NodeId add(const ChangesStep& changes, const Step& step) {
    streams::StoreSpec store{changes.store, stored_format(step)};
    if (changes.lifetime) store.retention = Milliseconds(*changes.lifetime) + graph_.disorder(input(step));
    store.is_final = order().need == OrderNeed::none;
    const NodeId table = graph_.to_table(input(step), store);
    // A filter makes the table send old values.
    const NodeId changed = graph_.filter_table(table, [](const Event&) { return true; });
    return repeats_changes() && !final_group(plan_)
               ? graph_.merge(changed, graph_.repeat_rows(table, "revision", plan_.revision))
               : changed;
  }

  // CREATE OR REPLACE has changed what an extended query makes of its final_group(), or else of its source's rows.
  bool repeats_changes() const { return plan_.is_relational && plan_.revision > 0 && prefix_.empty(); }

  // Any row may have passed the replaced condition, so each that fails is deleted.
  NodeId filter_revised(NodeId changes, const streams::Predicate& keep) {
    return graph_.transform(changes, [keep](Event event, Output& out) {
      if (event.value != nullptr) event.old_value = keep(event) ? nullptr : std::exchange(event.value, nullptr);
      out.forward(event);
    });
  }

  StepInput rows(const Step& step, std::size_t side = 0) const {
    const Step& from = plan_.steps[step.inputs[side]];
    return {nodes_[step.inputs[side]], from.key_width, from.width, from.changes};
  }
  OperatorContext operators() { return {graph_, context_.log, may_combine(), shared_.query.rules.defers_work}; }
  bool may_combine() const { return nodes_.size() < may_combine_.size() && may_combine_[nodes_.size()]; }

  NodeId add(const RowtimeStep&, const Step& step) { return add_rowtime(rows(step), operators()); }
  NodeId add(ExchangeStep exchange, const Step& step) {
    if (!needs_time_order()) exchange.sorting_store.clear();
    return add_exchange(exchange, rows(step), operators());
  }
  NodeId add(const LatestStep& it, const Step& step) { return add_latest(it, rows(step), operators()); }
  NodeId add(const GroupStep& it, const Step& step) {
    const bool repeats = repeats_changes() && final_group(plan_) == nodes_.size();
    return add_group(it, ordered_rows(step, it.store), operators(), repeats ? plan_.revision : 0);
  }
  NodeId add(const RankStep& it, const Step& step) { return add_rank(it, ordered_rows(step, it.store), operators()); }
  NodeId add(const OverStep& it, const Step& step) {
    return (step.changes ? add_changing_over : add_stream_over)(it, ordered_rows(step, it.store), operators());
  }
  NodeId add(const WindowsStep& it, const Step& step) { return add_windows(it, rows(step), operators()); }
  NodeId add(const TimeFilterStep& it, const Step& step) { return add_time_filter(it, rows(step), operators()); }
  NodeId add(const IdentityStep& it, const Step& step) { return add_identity(it, rows(step), operators()); }
  NodeId add(const UnionStep&, const Step& step) {
    std::vector<StepInput> inputs;
    for (std::size_t side = 0; side < step.inputs.size(); ++side) inputs.push_back(rows(step, side));
    return add_union(inputs, graph_);
  }
  NodeId add(const ResultStep&, const Step& step) { return add_result(step, rows(step), operators()); }
  NodeId add(const RowJoinStep& it, const Step& step) {
    std::array sides{rows(step), rows(step, 1)};
    // A delayed version would meet later rows of the other side, and take their time. The rows of a window may be
    // delayed for as long as it lives, so only a lookup is worth that wait. Those of another query are waited for.
    const Milliseconds delay = std::max(graph_.disorder(sides[0].node), graph_.disorder(sides[1].node));
    const bool aligns = step.changes && needs_time_order() && is_delayed_only_by_joins(plan_, nodes_.size());
    for (std::size_t side = 0; side < sides.size(); ++side) {
      if (is_looked_up_[nodes_.size()] || (aligns && graph_.disorder(sides[side].node) < delay))
        sides[side] = delayed_rows(step, side, it.name + (side == 0 ? "-left" : "-right"), delay);
      // Each version of a total meets all rows, so a join that has fallen behind must skip some.
      if (may_combine() && has_total(plan_, step.inputs[side]))
        sides[side].node = add_change_combiner(sides[side], graph_);
    }
    return add_row_join(it, sides[0], sides[1], operators());
  }

  // The stream of a lookup waits for the table's delay anyway, so sorting adds no latency there.
  StepInput ordered_rows(const Step& step, const std::string& name) {
    const auto* exchange = std::get_if<ExchangeStep>(&plan_.steps[step.inputs[0]].operation);
    if (!is_looked_up_[nodes_.size()] || (exchange != nullptr && !exchange->sorting_store.empty())) return rows(step);
    return delayed_rows(step, 0, name, graph_.disorder(input(step)));
  }

  StepInput delayed_rows(const Step& step, std::size_t side, const std::string& name, Milliseconds delay) {
    StepInput from = rows(step, side);
    if (delay.count() == 0) return from;
    // The timestamps of a window's rows never go back, and those rows need not ever be retracted.
    if (from.changes && !follows_windows(plan_, step.inputs[side]))
      from.node = add_retraction_times(from, name + "-times", graph_);
    from.node = add_delay(from, name + "-sorted", delay, graph_);
    return from;
  }

  SqlResult<NodeId> with_result_time(const Source& target) {
    NodeId node = nodes_.back();
    HW_ASSIGN(const auto extract, timestamp_extractor(target, target.columns_of(RecordPart::value)));
    if (extract) {
      node = graph_.transform(node, [extract, log = context_.log](Event event, Output& out) {
        const auto time = extract(event);
        if (!time) {
          log({.text = time.error().text});
          return out.drop(streams::DropCause::invalid_time);
        }
        event.timestamp = *time;
        out.forward(event);
      });
    }
    return node;
  }

  SqlResult<void> add_sink(const Source& target) {
    HW_ASSIGN(const NodeId node, with_result_time(target));
    const streams::Format format = with_pass_through(topic_format(target, context_.registry), passed_);
    const std::string& topic = context_.sink_topic.empty() ? target.topic : context_.sink_topic;
    const NodeId sink = graph_.name(graph_.sink(node, topic, format), "SINK");
    // Otherwise one record from the future would stop the query. In a table, all later results of its key would be
    // skipped.
    if (plan_.fails_on_production_error || (target.kind == SourceKind::table && !target.window))
      graph_.lower_refused_timestamps(sink);
    return {};
  }

  // CREATE OR REPLACE has changed what the stored rows yield.
  void add_repeated_rows() {
    NodeId rows = graph_.repeat_rows(stored_rows_, "revision", plan_.revision);
    for (const streams::Mapper& function : after_store_) rows = map_stream(rows, function);
    nodes_.push_back(graph_.merge(nodes_.back(), rows));
  }

  // An aggregate's store serves pull queries too; other tables get a store of their result.
  void add_result_store() {
    store_ = "result";
    after_store_.clear();
    // After a replacement, the store passes on each update, so the buffer combines those of the groups.
    if (const auto shared = result_buffer_store(plan_); shared || (repeats_changes() && final_group(plan_))) {
      const Step& result = plan_.steps.back();
      nodes_.push_back(add_result_buffer({nodes_.back(), result.key_width, result.width}, shared.value_or(""), graph_));
    }
    const NodeId stored = graph_.to_table(
        nodes_.back(), {store_, stored_format(plan_.steps.back()), Milliseconds(plan_.window_lifetime.value_or(0))});
    if (!source_store_.empty() && plan_.analysis.query.where) drop_absent_deletions(stored);
    if (repeats_changes()) return drop_absent_deletions(stored);
    if (!plan_.is_relational) return;
    nodes_.push_back(graph_.allow_skipping(stored));
    // Without a filter in between, each row of the result is the latest one of a group.
    std::size_t last = plan_.steps.back().inputs[0];
    while (std::holds_alternative<ProjectStep>(plan_.steps[last].operation)) last = plan_.steps[last].inputs[0];
    const auto* group = std::get_if<GroupStep>(&plan_.steps[last].operation);
    if (group != nullptr && !group->window) graph_.allow_skipping(nodes_[last]);
  }

  TableView view(const Source& target, const std::string& store) const {
    Columns stored = target.columns;
    std::erase_if(stored, [](const Column& column) { return column.role == ColumnRole::key; });
    std::vector<streams::Mapper> functions = after_store_;
    functions.push_back(row_reader(target, stored, target.readable_columns()));
    const auto read = [functions](Event event) {
      for (const streams::Mapper& function : functions) {
        if (event.value != nullptr) event.value = function(event);
      }
      return event.value;
    };
    const Partitioning& by = plan_.steps.back().partitioning;
    return {store, by.is_reproducible() && !plan_.is_relational, by.source != nullptr, read};
  }

  const Plan& plan_;
  const ExecutionContext& context_;
  SharedGraph& shared_;
  streams::Graph& graph_;
  std::string prefix_;
  ResultUse use_;
  std::vector<MissingSources> missing_;  // by join
  std::vector<bool> is_looked_up_;       // by step
  std::vector<StepOrder> orders_;        // by step
  std::vector<bool> may_combine_;        // by step; only in a persistent query
  int captured_tables_ = 0;
  std::optional<PassThrough> passed_;
  std::vector<NodeId> nodes_;                  // by step
  std::map<NodeId, streams::Mapper> readers_;  // the nodes with a source's rows, and their row_reader() if any
  std::string source_store_;                   // has whole rows of the only source; empty in a push query
  std::string store_;
  NodeId stored_rows_{};  // has store_, or else source_store_
  // From an entry of store_, or else of source_store_, to a row of the result.
  std::vector<streams::Mapper> after_store_;
};

}  // namespace

SqlResult<Topology> persistent_topology(const Plan& plan, const Source& target, const ExecutionContext& context) {
  SharedGraph shared{plan};
  return TopologyBuilder(plan, context, shared).persistent(target);
}

ResultTiming result_timing(const Plan& plan) {
  const auto is_delayed = [](const AliasedSource& from) {
    return from.source->disorder > 0 || from.source->order != RowOrder::by_time;
  };
  if (!plan.uses_stream_time() && std::ranges::none_of(plan.analysis.sources, is_delayed)) return {};
  const ExecutionContext context;
  SharedGraph shared{plan};
  return TopologyBuilder(plan, context, shared).timing();
}

SqlResult<Topology> push_topology(const Plan& plan, const RowConsumer& consumer, const ExecutionContext& context) {
  SharedGraph shared{plan};
  return TopologyBuilder(plan, context, shared).push(consumer);
}

}  // namespace highwater::sql
