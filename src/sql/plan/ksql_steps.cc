// Turns a tree under ksqlDB's rules into steps. A record keeps the key and the partition of its topic where it can.
#include <fmt/core.h>

#include <algorithm>

#include "sql/expression/gated_aggregate.h"
#include "sql/plan/ksql_rules.h"

namespace highwater::sql {
namespace {

// The output of the steps so far.
struct Flow {
  std::vector<std::size_t> steps;  // the inputs of the next step
  SourceKind kind = SourceKind::stream;
  Layout row;
  std::vector<Type> key;
  Partitioning partitioning;
};

std::vector<Type> types_of(const BoundExprs& expressions) {
  std::vector<Type> types;
  for (const BoundExpr& expr : expressions) types.push_back(expr.type());
  return types;
}

bool same_partitioning(const Partitioning& left, const Partitioning& right) {
  if (!left.source || !right.source) return left.source == right.source;
  return left.source->key_format == right.source->key_format;
}

class KsqlStepBuilder {
 public:
  KsqlStepBuilder(const RelationContext& context, Plan& plan)
      : context_(context), plan_(plan), analysis_(plan.analysis), query_(plan.analysis.query) {}

  SqlResult<void> build_result(const RelationNode& input) {
    for (const ResultColumn& column : analysis_.columns)
      if (!in_record_key(column)) use({column.expr});
    HW_ASSIGN(Flow flow, build(input));
    plan_.window = flow.partitioning.window;
    if (query_.window) plan_.window_lifetime = window_lifetime(*query_.window, query_.emit);
    return project(flow);
  }

 private:
  const Source& first_source() const { return *analysis_.sources[0].source; }
  Scope scope(const Layout& row) const { return context_.scope(row); }
  bool is_persistent() const { return context_.use == QueryUse::persistent; }
  bool in_record_key(const ResultColumn& column) const { return is_persistent() && column.key_index; }

  // CREATE OR REPLACE may make such a query use other columns of the rows that it has stored.
  bool keeps_whole_rows() const {
    return is_persistent() && first_source().kind == SourceKind::table && analysis_.joins.empty() &&
           query_.group_by.empty();
  }

  void add(Flow& flow, Step::Operation operation, std::string detail = {}) {
    plan_.steps.push_back({std::move(operation), flow.steps, std::move(detail), flow.kind, flow.partitioning,
                           flow.key.size(), flow.row.size(), flow.row.text()});
    flow.steps = {plan_.steps.size() - 1};
  }

  // Each operator names its columns before its inputs are built.
  void use(const Exprs& expressions) {
    for (const ExprPtr& column : columns_in(expressions)) used_.emplace(column->qualifier, column->text);
  }

  SqlResult<Flow> build(const RelationNode& node) {
    return std::visit([&](const auto& operation) { return build(operation, node); }, node.operation);
  }

  static SqlResult<Flow> build(const auto&, const RelationNode&) {
    return invalid("The query has an operator that ksqlDB's dialect lacks.");
  }

  SqlResult<Flow> build(const RelationNode::Read& read, const RelationNode& node) {
    const AliasedSource& from = read.from;
    Flow flow{.partitioning = {from.source, from.source->window}};
    Columns columns = from.source->readable_columns();
    if (!keeps_whole_rows())
      std::erase_if(columns, [&](const Column& column) { return !used_.contains({from.alias, column.name}); });
    flow.row.add(from.alias, columns);
    for (const Column& column : from.source->columns_of(RecordPart::key)) flow.key.push_back(column.type);
    add(flow, ReadStep{from.source, std::move(columns)}, quote_identifier(from.source->name));
    if (!node.changes || !analysis_.joins.empty()) return flow;
    // A push query without windows has one task for all partitions.
    if (is_persistent() && !from.source->window) restore_partitioning(flow, "source");
    to_table(flow, keeps_whole_rows() ? "source" : "");
    return flow;
  }

  void to_table(Flow& flow, const std::string& store) {
    flow.kind = SourceKind::table;
    add(flow, TableStep{store}, store);
  }

  void repartition(Flow& flow, const Partitioning& target, const std::string& name, std::int32_t partitions) {
    flow.partitioning = {target.source, target.window, true};
    add(flow, RepartitionStep{name, partitions}, name);
  }

  SqlResult<BoundExprs> bind_key(const Exprs& expressions, const Layout& row) const {
    BoundExprs key;
    for (const ExprPtr& expr : expressions) {
      HW_ASSIGN(const BoundExpr part, bind_expression(*expr, scope(row)));
      HW_TRY(check_key_type(part.type(), *expr));
      key.push_back(part.as_key());
    }
    return key;
  }

  SqlResult<void> rekey(Flow& flow, const std::vector<ExprPtr>& expressions, RekeyStep step = {}) {
    HW_ASSIGN(step.key, bind_key(expressions, flow.row));
    flow.key = types_of(step.key);
    add(flow, std::move(step), to_sql(expressions));
    return {};
  }

  // Clients differ in how they partition keys: librdkafka's default is not Java's, which queries use.
  void restore_partitioning(Flow& side, const std::string& name, bool accepts_other_partitioners = false) {
    Partitioning& by = side.partitioning;
    if (!by.source || by.is_repartitioned || !has_unknown_placement(*by.source, context_.rules)) return;
    by.is_repartitioned = true;
    add(side, RepartitionStep{name, by.source->partitions, by.source, accepts_other_partitioners},
        accepts_other_partitioners ? name + ", IF THE TOPIC HAS SEVERAL PARTITIONERS" : name);
  }

  // Moves as few sides as possible, and a stream rather than a table.
  void copartition(Flow& left, Flow& right, const JoinStep& step, std::int32_t right_partitions) {
    const bool independent = step.join.strategy == JoinStrategy::foreign_key;
    const bool left_usable = (independent || step.join.left_is_key) && left.partitioning.is_reproducible();
    const bool right_usable = step.join.right_is_key && right.partitioning.is_reproducible();
    Partitioning target{nullptr, left.partitioning.window};
    if (!independent && left_usable) target.source = left.partitioning.source;
    if (!independent && right_usable && (!left_usable || step.join.strategy == JoinStrategy::stream_table))
      target.source = right.partitioning.source;
    const auto fits = [&](const Flow& side) { return independent || same_partitioning(side.partitioning, target); };
    if (!left_usable || !fits(left)) repartition(left, target, step.name + "-left", first_source().partitions);
    if (!right_usable || !fits(right)) repartition(right, target, step.name + "-right", right_partitions);
    restore_partitioning(left, step.name + "-left");
    restore_partitioning(right, step.name + "-right");
  }

  SqlResult<void> bind_join_keys(Flow& left, Flow& right, JoinStep& step) {
    const AnalyzedJoin& on = step.join;
    if (on.strategy == JoinStrategy::foreign_key) {
      HW_ASSIGN(const BoundExpr key, bind_expression(*on.left, scope(left.row)));
      step.foreign_key = key.as_key();
    } else if (!on.left_is_key) {
      HW_TRY(rekey(left, {on.left}));
    }
    if (!on.right_is_key) HW_TRY(rekey(right, {on.right}));
    const Type& type = step.foreign_key ? step.foreign_key.type() : left.key[0];
    if (type.has_form_of(right.key[0])) return {};
    return invalid(fmt::format("Both sides of a join need the same type, but {} is {} and {} is {}. Use CAST.",
                               to_sql(*on.left), type.text(), to_sql(*on.right), right.key[0].text()),
                   on.left->position);
  }

  SqlResult<Flow> build(const RelationNode::Join& join, const RelationNode& node) {
    const AnalyzedJoin on = join.keyed.value_or(AnalyzedJoin());
    use({on.left_is_key ? nullptr : on.left, on.right_is_key ? nullptr : on.right});
    HW_ASSIGN(Flow left, build(*node.inputs[0]));
    HW_ASSIGN(Flow right, build(*node.inputs[1]));
    JoinStep step{on, fmt::format("join-{}", ++joins_)};
    HW_TRY(bind_join_keys(left, right, step));
    copartition(left, right, step, source_read_by(*node.inputs[1]).source->partitions);
    if (left.kind != first_source().kind) to_table(left, step.name + "-left");
    if (node.inputs[1]->changes) to_table(right, step.name + "-right");
    left.row.add(right.row);
    left.steps.push_back(right.steps[0]);
    step.appends_key = node.row.size() > node.inputs[0]->row.size() + node.inputs[1]->row.size();
    if (step.appends_key) left.row.add(node.row.expr(node.row.size() - 1), left.key[0]);
    add(left, std::move(step),
        fmt::format("{} {}ON {} = {}", to_sql(on.kind), on.within ? to_sql(*on.within) + " " : "", to_sql(*on.left),
                    to_sql(*on.right)));
    return left;
  }

  SqlResult<Flow> build(const RelationNode::Filter& filter, const RelationNode& node) {
    use({filter.condition});
    HW_ASSIGN(Flow flow, build(*node.inputs[0]));
    Scope names = scope(flow.row);
    // A pull query on a stream filters as one on a table does.
    if (context_.use == QueryUse::push && query_.emit == Emit::none) names.rules = names.rules.standard();
    HW_ASSIGN(const BoundExpr predicate, bind_predicate(*filter.condition, names, filter.clause));
    add(flow, FilterStep{predicate}, to_sql(*filter.condition));
    return flow;
  }

  // The sink partitions by the new key, so this needs no repartition topic.
  SqlResult<Flow> build(const RelationNode::Rekey& by, const RelationNode& node) {
    use(by.key);
    HW_ASSIGN(Flow flow, build(*node.inputs[0]));
    if (by.key.empty()) flow.partitioning.window.reset();
    Layout old_key;
    if (analysis_.joins.empty()) old_key.add(query_.from.alias, first_source().columns_of(RecordPart::key));
    RekeyStep step;
    for (const ExprPtr& expr : by.key)
      step.from_old_key.push_back(bind_expression(*expr, scope(old_key)).value_or(BoundExpr()));
    HW_TRY(rekey(flow, by.key, std::move(step)));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Explode& explode, const RelationNode& node) {
    HW_ASSIGN(Flow flow, build(*node.inputs[0]));
    ExplodeStep step;
    for (const ExprPtr& call : explode.calls) {
      HW_ASSIGN(step.functions.emplace_back(), bind_table_function(*call, scope(flow.row)));
      flow.row.add(call, step.functions.back().type().element());
    }
    add(flow, std::move(step), to_sql(explode.calls));
    return flow;
  }

  // Only the aggregates' arguments go through the repartition topic.
  SqlResult<void> send_to_groups(Flow& flow, const Exprs& calls) {
    Layout row;
    ProjectStep step;
    for (const ExprPtr& column : columns_in(calls)) {
      if (row.find(*column)) continue;
      HW_ASSIGN(step.columns.emplace_back(), bind_expression(*column, scope(flow.row)));
      row.add(column, step.columns.back().type());
    }
    flow.row = std::move(row);
    add(flow, std::move(step));
    repartition(flow, {}, "aggregate", first_source().partitions);
    return {};
  }

  SqlResult<BoundAggregate> bind_call(const ExprPtr& written, const Flow& flow) const {
    const AggregateCall parts = split_aggregate(written);
    HW_ASSIGN(BoundAggregate bound, bind_aggregate(*parts.call, scope(flow.row)));
    if (first_source().value_format.kind == FormatKind::delimited && bound.function->state_type().is_nested()) {
      return invalid(
          fmt::format("{} is not available on a DELIMITED source. Convert the source to another format first.",
                      written->text),
          written->position);
    }
    if (flow.kind == SourceKind::table && !plan_.rules.layout.has_rounded_sums) bound.retract_exactly(written->text);
    if (!parts.filter) return bound;
    HW_ASSIGN(const BoundExpr gate, bind_predicate(*parts.filter, scope(flow.row), "FILTER"));
    return gate_aggregate(bound, gate);
  }

  SqlResult<Flow> build(const RelationNode::Group& group, const RelationNode& node) {
    Exprs calls;
    for (const ExprPtr& call : group.calls) calls.push_back(with_rowtime(call, query_));
    use(calls);
    use(group.key);
    HW_ASSIGN(Flow flow, build(*node.inputs[0]));
    AggregateStep step{.window = group.window, .is_final = group.is_final};
    if (flow.kind == SourceKind::stream) {
      HW_TRY(rekey(flow, group.key, {.drops_nulls = group.drops_null_keys}));
      if (!is_record_key(*node.inputs[0], group.key) || flow.partitioning.window) HW_TRY(send_to_groups(flow, calls));
      if (is_persistent()) restore_partitioning(flow, "aggregate", true);
    } else {
      HW_ASSIGN(step.table_key, bind_key(group.key, flow.row));
      flow.key = types_of(step.table_key);
      flow.partitioning = {};
    }
    for (const ExprPtr& call : calls) {
      HW_ASSIGN(step.aggregates.emplace_back(), bind_call(call, flow));
    }
    std::string detail = "BY " + to_sql(group.key);
    if (node.window) flow.partitioning.window = node.window->shape;
    if (group.window) detail += " WINDOW " + to_sql(*group.window) + (step.is_final ? " EMIT FINAL" : "");
    flow.row = node.row;
    flow.kind = SourceKind::table;
    add(flow, std::move(step), std::move(detail));
    return flow;
  }

  SqlResult<void> project(Flow& flow) {
    ProjectStep step{.is_stored = is_persistent() && flow.kind == SourceKind::table && query_.group_by.empty()};
    for (const ResultColumn& column : analysis_.columns) {
      if (!in_record_key(column)) {
        HW_ASSIGN(step.columns.emplace_back(), bind_expression(*column.expr, scope(flow.row)));
        HW_TRY(check_column_type(step.columns.back().type(), *column.expr));
      }
      plan_.columns.push_back(column.key_index ? Column{column.name, flow.key[*column.key_index], ColumnRole::key}
                                               : Column{column.name, step.columns.back().type()});
    }
    flow.row = {};
    flow.row.add("", is_persistent() ? with_role(plan_.columns, ColumnRole::value) : plan_.columns);
    add(flow, std::move(step));
    plan_.steps.back().schema = schema_text(plan_.columns);
    return {};
  }

  const RelationContext& context_;
  Plan& plan_;
  const Analysis& analysis_;
  const Query& query_;
  std::set<std::pair<std::string, std::string>> used_;  // alias and column
  int joins_ = 0;
};

}  // namespace

SqlResult<void> add_ksql_steps(const BoundQuery& bound, const RelationContext& context, Plan& plan) {
  return KsqlStepBuilder(context, plan).build_result(*bound.input);
}

}  // namespace highwater::sql
