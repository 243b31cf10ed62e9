#include "service/host/owner_judge.h"

#include <algorithm>
#include <set>

#include "service/host/group_account.h"

namespace highwater::services {
namespace {

bool is_allowed(const OwnerJudge& judge, const OwnerGrants::Grant& grant) {
  return judge.decide({grant.operation, grant.resource, grant.name}).allowed;
}

// Earlier releases did not store the groups of a token with work that had no grants.
bool is_allowed_in_some_group(const AccessRules& rules, const OwnerGrants& owner, const OwnerGrants::Grant& grant) {
  std::set<std::string> groups;
  for (const auto& [key, acl] : rules.acls.by_resource())
    if (is_group(key.principal)) groups.emplace(key.principal);
  return std::ranges::any_of(groups, [&](const std::string& group) {
    return is_allowed(OwnerJudge(rules, owner, Account{.groups = {group}}), grant);
  });
}

}  // namespace

OwnerJudge::OwnerJudge(const AccessRules& rules, const OwnerGrants& owner, const std::optional<Account>& account)
    : rules_(rules),
      owner_(owner),
      groups_(account && !account->are_groups_known
                  ? std::nullopt
                  : std::optional(account ? account->groups : std::vector<std::string>())),
      policy_{.allow_if_no_acl = owner.allows_if_no_acl} {
  if (!rules.policy) return;
  policy_ = {{rules.policy->super_users.begin(), rules.policy->super_users.end()}, rules.policy->allow_if_no_acl};
}

access::Decision OwnerJudge::decide(const Permission& permission) const {
  const std::string_view name =
      permission.resource == api::AclResource::cluster ? access::cluster_name : permission.name;
  const bool groups_grant = rules_.policy && rules_.policy->groups_grant();
  // As the principal, a group has its own ALLOW even if its parents are unknown. No ACL names the empty principal.
  const std::string_view principal =
      is_group(owner_.principal) && !groups_grant ? std::string_view() : std::string_view(owner_.principal);
  return access::decide(policy_, rules_.acls, {principal, access::wildcard, &groups_, groups_grant},
                        {permission.operation, permission.resource, name});
}

std::optional<std::size_t> OwnerJudge::first_lost_grant() const {
  for (std::size_t i = 0; i < owner_.grants.size(); ++i) {
    const OwnerGrants::Grant& grant = owner_.grants[i];
    if (!decide({grant.operation, grant.resource, grant.name}).allowed) return i;
  }
  return std::nullopt;
}

LateGrants find_late_grants(const AccessRules& rules, const OwnerGrants& owner, const std::optional<Account>& account,
                            std::span<const OwnerGrants::Grants> needs) {
  const bool is_super_user =
      rules.policy ? !is_group(owner.principal) && std::ranges::count(rules.policy->super_users, owner.principal) > 0
                   : owner.may_be_super_user;
  if (is_super_user || needs.empty()) return {};
  const OwnerJudge judge(rules, owner, account);
  const auto is_explained = [&](const OwnerGrants::Grant& grant) { return is_allowed(judge, grant); };
  for (const OwnerGrants::Grants& grants : needs)
    if (std::ranges::all_of(grants, is_explained)) return {grants};
  const auto is_possible = [&](const OwnerGrants::Grant& grant) {
    return !rules.policy || is_explained(grant) || (!account && is_allowed_in_some_group(rules, owner, grant));
  };
  for (const OwnerGrants::Grants& grants : needs)
    if (std::ranges::all_of(grants, is_possible))
      return {.unexplained = *std::ranges::find_if_not(grants, is_explained)};
  return {needs.front()};
}

}  // namespace highwater::services
