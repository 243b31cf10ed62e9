// SCRAM users, ACLs and quotas.
#include <fmt/format.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

#include "apply/cluster/plan.h"
#include "apply/file/acl_words.h"
#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/machines/metadata/address_range.h"
#include "common/machines/metadata/features.h"
#include "common/protocol/api/error_code.h"

namespace highwater::declared {
namespace {

using kafka::Acl;

constexpr std::int32_t default_iterations = 8192;

// Brokers reveal nothing of a credential, so only a login can compare it. Nothing if the listener lacks the mechanism.
Result<std::optional<bool>> is_password(kafka::Config client, const std::string& user, const std::string& mechanism,
                                        const std::string& password) {
  const std::string protocol = client["security.protocol"];
  if (!protocol.starts_with("SASL") && !protocol.starts_with("sasl")) return std::nullopt;
  std::erase_if(client, [](const auto& entry) {
    return entry.first.starts_with("sasl.") || entry.first.starts_with("config.providers");
  });
  const auto quoted = [](const std::string& text) {
    std::ostringstream stream;
    stream << std::quoted(text);
    return stream.str();
  };
  client["sasl.mechanism"] = mechanism;
  client["sasl.jaas.config"] =
      fmt::format("org.apache.kafka.common.security.scram.ScramLoginModule required username={} password={};",
                  quoted(user), quoted(password));
  HW_ASSIGN(kafka::Admin admin, checked(kafka::Admin::open(client)));
  // The public error does not tell which step of the login failed.
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const auto described = body.wait(client::admin::describe_cluster(body.handle(), client::admin::FencedBrokers::omit));
  if (described) return true;
  if (!described.error().is(api::ErrorCode::sasl_authentication_failed))
    return failure(body.convert("Describing the cluster", described).error().text);
  return described.error().cause.failed_step == link::AuthenticationStep::mechanism ? std::nullopt
                                                                                    : std::optional(false);
}

Result<void> plan_user(Planner& planner, const std::string& name, const User& user,
                       const std::vector<kafka::ScramFacts>& current) {
  if (!has_secret_reference(user.password.text))
    planner.findings.note(user.password.place, "the password is in the file; ${secret:NAME} keeps it out");
  for (const auto& [mechanism, iterations] : user.mechanisms) {
    const auto old = std::ranges::find(current, mechanism, &kafka::ScramFacts::mechanism);
    const bool is_new = old == current.end();
    const std::int32_t count = iterations.value_or(is_new ? default_iterations : old->iterations);
    const bool must_set = is_new || count != old->iterations;
    const auto password = must_set ? planner.require(user.password) : planner.resolve(user.password);
    if (!password) continue;
    if (password->empty() || password->find_first_of("\r\n") != std::string::npos) {
      planner.findings.error(user.password.place, "a password must be one line of text");
      continue;
    }
    if (!must_set && !planner.options.resets_secrets) {
      HW_ASSIGN(const std::optional<bool> is_same, is_password(planner.targets.client, name, mechanism, *password));
      if (!is_same)
        planner.findings.note(
            user.place,
            fmt::format("the listener has no {}, so the password of {} cannot be compared; --reset-secrets sets it",
                        mechanism, name));
      if (is_same.value_or(true)) continue;
    }
    planner.changes.push_back(
        {is_new ? Change::Kind::create : Change::Kind::update, fmt::format("user {} ({})", name, mechanism),
         is_new ? std::vector<std::string>()
                : std::vector{must_set ? fmt::format("iterations: {} -> {}", old->iterations, count) : "password"},
         user.place, [&admin = planner.targets.admin, name, mechanism, password, count] {
           return checked(admin.set_scram_password(name, mechanism, *password, count));
         }});
  }
  return {};
}

// Nothing without an authorizer.
Result<std::optional<Acls>> read_acls(kafka::Admin& admin) {
  const auto listed = admin.list_acls();
  if (!listed && listed.error().code == api::wire_code(api::ErrorCode::security_disabled)) return std::nullopt;
  if (!listed) return failure(listed.error().text);
  Acls acls;
  for (const Acl& acl : *listed) acls.emplace(acl, "");
  return acls;
}

// CreateAcls cannot validate without creating.
void check_host(Findings& findings, const Place& place, const std::string& host, bool has_ranges) {
  if (!host.contains('/')) {
    if (host.contains("::"))
      findings.note(place, "this host matches nobody: write an IPv6 address in full, as in 0:0:0:0:0:0:0:1");
  } else if (!metadata::AddressRange::parse(host)) {
    findings.error(place, fmt::format("'{}' is not an address range such as 10.0.0.0/8 or 2001:db8::/32", host));
  } else if (!has_ranges) {
    findings.error(place,
                   "an address range needs metadata.version 4.4-IV1; when all nodes have Kafka 4.4's features, run "
                   "kafka-features upgrade --release-version 4.4, which cannot be undone");
  }
}

Result<std::map<kafka::QuotaEntity, Quota>> read_quotas(kafka::Admin& admin) {
  std::map<kafka::QuotaEntity, Quota> quotas;
  for (const auto& kinds :
       std::vector<std::vector<std::string>>{{"user"}, {"user", "client-id"}, {"client-id"}, {"ip"}}) {
    HW_ASSIGN(const auto entries, checked(admin.list_quotas(kinds)));
    for (const kafka::QuotaFacts& entry : entries) quotas[entry.entity].limits = entry.quotas;
  }
  return quotas;
}

std::string text_of(const kafka::QuotaEntity& entity) {
  std::string text = "quota of";
  for (const auto& [kind, name] : entity)
    text += fmt::format(" {} {}", kind, name.value_or(std::string(default_entity)));
  return text;
}

using QuotaChanges = std::map<std::string, std::optional<double>>;

Result<void> change_quota(kafka::Admin& admin, const kafka::QuotaEntity& entity, const QuotaChanges& changes) {
  return checked(admin.change_quotas(entity, changes));
}

void plan_quota(Planner& planner, const kafka::QuotaEntity& entity, const Quota& quota, const kafka::Quotas& current) {
  QuotaChanges changes;
  std::vector<std::string> details;
  for (const auto& [key, limit] : quota.limits) {
    const auto old = current.find(key);
    if (old != current.end() && old->second == limit) continue;
    changes[key] = limit;
    details.push_back(
        fmt::format("{}: {}{}", key, old == current.end() ? "" : fmt::format("{} -> ", old->second), limit));
  }
  if (changes.empty()) return;
  const auto ip = entity.find("ip");
  if (current.empty() && ip != entity.end() && ip->second && *ip->second != "localhost" &&
      !http::Url{.host = *ip->second}.has_numeric_host())
    planner.findings.error(quota.place, fmt::format("'{}' is not an IP address", *ip->second));
  kafka::Admin& admin = planner.targets.admin;
  planner.changes.push_back({current.empty() ? Change::Kind::create : Change::Kind::update, text_of(entity), details,
                             quota.place, std::bind_front(change_quota, std::ref(admin), entity, changes)});
}

}  // namespace

Result<void> plan_users(Planner& planner) {
  if (planner.wanted.users.empty() && !planner.prunes("users")) return {};
  kafka::Admin& admin = planner.targets.admin;
  HW_ASSIGN(auto current, checked(admin.describe_scram_users()));
  for (const auto& [name, user] : planner.wanted.users) {
    if (name.empty()) planner.findings.error(user.place, "a user needs a name");
    HW_TRY(plan_user(planner, name, user, current[name]));
  }
  for (const auto& [name, credentials] : current) {
    const auto user = planner.wanted.users.find(name);
    const bool is_declared = user != planner.wanted.users.end();
    for (const kafka::ScramFacts& credential : credentials) {
      if (is_declared && user->second.mechanisms.contains(credential.mechanism)) continue;
      if (planner.prunes("users")) {
        planner.remove(fmt::format("user {} ({})", name, credential.mechanism),
                       [&admin, name, mechanism = credential.mechanism] {
                         return checked(admin.delete_scram_password(name, mechanism));
                       });
      } else if (is_declared) {
        planner.findings.note(user->second.place,
                              fmt::format("user {} keeps a password for {}, which only --prune users removes", name,
                                          credential.mechanism));
      }
    }
  }
  return {};
}

Result<void> plan_acls(Planner& planner) {
  const Acls& wanted = planner.wanted.acls;
  if (wanted.empty() && !planner.prunes("acls")) return {};
  kafka::Admin& admin = planner.targets.admin;
  HW_ASSIGN(const std::optional<Acls> current, read_acls(admin));
  if (!current) {
    if (!wanted.empty())
      planner.findings.error(wanted.begin()->second, "the cluster has no authorizer, so ACLs would have no effect");
    return {};
  }
  HW_ASSIGN(auto features, checked(admin.describe_features()));
  const bool has_ranges = metadata::has_cidr_acls(features[std::string(metadata::metadata_version_feature)].level);
  // A DENY is added before any ALLOW and removed after them, so that nobody has a right in between.
  for (const Acl::Permission permission : {Acl::Permission::deny, Acl::Permission::allow}) {
    for (const auto& [acl, place] : wanted) {
      if (acl.permission != permission || current->contains(acl)) continue;
      if (acl.name.empty() || acl.host.empty())
        planner.findings.error(place, "an ACL cannot have an empty name or host; '*' stands for all");
      check_host(planner.findings, place, acl.host, has_ranges);
      planner.changes.push_back({Change::Kind::create, "ACL " + text_of(acl), {}, place, {}, acl});
    }
    for (const auto& [acl, place] : *current)
      if (planner.prunes("acls") && acl.permission == permission && !wanted.contains(acl))
        planner.removals.push_back({Change::Kind::remove, "ACL " + text_of(acl), {}, {}, {}, acl});
  }
  return {};
}

Result<void> plan_quotas(Planner& planner) {
  const auto& wanted = planner.wanted.quotas;
  if (wanted.empty() && !planner.prunes("quotas")) return {};
  HW_ASSIGN(auto current, read_quotas(planner.targets.admin));
  for (const auto& [entity, quota] : wanted) plan_quota(planner, entity, quota, current[entity].limits);
  if (!planner.prunes("quotas")) return {};
  for (const auto& [entity, quota] : current)
    for (const auto& [key, limit] : quota.limits)
      if (!wanted.contains(entity) || !wanted.at(entity).limits.contains(key))
        planner.remove(
            fmt::format("{}: {}", text_of(entity), key),
            std::bind_front(change_quota, std::ref(planner.targets.admin), entity, QuotaChanges{{key, std::nullopt}}));
  return {};
}

Result<void> export_access(Targets& targets, State& state) {
  state.sections.insert({"users", "quotas"});
  HW_ASSIGN(const auto users, checked(targets.admin.describe_scram_users()));
  for (const auto& [name, credentials] : users) {
    User& user = state.users[name];
    user.password.text = secret_reference(name + "/password");
    for (const kafka::ScramFacts& credential : credentials)
      user.mechanisms[credential.mechanism] = credential.iterations;
  }
  HW_ASSIGN(state.quotas, read_quotas(targets.admin));
  HW_ASSIGN(std::optional<Acls> acls, read_acls(targets.admin));
  if (!acls) return {};
  state.sections.insert("acls");
  state.acls = std::move(*acls);
  return {};
}

}  // namespace highwater::declared
