// Turns a tree of relations into steps. Each relation computes and stores only the columns that are used above it.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "sql/plan/clock_course.h"
#include "sql/plan/event_time.h"
#include "sql/types/interval_value.h"

namespace highwater::sql {
namespace {

using Nulls = ExchangeStep::Nulls;

Exprs joined(Exprs first, const Exprs& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// The entries of the row that the expressions read.
Exprs used_entries(const Layout& row, const Exprs& expressions) {
  Exprs entries;
  for (const std::size_t index : row.used_by(expressions)) entries.push_back(row.expr(index));
  return entries;
}

// Whether an earlier join has sent the rows to the tasks of this very key.
bool is_joined_by(const RelationNode& node, const Exprs& key) {
  const auto* join = std::get_if<RelationNode::Join>(&node.operation);
  if (join == nullptr || join->within || join->is_lookup) return false;
  const auto equals_key = [&](const Exprs& compared) {
    return std::ranges::equal(compared, key, [](const ExprPtr& a, const ExprPtr& b) { return same_expr(*a, *b); });
  };
  return join->kind == JoinKind::inner && (equals_key(join->left) || equals_key(join->right));
}

bool ignores_ttl(const RelationNode& node) {
  if (std::holds_alternative<RelationNode::Project>(node.operation)) return ignores_ttl(*node.inputs[0]);
  const auto* rank = std::get_if<RelationNode::Rank>(&node.operation);
  return rank != nullptr && rank->ignores_ttl;
}

bool reads_iteration(const RelationNode& node, const RelationNode::Iteration& last) {
  if (const auto* own = std::get_if<RelationNode::Iteration>(&node.operation)) return own->rows == last.rows;
  return std::ranges::any_of(node.inputs, [&](const RelationPtr& input) { return reads_iteration(*input, last); });
}

std::unexpected<Error> unsupported_iteration() {
  return invalid(
      "In a materialized view, the SELECT that repeats can only filter, join and compute columns from the recursive "
      "rows. Move DISTINCT, groups and NOW() to the outer query, or use CREATE VIEW.");
}

class StepBuilder {
 public:
  // The output of the steps so far.
  struct Flow {
    std::vector<std::size_t> steps;
    Layout row;
    bool changes = false;
    std::size_t key_width = 0;
    Partitioning partitioning;
  };

  StepBuilder(const RelationContext& context, Plan& plan) : context_(context), plan_(plan) {
    for (const AliasedSource& from : plan.analysis.sources)
      partitions_ = std::max(partitions_, from.source->partitions);
  }

  SqlResult<Flow> build_all(const RelationNode& node) { return build(node, node.row.expressions()); }

  SqlResult<void> build_keyed(const RelationNode& node, std::size_t key_width) {
    HW_ASSIGN(Flow flow, build_all(node));
    const Exprs all = node.row.expressions();
    const Exprs key(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(key_width));
    // An interval has the form of the result's topic by now, which reading it as an interval would undo.
    const Layout typed = std::exchange(flow.row, {});
    for (std::size_t i = 0; i < typed.size(); ++i) {
      const Type& type = typed.type(i);
      const Type text = type.is_nested() ? Type::array(TypeKind::string) : Type(TypeKind::string);
      flow.row.add(typed.expr(i), is_interval_text(type) || has_interval_texts(type) ? text : type);
    }
    HW_TRY(exchange(flow, key, all, {.topic = node.is_placed_by(key) ? "" : "latest"}));
    add(flow, LatestStep{"latest", expiry_of(key, node)});
    return {};
  }

 private:
  // The rows of the result have at least the entries that `wanted` reads.
  SqlResult<Flow> build(const RelationNode& node, const Exprs& wanted) {
    return std::visit([&](const auto& operation) { return build(operation, node, used_entries(node.row, wanted)); },
                      node.operation);
  }

  void add(Flow& flow, Step::Operation operation, std::string detail = {}) {
    plan_.steps.push_back({std::move(operation), flow.steps, std::move(detail), SourceKind::stream, flow.partitioning,
                           flow.key_width, flow.row.size(), flow.row.text(), flow.changes});
    flow.steps = {plan_.steps.size() - 1};
  }

  // Stores and topics keep their names when the plan is made again.
  std::string next_name(std::string_view kind) { return fmt::format("{}-{}", kind, ++names_); }

  // The rows of a table stay until they are deleted, and those of a window have an end of their own.
  TimeToLive ttl_for(const RelationNode& input, const std::optional<Expiry>& expiry) const {
    return input.changes || expiry ? std::nullopt : state_ttl(context_.properties);
  }

  SqlResult<BoundExprs> bind_all(const Exprs& expressions, const Layout& row) const {
    BoundExprs bound;
    for (const ExprPtr& expr : expressions) {
      HW_ASSIGN(bound.emplace_back(), bind_expression(*expr, context_.scope(row)));
    }
    return bound;
  }

  // Equal numbers may have different scales.
  enum class Scales : bool { ignored, kept };

  SqlResult<void> exchange(Flow& flow, const Exprs& key, const Exprs& columns, ExchangeStep step,
                           Scales scales = Scales::ignored) {
    HW_ASSIGN(step.key, bind_all(key, flow.row));
    for (BoundExpr& part : step.key)
      if (scales == Scales::ignored) part = part.as_key();
    HW_ASSIGN(step.columns, bind_all(columns, flow.row));
    step.partitions = partitions_;
    flow.row = {};
    for (std::size_t i = 0; i < columns.size(); ++i) flow.row.add(columns[i], step.columns[i].type());
    flow.key_width = key.size();
    flow.partitioning = {};
    std::string detail = key.empty() ? "ALL" : "BY " + to_sql(key);
    if (!step.topic.empty()) detail += " THROUGH " + step.topic;
    add(flow, std::move(step), std::move(detail));
    return {};
  }

  SqlResult<Flow> gather(const RelationNode& input, const Exprs& key, const Exprs& wanted, ExchangeStep step) {
    HW_ASSIGN(Flow flow, build(input, joined(key, wanted)));
    HW_TRY(exchange(flow, key, used_entries(input.row, wanted), std::move(step)));
    return flow;
  }

  // Rekey belongs to ksqlDB's rules, and Sort, OneRow and Apply to pull queries.
  static SqlResult<Flow> build(const auto&, const RelationNode&, const Exprs&) {
    return invalid("The query has an operator that cannot run continuously.");
  }

  SqlResult<Flow> build(const RelationNode::Read& read, const RelationNode& node, const Exprs& used) {
    const auto& [alias, source] = read.from;
    Flow flow{.key_width = source->columns_of(RecordPart::key).size(), .partitioning = {source, source->window}};
    const Columns readable = source->readable_columns();
    Columns columns;
    for (const std::size_t index : node.row.used_by(used)) columns.push_back(readable[index]);
    flow.row.add(alias, columns);
    add(flow, ReadStep{source, std::move(columns), read.ignores_time}, quote_identifier(source->name));
    if (node.changes && !source->window && has_unknown_placement(*source, context_.rules)) {
      const std::string name = next_name("table");
      add(flow, RepartitionStep{name, source->partitions, source}, name);
    }
    flow.changes = node.changes;
    if (flow.changes) add(flow, ChangesStep{next_name("source"), source->window_lifetime});
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Filter& filter, const RelationNode& node, const Exprs& used) {
    HW_ASSIGN(Flow flow, build(*node.inputs[0], joined(used, {filter.condition})));
    HW_ASSIGN(const BoundExpr predicate, bind_predicate(*filter.condition, context_.scope(flow.row), filter.clause));
    add(flow, FilterStep{predicate}, to_sql(*filter.condition));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Project& project, const RelationNode& node, const Exprs& used) {
    if (const auto built = shared_.find(&node); built != shared_.end()) return built->second;
    Layout row;
    Exprs columns;
    bool has_time = false;
    for (const std::size_t index : node.row.used_by(used)) {
      row.add(node.row.expr(index), node.row.type(index));
      if (project.columns[index]) columns.push_back(project.columns[index]);
      has_time = !project.columns[index];  // only the last column
    }
    HW_ASSIGN(Flow flow, build(*node.inputs[0], columns));
    ProjectStep step;
    HW_ASSIGN(step.columns, bind_all(columns, flow.row));
    flow.row = {};
    for (std::size_t i = 0; i < columns.size(); ++i) flow.row.add(row.expr(i), row.type(i));
    add(flow, std::move(step), to_sql(columns));
    flow.row = std::move(row);
    if (has_time) add(flow, RowtimeStep{});
    if (project.is_shared) shared_[&node] = flow;
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Explode& explode, const RelationNode& node, const Exprs& used) {
    HW_ASSIGN(Flow flow, build(*node.inputs[0], joined(used, explode.calls)));
    ExplodeStep step;
    for (const ExprPtr& call : explode.calls) {
      HW_ASSIGN(step.functions.emplace_back(), bind_table_function(*call, context_.scope(flow.row)));
      flow.row.add(call, step.functions.back().type().element());
    }
    add(flow, std::move(step), to_sql(explode.calls));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Join& join, const RelationNode& node, Exprs used) {
    RowJoinStep step{next_name("join"), join.kind, join.within, join.is_lookup && !join.is_current, {}, join.expiry};
    step.is_current = join.is_current;
    step.has_time_bounds = join.time_distance.has_value();
    if (join.time_distance) {
      step.ttl = *join.time_distance + state_grace;
    } else if (!join.within && !join.is_lookup) {
      step.keeps_right_rows = ignores_ttl(*node.inputs[1]);
      step.ttl = ttl_for(*node.inputs[node.inputs[0]->changes && !step.keeps_right_rows ? 1 : 0], join.expiry);
    }
    if (join.condition) used.push_back(join.condition);
    const auto nulls = [&](JoinKind keeping) {
      if (join.kind == JoinKind::outer) return join.within ? Nulls::clear_key : Nulls::keep;
      return join.kind == keeping ? Nulls::keep : Nulls::skip;
    };
    HW_ASSIGN(Flow flow, gather(*node.inputs[0], join.left, used,
                                {.nulls = nulls(JoinKind::left),
                                 .topic = is_joined_by(*node.inputs[0], join.left) ? "" : step.name + "-left"}));
    HW_ASSIGN(Flow right, gather(*node.inputs[1], join.right, used,
                                 {.nulls = nulls(JoinKind::right), .topic = step.name + "-right"}));
    if (join.is_lookup && !join.is_stable) add(right, LatestStep{step.name + "-latest"});
    flow.row.add(right.row);
    flow.steps.push_back(right.steps[0]);
    flow.changes = node.changes;
    std::string detail =
        fmt::format("{} {}ON ({}) = ({})", to_sql(join.kind), join.within ? to_sql(*join.within) + " " : "",
                    to_sql(join.left), to_sql(join.right));
    if (join.condition) {
      HW_ASSIGN(step.condition, bind_predicate(*join.condition, context_.scope(flow.row), "JOIN ON"));
      detail += " AND " + to_sql(*join.condition);
    }
    add(flow, std::move(step), std::move(detail));
    return flow;
  }

  SqlResult<std::vector<GroupCall>> bind_calls(const Exprs& calls, const Flow& flow) const {
    const Layout& row = flow.row;
    std::vector<GroupCall> result;
    std::map<std::string, std::size_t> distinct_sets;
    for (const ExprPtr& written : calls) {
      const auto [call, is_distinct, filter] = split_aggregate(written);
      GroupCall bound;
      HW_ASSIGN(bound.aggregate, bind_aggregate(*call, context_.scope(row)));
      if (flow.changes) bound.aggregate.retract_exactly(call->text);
      if (filter) {
        HW_ASSIGN(bound.filter, bind_predicate(*filter, context_.scope(row), "FILTER"));
      }
      if (call->text == "MIN" || call->text == "MAX") {
        bound.extreme = call->text == "MIN" ? GroupCall::Extreme::minimum : GroupCall::Extreme::maximum;
      } else if (is_distinct) {
        // Other functions show the scale of a value.
        for (BoundExpr& argument : bound.aggregate.arguments)
          if (call->text == "COUNT") argument = argument.as_key();
        HW_ASSIGN(bound.distinct_keys, bind_distinct_keys(bound.aggregate.arguments, context_.rules.expressions));
        bound.distinct_set = distinct_sets.try_emplace(to_sql(call->args), result.size()).first->second;
      }
      result.push_back(std::move(bound));
    }
    return result;
  }

  SqlResult<Flow> build(const RelationNode::Group& group, const RelationNode& node, const Exprs&) {
    if (const auto built = groups_.find(group.written); built != groups_.end()) return built->second;
    const RelationNode& input = *node.inputs[0];
    GroupStep step{
        next_name("aggregate"), {}, group.window, group.is_final ? Emit::final : Emit::changes, group.expiry};
    step.closing = group.closing;
    step.keeps_empty = group.key.empty();
    step.starts_with_row = step.keeps_empty && !group.window && !context_.rules.layout.lacks_initial_rows;
    if (!group.window) step.ttl = ttl_for(input, group.expiry);
    Exprs arguments;
    for (const ExprPtr& call : group.calls) arguments.insert(arguments.end(), call->args.begin(), call->args.end());
    const auto depends_on_order = [](const ExprPtr& call) {
      return call->text.ends_with("_BY_OFFSET") || call->text.starts_with("COLLECT_");
    };
    // Later joins look up the versions of a group, unless it is that of a window.
    const bool is_by_order = std::ranges::any_of(group.calls, depends_on_order);
    const bool is_sorted = !input.changes && !group.window && (!group.expiry || is_by_order);
    HW_ASSIGN(Flow flow, gather(input, group.key, arguments,
                                {.nulls = group.drops_null_keys ? Nulls::log_and_skip : Nulls::keep,
                                 .topic = input.is_placed_by(group.key) && !step.starts_with_row ? "" : step.store,
                                 .sorting_store = is_sorted ? step.store + "-sorted" : "",
                                 .sorts_for_lookups = !is_by_order}));
    HW_ASSIGN(step.calls, bind_calls(group.calls, flow));
    flow.row = node.row;
    flow.changes = node.changes;
    std::string detail = group.key.empty() ? "ALL" : "BY " + to_sql(group.key);
    if (group.window) detail += " WINDOW " + to_sql(*group.window);
    if (group.is_final) detail += " EMIT FINAL";
    add(flow, std::move(step), std::move(detail));
    if (group.written != nullptr) groups_[group.written] = flow;
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Rank& rank, const RelationNode& node, Exprs used) {
    const RelationNode& input = *node.inputs[0];
    const ExprPtr& call = node.row.expr(input.row.size());
    std::erase(used, call);
    std::vector<SortItem> order = rank.order.order_by;
    const bool is_distinct = rank.keeps_first && order.empty();
    if (const auto key = std::ranges::find_if(input.keys, &RowKey::is_unique); key != input.keys.end() && !is_distinct)
      for (const Exprs& column : key->columns) order.push_back({column[0]});
    for (const SortItem& item : order) used.push_back(item.expr);
    RankStep step{next_name("rank"), {},          rank.limit,
                  rank.keeps_first,  rank.expiry, rank.ignores_ttl ? std::nullopt : ttl_for(input, rank.expiry)};
    const Exprs& partition = rank.order.partition_by;
    const bool is_sorted = !is_distinct && (rank.keeps_first || (!input.changes && !rank.expiry));
    HW_ASSIGN(Flow flow, gather(input, partition, used,
                                {.topic = input.is_placed_by(partition) ? "" : step.store,
                                 .sorting_store = is_sorted ? step.store + "-sorted" : "",
                                 .sorts_for_lookups = !rank.keeps_first}));
    HW_ASSIGN(step.order, bind_order(order, flow.row));
    flow.row.add(call, TypeKind::bigint);
    flow.changes = node.changes;
    add(flow, std::move(step), fmt::format("{} <= {}", to_sql(*call), rank.limit));
    return flow;
  }

  SqlResult<std::vector<SortColumn>> bind_order(const std::vector<SortItem>& order, const Layout& row) const {
    std::vector<SortColumn> columns;
    for (const SortItem& item : order) {
      HW_ASSIGN(const ExprPtr value, sort_expression(item.expr, context_.scope(row)));
      HW_ASSIGN(const BoundExpr bound, bind_expression(*value, context_.scope(row)));
      columns.push_back({bound, {item.descends, item.nulls_first}});
    }
    return columns;
  }

  SqlResult<Flow> build(const RelationNode::Over& over, const RelationNode& node, Exprs used) {
    const RelationNode& input = *node.inputs[0];
    std::erase_if(used, [&](const ExprPtr& expr) { return contains_expr(over.calls, *expr); });
    for (const ExprPtr& call : over.calls) used.insert(used.end(), call->args.begin(), call->args.end());
    OverStep step{.store = next_name("over"), .expiry = over.expiry};
    const Exprs& partition = over.window.partition_by;
    HW_ASSIGN(Flow flow, gather(input, partition, used,
                                {.topic = input.is_placed_by(partition) ? "" : step.store,
                                 .sorting_store = node.changes ? "" : step.store + "-sorted"}));
    HW_ASSIGN(step.order, bind_order(over.window.order_by, flow.row));
    for (const ExprPtr& call : over.calls) {
      HW_ASSIGN(step.functions.emplace_back(), bind_over(*call, context_.scope(flow.row)));
    }
    for (std::size_t i = 0; i < over.calls.size(); ++i) flow.row.add(over.calls[i], step.functions[i].type);
    flow.changes = node.changes;
    std::string detail = to_sql(over.calls);
    if (node.changes) {
      step.limit = over.limit;
      if (over.limit) detail += fmt::format(" <= {}", *over.limit);
    } else {
      step.ttl = ttl_for(input, over.expiry);
      step.waits_for_peers = std::ranges::any_of(
          step.functions, [](const OverFunction& it) { return it.frame.is_range && it.frame.end == 0; });
    }
    add(flow, std::move(step), std::move(detail));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Windows& windows, const RelationNode& node, const Exprs& used) {
    const RelationNode& input = *node.inputs[0];
    const TableWindow& window = windows.window;
    HW_ASSIGN(Flow flow, build(input, joined(used, {window.time})));
    HW_ASSIGN(const BoundExpr time, bind_expression(*window.time, context_.scope(flow.row)));
    for (std::size_t i = input.row.size(); i < node.row.size(); ++i) flow.row.add(node.row.expr(i), node.row.type(i));
    add(flow, WindowsStep{time, window},
        to_sql({window.time, make_interval(window.slide), make_interval(window.size), make_interval(window.offset)}));
    return flow;
  }

  // Each input ends with a projection, so all have exactly the used columns.
  SqlResult<Flow> build(const RelationNode::Union&, const RelationNode& node, const Exprs& used) {
    Flow flow{.changes = node.changes};
    for (const RelationPtr& input : node.inputs) {
      HW_ASSIGN(const Flow branch, build(*input, used));
      flow.steps.push_back(branch.steps[0]);
      flow.row = with_union_types(branch.row, node);
    }
    add(flow, UnionStep{});
    return flow;
  }

  // A row is retracted by the task that has added it, so this needs no exchange.
  SqlResult<Flow> build(const RelationNode::TimeFilter& filter, const RelationNode& node, const Exprs& used) {
    HW_ASSIGN(Flow flow, build(*node.inputs[0], joined(used, filter.times)));
    TimeFilterStep step{.store = next_name("timers"), .bounds = filter.bounds};
    HW_ASSIGN(step.times, bind_all(filter.times, flow.row));
    flow.changes = true;
    add(flow, std::move(step), to_sql(*filter.condition));
    return flow;
  }

  // Nor does this.
  SqlResult<Flow> build(const RelationNode::Clock& clock, const RelationNode& node, const Exprs& used) {
    const std::size_t last = node.row.size() - 1;
    const std::span probes(clock.probes.data(), contains_expr(used, *node.row.expr(last)) ? clock.probes.size() : 0);
    Exprs values;
    for (const ClockProbe& probe : probes) values.push_back(probe.value);
    HW_ASSIGN(Flow flow, build(*node.inputs[0], joined(used, values)));
    flow.row.add(node.row.expr(last), node.row.type(last));
    const Layout row = with_tried_time(flow.row);
    ClockStep step{next_name("clock")};
    for (const ClockProbe& probe : probes) {
      ClockTest test{.slack = probe.slack, .is_shared = row.used_by({probe.value}) == std::set{flow.row.size()}};
      HW_ASSIGN(test.value, bind_expression(*probe.value, context_.scope(row)));
      HW_ASSIGN(test.jumps, bind_all(probe.jumps, row));
      step.tests.push_back(std::move(test));
    }
    flow.changes = true;
    add(flow, std::move(step), to_sql(values));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Identity&, const RelationNode& node, const Exprs&) {
    const RelationNode& input = *node.inputs[0];
    Exprs columns = node.row.expressions();
    columns.pop_back();
    const IdentityStep step{next_name("identity")};
    HW_ASSIGN(Flow flow, build(input, columns));
    HW_TRY(exchange(flow, columns, {}, {.topic = input.is_placed_by(columns) ? "" : step.store}, Scales::kept));
    flow.row = node.row;
    add(flow, step);
    return flow;
  }

  // A recursion's step so far. What does not depend on its last iteration is an input.
  struct Iterations {
    const RelationNode::Iteration& last;
    RecursionStep step;
    std::vector<std::size_t> inputs;
  };

  SqlResult<Flow> build(const RelationNode::Recursion& recursion, const RelationNode& node, const Exprs&) {
    Iterations all{recursion.last, {.store = next_name("recursion"), .is_distinct = recursion.is_distinct}, {}};
    const Exprs columns = node.row.expressions();
    HW_TRY(add_input(all, *node.inputs[0], columns));
    HW_TRY(add_stages(all, *node.inputs[1], columns));
    std::vector<Type> types;
    for (std::size_t i = 0; recursion.is_distinct && i < node.row.size(); ++i) types.push_back(node.row.type(i));
    HW_ASSIGN(all.step.distinct_keys, bind_equality_keys(types, context_.rules.expressions));
    Flow flow{.steps = all.inputs, .row = node.row, .changes = true};
    add(flow, std::move(all.step), recursion.is_distinct ? "UNION" : "UNION ALL");
    return flow;
  }

  SqlResult<Layout> add_input(Iterations& all, const RelationNode& node, const Exprs& wanted) {
    HW_ASSIGN(const Flow flow,
              gather(node, {}, wanted, {.topic = fmt::format("{}-{}", all.step.store, all.inputs.size())}));
    all.inputs.push_back(flow.steps[0]);
    return flow.row;
  }

  // Returns the row after them, which has at least the entries that `wanted` reads.
  SqlResult<Layout> add_stages(Iterations& all, const RelationNode& node, const Exprs& wanted) {
    using Kind = RecursionStage::Kind;
    const Exprs used = used_entries(node.row, wanted);
    if (std::holds_alternative<RelationNode::Iteration>(node.operation)) return node.row;
    if (const auto* join = std::get_if<RelationNode::Join>(&node.operation))
      return add_join_stage(all, *join, node, used);
    RecursionStage stage;
    Layout row;
    if (const auto* filter = std::get_if<RelationNode::Filter>(&node.operation)) {
      HW_ASSIGN(row, add_stages(all, *node.inputs[0], joined(used, {filter->condition})));
      HW_ASSIGN(stage.condition, bind_predicate(*filter->condition, context_.scope(row), filter->clause));
    } else if (const auto* project = std::get_if<RelationNode::Project>(&node.operation)) {
      Exprs columns;
      for (const std::size_t index : node.row.used_by(used)) {
        if (!columns.emplace_back(project->columns[index])) return unsupported_iteration();
        row.add(node.row.expr(index), node.row.type(index));
      }
      HW_ASSIGN(const Layout input, add_stages(all, *node.inputs[0], columns));
      HW_ASSIGN(stage.values, bind_all(columns, input));
      stage.kind = Kind::project;
    } else if (const auto* explode = std::get_if<RelationNode::Explode>(&node.operation)) {
      HW_ASSIGN(row, add_stages(all, *node.inputs[0], joined(used, explode->calls)));
      for (const ExprPtr& call : explode->calls) {
        HW_ASSIGN(stage.values.emplace_back(), bind_table_function(*call, context_.scope(row)));
        row.add(call, stage.values.back().type().element());
      }
      stage.kind = Kind::explode;
    } else {
      return unsupported_iteration();
    }
    all.step.stages.push_back(std::move(stage));
    return row;
  }

  SqlResult<Layout> add_join_stage(Iterations& all, const RelationNode::Join& join, const RelationNode& node,
                                   Exprs used) {
    const bool is_left = reads_iteration(*node.inputs[0], all.last);
    const RelationNode& other = *node.inputs[is_left ? 1 : 0];
    RecursionStage stage{.kind = RecursionStage::Kind::join,
                         .keeps_unmatched = join.kind == (is_left ? JoinKind::left : JoinKind::right)};
    if (join.within || join.is_current || reads_iteration(other, all.last) ||
        (join.kind != JoinKind::inner && !stage.keeps_unmatched))
      return unsupported_iteration();
    if (join.condition) used.push_back(join.condition);
    const Exprs& key = is_left ? join.left : join.right;
    const Exprs& other_key = is_left ? join.right : join.left;
    HW_ASSIGN(Layout row, add_stages(all, *node.inputs[is_left ? 0 : 1], joined(used, key)));
    stage.input = all.inputs.size();
    HW_ASSIGN(const Layout partner, add_input(all, other, joined(used, other_key)));
    stage.input_width = partner.size();
    HW_ASSIGN(stage.values, bind_all(key, row));
    HW_ASSIGN(stage.input_key, bind_all(other_key, partner));
    for (BoundExprs* parts : {&stage.values, &stage.input_key})
      for (BoundExpr& part : *parts) part = part.as_key();
    row.add(partner);
    if (join.condition) {
      HW_ASSIGN(stage.condition, bind_predicate(*join.condition, context_.scope(row), "JOIN ON"));
    }
    all.step.stages.push_back(std::move(stage));
    return row;
  }

  const RelationContext& context_;
  Plan& plan_;
  std::int32_t partitions_ = 1;
  int names_ = 0;
  std::map<const Query*, Flow> groups_;  // a group has all its columns, so each use can share it
  std::map<const RelationNode*, Flow> shared_;
};

}  // namespace

SqlResult<void> add_relational_steps(const RelationNode& relation, const RelationContext& context, Plan& plan) {
  HW_TRY(StepBuilder(context, plan).build_all(relation));
  return {};
}

SqlResult<void> add_keyed_steps(const RelationNode& relation, std::size_t key_width, const RelationContext& context,
                                Plan& plan) {
  return StepBuilder(context, plan).build_keyed(relation, key_width);
}

}  // namespace highwater::sql
