#include "sql/engine/shared_tables.h"

#include <algorithm>
#include <utility>

#include "sql/engine/compatibility.h"
#include "sql/execution/shared_rows.h"
#include "sql/plan/step_order.h"

namespace highwater::sql {
namespace {

bool declares_columns(const Statement& statement) {
  return statement.kind == StatementKind::create_source ||
         (statement.kind == StatementKind::alter_source && statement.properties.empty());
}

// Whether each read of the table needs only its present rows.
bool reads_only_rows(const Plan& plan, const Source& table) {
  const auto is_position = [](const Column& it) { return it.name == "ROWPARTITION" || it.name == "ROWOFFSET"; };
  for (std::size_t index = 0; index < plan.steps.size(); ++index) {
    const auto* read = std::get_if<ReadStep>(&plan.steps[index].operation);
    if (read == nullptr || read->source->name != table.name) continue;
    const auto next = std::ranges::find_if_not(std::span(plan.steps).subspan(index + 1), is_any<RepartitionStep>);
    if (read->ignores_time || !is_any<ChangesStep>(*next) || std::ranges::any_of(read->columns, is_position))
      return false;
  }
  return true;
}

// Such a query has all rows, and writes each record once.
bool suits_readers(const PersistentQuery* publisher) {
  return publisher != nullptr && !publisher->plan->published_as.empty() && publisher->latest().expired.empty() &&
         property_or(publisher->properties, "processing.guarantee", "") != "at_least_once";
}

Properties choose_shared_tables(const Plan& plan, const PersistentQuery* running, const Command& command,
                                const Engine& engine) {
  if (!plan.rules.is_view || !plan.is_relational || plan.analysis.kind != SourceKind::table ||
      plan.rules.layout != StateLayout() || needs_order(plan) || !plan.recomputed.empty())
    return {};
  if (running == nullptr && (!command.shares_rows || !skips_versions(plan) ||
                             property_or(command.properties, "auto.offset.reset", "") == "latest"))
    return {};
  Properties tables;
  for (const auto& [alias, source] : plan.analysis.sources) {
    const PersistentQuery* publisher = source->has_envelope ? engine.query_of(source->name) : nullptr;
    const bool is_offered = running != nullptr
                                ? publisher != nullptr && running->plan->shared_rows.contains(source->name)
                                : suits_readers(publisher);
    if (is_offered && reads_only_rows(plan, *source)) tables[source->name] = publisher->id;
  }
  return tables;
}

// One task has all rows, so no topic need bring those of a key together.
void drop_exchange_topics(Plan& plan) {
  std::vector<bool> has_passed_state;
  for (Step& step : plan.steps) {
    const bool follows_state = std::ranges::any_of(step.inputs, [&](std::size_t it) { return has_passed_state[it]; });
    has_passed_state.push_back(follows_state ||
                               !is_any<ReadStep, ChangesStep, FilterStep, ProjectStep, ExchangeStep>(step));
    auto* exchange = std::get_if<ExchangeStep>(&step.operation);
    if (exchange == nullptr || exchange->topic.empty()) continue;
    step.detail.resize(step.detail.rfind(" THROUGH "));
    exchange->topic.clear();
    exchange->combines = follows_state;
  }
}

}  // namespace

bool may_share_rows(const Statement& statement, const Engine& engine, const Environment& environment) {
  if (statement.kind == StatementKind::create_as_select) return statement.is_view && environment.shares_rows();
  if (!declares_columns(statement)) return false;
  if (engine.catalog().find_source(statement.name)) return redefines_shared_table(statement, engine);
  return environment.shares_rows() && statement.source_kind == SourceKind::table &&
         std::ranges::count(statement.properties, "ENVELOPE", &WithProperty::name) > 0;
}

bool redefines_shared_table(const Statement& statement, const Engine& engine) {
  const bool redefines = statement.or_replace || statement.kind == StatementKind::alter_source;
  const PersistentQuery* own = redefines && declares_columns(statement) ? engine.query_of(statement.name) : nullptr;
  return own != nullptr && !own->plan->published_as.empty();
}

SqlResult<void> share_rows(PersistentQuery& query, const PersistentQuery* running, const Command& command,
                           const Engine& engine) {
  const auto plan = std::make_shared<Plan>(*query.plan);
  if (query.kind == PersistentQuery::Kind::source_table) {
    if (!command.shares_rows) return {};
    plan->published_as = query.id;
    plan->versions = Versions::skipped;
    plan->steps.resize(1);
    std::get<ReadStep>(plan->steps[0].operation).columns = query.target->columns;
    query.plan = plan;
    return {};
  }
  plan->shared_rows = choose_shared_tables(*plan, running, command, engine);
  if (running != nullptr && running->plan->shared_rows != plan->shared_rows)
    return invalid("The running query cannot be changed in place, because it would read other topics.");
  if (plan->shared_rows.empty()) return {};
  for (Step& step : plan->steps) {
    const Source* source = source_of(step);
    const PersistentQuery* publisher = source != nullptr ? publisher_of(*plan, *source, engine) : nullptr;
    if (publisher == nullptr) continue;
    step.detail += " FROM " + publisher->id;
    // Its rows may be from an earlier topic with this name.
    query.topic_ids[source->topic] = property_or(publisher->topic_ids, source->topic, "");
  }
  const auto is_one_task = [&](const AliasedSource& read) {
    return read.source->partitions == 1 && plan->shared_rows.contains(read.source->name);
  };
  if (std::ranges::all_of(plan->analysis.sources, is_one_task)) drop_exchange_topics(*plan);
  plan->of_events = std::exchange(query.plan, plan);
  return {};
}

std::string find_other_form(const Plan& plan, const Source& current) {
  if (!plan.shared_rows.contains(current.name)) return {};
  for (const Column& column : columns_read(plan, current.name))
    if (const Column* now = current.find(column.name);
        now != nullptr && shared_form_of(now->type) != shared_form_of(column.type))
      return column.name;
  return {};
}

const PersistentQuery* publisher_of(const Plan& plan, const Source& source, const Engine& engine) {
  const auto shared = plan.shared_rows.find(source.name);
  const auto found = shared != plan.shared_rows.end() ? engine.queries().find(shared->second) : engine.queries().end();
  return found != engine.queries().end() ? &found->second : nullptr;
}

}  // namespace highwater::sql
