// From the text of a query to its tree, and from the tree to steps.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/event_time.h"
#include "sql/plan/ksql_rules.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_total_joins = 128;

// A SELECT with too many joins of its own exceeds the total.
std::size_t count_joins(const Query& query) {
  std::size_t count = query.joins.size() > max_joins ? max_total_joins + 1 : query.joins.size();
  for (const Query* input : inputs_of(query)) count += count_joins(*input);
  return count;
}

void list_inputs(const RelationNode& node, Analysis& analysis) {
  for (const RelationPtr& input : node.inputs) list_inputs(*input, analysis);
  if (const auto* join = std::get_if<RelationNode::Join>(&node.operation); join != nullptr && join->keyed)
    analysis.joins.push_back(*join->keyed);
  const auto* read = std::get_if<RelationNode::Read>(&node.operation);
  if (read != nullptr && std::ranges::count(analysis.sources, read->from.source, &AliasedSource::source) == 0)
    analysis.sources.push_back(read->from);
}

SqlResult<BoundQuery> bind_in(const Query& query, const RelationContext& context) {
  if (count_joins(query) > max_total_joins)
    return invalid(
        fmt::format("A query may have at most {} joins in one SELECT, and {} in all.", max_joins, max_total_joins),
        query.from.position);
  HW_ASSIGN(BoundQuery bound, resolve_select(query, context));
  list_inputs(*bound.input, bound.analysis);
  for (const ResultColumn& column : bound.analysis.columns) bound.selected.push_back(column.name);
  HW_TRY(choose_result_key(bound, context));
  return bound;
}

SqlResult<PlanPtr> plan_in(const Query& query, const RelationContext& context) {
  HW_ASSIGN(const BoundQuery bound, bind_in(query, context));
  const auto plan = std::make_shared<Plan>(Plan{.analysis = bound.analysis,
                                                .rules = context.rules,
                                                .is_relational = !context.rules.keeps_record_keys,
                                                .selected = bound.selected});
  for (const ResultColumn& column : bound.analysis.columns)
    if (context.sink != nullptr && bound.analysis.kind == SourceKind::stream &&
        is_event_time(*bound.input, *column.expr))
      plan->time_columns.insert(column.name);
  HW_TRY(read_error_settings(context.properties, *plan));
  HW_TRY(plan->is_relational ? add_result_steps(bound, context, *plan) : add_ksql_steps(bound, context, *plan));
  keep_windows_of_view(*plan, state_ttl(context.properties));
  return plan;
}

}  // namespace

SqlResult<BoundQuery> bind_query(const Query& query, const Catalog& catalog, const Properties& properties,
                                 QueryUse use) {
  return bind_in(query, {catalog, properties, use, nullptr, choose_rules(query, catalog, properties, use)});
}

SqlResult<PlanPtr> plan_query(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                              const Source* sink, const StateLayout& layout) {
  RelationContext context{catalog, properties, use, sink, choose_rules(query, catalog, properties, use, sink, layout)};
  if (const std::string zone = property_or(properties, time_zone_property, "UTC"); !find_session_zone(zone))
    return invalid(fmt::format(
        "The time zone '{}' is unknown. Name a region such as Europe/Berlin, and install tzdata on every server.",
        zone));
  if (context.rules.is_view) {
    // It is a table if it can be. A replay must choose as its creation did, when the kind was unknown.
    Source table = *sink;
    table.kind = SourceKind::table;
    return plan_in(query, {catalog, properties, use, &table, context.rules});
  }
  SqlResult<PlanPtr> plan = plan_in(query, context);
  const bool fits = plan && (sink == nullptr || sink->kind == (*plan)->analysis.kind);
  const std::optional<Rules> other = fits ? std::nullopt : second_choice(context.rules, query, catalog);
  if (!other) return plan;
  context.rules = *other;
  return plan_in(query, context);
}

SqlResult<PlanPtr> plan_source_table(const SourcePtr& table, const Properties& properties, const StateLayout& layout) {
  const auto plan = std::make_shared<Plan>(Plan{.analysis = {.sources = {{table->name, table}}, .kind = table->kind},
                                                .rules = source_table_rules(layout),
                                                .columns = table->columns,
                                                .window = table->window});
  Columns stored = table->columns;
  std::erase_if(stored, [](const Column& column) { return column.role == ColumnRole::key; });
  Layout row;
  row.add(table->name, stored);
  plan->steps.push_back({.operation = ReadStep{table, stored},
                         .detail = quote_identifier(table->name),
                         .partitioning = {table, table->window},
                         .key_width = table->columns.size() - stored.size(),
                         .width = stored.size(),
                         .schema = row.text()});
  if (has_unknown_placement(*table, plan->rules) && !table->window) {
    Step moved = plan->steps.back();
    moved.operation = RepartitionStep{moved.detail = "source", table->partitions, table};
    moved.inputs = {0};
    plan->steps.push_back(std::move(moved));
  }
  HW_TRY(read_error_settings(properties, *plan));
  return plan;
}

}  // namespace highwater::sql
