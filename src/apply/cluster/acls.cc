// ACLs, and the rights that declared users lose.
#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "apply/file/acl_words.h"
#include "client/internal/admin.h"
#include "client/internal/rights.h"
#include "common/foundation/base/try.h"
#include "common/machines/metadata/address_range.h"
#include "common/machines/metadata/features.h"
#include "common/protocol/api/error_code.h"

namespace highwater::declared {
namespace {

using kafka::Acl;

constexpr std::size_t max_named_acls = 10;

bool lacks_authorizer(const kafka::Result<std::vector<Acl>>& listed) {
  return !listed && listed.error().code == api::wire_code(api::ErrorCode::security_disabled);
}

// CreateAcls cannot validate without creating.
void check_range(Findings& findings, const Place& place, const std::string& host, bool has_ranges) {
  if (!host.contains('/')) return;
  if (!metadata::AddressRange::parse(host)) {
    findings.error(place, fmt::format("'{}' is not an address range such as 10.0.0.0/8 or 2001:db8::/32", host));
  } else if (!has_ranges) {
    findings.error(place,
                   "an address range needs metadata.version 4.4-IV1; when all nodes have Kafka 4.4's features, run "
                   "kafka-features upgrade --release-version 4.4, which cannot be undone");
  }
}

// Those of `highwater acl check`, also for ACLs that the cluster has already.
void add_warnings(Planner& planner) {
  client::admin::AclBindings bindings;
  for (const auto& [acl, place] : planner.wanted.acls)
    bindings[{static_cast<api::AclResource>(acl.resource), acl.name, static_cast<api::AclPattern>(acl.pattern)}].insert(
        {acl.principal, acl.host, static_cast<api::AclOperation>(acl.operation),
         static_cast<api::AclPermission>(acl.permission)});
  if (bindings.empty()) return;
  const kafka::AdminBody& body = kafka::AdminBody::of(planner.targets.admin);
  auto warnings = body.run("Checking the ACLs", client::rights::check_acls(body.handle(), bindings));
  if (!warnings) {
    planner.findings.note("", "the user groups that the ACLs name could not be checked: " + warnings.error().text);
    warnings = client::rights::warnings(bindings, std::nullopt);
  }
  for (const std::string& warning : *warnings) planner.findings.note("", warning);
}

// Whether the files state all of the principal's rights within their scope. Files without a scope may be older than
// this rule, and share a user with others.
bool has_exact_rights(const State& wanted, const std::string& principal) {
  return wanted.kafka_principals.contains(principal) ||
         (wanted.scope.is_given() && wanted.has_own_acls && principal.starts_with("User:") &&
          wanted.users.contains(principal.substr(principal.find(':') + 1)));
}

// KafkaUsers cannot declare what groups and other users may do with the scope's topics, so those rules are not theirs
// to prune.
bool manages(const State& wanted, const Acl& acl) {
  return wanted.scope.covers(acl) &&
         (wanted.has_own_acls || !wanted.scope.is_given() ||
          (acl.principal.starts_with("User:") && wanted.scope.covers_principal(acl.principal)));
}

void note_kept(Planner& planner, const std::map<std::string, std::vector<std::string>>& kept, std::string_view why) {
  for (const auto& [principal, texts] : kept) {
    const std::size_t shown = std::min(texts.size(), max_named_acls);
    planner.findings.note(
        "", fmt::format("{} keeps ACLs {}: {}{}", principal, why, fmt::join(std::span(texts).first(shown), "; "),
                        shown < texts.size() ? fmt::format("; and {} more", texts.size() - shown) : ""));
  }
}

void plan_revocations(Planner& planner, const Acls& current) {
  const State& wanted = planner.wanted;
  std::set<std::string> named;
  for (const auto& [acl, place] : wanted.acls) named.insert(acl.principal);
  for (const auto& [name, user] : wanted.users) named.insert("User:" + name);
  std::map<std::string, std::vector<std::string>> undeclared;
  std::map<std::string, std::vector<std::string>> outside;
  for (const Acl::Permission permission : {Acl::Permission::deny, Acl::Permission::allow}) {
    for (const auto& [acl, place] : current) {
      if (acl.permission != permission || wanted.acls.contains(acl)) continue;
      const bool is_exact = has_exact_rights(wanted, acl.principal);
      if (!manages(wanted, acl)) {
        if (is_exact) outside[acl.principal].push_back(text_of(acl));
      } else if (is_exact || planner.prunes("acls")) {
        planner.removals.push_back({Change::Kind::remove, "ACL " + text_of(acl), {}, {}, {}, acl});
      } else if (named.contains(acl.principal) || (wanted.scope.is_given() && wanted.has_own_acls)) {
        undeclared[acl.principal].push_back(text_of(acl));
      }
    }
  }
  Acls remaining = current;
  remaining.insert(wanted.acls.begin(), wanted.acls.end());
  for (const Change& removal : planner.removals)
    if (removal.acl) remaining.erase(*removal.acl);
  for (const auto& [acl, place] : remaining) planner.effects.remaining_acls.push_back(acl);
  note_kept(planner, undeclared, "that only --prune acls removes");
  note_kept(planner, outside, "outside the scope");
}

// The files may just have lost their last ACL. They need no right to list ACLs, so a failure is no error.
void note_remaining_acls(Planner& planner) {
  const State& wanted = planner.wanted;
  if (!wanted.scope.is_given()) return;
  std::map<std::string, std::vector<std::string>> kept;
  for (const Acl& acl : planner.targets.admin.list_acls().value_or(std::vector<Acl>())) {
    const bool is_for_others =
        acl.permission == Acl::Permission::allow && !wanted.scope.covers_principal(acl.principal);
    if (wanted.scope.covers(acl) && (wanted.has_own_acls || (is_for_others && !wanted.sections.contains("acls"))))
      kept[acl.principal].push_back(text_of(acl));
  }
  note_kept(planner, kept, "that only --prune acls removes");
}

}  // namespace

Result<void> plan_acls(Planner& planner) {
  const Acls& wanted = planner.wanted.acls;
  if (!planner.wanted.sections.contains("acls") ||
      (wanted.empty() && !planner.prunes("acls") && planner.wanted.users.empty() &&
       planner.wanted.kafka_principals.empty())) {
    note_remaining_acls(planner);
    return {};
  }
  kafka::Admin& admin = planner.targets.admin;
  const auto listed = admin.list_acls();
  if (lacks_authorizer(listed)) {
    if (!wanted.empty())
      planner.findings.error(wanted.begin()->second, "the cluster has no authorizer, so ACLs would have no effect");
    return {};
  }
  if (!listed) return failure(listed.error().text);
  Acls current;
  for (const Acl& acl : *listed) current.emplace(acl, "");
  HW_ASSIGN(auto features, checked(admin.describe_features()));
  const bool has_ranges = metadata::has_cidr_acls(features[std::string(metadata::metadata_version_feature)].level);
  // A DENY is added before any ALLOW and removed after them, so that nobody has a right in between.
  for (const Acl::Permission permission : {Acl::Permission::deny, Acl::Permission::allow}) {
    for (const auto& [acl, place] : wanted) {
      if (acl.permission != permission || current.contains(acl)) continue;
      if (acl.name.empty() || acl.host.empty())
        planner.findings.error(place, "an ACL cannot have an empty name or host; '*' stands for all");
      if (!is_shared_resource(acl) && !planner.wanted.scope.covers_resource(acl))
        planner.findings.note(place,
                              fmt::format("{} {} is outside the scope, so applying the files that manage that resource "
                                          "with --prune acls will remove this ACL, unless those files declare it too",
                                          word_of(acl.resource), acl.name));
      check_range(planner.findings, place, acl.host, has_ranges);
      planner.changes.push_back({Change::Kind::create, "ACL " + text_of(acl), {}, place, {}, acl});
    }
  }
  plan_revocations(planner, current);
  add_warnings(planner);
  return {};
}

Result<void> export_acls(Exporter& exporter) {
  const auto listed = exporter.targets.admin.list_acls();
  if (lacks_authorizer(listed) || exporter.is_denied(listed, "ACLs")) return {};
  if (!listed) return failure(listed.error().text);
  exporter.state.sections.insert("acls");
  for (const Acl& acl : *listed)
    if (exporter.state.scope.covers(acl)) exporter.state.acls.emplace(acl, "");
  return {};
}

}  // namespace highwater::declared
