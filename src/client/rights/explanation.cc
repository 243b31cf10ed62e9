#include "client/rights/explanation.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "common/machines/access/acl_decision.h"
#include "common/protocol/api/acl_names.h"
#include "common/protocol/api/topic_name.h"

namespace highwater::client::rights {
namespace {

namespace names = api::acl_names;
using api::AclOperation;
using api::DirectoryState;
using Names = std::set<std::string>;

constexpr std::string_view any_user = "User:*";
constexpr std::string_view any_group = "Group:*";

bool is_group(std::string_view principal) { return principal.starts_with("Group:"); }

// Of the ACLs and of super.users.
Names named_principals(const Facts& facts) {
  Names principals;
  for (const auto& [target, rules] : facts.acls)
    for (const admin::AclRule& rule : rules) principals.insert(rule.principal);
  if (facts.access) principals.insert(facts.access->policy.super_users.begin(), facts.access->policy.super_users.end());
  return principals;
}

std::string text_of(const metadata::AclImage& acl) {
  const bool is_prefix = acl.pattern_type == std::to_underlying(api::AclPattern::prefixed);
  return fmt::format("{} {} {} on {} {}'{}'{}", names::name_of(names::permissions, acl.permission_type), acl.principal,
                     names::name_of(names::operations, acl.operation),
                     names::name_of(names::resources, acl.resource_type), is_prefix ? "prefix " : "", acl.resource_name,
                     acl.host == "*" ? "" : " from " + acl.host);
}

// Empty if a topic can match the target.
std::string impossible_topic_warning(const admin::AclTarget& target) {
  const bool is_prefix = target.pattern == api::AclPattern::prefixed;
  if (target.resource != api::AclResource::topic || (!is_prefix && target.name == "*")) return {};
  // Subjects take their rights from topic ACLs, also those in a context or named after a Protobuf file.
  if (target.name.find_first_of(":/") != std::string::npos) return {};
  const bool is_dots = target.name == "." || target.name == "..";
  if (api::topic_name_problem(target.name).empty() || (is_prefix && is_dots)) return {};
  return fmt::format("no topic can {} '{}'{}", is_prefix ? "begin with" : "have the name", target.name,
                     target.name.contains('*') ? "; '*' is a wildcard only as a whole literal name. To match a prefix, "
                                                 "remove the '*' and use the pattern type 'prefixed'"
                                               : "");
}

// For each host, the narrowest other one that is a range around it.
std::map<std::string, std::string> enclosing_ranges(const Names& hosts) {
  using metadata::AddressRange;
  std::map<std::string, std::string, std::less<>> by_key;
  for (const std::string& host : hosts)
    if (const auto range = AddressRange::parse(host)) by_key.emplace(range->key(), host);
  std::map<std::string, std::string> enclosing;
  if (by_key.empty()) return enclosing;
  for (const std::string& host : hosts) {
    const bool is_range = host.contains('/');
    const auto own = is_range ? AddressRange::parse(host) : AddressRange::of_address(host);
    for (int bits = own ? own->prefix_bits() - (is_range ? 1 : 0) : -1; bits >= 0; --bits) {
      const auto around = by_key.find(own->widened_to(bits).key());
      if (around == by_key.end()) continue;
      enclosing.emplace(host, around->second);
      break;
    }
  }
  return enclosing;
}

struct Membership {
  std::vector<std::string> certain = {};
  std::vector<std::string> possible = {};  // those that a rule names
};

class Explainer {
 public:
  Explainer(const Question& question, const Facts& facts) : question_(question), facts_(facts) {
    acls_.set_range_rules({.grant = facts.ranges == access::RangeUse::all});
    for (const auto& [target, rules] : facts.acls) {
      for (const admin::AclRule& rule : rules) {
        // An ACL that matches nobody still covers its resource.
        const bool is_ignored =
            !access::acl_warning(any_user, rule.host, api::AclPermission::deny, {}, facts.ranges).empty();
        acls_.add(
            {}, {std::to_underlying(target.resource), target.name, std::to_underlying(target.pattern), rule.principal,
                 is_ignored ? "" : rule.host, std::to_underlying(rule.operation), std::to_underlying(rule.permission)});
        if (rule.host != "*" && !is_ignored)
          hosts_[is_group(rule.principal) ? std::string(any_user) : rule.principal].insert(rule.host);
      }
    }
    if (!facts.access) return;
    policy_.super_users.insert(facts.access->policy.super_users.begin(), facts.access->policy.super_users.end());
    policy_.allow_if_no_acl = facts.access->policy.allow_if_no_acl;
    for (const std::string& principal : named_)
      if (is_group(principal)) groups_.push_back(principal);
  }

  Explanation explain_user(const std::string& user) const {
    Explanation explanation;
    const Membership membership = question_.groups ? Membership{*question_.groups} : membership_of(user);
    add_verdicts(user, membership, explanation);
    if (!membership.certain.empty())
      explanation.notes.push_back(fmt::format("The groups of {} are {}.", user, fmt::join(membership.certain, ", ")));
    const admin::PrincipalFacts* const entry = entry_of(user);
    if (entry == nullptr) return explanation;
    if (entry->state == DirectoryState::absent || entry->state == DirectoryState::disabled)
      explanation.notes.push_back(fmt::format("{} cannot log in through the LDAP directory: {}.", user,
                                              entry->state == DirectoryState::absent
                                                  ? "the user has no entry there"
                                                  : "the account is disabled or outside the search filter"));
    if (entry->state == DirectoryState::unavailable)
      explanation.notes.emplace_back("The LDAP directory is unavailable.");
    if (entry->has_scram_credential && !membership.certain.empty())
      explanation.notes.emplace_back(
          "A user who logs in with SCRAM has these groups only if highwater.ldap.groups.for lists that SCRAM "
          "mechanism.");
    return explanation;
  }

  Explanation explain_all() const {
    Explanation explanation;
    std::map<std::string, Names> members;  // their groups, by user
    for (const std::string& group : groups_) {
      add_verdicts(group, {{group}}, explanation);
      if (const admin::PrincipalFacts* const entry = entry_of(group))
        for (const std::string& user : entry->related) members[with_type("User:", user)].insert(group);
      if (has_group_source() && !are_members_known(group))
        explanation.notes.push_back(fmt::format("The members of {} cannot all be listed.", group));
    }
    for (const std::string& principal : named_)
      if (principal.starts_with("User:") && principal != any_user) members.try_emplace(principal);
    for (const auto& [user, groups] : members)
      add_verdicts(user, entry_of(user) != nullptr ? membership_of(user) : listed_membership(groups), explanation);
    add_verdicts(std::string(any_user), {}, explanation);
    return explanation;
  }

  // Of the rules that may apply to the user.
  Names principals_of(const std::string& user) const {
    const Membership membership = question_.groups ? Membership{*question_.groups} : membership_of(user);
    Names principals{user, std::string(any_user)};
    principals.insert(membership.certain.begin(), membership.certain.end());
    principals.insert(membership.possible.begin(), membership.possible.end());
    if (principals.size() > 2) principals.emplace(any_group);
    return principals;
  }

  std::vector<std::string> groups_of(const std::string& user) const {
    return question_.groups ? *question_.groups : membership_of(user).certain;
  }

 private:
  const admin::PrincipalFacts* entry_of(const std::string& principal) const {
    if (!facts_.access) return nullptr;
    const auto found = facts_.access->principals.find(principal);
    return found == facts_.access->principals.end() ? nullptr : &found->second;
  }

  bool has_group_source() const {
    return facts_.access && (facts_.access->policy.groups_from_directory || facts_.access->policy.groups_from_tokens);
  }

  bool are_members_known(const std::string& group) const {
    const admin::PrincipalFacts* const entry = entry_of(group);
    return entry != nullptr && entry->is_complete && !facts_.access->policy.groups_from_tokens;
  }

  Membership membership_of(const std::string& user) const {
    if (!has_group_source()) return {};
    const admin::PrincipalFacts* const entry = entry_of(user);
    if (entry == nullptr) return {.possible = groups_};
    // Somebody who is not in the directory may still have a token.
    const bool is_known =
        entry->is_complete && (entry->state == DirectoryState::present || !facts_.access->policy.groups_from_tokens);
    return {entry->related, is_known ? std::vector<std::string>() : groups_};
  }

  Membership listed_membership(const Names& groups) const {
    Membership membership{{groups.begin(), groups.end()}};
    for (const std::string& group : groups_)
      if (group != any_group && !groups.contains(group) && !are_members_known(group))
        membership.possible.push_back(group);
    return membership;
  }

  access::Decision decide(const std::string& principal, const std::vector<std::string>& groups, const std::string& host,
                          AclOperation operation) const {
    const access::Groups known(groups);
    // A group's verdict is that of a member whom no other rule names.
    const access::Subject subject{is_group(principal) ? any_user : std::string_view(principal), host,
                                  facts_.access ? &known : nullptr,
                                  !facts_.access || facts_.access->policy.groups_grant()};
    return access::decide(policy_, acls_, subject, {operation, question_.resource, question_.name});
  }

  // The second member is false if no rule has a part in the answer.
  std::pair<Verdict, bool> judge(const std::string& principal, const Membership& membership, const std::string& host,
                                 AclOperation operation) const {
    const access::Decision decision = decide(principal, membership.certain, host, operation);
    Verdict verdict{principal, host, operation, decision.allowed ? Answer::allowed : Answer::denied,
                    reason_of(decision)};
    std::vector<std::string> groups = membership.certain;
    groups.emplace_back();
    for (const std::string& group : membership.possible) {
      groups.back() = group;
      const access::Decision other = decide(principal, groups, host, operation);
      if (other.allowed == decision.allowed) continue;
      verdict.reason = fmt::format("{} as a member of {} ({}); the user's groups are not known",
                                   other.allowed ? "allowed" : "denied", group, reason_of(other));
      verdict.answer = Answer::unknown;
      break;
    }
    if (!facts_.access && facts_.acls.empty()) {
      verdict.answer = Answer::unknown;
      verdict.reason = "no ACL covers it, so allow.everyone.if.no.acl.found decides";
    }
    const bool has_rule = verdict.answer != Answer::denied || decision.acl != nullptr;
    return {std::move(verdict), has_rule};
  }

  static std::string reason_of(const access::Decision& decision) {
    if (decision.super_user) return fmt::format("super.users has {}", decision.super_principal);
    if (decision.acl != nullptr) return text_of(*decision.acl);
    return decision.allowed ? "no ACL covers it, and allow.everyone.if.no.acl.found is true" : "no ACL allows it";
  }

  void add_verdicts(const std::string& principal, const Membership& membership, Explanation& explanation) const {
    Names hosts;
    for (const std::string_view owner : {std::string_view(principal), any_user})
      if (const auto found = hosts_.find(owner); found != hosts_.end() && !question_.host)
        hosts.insert(found->second.begin(), found->second.end());
    const auto enclosing = enclosing_ranges(hosts);
    for (const AclOperation operation :
         question_.operation ? std::span(&*question_.operation, 1) : operations_of(question_.resource)) {
      const auto [usual, has_rule] = judge(principal, membership, question_.host.value_or("*"), operation);
      if (has_rule || question_.principal) explanation.verdicts.push_back(usual);
      for (const std::string& host : hosts) {
        const auto around = enclosing.find(host);
        const Answer implied = around == enclosing.end()
                                   ? usual.answer
                                   : judge(principal, membership, around->second, operation).first.answer;
        if (Verdict own = judge(principal, membership, host, operation).first; own.answer != implied)
          explanation.verdicts.push_back(std::move(own));
      }
    }
  }

  const Question& question_;
  const Facts& facts_;
  const Names named_ = named_principals(facts_);
  std::vector<std::string> groups_;  // of named_; none on a cluster that ignores groups
  // The hosts that rules name, by user. Those of groups are under any_user.
  std::map<std::string, Names, std::less<>> hosts_;
  metadata::AclIndex acls_;
  access::Policy policy_;
};

// `rules` are those of the target that may apply to the user.
void add_rights(const admin::AclTarget& target, const std::vector<admin::AclRule>& rules,
                const std::vector<Verdict>& verdicts, std::vector<Right>& rights) {
  Names through;
  for (const admin::AclRule& rule : rules) through.insert(rule.principal);
  std::map<std::pair<std::string, Answer>, std::vector<AclOperation>> operations;
  for (const Verdict& verdict : verdicts) {
    const auto names_it = [&](const admin::AclRule& rule) {
      return rule.operation == AclOperation::all || rule.operation == verdict.operation;
    };
    if (verdict.answer != Answer::denied || std::ranges::any_of(rules, names_it))
      operations[{verdict.host, verdict.answer}].push_back(verdict.operation);
  }
  for (auto& [key, list] : operations)
    rights.push_back({target, key.first, key.second, std::move(list), {through.begin(), through.end()}});
}

}  // namespace

Result<void> check(const Question& question) {
  if (question.groups && !question.principal) return failure("Groups can be given only with a user");
  if (question.name.empty() || question.name.size() > INT16_MAX)
    return failure("The resource needs a name of up to 32,767 bytes");
  const auto operations = operations_of(question.resource);
  if (operations.empty()) return failure("There is no such type of resource");
  if (question.operation && std::ranges::find(operations, *question.operation) == operations.end()) {
    std::vector<std::string_view> known;
    for (const AclOperation operation : operations)
      known.push_back(names::name_of(names::operations, std::to_underlying(operation)));
    return failure(fmt::format("This resource has no such operation: use one of {}", fmt::join(known, ", ")));
  }
  if (question.host &&
      !access::acl_warning(any_user, *question.host, api::AclPermission::allow, {}, access::RangeUse::none).empty())
    return failure("The host must be an IP address, with all eight groups for IPv6: 0:0:0:0:0:0:0:1");
  return {};
}

Explanation explain(const Question& question, const Facts& facts) {
  Explanation explanation;
  if (facts.access && !facts.access->policy.has_authorizer) {
    for (const AclOperation operation :
         question.operation ? std::span(&*question.operation, 1) : operations_of(question.resource))
      explanation.verdicts.push_back({question.principal.value_or(std::string(any_user)), question.host.value_or("*"),
                                      operation, Answer::allowed, "the cluster has no authorizer"});
    return explanation;
  }
  const Explainer explainer(question, facts);
  explanation = question.principal ? explainer.explain_user(*question.principal) : explainer.explain_all();
  for (std::string& warning : warnings(facts.acls, facts.access, facts.ranges))
    explanation.notes.push_back(std::move(warning));
  if (!facts.access)
    explanation.notes.emplace_back("This cluster does not report its super.users, who may do everything.");
  return explanation;
}

UserRights list_rights(Question question, const Facts& facts) {
  UserRights all;
  if (facts.access && !facts.access->policy.has_authorizer) {
    all.notes.emplace_back("The cluster has no authorizer, so everybody may do everything.");
    return all;
  }
  const std::string user = *question.principal;
  const Explainer explainer(question, facts);  // refers to the question, which changes below
  all.groups = explainer.groups_of(user);
  all.notes = explainer.explain_user(user).notes;
  if (!facts.access) {
    all.notes.emplace_back("This cluster does not report its super.users, who may do everything.");
  } else {
    for (const std::string& super_user : facts.access->policy.super_users) {
      if (super_user != user &&
          (std::ranges::count(all.groups, super_user) == 0 || !facts.access->policy.groups_grant()))
        continue;
      all.notes.push_back(fmt::format("{} may do everything: super.users has {}.", user, super_user));
      return all;
    }
    if (facts.access->policy.allow_if_no_acl)
      all.notes.emplace_back(
          "allow.everyone.if.no.acl.found also allows every operation on resources that have no ACL.");
  }
  const Names principals = explainer.principals_of(user);
  for (const auto& [target, rules] : facts.acls) {
    std::vector<admin::AclRule> own;
    for (const admin::AclRule& rule : rules)
      if (principals.contains(rule.principal)) own.push_back(rule);
    if (own.empty()) continue;
    question.resource = target.resource;
    // For a prefix, a name that no narrower rule covers.
    question.name = target.pattern == api::AclPattern::prefixed ? target.name + '\x01' : target.name;
    add_rights(target, own, explainer.explain_user(user).verdicts, all.rights);
  }
  return all;
}

std::vector<std::string> principals_to_describe(const Question& question, const Facts& facts) {
  std::vector<std::string> principals;
  if (question.principal) principals.push_back(*question.principal);
  for (const std::string& principal : named_principals(facts)) {
    const bool is_needed = is_group(principal) || (!question.principal && principal.starts_with("User:"));
    if (is_needed && principal != any_user && principal != any_group) principals.push_back(principal);
  }
  return principals;
}

std::vector<std::string> warnings(const admin::AclBindings& acls, const std::optional<admin::AccessFacts>& access,
                                  access::RangeUse ranges) {
  access::GroupUse use{.has_source = false, .node_without_groups = no_node};
  if (access) {
    use = {.has_source = access->policy.groups_from_directory || access->policy.groups_from_tokens,
           .node_without_groups = access->policy.node_without_groups};
  }
  Names texts;
  for (const auto& [target, rules] : acls) {
    const std::string impossible = impossible_topic_warning(target);
    for (const admin::AclRule& rule : rules) {
      if (!impossible.empty()) texts.insert(fmt::format("ACL of {}: {}", rule.principal, impossible));
      // Another server may have an authorizer that knows groups.
      if (!access && !rule.principal.starts_with("User:")) continue;
      std::string text = access::acl_warning(rule.principal, rule.host, rule.permission, use, ranges);
      if (text.empty() && access && is_group(rule.principal) && !access->policy.groups_from_tokens) {
        const auto entry = access->principals.find(rule.principal);
        if (entry != access->principals.end() && entry->second.state == DirectoryState::absent)
          text = "the LDAP directory has no such group";
      }
      if (!text.empty()) texts.insert(fmt::format("ACL of {}: {}", rule.principal, text));
    }
  }
  return {texts.begin(), texts.end()};
}

std::span<const AclOperation> operations_of(api::AclResource resource) {
  using enum AclOperation;
  static constexpr std::array of_topic{read, write, describe, create, remove, alter, describe_configs, alter_configs};
  static constexpr std::array of_group{read, describe, remove, describe_configs, alter_configs};
  static constexpr std::array of_cluster{describe,      create,         alter,           describe_configs,
                                         alter_configs, cluster_action, idempotent_write};
  static constexpr std::array of_transactional_id{write, describe, two_phase_commit};
  static constexpr std::array of_token{describe};
  static constexpr std::array of_user{create_tokens, describe_tokens};
  switch (resource) {
    case api::AclResource::topic:
      return of_topic;
    case api::AclResource::group:
      return of_group;
    case api::AclResource::cluster:
      return of_cluster;
    case api::AclResource::transactional_id:
      return of_transactional_id;
    case api::AclResource::delegation_token:
      return of_token;
    case api::AclResource::user:
      return of_user;
    case api::AclResource::any:
      break;
  }
  return {};
}

std::string_view name_of(Answer answer) {
  if (answer == Answer::unknown) return "unknown";
  return answer == Answer::allowed ? "allowed" : "denied";
}

std::string with_type(std::string_view type, std::string_view name) {
  return fmt::format("{}{}", name.starts_with(type) ? "" : type, name);
}

std::vector<std::string> group_principals(std::string_view list) {
  std::vector<std::string> groups;
  std::vector<std::string> parts(1);
  for (const char c : list) {
    if (c != ',') {
      parts.back() += c;
    } else if (parts.back().ends_with('\\')) {
      parts.back().back() = c;
    } else {
      parts.emplace_back();
    }
  }
  for (std::string_view name : parts) {
    name.remove_prefix(std::min(name.find_first_not_of(' '), name.size()));
    name = name.substr(0, name.find_last_not_of(' ') + 1);
    if (!name.empty()) groups.push_back(with_type("Group:", name));
  }
  return groups;
}

}  // namespace highwater::client::rights
