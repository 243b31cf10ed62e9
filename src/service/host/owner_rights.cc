#include "service/host/owner_rights.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"
#include "service/host/cluster_user.h"
#include "service/host/group_account.h"
#include "service/host/login.h"
#include "service/host/owner_judge.h"
#include "service/host/work_problem.h"

namespace highwater::services {
namespace {

using api::AclOperation;
using api::AclResource;

constexpr std::size_t topic_trials_max = 8;
constexpr std::size_t principal_bytes_max = 1024;
constexpr const char* take_over_first = " Change the owner first.";

class AbsentUser final : public User {
 public:
  // Without rules, the cluster has no authorizer.
  AbsentUser(OwnerGrants owner, std::optional<AccessRules> rules) : owner_(std::move(owner)), rules_(std::move(rules)) {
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
  std::optional<AccessRules> rules_;
  std::optional<OwnerJudge> judge_;
};

// What the cluster's answers to a user reveal about settings that Apache Kafka does not publish.
struct AuthorizerFacts {
  bool may_be_super_user = true;    // until something is denied
  bool may_allow_if_no_acl = true;  // until a resource without ACLs is denied
};

Result<AuthorizerFacts> probe_authorizer(const User& user, const AccessRules& rules) {
  const OwnerGrants lenient{.principal = user.principal(), .allows_if_no_acl = true};
  const OwnerJudge judge(rules, lenient, {});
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

bool lacks_describe(const kafka::Error& error) {
  return error.code == api::wire_code(api::ErrorCode::cluster_authorization_failed);
}

bool lacks_authorizer(const kafka::Error& error) {
  return error.code == api::wire_code(api::ErrorCode::security_disabled);
}

bool hides_acls(const kafka::Error& error) {
  return error.kind == kafka::Error::Kind::unsupported || lacks_authorizer(error) || lacks_describe(error);
}

// "READ on topic orders"
std::string grant_text(const OwnerGrants::Grant& grant) {
  return fmt::format("{} on {}", operation_name(grant.operation),
                     resource_text({grant.operation, grant.resource, grant.name}));
}

std::string departure_text(const std::string& principal) {
  return principal + (is_group(principal) ? " was removed from the LDAP directory."
                                          : " has left the organization: the account was removed or disabled.");
}

std::unexpected<OwnerRefusal> refused(OwnerRefusal::Kind kind, std::string text) {
  return std::unexpected(OwnerRefusal{kind, std::move(text)});
}

std::unexpected<OwnerRefusal> no_answer(std::string text) {
  return refused(OwnerRefusal::Kind::unavailable, std::move(text));
}

std::unexpected<OwnerRefusal> unknown_owner(std::string_view principal) {
  const std::string shown = printable(principal.substr(0, 256));
  if (is_group(principal))
    return refused(
        OwnerRefusal::Kind::invalid,
        fmt::format(
            "The cluster has no group '{}' among the user groups from LDAP or OAuth tokens. Names are case-sensitive.",
            shown));
  return refused(OwnerRefusal::Kind::invalid,
                 fmt::format("'{}' is neither in the LDAP directory nor a SCRAM user. Name the owner as User:NAME or "
                             "Group:NAME. Other users must log in and take ownership themselves.",
                             shown));
}

Result<void, OwnerRefusal> check_may_name(const User& caller, const std::string& principal, bool is_owner) {
  const Permission needed{AclOperation::alter, AclResource::cluster};
  Result<bool> allowed = caller.may(needed);
  if (allowed && !*allowed) allowed = acts_for(caller, principal);
  if (!allowed) return no_answer(allowed.error().text);
  if (*allowed) return {};
  std::string text = denial_message(caller, needed);
  if (is_group(principal))
    text = fmt::format("{} is not in {}, {}.{}", caller.principal(), printable(principal),
                       is_owner ? "the current owner" : "and has no ALTER on the cluster",
                       is_owner ? take_over_first : "");
  return refused(OwnerRefusal::Kind::denied, std::move(text));
}

// Nobody can look up the groups of a token later, so a right that comes from one would outlast the membership. An
// operator is exempt, because she can give herself any right.
Result<void, OwnerRefusal> check_needs_no_token_group(const User& user, const AccessRules& rules,
                                                      const OwnerGrants& owner,
                                                      std::span<const Permission> permissions) {
  if (is_group(owner.principal) || owner.account->is_in_directory || owner.account->groups.empty()) return {};
  const auto allows = [&](std::vector<std::string> groups, const Permission& permission) {
    return OwnerJudge(rules, owner, Account{.groups = std::move(groups)}).decide(permission).allowed;
  };
  if (allows(owner.account->groups, {AclOperation::alter, AclResource::cluster})) return {};
  for (const Permission& permission : permissions) {
    if (allows({}, permission)) continue;
    const auto group =
        std::ranges::find_if(owner.account->groups, [&](const std::string& it) { return allows({it}, permission); });
    if (group == owner.account->groups.end()) continue;
    return refused(
        OwnerRefusal::Kind::denied,
        fmt::format("{0} has {1} only through {2} in a token, so this service could not tell when that ends. "
                    "Make the group the owner, with --owner {2} or SET 'highwater.owner' = '{2}'.",
                    user.principal(), grant_text(as_grants({&permission, 1}).front()), printable(*group)));
  }
  return {};
}

}  // namespace

struct OwnerRights::State {
  // Returns the result of a listing that began at most `age` before `time`. Concurrent calls share one.
  kafka::Result<AccessRules> rules_since(Instant time, Duration age = {}) {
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
      context.log().warn(
          "This service cannot read the ACLs, so it will not pause connectors and queries whose owner loses a "
          "permission: {}",
          rules.error().text);
    return rules;
  }

  kafka::Result<AccessRules> list() {
    HW_ASSIGN(const client::admin::AclBindings bindings, probe->acls());
    HW_ASSIGN(auto facts, probe->access_facts({}));
    if (facts) policy = std::move(facts->policy);
    return AccessRules{owner_acls(bindings), policy};
  }

  // For an error of rules_since() that hides the ACLs of an authorizer.
  std::string remedy_for(const kafka::Error& error) const {
    if (!lacks_describe(error))
      return "Use a login that does not depend on the cluster's ACLs, such as highwater.login.password.file.";
    return probe->principal().value_or(std::nullopt).value_or("The service's user") +
           " needs DESCRIBE on the cluster. Granting it needs no restart.";
  }

  Context& context;
  std::mutex mutex;
  std::unique_ptr<ClusterProbe> probe;
  std::optional<Instant> listed_at;
  kafka::Result<AccessRules> rules;
  std::optional<client::admin::AccessPolicy> policy;  // the last one: in a mixed cluster, only some brokers tell it
  bool has_warned = false;
};

OwnerGrants OwnerRights::Review::updated(OwnerGrants owner) const {
  if (account) owner.account = account;
  if (!late_grants.empty()) owner.grants = late_grants;
  return owner;
}

OwnerRights::OwnerRights(Context& context)
    : state_(new State{context}),
      accounts_(context),
      has_cluster_login_(!LoginSettings::read(context.settings(), context.client_config()).mechanisms.empty()) {}

OwnerRights::~OwnerRights() = default;

// Earlier releases also stored null for some of the cluster's users.
bool OwnerRights::applies_to(const std::string& principal, const Json& stored) const {
  return !stored.is_null() || (has_cluster_login_ && !principal.empty());
}

Result<OwnerGrants, OwnerRefusal> OwnerRights::record(const User& user, std::span<const Permission> permissions) {
  OwnerGrants owner{user.principal()};
  if (user.acts_as_service()) return owner;
  const Result<Account> account = user.account();
  if (!account) return no_answer(account.error().text);
  owner.account = *account;
  accounts_.forget(owner.principal);
  const auto rules = state_->rules_since(io::read_monotonic());
  if (!rules && lacks_authorizer(rules.error()) && !is_group(owner.principal)) return owner;
  if (!rules && hides_acls(rules.error()) && !lacks_authorizer(rules.error())) {
    return refused(OwnerRefusal::Kind::denied,
                   "This service cannot list the ACLs, so it could not pause this work if its owner lost a right. " +
                       state_->remedy_for(rules.error()));
  }
  if (!rules) return no_answer(rules.error().text);
  if (rules->policy) {
    // A group is checked like its members, also after it has been taken out of super.users.
    if (!is_group(owner.principal) && std::ranges::count(rules->policy->super_users, owner.principal) > 0) return owner;
    owner.allows_if_no_acl = rules->policy->allow_if_no_acl;
    HW_TRY(check_needs_no_token_group(user, *rules, owner, permissions));
  } else if (is_group(owner.principal)) {
    return no_answer("The broker that responded does not support user groups. Try again.");
  } else {
    const Result<AuthorizerFacts> facts = probe_authorizer(user, *rules);
    if (!facts) return no_answer(facts.error().text);
    owner.may_be_super_user = facts->may_be_super_user;
    if (owner.may_be_super_user) return owner;
    owner.allows_if_no_acl = facts->may_allow_if_no_acl;
  }
  // A permission that the user has just lost is recorded too, unless it may come from another authorizer's rules.
  const OwnerJudge judge(*rules, owner, owner.account);
  for (OwnerGrants::Grant& grant : as_grants(permissions))
    if (rules->policy || judge.decide({grant.operation, grant.resource, grant.name}).allowed)
      owner.grants.push_back(std::move(grant));
  return owner;
}

Result<OwnerRights::Review> OwnerRights::review(const OwnerGrants& owner, Needs needs) {
  const std::optional<Account> account = accounts_.current(owner);
  const bool has_left = account && account->has_left;
  // Otherwise the later removal of that group would go unnoticed.
  const bool is_newly_found = owner.account && account->is_in_directory != owner.account->is_in_directory;
  Review review{.account = has_left != owner.has_left() || is_newly_found ? account : std::nullopt};
  if (has_left) review.loss = departure_text(owner.principal);
  if (has_left || (owner.grants.empty() && needs.empty())) return review;
  const Instant now = io::read_monotonic();
  auto rules = state_->rules_since(now, state_->context.login_cache_time());
  if (rules && owner.grants.empty()) {
    OwnerGrants completed = owner;
    completed.grants = find_late_grants(*rules, owner, account, needs).grants;
    if (completed.grants.empty()) return review;
    HW_ASSIGN(review, this->review(completed));
    review.late_grants = std::move(completed.grants);
    return review;
  }
  // The cached ACLs may be older than the grant, if another instance recorded it.
  if (rules && OwnerJudge(*rules, owner, account).first_lost_grant()) rules = state_->rules_since(now);
  if (!rules && hides_acls(rules.error())) return review;
  if (!rules) return failure(rules.error().text);
  review.lost_grant = OwnerJudge(*rules, owner, account).first_lost_grant();
  if (review.lost_grant)
    review.loss = fmt::format("{} no longer has {}.", owner.principal, grant_text(owner.grants[*review.lost_grant]));
  if (account != owner.account && OwnerJudge(*rules, owner, owner.account).first_lost_grant() != review.lost_grant)
    review.account = account;
  return review;
}

Result<std::optional<std::string>> OwnerRights::find_loss(const OwnerGrants& owner) {
  HW_ASSIGN(Review found, review(owner));
  return found.loss.empty() ? std::nullopt : std::optional(std::move(found.loss));
}

Json OwnerRights::service_warning() {
  if (!has_cluster_login_) return {};
  const auto rules = state_->rules_since(io::read_monotonic(), state_->context.login_cache_time());
  if (rules) return {};
  if (lacks_describe(rules.error()))
    return work_problem("unchecked", "The service is not authorized to list the ACLs",
                        state_->remedy_for(rules.error()));
  if (rules.error().kind != kafka::Error::Kind::unsupported) return {};
  return work_problem(
      "unchecked", "The cluster does not list its ACLs",
      "When you revoke a user's rights, also hand over or delete the user's connectors, mirrors and queries.");
}

Json OwnerRights::work_warning(const OwnerGrants& owner, Needs needs, std::string_view command, std::string_view name) {
  if (!owner.grants.empty() || needs.empty()) return {};
  const auto rules = state_->rules_since(io::read_monotonic(), state_->context.login_cache_time());
  if (!rules) return {};
  const LateGrants late = find_late_grants(*rules, owner, accounts_.current(owner), needs);
  if (!late.unexplained) return {};
  return work_problem(
      "unchecked",
      fmt::format("No ACL gives {} {}. The permission may come from {}, which this service cannot check",
                  owner.principal, grant_text(*late.unexplained),
                  rules->policy ? "a group in a token" : "super.users or another authorizer"),
      fmt::format("A hand-over, even to the same owner, tests the permissions with that user's login and saves the "
                  "result. Log in as the new or current owner, and run: highwater {} "
                  "hand-over {}",
                  command, name_in_command(name)));
}

Result<UserPtr, OwnerRefusal> OwnerRights::find_owner(const UserPtr& caller, const std::string& principal,
                                                      const OwnerGrants& present) {
  if (principal == caller->principal()) return caller;
  const bool names_group = is_group(principal);
  if ((!names_group && !principal.starts_with("User:")) || principal.size() > principal_bytes_max ||
      !is_utf8(principal))
    return unknown_owner(principal);
  HW_TRY(check_may_name(*caller, principal, present.principal == principal));
  // A change, such as the failover of a mirror, must not depend on the directory.
  std::optional<Account> account;
  if (names_group && present.principal == principal) account = accounts_.current(present);
  if (!account || account->has_left) {
    auto found = accounts_.find(principal);
    if (!found) return no_answer(found.error().text);
    if (!*found && account) return refused(OwnerRefusal::Kind::invalid, departure_text(principal) + take_over_first);
    account = std::move(*found);
  }
  if (!account) return unknown_owner(principal);
  auto rules = state_->rules_since(io::read_monotonic());
  if (!rules && !lacks_authorizer(rules.error())) return no_answer(rules.error().text);
  return std::make_shared<AbsentUser>(OwnerGrants{.principal = principal, .account = std::move(account)},
                                      rules ? std::optional(std::move(*rules)) : std::nullopt);
}

Result<bool> acts_for(const User& user, const std::string& owner) {
  if (!is_group(owner)) return owner == user.principal();
  HW_ASSIGN(const Account account, user.account());
  return is_member(account, owner);
}

std::string hand_over_text(std::string_view name, std::string_view previous, std::string_view next) {
  return fmt::format("{}{}{} to {}", name, previous.empty() ? "" : " from ", previous, next);
}

}  // namespace highwater::services
