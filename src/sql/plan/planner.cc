#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/relation.h"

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

class Planner {
 public:
  Planner(Plan& plan, const Catalog& catalog, const Properties& properties, QueryUse use)
      : plan_(plan),
        analysis_(plan.analysis),
        query_(plan.analysis.query),
        catalog_(catalog),
        properties_(properties),
        use_(use) {}

  SqlResult<void> plan(const Source* sink) {
    HW_TRY(read_error_settings(properties_, plan_));
    find_used_columns();
    Flow flow = read(analysis_.sources[0]);
    if (analysis_.joins.empty() && first_source().kind == SourceKind::table)
      to_table(flow, keeps_whole_rows() ? "source" : "");
    for (std::size_t i = 0; i < analysis_.joins.size(); ++i) HW_TRY(join(flow, i));
    HW_TRY(filter(flow, query_.where, "WHERE"));
    if (!query_.partition_by.empty()) HW_TRY(partition(flow));
    if (!analysis_.table_functions.empty()) HW_TRY(explode(flow));
    if (!query_.group_by.empty()) HW_TRY(aggregate(flow));
    HW_TRY(filter(flow, query_.having, "HAVING"));
    plan_.window = flow.partitioning.window;
    if (query_.window) plan_.window_lifetime = window_lifetime(*query_.window, query_.emit);
    return project(flow, sink);
  }

  SqlResult<void> materialize() {
    plan_.columns = first_source().columns;
    plan_.window = first_source().window;
    for (const Column& column : plan_.columns) {
      if (column.role != ColumnRole::key) used_.emplace(first_source().name, column.name);
    }
    read(analysis_.sources[0]);
    return read_error_settings(properties_, plan_);
  }

 private:
  const Source& first_source() const { return *analysis_.sources[0].source; }
  Scope scope(const Layout& row) const { return row.scope(catalog_, properties_); }
  bool in_record_key(const ResultColumn& column) const { return use_ == QueryUse::persistent && column.key_index; }

  // CREATE OR REPLACE may make such a query use other columns of the rows that it has stored.
  bool keeps_whole_rows() const {
    return use_ == QueryUse::persistent && first_source().kind == SourceKind::table && analysis_.joins.empty() &&
           query_.group_by.empty();
  }

  void add(Flow& flow, Step::Operation operation, std::string detail = {}) {
    plan_.steps.push_back({std::move(operation), flow.steps, std::move(detail), flow.kind, flow.partitioning,
                           flow.key.size(), flow.row.size(), flow.row.text()});
    flow.steps = {plan_.steps.size() - 1};
  }

  // SUM() and the like read ROWTIME.
  std::vector<ExprPtr> aggregate_calls() const {
    std::vector<ExprPtr> calls = analysis_.aggregates;
    for (ExprPtr& call : calls) {
      if (!call->args.empty() || call->text == "COUNT") continue;
      Expr copy = *call;
      copy.args.push_back(make_column(query_.from.alias, "ROWTIME", call->position));
      call = make_expr(std::move(copy));
    }
    return calls;
  }

  void find_used_columns() {
    std::vector<ExprPtr> roots = aggregate_calls();
    roots.insert(roots.end(), {query_.where, query_.having});
    roots.insert(roots.end(), query_.group_by.begin(), query_.group_by.end());
    roots.insert(roots.end(), query_.partition_by.begin(), query_.partition_by.end());
    for (const AnalyzedJoin& each : analysis_.joins) {
      if (!each.left_is_key) roots.push_back(each.left);
      if (!each.right_is_key) roots.push_back(each.right);
    }
    for (const ResultColumn& column : analysis_.columns) {
      if (!in_record_key(column)) roots.push_back(column.expr);
    }
    for (const ExprPtr& column : columns_in(roots)) used_.emplace(column->qualifier, column->text);
  }

  Flow read(const AliasedSource& from) {
    Flow flow{.partitioning = {from.source, from.source->window}};
    Columns columns = from.source->readable_columns();
    if (!keeps_whole_rows())
      std::erase_if(columns, [&](const Column& column) { return !used_.contains({from.alias, column.name}); });
    flow.row.add(from.alias, columns);
    for (const Column& column : from.source->columns_of(RecordPart::key)) flow.key.push_back(column.type);
    add(flow, ReadStep{from.source, std::move(columns)}, quote_identifier(from.source->name));
    return flow;
  }

  void to_table(Flow& flow, const std::string& store) {
    flow.kind = SourceKind::table;
    add(flow, TableStep{store}, store);
  }

  void repartition(Flow& flow, const Partitioning& target, const std::string& name, std::int32_t partitions) {
    flow.partitioning = target;
    add(flow, RepartitionStep{name, partitions}, name);
  }

  SqlResult<BoundExprs> bind_key(const std::vector<ExprPtr>& expressions, const Layout& row) const {
    BoundExprs key;
    for (const ExprPtr& expr : expressions) {
      HW_ASSIGN(key.emplace_back(), bind_expression(*expr, scope(row)));
      HW_TRY(check_key_type(key.back().type(), *expr));
    }
    return key;
  }

  SqlResult<void> rekey(Flow& flow, const std::vector<ExprPtr>& expressions, RekeyStep step = {}) {
    HW_ASSIGN(step.key, bind_key(expressions, flow.row));
    flow.key = types_of(step.key);
    add(flow, std::move(step), to_sql(expressions));
    return {};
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
  }

  SqlResult<void> bind_join_keys(Flow& left, Flow& right, JoinStep& step) {
    const AnalyzedJoin& on = step.join;
    if (on.strategy == JoinStrategy::foreign_key) {
      HW_ASSIGN(step.foreign_key, bind_expression(*on.left, scope(left.row)));
    } else if (!on.left_is_key) {
      HW_TRY(rekey(left, {on.left}));
    }
    if (!on.right_is_key) HW_TRY(rekey(right, {on.right}));
    const Type& type = step.foreign_key ? step.foreign_key.type() : left.key[0];
    if (type == right.key[0]) return {};
    return invalid(fmt::format("Both sides of a join need the same type, but {} is {} and {} is {}. Use CAST.",
                               to_sql(*on.left), type.text(), to_sql(*on.right), right.key[0].text()),
                   on.left->position);
  }

  SqlResult<void> join(Flow& left, std::size_t index) {
    const AnalyzedJoin& on = analysis_.joins[index];
    const AliasedSource& joined = analysis_.sources[index + 1];
    Flow right = read(joined);
    JoinStep step{on, fmt::format("join-{}", index + 1)};
    HW_TRY(bind_join_keys(left, right, step));
    copartition(left, right, step, joined.source->partitions);
    if (left.kind != first_source().kind) to_table(left, step.name + "-left");
    if (joined.source->kind == SourceKind::table) to_table(right, step.name + "-right");
    left.row.add(right.row);
    left.steps.push_back(right.steps[0]);
    step.appends_key = analysis_.synthetic_key && index + 1 == analysis_.joins.size();
    if (step.appends_key) left.row.add(analysis_.synthetic_key, left.key[0]);
    add(left, std::move(step),
        fmt::format("{} {}ON {} = {}", to_sql(on.kind), on.within ? to_sql(*on.within) + " " : "", to_sql(*on.left),
                    to_sql(*on.right)));
    return {};
  }

  SqlResult<void> filter(Flow& flow, const ExprPtr& condition, std::string_view clause) {
    if (!condition) return {};
    HW_ASSIGN(const BoundExpr predicate, bind_predicate(*condition, scope(flow.row), clause));
    add(flow, FilterStep{predicate}, to_sql(*condition));
    return {};
  }

  // The sink partitions by the new key, so this needs no repartition topic.
  SqlResult<void> partition(Flow& flow) {
    if (analysis_.drops_key()) {
      flow.partitioning.window.reset();
      return rekey(flow, {});
    }
    Layout old_key;
    if (analysis_.joins.empty()) old_key.add(query_.from.alias, first_source().columns_of(RecordPart::key));
    RekeyStep step;
    for (const ExprPtr& expr : query_.partition_by)
      step.from_old_key.push_back(bind_expression(*expr, scope(old_key)).value_or(BoundExpr()));
    return rekey(flow, query_.partition_by, std::move(step));
  }

  SqlResult<void> explode(Flow& flow) {
    ExplodeStep step;
    for (const ExprPtr& call : analysis_.table_functions) {
      HW_ASSIGN(step.functions.emplace_back(), bind_table_function(*call, scope(flow.row)));
      flow.row.add(call, step.functions.back().type().element());
    }
    add(flow, std::move(step), to_sql(analysis_.table_functions));
    return {};
  }

  // Only the aggregates' arguments go through the repartition topic.
  SqlResult<void> group_stream(Flow& flow) {
    HW_TRY(rekey(flow, query_.group_by, {.drops_nulls = true}));
    if (is_key(analysis_.input_key, query_.group_by) && !flow.partitioning.window) return {};
    Layout row;
    ProjectStep step;
    for (const ExprPtr& column : columns_in(aggregate_calls())) {
      if (row.find(*column)) continue;
      HW_ASSIGN(step.columns.emplace_back(), bind_expression(*column, scope(flow.row)));
      row.add(column, step.columns.back().type());
    }
    flow.row = std::move(row);
    add(flow, std::move(step));
    repartition(flow, {}, "aggregate", first_source().partitions);
    return {};
  }

  SqlResult<BoundAggregate> bind_call(const Expr& call, const Flow& flow) const {
    HW_ASSIGN(BoundAggregate bound, bind_aggregate(call, scope(flow.row)));
    if (flow.kind == SourceKind::table && !bound.function->can_undo()) {
      return invalid(fmt::format("{} cannot aggregate a table, because it cannot retract a changed row.", call.text),
                     call.position);
    }
    if (first_source().value_format.kind == FormatKind::delimited && bound.function->state_type().is_nested()) {
      return invalid(
          fmt::format("{} is not available on a DELIMITED source. Convert the source to another format first.",
                      call.text),
          call.position);
    }
    if (flow.kind == SourceKind::table) bound.retract_exactly(call.text);
    return bound;
  }

  SqlResult<void> aggregate(Flow& flow) {
    if (analysis_.aggregates.empty()) return refuse_without_aggregate(flow);
    AggregateStep step{.window = query_.window, .is_final = query_.emit == Emit::final};
    if (flow.kind == SourceKind::stream) {
      HW_TRY(group_stream(flow));
    } else {
      HW_ASSIGN(step.table_key, bind_key(query_.group_by, flow.row));
      flow.key = types_of(step.table_key);
      flow.partitioning = {};
    }
    Layout row;
    for (std::size_t i = 0; i < flow.key.size(); ++i) row.add(query_.group_by[i], flow.key[i]);
    for (const ExprPtr& call : aggregate_calls()) {
      HW_ASSIGN(const BoundAggregate bound, bind_call(*call, flow));
      row.add(analysis_.aggregates[step.aggregates.size()], bound.function->type());
      step.aggregates.push_back(bound);
    }
    std::string detail = "BY " + to_sql(query_.group_by);
    if (const auto& window = query_.window) {
      row.add(query_.from.alias, {{"WINDOWSTART", TypeKind::bigint}, {"WINDOWEND", TypeKind::bigint}});
      flow.partitioning.window = {window->kind, window->kind == WindowKind::session ? 0 : window->size};
      detail += " WINDOW " + to_sql(*window) + (step.is_final ? " EMIT FINAL" : "");
    }
    flow.row = std::move(row);
    flow.kind = SourceKind::table;
    add(flow, std::move(step), std::move(detail));
    for (const ResultColumn& column : analysis_.columns) HW_TRY(check_grouped(column.expr, flow));
    return check_grouped(query_.having, flow);
  }

  // A misspelled function is the likelier mistake, and binding names it.
  SqlResult<void> refuse_without_aggregate(const Flow& flow) const {
    for (const ResultColumn& column : analysis_.columns) {
      if (flow.row.missing_column(*column.expr) == nullptr) HW_TRY(bind_expression(*column.expr, scope(flow.row)));
    }
    return invalid("GROUP BY needs an aggregate function in SELECT or HAVING.", query_.group_by[0]->position);
  }

  SqlResult<void> check_grouped(const ExprPtr& expr, const Flow& flow) const {
    const Expr* column = expr ? flow.row.missing_column(*expr) : nullptr;
    if (column == nullptr) return {};
    for (const ExprPtr& call : calls_in({expr}, FunctionKind::unknown)) {
      if (catalog_.functions.contains(call->text)) continue;
      HW_TRY(bind_expression({.kind = ExprKind::call, .text = call->text, .position = call->position}, {}));
    }
    return invalid(
        fmt::format("Column {} must be in GROUP BY or inside an aggregate function.", quote_identifier(column->text)),
        column->position);
  }

  static SqlResult<BoundExpr> bind_result(const ExprPtr& expr, const Scope& names, const Column* target) {
    HW_ASSIGN(BoundExpr bound, bind_expression(*expr, names));
    if (bound.type().contains(TypeKind::null))
      return invalid("NULL has no type here. Write, for example, CAST(NULL AS STRING).", expr->position);
    if (target == nullptr || !widens_to(*expr, bound.type(), target->type)) return bound;
    HW_ASSIGN(const ExprPtr widened, cast_to(expr, target->type));
    return bind_expression(*widened, names);
  }

  SqlResult<void> project(Flow& flow, const Source* sink) {
    const Scope names = scope(flow.row);
    ProjectStep step{.is_stored =
                         use_ == QueryUse::persistent && flow.kind == SourceKind::table && query_.group_by.empty()};
    for (const ResultColumn& column : analysis_.columns) {
      if (!in_record_key(column)) {
        HW_ASSIGN(step.columns.emplace_back(),
                  bind_result(column.expr, names, sink != nullptr ? sink->find(column.name) : nullptr));
      }
      plan_.columns.push_back(column.key_index ? Column{column.name, flow.key[*column.key_index], ColumnRole::key}
                                               : Column{column.name, step.columns.back().type()});
    }
    flow.row = {};
    flow.row.add("", use_ == QueryUse::push ? plan_.columns : with_role(plan_.columns, ColumnRole::value));
    add(flow, std::move(step));
    plan_.steps.back().schema = schema_text(plan_.columns);
    return {};
  }

  Plan& plan_;
  const Analysis& analysis_;
  const Query& query_;
  const Catalog& catalog_;
  const Properties& properties_;
  QueryUse use_;
  std::set<std::pair<std::string, std::string>> used_;  // alias and column
};

SqlResult<PlanPtr> plan_plain_query(const Query& query, const Catalog& catalog, const Properties& properties,
                                    QueryUse use, const Source* sink) {
  const auto plan = std::make_shared<Plan>();
  HW_ASSIGN(plan->analysis, analyze(query, catalog, use));
  HW_TRY(Planner(*plan, catalog, properties, use).plan(sink));
  return plan;
}

}  // namespace

SqlResult<PlanPtr> plan_query(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                              const Source* sink) {
  if (!has_relational_syntax(query, catalog)) {
    SqlResult<PlanPtr> plain = plan_plain_query(query, catalog, properties, use, sink);
    if (plain || !reads_windowed_result(query, catalog)) return plain;
  }
  return plan_relational_query(query, catalog, properties, use, sink);
}

SqlResult<PlanPtr> plan_source_table(const SourcePtr& table, const Properties& properties) {
  const auto plan = std::make_shared<Plan>();
  plan->analysis = {.sources = {{table->name, table}}, .kind = SourceKind::table};
  HW_TRY(Planner(*plan, {}, properties, QueryUse::push).materialize());
  return plan;
}

}  // namespace highwater::sql
