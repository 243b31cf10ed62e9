#include "apply/cluster/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/foundation/base/try.h"

namespace highwater::declared {

void Planner::remove(std::string object, std::function<Result<void>()> run) {
  removals.push_back({Change::Kind::remove, std::move(object), {}, {}, std::move(run)});
}

std::optional<std::string> Planner::resolve(const Value& value) {
  auto resolved = secrets.resolve(value.text);
  if (!resolved) {
    findings.error(value.place, resolved.error().text);
    return std::nullopt;
  }
  if (!resolved->text) missing_secrets.emplace(value.place, resolved->missing);
  return std::move(resolved->text);
}

std::optional<std::string> Planner::require(const Value& value) {
  if (const auto resolved = secrets.resolve(value.text); resolved && !resolved->text)
    findings.error(value.place, "the secret is not supplied: " + resolved->missing);
  return resolve(value);
}

bool Planner::drops_keys(const Place& place, const std::string& object, const std::vector<std::string>& keys) {
  if (keys.empty()) return false;
  if (!prunes("settings"))
    findings.note(place,
                  fmt::format("{} keeps {}, which only --prune settings removes", object, fmt::join(keys, ", ")));
  return prunes("settings");
}

Result<void> plan(Planner& planner) {
  for (const std::string& section : planner.options.prune)
    if (section != "settings" && !planner.wanted.sections.contains(section))
      planner.findings.error(
          "", fmt::format("--prune {0} needs the section '{0}' in the file, even if it is empty", section));
  // A connector needs its schemas and rights, and those their topics. A group needs its dead-letter topic.
  for (const auto step : {plan_topics, plan_groups, plan_users, plan_acls, plan_quotas, plan_schemas, plan_connectors})
    HW_TRY(step(planner));
  if (const auto& missing = planner.missing_secrets; !missing.empty() && planner.findings.errors.empty())
    planner.findings.note(missing.begin()->first,
                          fmt::format("the cluster keeps this secret{}, because it is not supplied: {}",
                                      missing.size() > 1 ? fmt::format(" and {} others", missing.size() - 1) : "",
                                      missing.begin()->second));
  // The cluster's ACLs go last, because the caller may need one of them for the other removals.
  for (const bool of_cluster : {false, true})
    std::copy_if(planner.removals.rbegin(), planner.removals.rend(), std::back_inserter(planner.changes),
                 [&](const Change& change) {
                   return (change.acl && change.acl->resource == kafka::Acl::Resource::cluster) == of_cluster;
                 });
  return {};
}

}  // namespace highwater::declared
