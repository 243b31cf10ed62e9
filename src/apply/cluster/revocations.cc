// What the ACLs and users that a plan removes mean for its caller, and for connectors and queries.
#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/plan.h"
#include "client/internal/admin.h"
#include "client/internal/rights.h"
#include "common/foundation/base/try.h"

namespace highwater::declared {
namespace {

using kafka::Acl;
using Operation = Acl::Operation;

// Whether `rule` gives all that `wanted` would, whoever they are for.
bool includes_right(const Acl& rule, const Acl& wanted) {
  const bool is_prefix = rule.pattern == Acl::Pattern::prefixed;
  const bool has_name = is_prefix ? wanted.name.starts_with(rule.name)
                                  : rule.name == "*" || (rule.name == wanted.name && rule.pattern == wanted.pattern);
  return rule.resource == wanted.resource && has_name && (rule.host == "*" || rule.host == wanted.host) &&
         (rule.operation == Operation::all || rule.operation == wanted.operation);
}

bool is_still_allowed(const Planner& planner, const std::set<std::string>& principals, const Acl& right) {
  return std::ranges::any_of(planner.effects.remaining_acls, [&](const Acl& rule) {
    return rule.permission == Acl::Permission::allow && principals.contains(rule.principal) &&
           includes_right(rule, right);
  });
}

struct Caller {
  std::string principal = {};             // empty if the cluster does not tell
  std::set<std::string> principals = {};  // whose ACLs she depends on; none for a super user
};

Caller find_caller(const kafka::Admin& admin) {
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const auto login = body.wait(client::admin::describe_login(body.handle()));
  if (!login || !*login) return {};
  Caller caller{(*login)->principal, {(*login)->groups.begin(), (*login)->groups.end()}};
  caller.principals.insert({caller.principal, "User:*"});
  const auto access = body.wait(client::admin::describe_access(body.handle(), {}));
  const auto is_own = [&](const std::string& principal) { return caller.principals.contains(principal); };
  if (access && *access && std::ranges::any_of((*access)->policy.super_users, is_own)) caller.principals.clear();
  return caller;
}

// A right to manage the scope, as opposed to one on records or on a single object that the files no longer have.
bool is_right_to_apply(const State& wanted, const Acl& acl) {
  if (acl.resource == Acl::Resource::topic && acl.name.ends_with("_command_topic")) return true;
  constexpr Operation managing[] = {
      Operation::all,      Operation::create,        Operation::remove,          Operation::alter,
      Operation::describe, Operation::alter_configs, Operation::describe_configs};
  return std::ranges::count(managing, acl.operation) > 0 &&
         (acl.resource == Acl::Resource::cluster || acl.pattern == Acl::Pattern::prefixed || acl.name == "*" ||
          (acl.resource == Acl::Resource::topic && wanted.topics.contains(acl.name)));
}

// Without a scope, a user may remove her own access as the last step, for example after setting up a cluster.
void protect_caller(Planner& planner, const Caller& caller) {
  std::vector<Change> removals;
  std::vector<Acl> kept;
  for (Change& change : planner.removals) {
    const bool is_own_right = change.acl && change.acl->permission == Acl::Permission::allow &&
                              caller.principals.contains(change.acl->principal) &&
                              is_right_to_apply(planner.wanted, *change.acl) &&
                              !is_still_allowed(planner, caller.principals, *change.acl);
    const bool is_needed = is_own_right || (!change.principal.empty() && change.principal == caller.principal);
    if (is_needed && planner.wanted.scope.is_given()) {
      planner.findings.note("", change.object +
                                    " stays, because you need it to apply files. Declare it in the files, or have an "
                                    "administrator apply the files");
      if (change.acl) kept.push_back(*change.acl);
      continue;
    }
    if (is_needed) change.details.emplace_back("you need it to apply files");
    removals.push_back(std::move(change));
  }
  planner.removals = std::move(removals);
  planner.effects.remaining_acls.insert(planner.effects.remaining_acls.end(), kept.begin(), kept.end());
}

struct Work {
  std::string label;
  std::string owner;  // empty if the caller may not see it
  std::vector<Acl> rights = {};

  void add(Acl::Resource resource, const std::string& name, Operation operation) {
    rights.push_back({.resource = resource, .name = name, .operation = operation});
  }
};

void add_running_work(const Planner& planner, const usage::UseMap& map, std::vector<Work>& all) {
  using usage::Kind;
  for (const usage::Dependent& dependent : map.dependents()) {
    const Kind kind = dependent.kind;
    if ((kind != Kind::connector && kind != Kind::mirror && kind != Kind::query) ||
        planner.effects.removed.contains({kind, dependent.name}) || (dependent.owner.empty() && !dependent.is_hidden))
      continue;
    Work& work = all.emplace_back(Work{label_of(dependent), dependent.owner});
    if (kind != Kind::query && !dependent.is_hidden)
      work.add(Acl::Resource::group, "connect-" + dependent.name, Operation::read);
    for (const usage::TopicRole& use : dependent.topics)
      work.add(Acl::Resource::topic, use.topic, use.role == usage::Role::reads ? Operation::read : Operation::write);
  }
}

// What the files create or change is not in the map yet.
void add_declared_work(const Planner& planner, const Caller& caller, std::vector<Work>& all) {
  const State& wanted = planner.wanted;
  std::set<std::string> topics = client::admin::keys_of(wanted.topics);
  for (const Change& change : planner.removals)
    if (change.acl && change.acl->resource == Acl::Resource::topic) topics.insert(change.acl->name);
  std::set<std::string> changed;
  for (const Change& change : planner.changes) changed.insert(change.object);
  for (const auto& [object, will_use] : planner.effects.topic_users) {
    if (object.starts_with("group ") || !changed.contains(object)) continue;
    Work work{object, wanted.owner.text.empty() ? caller.principal : wanted.owner.text};
    if (object.starts_with("connector ")) {
      const std::string name = object.substr(object.find(' ') + 1);
      if (const std::string& own = wanted.connectors.at(name).owner; !own.empty()) work.owner = own;
      work.add(Acl::Resource::group, "connect-" + name, Operation::read);
    }
    for (const std::string& topic : topics)
      if (will_use(topic))
        for (const Operation operation : {Operation::read, Operation::write})
          work.add(Acl::Resource::topic, topic, operation);
    if (!work.owner.empty()) all.push_back(std::move(work));
  }
}

// Errs towards a need, because the groups of other users are not known here.
bool may_need(const Planner& planner, const Work& work, const Change& removal) {
  if (!removal.acl) return !removal.principal.empty() && removal.principal == work.owner;
  const Acl& acl = *removal.acl;
  const bool may_apply = acl.principal == work.owner || work.owner.empty() || acl.principal == "User:*" ||
                         (acl.principal.starts_with("Group:") && work.owner.starts_with("User:"));
  return may_apply && acl.permission == Acl::Permission::allow &&
         std::ranges::any_of(work.rights, [&](const Acl& right) {
           return includes_right(acl, right) && !is_still_allowed(planner, {acl.principal, work.owner}, right);
         });
}

}  // namespace

// Unlike a topic in use, what others need does not stay: taking a right away must always be possible.
Result<void> review_revocations(Planner& planner) {
  const auto revokes = [](const Change& change) { return change.acl || !change.principal.empty(); };
  if (std::ranges::none_of(planner.removals, revokes)) return {};
  const Caller caller = find_caller(planner.targets.admin);
  protect_caller(planner, caller);
  HW_ASSIGN(const usage::UseMap* map, planner.uses());
  std::vector<Work> all;
  add_running_work(planner, *map, all);
  add_declared_work(planner, caller, all);
  for (Change& removal : planner.removals) {
    std::set<std::string> lines;
    for (const Work& work : all)
      if (may_need(planner, work, removal))
        lines.insert(fmt::format("{}{} will be paused (state 'held') if it needs the access that is removed",
                                 work.label, work.owner.empty() ? "" : " of " + work.owner));
    removal.details.insert(removal.details.end(), lines.begin(), lines.end());
  }
  for (const usage::Gap& gap : map->gaps())
    if (gap.source == "connect" || gap.source == "sql")
      planner.findings.note("", "other connectors or queries may need the revoked rights: " + gap.text);
  return {};
}

}  // namespace highwater::declared
