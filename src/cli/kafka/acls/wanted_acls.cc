#include "cli/kafka/acls/wanted_acls.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <span>

#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

AclTarget cluster_target() { return {AclResource::cluster, "kafka-cluster", AclPattern::literal}; }

using Operations = std::set<AclOperation>;

Operations operations_of(AclResource resource) {
  const std::span<const AclOperation> supported = api::supported_operations(resource);
  Operations operations(supported.begin(), supported.end());
  if (!operations.empty()) operations.insert(AclOperation::all);
  return operations;
}

Outcome<AclPattern> pattern_of(const Options& options) {
  const auto text = options.text("resource-pattern-type");
  if (!text) return std::unexpected(text.error());
  if (!*text) return AclPattern::literal;
  if (const auto pattern = find_acl_pattern(**text)) return *pattern;
  return thrown("joptsimple.OptionArgumentConversionException",
                fmt::format("Cannot parse argument '{}' of option resource-pattern-type", **text),
                {.type = "joptsimple.ValueConversionException",
                 .text = fmt::format("Value [{}] is not one of [ANY|MATCH|LITERAL|PREFIXED]", **text)});
}

std::set<std::string> hosts_of(const Options& options, std::string_view option) {
  std::set<std::string> hosts;
  for (const std::string& host : options.values(option)) hosts.emplace(trimmed(host));
  if (hosts.empty()) hosts.insert("*");
  return hosts;
}

struct Side {
  AclPermission permission;
  std::string_view principals;
  std::string_view hosts;
};
constexpr std::array sides = {Side{AclPermission::allow, "allow-principal", "allow-host"},
                              Side{AclPermission::deny, "deny-principal", "deny-host"}};

Outcome<AclRules> rules_for(const Options& options, const Operations& operations) {
  AclRules rules;
  for (const Side& side : sides) {
    const auto principals = named_principals(options, side.principals);
    if (!principals) return std::unexpected(principals.error());
    for (const std::string& principal : *principals)
      for (const std::string& host : hosts_of(options, side.hosts))
        for (const AclOperation operation : operations) rules.insert({principal, host, operation, side.permission});
  }
  return rules;
}

Operations asked_operations(const Options& options) {
  Operations operations;
  for (const std::string& name : options.values("operation")) operations.insert(find_acl_operation(trimmed(name)));
  if (operations.empty()) operations.insert(AclOperation::all);
  return operations;
}

// What a client needs of each kind of resource.
struct Role {
  std::string_view option;
  AclResource resource;
  std::array<AclOperation, 3> operations;  // one may stand twice
};
constexpr std::array roles = {
    Role{"producer", AclResource::topic, {AclOperation::write, AclOperation::describe, AclOperation::create}},
    Role{"producer",
         AclResource::transactional_id,
         {AclOperation::write, AclOperation::describe, AclOperation::describe}},
    Role{"consumer", AclResource::topic, {AclOperation::read, AclOperation::describe, AclOperation::describe}},
    Role{"consumer", AclResource::group, {AclOperation::read, AclOperation::read, AclOperation::read}},
};

Outcome<void> add_roles(const Options& options, const std::set<AclTarget>& targets, AclBindings& bindings) {
  for (const Role& role : roles) {
    if (!options.has(role.option)) continue;
    const Outcome<AclRules> rules = rules_for(options, {role.operations.begin(), role.operations.end()});
    if (!rules) return std::unexpected(rules.error());
    for (const AclTarget& target : targets)
      if (target.resource == role.resource) bindings[target].insert(rules->begin(), rules->end());
  }
  if (!options.has("idempotent")) return {};
  const Outcome<AclRules> rules = rules_for(options, {AclOperation::idempotent_write});
  if (!rules) return std::unexpected(rules.error());
  bindings[cluster_target()] = *rules;
  return {};
}

Outcome<void> check_operations(const AclBindings& bindings) {
  for (const auto& [target, rules] : bindings) {
    const Operations known = operations_of(target.resource);
    if (std::ranges::all_of(rules, [&known](const AclRule& rule) { return known.contains(rule.operation); })) continue;
    std::vector<std::string_view> names;
    for (const AclOperation each : known) names.push_back(acl_operation_name(std::to_underlying(each)));
    return misused(fmt::format("ResourceType {} only supports operations [{}]",
                               acl_resource_name(std::to_underlying(target.resource)), fmt::join(names, ", ")));
  }
  return {};
}

}  // namespace

Outcome<std::set<AclTarget>> named_targets(const Options& options) {
  const Outcome<AclPattern> pattern = pattern_of(options);
  if (!pattern) return std::unexpected(pattern.error());
  std::set<AclTarget> targets;
  constexpr std::array<std::pair<std::string_view, AclResource>, 5> named = {{
      {"topic", AclResource::topic},
      {"group", AclResource::group},
      {"transactional-id", AclResource::transactional_id},
      {"delegation-token", AclResource::delegation_token},
      {"user-principal", AclResource::user},
  }};
  for (const auto& [option, resource] : named)
    for (const std::string& name : options.values(option))
      targets.insert(
          {resource, resource == AclResource::transactional_id ? name : std::string(trimmed(name)), *pattern});
  if (*pattern == AclPattern::literal && (options.has("cluster") || options.has("idempotent")))
    targets.insert(cluster_target());
  return targets;
}

Outcome<std::set<std::string>> named_principals(const Options& options, std::string_view option) {
  std::set<std::string> principals;
  for (const std::string& value : options.values(option)) {
    const std::string_view principal = trimmed(value);
    if (!principal.contains(':'))
      return thrown("java.lang.IllegalArgumentException",
                    fmt::format("expected a string in format principalType:principalName but got {}", principal));
    principals.emplace(principal);
  }
  return principals;
}

Outcome<AclBindings> wanted_acls(const Options& options) {
  const Outcome<std::set<AclTarget>> targets = named_targets(options);
  if (!targets) return std::unexpected(targets.error());
  if (targets->empty())
    return misused(
        "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token "
        "<Delegation Token ID>");
  AclBindings bindings;
  if (options.has("producer") || options.has("consumer")) {
    if (const auto added = add_roles(options, *targets, bindings); !added) return std::unexpected(added.error());
  } else {
    const Outcome<AclRules> rules = rules_for(options, asked_operations(options));
    if (!rules) return std::unexpected(rules.error());
    for (const AclTarget& target : *targets) bindings[target] = *rules;
  }
  if (const auto fine = check_operations(bindings); !fine) return std::unexpected(fine.error());
  return bindings;
}

Outcome<AclBindings> acls_to_add(const Options& options) {
  const Outcome<AclPattern> pattern = pattern_of(options);
  if (!pattern) return std::unexpected(pattern.error());
  if (*pattern == AclPattern::any || *pattern == AclPattern::match)
    return misused(fmt::format("A '--resource-pattern-type' value of '{}' is not valid when adding acls.",
                               acl_pattern_name(std::to_underlying(*pattern))));
  Outcome<AclBindings> bindings = wanted_acls(options);
  if (!bindings) return bindings;
  for (const auto& [target, rules] : *bindings)
    if (rules.empty())
      return misused("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.");
  return bindings;
}

}  // namespace highwater::tools
