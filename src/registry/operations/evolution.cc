#include "registry/operations/evolution.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "registry/compatibility/compatibility.h"

namespace highwater::registry {
namespace {

using Problems = std::vector<std::string>;

Json property_of(const Schema& schema, std::string_view name) {
  return contract_document(schema.metadata)["properties"][name];
}

// Newest first. With a compatibility group, only versions with the same value of that property count.
std::vector<const NumberedVersion*> history_of(const Versions& versions, const Schema& schema, const Json& config) {
  const std::string& group = config["compatibilityGroup"].text();
  const Json own_group = property_of(schema, group);
  const bool is_transitive = config["compatibilityLevel"].text().ends_with("_TRANSITIVE");
  std::vector<const NumberedVersion*> history;
  for (auto entry = versions.rbegin(); entry != versions.rend() && (is_transitive || history.empty()); ++entry)
    if (!entry->second.is_deleted && (group.empty() || property_of(*entry->second.schema, group) == own_group))
      history.push_back(&*entry);
  return history;
}

std::set<std::string> reserved_fields(const Schema& schema) {
  const std::string list = property_of(schema, "confluent:reserved").text();
  std::set<std::string> names;
  for (std::size_t start = 0; (start = list.find_first_not_of(", ", start)) != std::string::npos;) {
    const std::size_t end = std::min(list.find_first_of(", ", start), list.size());
    names.insert(list.substr(start, end - start));
    start = end;
  }
  return names;
}

Problems reserved_field_problems(const Candidate& candidate, const NumberedVersion* latest) {
  Problems problems;
  const auto reserved = reserved_fields(candidate.schema);
  if (latest != nullptr)
    for (const std::string& name : reserved_fields(*latest->second.schema))
      if (!reserved.contains(name))
        problems.push_back(
            fmt::format("RESERVED_FIELD_REMOVED at {}: the previous version reserves this name, but it is missing from "
                        "confluent:reserved",
                        name));
  if (const auto model = candidate.parsed->to_model())
    for (const serde::Field& field : model->fields())
      if (reserved.contains(field.name))
        problems.push_back(fmt::format("FIELD_CONFLICTS_WITH_RESERVED_FIELD at {}: the name is reserved", field.name));
  return problems;
}

Problems compare(const serde::ParsedSchema& next, const serde::ParsedSchema& old, int number, const Json& config) {
  const std::string& level = config["compatibilityLevel"].text();
  const Policy policy = config["compatibilityPolicy"] == "LENIENT" ? Policy::lenient : Policy::strict;
  Problems problems;
  if (!level.starts_with("FORWARD"))
    for (const Incompatibility& one : incompatibilities(next, old, policy))
      problems.push_back(fmt::format("The new schema cannot read data of version {}: {}", number, one.text()));
  if (!level.starts_with("BACKWARD"))
    for (const Incompatibility& one : incompatibilities(old, next, policy))
      problems.push_back(fmt::format("Version {} cannot read data of the new schema: {}", number, one.text()));
  return problems;
}

}  // namespace

Problems evolution_problems(const State& state, std::string_view subject, const Candidate& candidate,
                            const NumberedVersion* against) {
  const Json config = state.effective_config(subject);
  const Versions& versions = state.versions(subject);
  if (config["validateFields"] == true) {
    Problems problems = reserved_field_problems(candidate, against ? against : latest_of(versions, Show::live));
    if (!problems.empty()) return problems;
  }
  if (config["compatibilityLevel"] == "NONE") return {};
  const Versions only = against ? Versions{*against} : Versions{};
  for (const NumberedVersion* entry : history_of(against ? only : versions, candidate.schema, config)) {
    const auto old = parse_stored_schema(state, context_of(subject), *entry->second.schema);
    if (!old) return {fmt::format("Version {} cannot be compared. {}", entry->first, old.error().message)};
    if (Problems problems = compare(*candidate.parsed, **old, entry->first, config); !problems.empty()) return problems;
  }
  return {};
}

std::string place_of_level(const State& state, std::string_view subject) {
  const auto scope = state.scope_of_level(subject);
  if (!scope) return state.defaults().is_level_chosen ? "in the registry's setting schema.compatibility.level" : "";
  if (*scope == subject) return "for the subject";
  return scope->empty() || *scope == global_scope ? "globally" : "for the context " + *scope;
}

bool may_follow_table(const State& state, std::string_view subject, const Candidate& candidate) {
  const Json config = state.effective_config(subject);
  const NumberedVersion* latest = latest_of(state.versions(subject), Show::live);
  if (latest == nullptr || config["compatibilityLevel"] != "BACKWARD" || !place_of_level(state, subject).empty() ||
      (config["validateFields"] == true && !reserved_field_problems(candidate, latest).empty()))
    return false;
  const auto old = parse_stored_schema(state, context_of(subject), *latest->second.schema);
  return old && (*old)->format() == candidate.parsed->format() && (*old)->name() == candidate.parsed->name();
}

}  // namespace highwater::registry
