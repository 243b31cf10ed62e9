#include "service/host/owner_grants.h"

#include <algorithm>
#include <utility>

#include "service/host/group_account.h"

namespace highwater::services {
namespace {

using api::AclOperation;
using api::AclResource;

// With "directory", release 1.0.0 would look a group up, and take its members for its groups.
const char* directory_key(const std::string& principal) { return is_group(principal) ? "directoryGroup" : "directory"; }

Json account_to_json(const std::string& principal, const Account& account) {
  Json json = Json::object({{directory_key(principal), account.is_in_directory},
                            {"scram", account.uses_scram},
                            {"hasLeft", account.has_left},
                            {"groupsKnown", account.are_groups_known}});
  Json& groups = json.add("groups", Json::array());
  for (const std::string& group : account.groups) groups.push(group);
  return json;
}

Account account_from_json(const std::string& principal, const Json& json) {
  Account account{json[directory_key(principal)] == true, json["scram"] == true, json["hasLeft"] == true,
                  json["groupsKnown"] == true};
  for (const Json& group : json["groups"].items()) account.groups.push_back(group.text());
  return account;
}

}  // namespace

Json OwnerGrants::to_json() const {
  Json json = Json::object({{"principal", principal}, {"allowsIfNoAcl", allows_if_no_acl}});
  Json& list = json.add("grants", Json::array());
  for (const Grant& grant : grants)
    list.push(Json::array({std::to_underlying(grant.operation), std::to_underlying(grant.resource), grant.name}));
  if (account) json.add("account", account_to_json(principal, *account));
  if (may_be_super_user) json.add("mayBeSuperUser", true);
  return json;
}

Json OwnerGrants::to_stored_json() const { return account || !grants.empty() ? to_json() : Json(); }

OwnerGrants OwnerGrants::from_json(const Json& json) {
  OwnerGrants owner{.principal = json["principal"].text(), .allows_if_no_acl = json["allowsIfNoAcl"] == true};
  const auto is_between = [](const Json& number, auto first, auto last) {
    const std::int64_t value = number.as_int().value_or(-1);
    return value >= std::to_underlying(first) && value <= std::to_underlying(last);
  };
  for (const Json& grant : json["grants"].items())
    if (!owner.principal.empty() && is_between(grant.at(0), AclOperation::read, AclOperation::two_phase_commit) &&
        is_between(grant.at(1), AclResource::topic, AclResource::cluster) && grant.at(2).is_string())
      owner.grants.push_back({static_cast<AclOperation>(grant.at(0).as_int().value_or(0)),
                              static_cast<AclResource>(grant.at(1).as_int().value_or(0)), grant.at(2).text()});
  if (json["account"].is_object()) owner.account = account_from_json(owner.principal, json["account"]);
  owner.may_be_super_user = json["mayBeSuperUser"] == true;
  return owner;
}

OwnerGrants OwnerGrants::from_json(const Json& json, const std::string& principal) {
  return json.is_null() ? OwnerGrants{.principal = principal} : from_json(json);
}

OwnerGrants::Grants as_grants(std::span<const Permission> permissions) {
  OwnerGrants::Grants grants;
  for (const auto& [operation, resource, name] : permissions) {
    OwnerGrants::Grant grant{operation, resource, std::string(name)};
    if (std::ranges::count(grants, grant) == 0) grants.push_back(std::move(grant));
  }
  return grants;
}

}  // namespace highwater::services
