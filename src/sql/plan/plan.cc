#include "sql/plan/plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "sql/plan/step_order.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t day = 86'400'000;

void append_step_text(const Plan& plan, std::size_t index, std::size_t depth, std::string& out) {
  const Step& step = plan.steps[index];
  const std::string state = plan.state_text(step);
  out +=
      fmt::format("{:{}}> [ {} ]{}{} | Schema: {}{}{}\n", "", 2 * depth + 1, step.name(),
                  step.detail.empty() ? "" : " ", step.detail, step.schema, state.empty() ? "" : " | State: ", state);
  for (const std::size_t input : step.inputs) append_step_text(plan, input, depth + 1, out);
}

template <class Operation, class Test>
bool has_step(const Plan& plan, const Test& test) {
  return std::ranges::any_of(plan.steps, [&](const Step& step) {
    const auto* operation = std::get_if<Operation>(&step.operation);
    return operation != nullptr && test(*operation);
  });
}

}  // namespace

std::string_view Step::name() const {
  constexpr std::string_view names[] = {"SOURCE",   "REKEY",     "REPARTITION", "TABLE",    "JOIN",    "FILTER",
                                        "FLAT_MAP", "AGGREGATE", "PROJECT",     "TABLE",    "ROWTIME", "EXCHANGE",
                                        "LATEST",   "JOIN",      "AGGREGATE",   "RANK",     "RESULT",  "OVER",
                                        "WINDOWS",  "UNION",     "TIME_FILTER", "IDENTITY", "CLOCK",   "RECURSION"};
  static_assert(std::size(names) == std::variant_size_v<Operation>);
  return names[operation.index()];
}

bool Plan::reads(std::string_view source) const {
  return std::ranges::any_of(analysis.sources, [&](const AliasedSource& from) { return from.source->name == source; });
}

bool Plan::is_stateless() const {
  if (analysis.kind != SourceKind::stream || !analysis.joins.empty()) return false;
  return !has_step<ExchangeStep>(*this, [](const ExchangeStep&) { return true; });
}

bool Plan::aggregates_table() const {
  if (!is_relational) return analysis.sources[0].source->kind == SourceKind::table && !analysis.query.group_by.empty();
  return std::ranges::any_of(
      steps, [](const Step& step) { return step.changes && is_any<ExchangeStep, TimeFilterStep, ClockStep>(step); });
}

bool Plan::uses_stream_time() const {
  return analysis.query.window || has_step<JoinStep>(*this, [](const JoinStep& it) { return it.join.within; }) ||
         has_step<RowJoinStep>(*this, [](const RowJoinStep& it) { return it.within; }) ||
         has_step<GroupStep>(*this, [](const GroupStep& it) { return it.window || it.closing; }) ||
         has_step<OverStep>(*this, [](const OverStep& it) { return it.waits_for_peers; });
}

bool Plan::depends_on_order() const {
  return is_relational ? !is_stateless() : !analysis.joins.empty() || analysis.query.window;
}

std::string Plan::text() const {
  std::string out;
  append_step_text(*this, steps.size() - 1, 0, out);
  return out;
}

std::string rows_topic_name(std::string_view prefix, std::string_view query_id) {
  return fmt::format("{}query_{}-rows-changelog", prefix, query_id);
}

Catalog with_partitions(Catalog catalog, const PartitionCounts& counts) {
  for (const auto& [name, count] : counts) {
    const auto found = catalog.sources.find(name);
    if (found == catalog.sources.end()) continue;
    const auto source = std::make_shared<Source>(*found->second);
    source->partitions = count;
    found->second = source;
  }
  return catalog;
}

SqlResult<void> read_error_settings(const Properties& properties, Plan& plan) {
  for (const auto& [name, flag] : {std::pair{"ksql.timestamp.throw.on.invalid", &plan.fails_on_invalid_timestamp},
                                   {"ksql.fail.on.deserialization.error", &plan.fails_on_undecodable_record},
                                   {"ksql.fail.on.production.error", &plan.fails_on_production_error}}) {
    const std::string value = upper_case(property_or(properties, name, *flag ? "true" : "false"));
    if (value != "TRUE" && value != "FALSE") return invalid(fmt::format("{} must be true or false.", name));
    *flag = value == "TRUE";
  }
  return {};
}

std::int64_t default_grace(std::int64_t size) { return std::max<std::int64_t>(day - size, 0); }

std::int64_t grace_of(const WindowClause& window, Emit emit) {
  return window.grace.value_or(emit == Emit::final ? 0 : default_grace(window.size));
}

// The extra day is for producers whose partitions are far apart.
std::int64_t window_lifetime(const WindowClause& window, Emit emit) {
  const std::int64_t open = window.size + grace_of(window, emit);
  return window.retention ? std::max(*window.retention, open) : open + day;
}

SqlResult<void> check_column_type(const Type& type, const Expr& column) {
  if (!type.contains(TypeKind::null)) return {};
  return invalid("NULL has no type here. Write, for example, CAST(NULL AS STRING).", column.position);
}

SqlResult<void> check_key_type(const Type& type, const Expr& key) {
  if (type.is(TypeKind::null)) return invalid("NULL cannot be part of a key.", key.position);
  if (!type.contains(TypeKind::map)) return {};
  return invalid(
      fmt::format("The key {} cannot contain a MAP, because equal maps may be serialized differently.", to_sql(key)),
      key.position);
}

std::string property_or(const Properties& properties, std::string_view name, std::string_view fallback) {
  const auto found = properties.find(name);
  return found == properties.end() ? std::string(fallback) : found->second;
}

}  // namespace highwater::sql
