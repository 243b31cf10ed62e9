#include "services/frame/owner_rights.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "foundation/base/try.h"
#include "foundation/crypto/base64.h"
#include "foundation/crypto/secrets.h"
#include "io/linux/clock.h"
#include "machines/access/acl_decision.h"
#include "protocol/api/error_code.h"
#include "services/frame/cluster_user.h"

namespace highwater::services {
namespace {

using api::AclOperation;
using api::AclResource;

constexpr std::size_t topic_trials_max = 8;

// The address under which the brokers see the service is unknown. So an ALLOW counts for every host, and a DENY only
// if it names none.
metadata::AclIndex index_of(const client::admin::AclBindings& bindings) {
  metadata::AclIndex index;
  for (const auto& [target, rules] : bindings) {
    for (const client::admin::AclRule& rule : rules) {
      const metadata::AclImage acl{std::to_underlying(target.resource),
                                   target.name,
                                   std::to_underlying(target.pattern),
                                   rule.principal,
                                   rule.permission == api::AclPermission::allow ? "*" : rule.host,
                                   std::to_underlying(rule.operation),
                                   std::to_underlying(rule.permission)};
      if (!index.contains(acl)) index.add({}, acl);
    }
  }
  return index;
}

access::Decision decide_by_acls(const metadata::AclIndex& acls, std::string_view principal,
                                const Permission& permission, bool allows_if_no_acl) {
  const std::string_view name = permission.resource == AclResource::cluster ? access::cluster_name : permission.name;
  return access::decide({.allow_if_no_acl = allows_if_no_acl}, acls, {principal, access::wildcard},
                        {permission.operation, permission.resource, name});
}

std::optional<std::string> first_loss(const metadata::AclIndex& acls, const OwnerGrants& owner) {
  for (const OwnerGrants::Grant& grant : owner.grants) {
    const Permission permission{grant.operation, grant.resource, grant.name};
    if (!decide_by_acls(acls, owner.principal, permission, owner.allows_if_no_acl).allowed)
      return fmt::format("{} no longer has {} on {}.", owner.principal, operation_name(grant.operation),
                         resource_text(permission));
  }
  return std::nullopt;
}

// What the cluster's answers to a user reveal about settings that it does not publish.
struct AuthorizerFacts {
  bool may_be_super_user = true;    // until something is denied
  bool may_allow_if_no_acl = true;  // until a resource without ACLs is denied
};

Result<AuthorizerFacts> probe_authorizer(const User& user, const metadata::AclIndex& acls) {
  const std::string unused_topic = "highwater-probe-" + crypto::encode_base64url(crypto::secure_random(12));
  std::vector<Permission> trials{{AclOperation::describe, AclResource::topic, unused_topic},
                                 {AclOperation::describe, AclResource::cluster},
                                 {AclOperation::cluster_action, AclResource::cluster}};
  const std::size_t trials_max = trials.size() + topic_trials_max;
  for (const auto& [key, acl] : acls.by_resource()) {
    const Permission trial{AclOperation::remove, AclResource::topic, key.resource_name};
    if (key.resource_type == std::to_underlying(AclResource::topic) && trial.name != trials.back().name &&
        !decide_by_acls(acls, user.principal(), trial, true).allowed)
      trials.push_back(trial);
    if (trials.size() == trials_max) break;
  }
  AuthorizerFacts facts;
  for (const Permission& trial : trials) {
    if (!facts.may_be_super_user && trial.operation != AclOperation::describe) break;
    HW_ASSIGN(const bool is_allowed, user.may(trial));
    if (is_allowed) continue;
    facts.may_be_super_user = false;
    const access::Decision decision = decide_by_acls(acls, user.principal(), trial, true);
    if (decision.allowed && decision.acl == nullptr) facts.may_allow_if_no_acl = false;
  }
  return facts;
}

bool hides_acls(const kafka::Error& error) {
  return error.kind == kafka::Error::Kind::unsupported ||
         error.code == api::wire_code(api::ErrorCode::security_disabled) ||
         error.code == api::wire_code(api::ErrorCode::cluster_authorization_failed);
}

}  // namespace

Json OwnerGrants::to_json() const {
  Json json = Json::object({{"principal", principal}, {"allowsIfNoAcl", allows_if_no_acl}});
  Json& list = json.add("grants", Json::array());
  for (const Grant& grant : grants)
    list.push(Json::array({std::to_underlying(grant.operation), std::to_underlying(grant.resource), grant.name}));
  return json;
}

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
  return owner;
}

struct OwnerRights::State {
  // Returns the result of a listing that began at most `age` before `time`. Concurrent calls share one.
  kafka::Result<metadata::AclIndex> acls_since(Instant time, Duration age = {}) {
    const kafka::BlockingScope blocking;
    const std::lock_guard lock(mutex);
    if (listed_at && time - *listed_at <= age) return acls;
    if (!probe) {
      HW_ASSIGN(probe, ClusterProbe::open(context.client_config(), context.runtime()));
    }
    listed_at = io::read_monotonic();
    const auto listed = probe->acls();
    acls = listed ? kafka::Result<metadata::AclIndex>(index_of(*listed)) : std::unexpected(listed.error());
    // Otherwise each caller would wait for its own timeout while the cluster is down.
    if (!acls) listed_at = io::read_monotonic();
    if (!acls && hides_acls(acls.error()) && !std::exchange(has_warned, true))
      context.log().warn("Objects keep running when their owner loses a permission: {}", acls.error().text);
    return acls;
  }

  Context& context;
  std::mutex mutex;
  std::unique_ptr<ClusterProbe> probe;
  std::optional<Instant> listed_at;
  kafka::Result<metadata::AclIndex> acls;
  bool has_warned = false;
};

OwnerRights::OwnerRights(Context& context) : state_(new State{context}) {}

OwnerRights::~OwnerRights() = default;

Result<OwnerGrants> OwnerRights::record(const User& user, std::span<const Permission> permissions) {
  OwnerGrants owner{user.principal()};
  if (user.acts_as_service() || permissions.empty()) return owner;
  const auto acls = state_->acls_since(io::read_monotonic());
  if (!acls && !hides_acls(acls.error())) return failure(acls.error().text);
  if (!acls) return owner;
  HW_ASSIGN(const AuthorizerFacts facts, probe_authorizer(user, *acls));
  if (facts.may_be_super_user) return owner;
  owner.allows_if_no_acl = facts.may_allow_if_no_acl;
  for (const Permission& permission : permissions) {
    OwnerGrants::Grant grant{permission.operation, permission.resource, std::string(permission.name)};
    if (decide_by_acls(*acls, owner.principal, permission, owner.allows_if_no_acl).allowed &&
        std::ranges::count(owner.grants, grant) == 0)
      owner.grants.push_back(std::move(grant));
  }
  return owner;
}

Result<std::optional<std::string>> OwnerRights::find_loss(const OwnerGrants& owner) {
  if (owner.grants.empty()) return std::nullopt;
  const Instant now = io::read_monotonic();
  auto acls = state_->acls_since(now, state_->context.login_cache_time());
  // The cached ACLs may be older than the grant, if another instance recorded it.
  if (acls && first_loss(*acls, owner)) acls = state_->acls_since(now);
  if (!acls && hides_acls(acls.error())) return std::nullopt;
  if (!acls) return failure(acls.error().text);
  return first_loss(*acls, owner);
}

}  // namespace highwater::services
