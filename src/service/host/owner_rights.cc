#include "service/host/owner_rights.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/clock.h"
#include "common/machines/access/acl_decision.h"
#include "common/machines/access/groups.h"
#include "common/protocol/api/error_code.h"
#include "service/host/cluster_user.h"
#include "service/host/owner_acls.h"

namespace highwater::services {
namespace {

using api::AclOperation;
using api::AclResource;

constexpr std::size_t topic_trials_max = 8;
constexpr std::size_t principal_bytes_max = 1024;

// What the brokers decide by.
struct Rules {
  metadata::AclIndex acls;
  std::optional<client::admin::AccessPolicy> policy;  // none if the broker does not tell it
};

// The decisions on one owner.
class Judge {
 public:
  // Both outlive the object.
  Judge(const Rules& rules, const OwnerGrants& owner, const std::optional<Account>& account)
      : rules_(rules),
        owner_(owner),
        groups_(account && !account->are_groups_known
                    ? std::nullopt
                    : std::optional(account ? account->groups : std::vector<std::string>())),
        policy_{.allow_if_no_acl = owner.allows_if_no_acl} {
    if (!rules.policy) return;
    policy_ = {{rules.policy->super_users.begin(), rules.policy->super_users.end()}, rules.policy->allow_if_no_acl};
  }

  access::Decision decide(const Permission& permission) const {
    const std::string_view name = permission.resource == AclResource::cluster ? access::cluster_name : permission.name;
    const bool groups_grant = rules_.policy && rules_.policy->groups_grant();
    return access::decide(policy_, rules_.acls, {owner_.principal, access::wildcard, &groups_, groups_grant},
                          {permission.operation, permission.resource, name});
  }

  std::optional<std::size_t> first_lost_grant() const {
    for (std::size_t i = 0; i < owner_.grants.size(); ++i) {
      const OwnerGrants::Grant& grant = owner_.grants[i];
      if (!decide({grant.operation, grant.resource, grant.name}).allowed) return i;
    }
    return std::nullopt;
  }

 private:
  const Rules& rules_;
  const OwnerGrants& owner_;
  access::Groups groups_;
  access::Policy policy_;
};

class AbsentUser final : public User {
 public:
  // Without rules, the cluster has no authorizer.
  AbsentUser(OwnerGrants owner, std::optional<Rules> rules) : owner_(std::move(owner)), rules_(std::move(rules)) {
    if (rules_) judge_.emplace(*rules_, owner_, owner_.account);
  }

  bool is_anonymous() const override { return false; }
  const std::string& principal() const override { return owner_.principal; }
  const std::string& id() const override { return owner_.principal; }
  kafka::Config client_config(kafka::Config /*base*/) const override { return {}; }
  Result<Account> account() const override { return *owner_.account; }
  Result<bool> may(const Permission& permission) const override { return allows(permission); }
  std::optional<bool> may_cached(const Permission& permission) const override { return allows(permission); }

  Result<std::vector<bool>> may_each(AclOperation operation, AclResource resource,
                                     std::span<const std::string> names) const override {
    std::vector<bool> all;
    for (const std::string& name : names) all.push_back(allows({operation, resource, name}));
    return all;
  }

 private:
  // As for a user who is logged in, a permission counts only together with DESCRIBE.
  bool allows(const Permission& permission) const {
    return !judge_ || (judge_->decide(permission).allowed &&
                       judge_->decide({AclOperation::describe, permission.resource, permission.name}).allowed);
  }

  OwnerGrants owner_;
  std::optional<Rules> rules_;
  std::optional<Judge> judge_;
};

// What the cluster's answers to a user reveal about settings that Apache Kafka does not publish.
struct AuthorizerFacts {
  bool may_be_super_user = true;    // until something is denied
  bool may_allow_if_no_acl = true;  // until a resource without ACLs is denied
};

Result<AuthorizerFacts> probe_authorizer(const User& user, const Rules& rules) {
  const OwnerGrants lenient{.principal = user.principal(), .allows_if_no_acl = true};
  const Judge judge(rules, lenient, {});
  const std::string unused_topic = "highwater-probe-" + crypto::encode_base64url(crypto::secure_random(12));
  std::vector<Permission> trials{{AclOperation::describe, AclResource::topic, unused_topic},
                                 {AclOperation::describe, AclResource::cluster},
                                 {AclOperation::cluster_action, AclResource::cluster}};
  const std::size_t trials_max = trials.size() + topic_trials_max;
  for (const auto& [key, acl] : rules.acls.by_resource()) {
    const Permission trial{AclOperation::remove, AclResource::topic, key.resource_name};
    if (key.resource_type == std::to_underlying(AclResource::topic) && trial.name != trials.back().name &&
        !judge.decide(trial).allowed)
      trials.push_back(trial);
    if (trials.size() == trials_max) break;
  }
  AuthorizerFacts facts;
  for (const Permission& trial : trials) {
    if (!facts.may_be_super_user && trial.operation != AclOperation::describe) break;
    HW_ASSIGN(const bool is_allowed, user.may(trial));
    if (is_allowed) continue;
    facts.may_be_super_user = false;
    const access::Decision decision = judge.decide(trial);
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

struct OwnerRights::State {
  // Returns the result of a listing that began at most `age` before `time`. Concurrent calls share one.
  kafka::Result<Rules> rules_since(Instant time, Duration age = {}) {
    const kafka::BlockingScope blocking;
    const std::lock_guard lock(mutex);
    if (listed_at && time - *listed_at <= age) return rules;
    if (!probe) {
      HW_ASSIGN(probe, ClusterProbe::open(context.client_config(), context.runtime()));
    }
    listed_at = io::read_monotonic();
    rules = list();
    // Otherwise each caller would wait for its own timeout while the cluster is down.
    if (!rules) listed_at = io::read_monotonic();
    if (!rules && hides_acls(rules.error()) && !std::exchange(has_warned, true))
      context.log().warn("Objects keep running when their owner loses a permission: {}", rules.error().text);
    return rules;
  }

  kafka::Result<Rules> list() {
    HW_ASSIGN(const client::admin::AclBindings bindings, probe->acls());
    HW_ASSIGN(auto facts, probe->access_facts({}));
    if (facts) policy = std::move(facts->policy);
    return Rules{owner_acls(bindings), policy};
  }

  Context& context;
  std::mutex mutex;
  std::unique_ptr<ClusterProbe> probe;
  std::optional<Instant> listed_at;
  kafka::Result<Rules> rules;
  std::optional<client::admin::AccessPolicy> policy;  // the last one: in a mixed cluster, only some brokers tell it
  bool has_warned = false;
};

OwnerRights::OwnerRights(Context& context) : state_(new State{context}), accounts_(context) {}

OwnerRights::~OwnerRights() = default;

Result<OwnerGrants> OwnerRights::record(const User& user, std::span<const Permission> permissions) {
  OwnerGrants owner{user.principal()};
  if (user.acts_as_service()) return owner;
  HW_ASSIGN(owner.account, user.account());
  accounts_.forget(owner.principal);
  const auto rules = state_->rules_since(io::read_monotonic());
  if (!rules && !hides_acls(rules.error())) return failure(rules.error().text);
  if (!rules) return owner;
  if (rules->policy) {
    if (std::ranges::count(rules->policy->super_users, owner.principal) > 0) return owner;
    owner.allows_if_no_acl = rules->policy->allow_if_no_acl;
  } else {
    HW_ASSIGN(const AuthorizerFacts facts, probe_authorizer(user, *rules));
    if (facts.may_be_super_user) return owner;
    owner.allows_if_no_acl = facts.may_allow_if_no_acl;
  }
  // A permission that the user has just lost is recorded too, unless it may come from another authorizer's rules.
  const Judge judge(*rules, owner, owner.account);
  for (const Permission& permission : permissions) {
    OwnerGrants::Grant grant{permission.operation, permission.resource, std::string(permission.name)};
    const bool is_explained = rules->policy || judge.decide(permission).allowed;
    if (is_explained && std::ranges::count(owner.grants, grant) == 0) owner.grants.push_back(std::move(grant));
  }
  return owner;
}

Result<OwnerRights::Review> OwnerRights::review(const OwnerGrants& owner) {
  const std::optional<Account> account = accounts_.current(owner);
  const bool has_left = account && account->has_left;
  Review review{.account = has_left != owner.has_left() ? account : std::nullopt};
  if (has_left) review.loss = owner.principal + " has left: the account was removed or disabled.";
  if (has_left || owner.grants.empty()) return review;
  const Instant now = io::read_monotonic();
  auto rules = state_->rules_since(now, state_->context.login_cache_time());
  // The cached ACLs may be older than the grant, if another instance recorded it.
  if (rules && Judge(*rules, owner, account).first_lost_grant()) rules = state_->rules_since(now);
  if (!rules && hides_acls(rules.error())) return review;
  if (!rules) return failure(rules.error().text);
  review.lost_grant = Judge(*rules, owner, account).first_lost_grant();
  if (review.lost_grant) {
    const auto& [operation, resource, name] = owner.grants[*review.lost_grant];
    review.loss = fmt::format("{} no longer has {} on {}.", owner.principal, operation_name(operation),
                              resource_text({operation, resource, name}));
  }
  if (account != owner.account && Judge(*rules, owner, owner.account).first_lost_grant() != review.lost_grant)
    review.account = account;
  return review;
}

Result<std::optional<std::string>> OwnerRights::find_loss(const OwnerGrants& owner) {
  HW_ASSIGN(Review found, review(owner));
  return found.loss.empty() ? std::nullopt : std::optional(std::move(found.loss));
}

Result<UserPtr> OwnerRights::find_user(const std::string& principal) {
  if (!principal.starts_with("User:") || principal.size() > principal_bytes_max) return nullptr;
  HW_ASSIGN(std::optional<Account> account, accounts_.find(principal));
  if (!account) return nullptr;
  auto rules = state_->rules_since(io::read_monotonic());
  if (!rules && rules.error().code != api::wire_code(api::ErrorCode::security_disabled))
    return failure(rules.error().text);
  return std::make_shared<AbsentUser>(OwnerGrants{.principal = principal, .account = std::move(account)},
                                      rules ? std::optional(std::move(*rules)) : std::nullopt);
}

std::string unknown_user_message(std::string_view principal) {
  return fmt::format(
      "Neither the directory nor SCRAM knows '{}'. Name the owner as User:NAME. Other users must log in and take over "
      "themselves.",
      printable(principal.substr(0, 256)));
}

std::string hand_over_text(std::string_view name, std::string_view previous, std::string_view next) {
  return fmt::format("{}{}{} to {}", name, previous.empty() ? "" : " from ", previous, next);
}

}  // namespace highwater::services
