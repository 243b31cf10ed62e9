#include "service/host/owner_judge.h"

#include <doctest/doctest.h>

namespace highwater::services {
namespace {

using api::AclOperation;
using api::AclResource;
using client::admin::AccessPolicy;

const OwnerGrants::Grants reads_and_writes{{AclOperation::read, AclResource::topic, "in"},
                                           {AclOperation::write, AclResource::topic, "out"}};
const OwnerGrants::Grants operates{{AclOperation::alter, AclResource::cluster, ""}};
const std::vector<OwnerGrants::Grants> needs{reads_and_writes, operates};

// Ann may write "out", and `reader` may read "in". Olga is an operator.
AccessRules rules_with(const char* reader, std::optional<AccessPolicy> policy) {
  client::admin::AclBindings bindings;
  const auto allow = [&](const char* principal, AclOperation operation, AclResource resource, std::string_view name) {
    bindings[{resource, std::string(name), api::AclPattern::literal}] = {
        {principal, "*", operation, api::AclPermission::allow}};
  };
  allow(reader, AclOperation::read, AclResource::topic, "in");
  allow("User:ann", AclOperation::write, AclResource::topic, "out");
  allow("User:olga", AclOperation::alter, AclResource::cluster, access::cluster_name);
  return {owner_acls(bindings), std::move(policy)};
}

TEST_CASE("work without grants gets the permissions that the ACLs explain") {
  for (const auto& policy : {std::optional(AccessPolicy()), std::optional<AccessPolicy>()}) {
    const AccessRules rules = rules_with("User:ann", policy);
    CHECK(find_late_grants(rules, {"User:ann"}, Account(), needs).grants == reads_and_writes);
    CHECK(find_late_grants(rules, {"User:olga"}, Account(), needs).grants == operates);
  }
}

TEST_CASE("a right that was withdrawn before is recorded, if the brokers list their super users") {
  const AccessRules rules = rules_with("User:bob", AccessPolicy{.super_users = {"User:root"}});
  CHECK(find_late_grants(rules, {"User:ann"}, std::nullopt, needs).grants == reads_and_writes);
  CHECK(find_late_grants(rules, {.principal = "User:ann", .may_be_super_user = true}, Account(), needs).grants ==
        reads_and_writes);
  const LateGrants of_root = find_late_grants(rules, {"User:root"}, Account(), needs);
  CHECK((of_root.grants.empty() && !of_root.unexplained));
}

TEST_CASE("otherwise it is unexplained, unless the owner was found to be a super user") {
  const AccessRules rules = rules_with("User:bob", std::nullopt);
  const LateGrants late = find_late_grants(rules, {"User:ann"}, Account(), needs);
  CHECK(late.grants.empty());
  CHECK(late.unexplained == reads_and_writes[0]);
  const LateGrants of_root = find_late_grants(rules, {.principal = "User:root", .may_be_super_user = true}, {}, needs);
  CHECK((of_root.grants.empty() && !of_root.unexplained));
}

TEST_CASE("a right of a group is unexplained if the owner's groups were not stored") {
  const AccessRules rules = rules_with("Group:sales", AccessPolicy());
  CHECK(find_late_grants(rules, {"User:ann"}, std::nullopt, needs).unexplained == reads_and_writes[0]);
  CHECK(find_late_grants(rules, {"User:ann"}, Account(), needs).grants == reads_and_writes);
}

}  // namespace
}  // namespace highwater::services
