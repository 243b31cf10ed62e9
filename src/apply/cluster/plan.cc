#include "apply/cluster/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/foundation/base/try.h"
#include "toolkit/usage/admin/survey.h"

namespace highwater::declared {
namespace {

// A missing section usually means the wrong files. Strimzi's have no sections, so for them a scope is enough.
void check_sections(Planner& planner) {
  const State& wanted = planner.wanted;
  for (const std::string& section : planner.options.prune) {
    if (section == "settings" || wanted.sections.contains(section)) continue;
    const auto* const found = std::ranges::find(strimzi_sections, section);
    planner.findings.error(
        "",
        fmt::format("--prune {0} needs the section '{0}' in the file, even if it is empty{1}", section,
                    found == std::end(strimzi_sections) ? ""
                                                        : ". Strimzi's files need a --scope instead, and must contain "
                                                          "at least one resource or an empty KafkaUserList"));
  }
}

}  // namespace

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

std::string Planner::owner_for(const std::string& own, Login login) {
  const std::string& owner = own.empty() ? wanted.owner.text : own;
  if (login == Login::required || owner.empty()) return owner;
  const std::string note = "owners have no effect, because the service does not require authentication";
  if (std::ranges::count(findings.notes, note) == 0) findings.note("", note);
  return "";
}

void Planner::report(const std::string& object, const Json& problem) {
  if (problem.is_null()) return;
  const std::string& kind = problem["kind"].text();
  // The first may last only a moment, and the second may be accepted for good.
  if (kind == "retrying" || kind == "incomplete")
    return findings.note("", fmt::format("{} is {}: {}", object, kind, problem["cause"].text()));
  problems.push_back({object, kind, problem["cause"].text(), problem["remedy"].text()});
}

Result<const usage::UseMap*> Planner::uses() {
  if (!surveyed) {
    HW_ASSIGN(const usage::Services* services, targets.surveyed_services());
    HW_ASSIGN(usage::UseMap map, checked(usage::survey(targets.admin, *services)));
    surveyed.emplace(std::move(map));
  }
  return &*surveyed;
}

std::string owner_detail(const std::string& old, const std::string& owner) {
  return fmt::format("owner: {}{}", old.empty() ? "" : old + " -> ", owner);
}

Result<void> plan(Planner& planner) {
  check_sections(planner);
  // A connector needs its schemas and rights, and those their topics. A group needs its dead-letter topic.
  for (const auto step :
       {plan_topics, plan_groups, plan_users, plan_acls, plan_quotas, plan_schemas, plan_connectors, plan_sql})
    HW_TRY(step(planner));
  HW_TRY(review_revocations(planner));
  // Topics and subjects are deleted after the connectors and queries that used them.
  std::vector<Change> earlier = std::exchange(planner.removals, {});
  for (const auto step : {prune_topics, prune_subjects}) HW_TRY(step(planner));
  std::ranges::move(earlier, std::back_inserter(planner.removals));
  if (const auto& missing = planner.missing_secrets; !missing.empty() && planner.findings.errors.empty())
    planner.findings.note(missing.begin()->first,
                          fmt::format("the cluster keeps this secret{} unchanged, because no value is supplied: {}",
                                      missing.size() > 1 ? fmt::format(" and {} others", missing.size() - 1) : "",
                                      missing.begin()->second));
  // ACLs go last, and of them those on the cluster, because the caller may need one for the other removals.
  for (const int stage : {0, 1, 2})
    std::copy_if(planner.removals.rbegin(), planner.removals.rend(), std::back_inserter(planner.changes),
                 [&](const Change& change) {
                   return stage == (!change.acl ? 0 : change.acl->resource != kafka::Acl::Resource::cluster ? 1 : 2);
                 });
  return {};
}

}  // namespace highwater::declared
