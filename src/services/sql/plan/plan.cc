#include "services/sql/plan/plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

namespace highwater::sql {
namespace {

void append_step_text(const std::vector<Step>& steps, std::size_t index, std::size_t depth, std::string& out) {
  const Step& step = steps[index];
  out += fmt::format("{:{}}> [ {} ]{}{} | Schema: {}\n", "", 2 * depth + 1, step.name(), step.detail.empty() ? "" : " ",
                     step.detail, step.schema);
  for (const std::size_t input : step.inputs) append_step_text(steps, input, depth + 1, out);
}

}  // namespace

std::string_view Step::name() const {
  constexpr std::string_view names[] = {"SOURCE", "REKEY",    "REPARTITION", "TABLE",  "JOIN",
                                        "FILTER", "FLAT_MAP", "AGGREGATE",   "PROJECT"};
  static_assert(std::size(names) == std::variant_size_v<Operation>);
  return names[operation.index()];
}

bool Plan::reads(std::string_view source) const {
  return std::ranges::any_of(analysis.sources, [&](const AliasedSource& from) { return from.source->name == source; });
}

bool Plan::aggregates_table() const {
  return analysis.sources[0].source->kind == SourceKind::table && !analysis.query.group_by.empty();
}

std::string Plan::text() const {
  std::string out;
  append_step_text(steps, steps.size() - 1, 0, out);
  return out;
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
