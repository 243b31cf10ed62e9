// SCRAM users and quotas.
#include <fmt/format.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/protocol/api/error_code.h"

namespace highwater::declared {
namespace {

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
    planner.findings.note(user.password.place,
                          "the password is written in the file; use ${secret:NAME} to keep it out of the file");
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
        planner.findings.note(user.place, fmt::format("the listener does not offer {}, so the password of {} cannot be "
                                                      "compared; use --reset-secrets to set it anyway",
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

kafka::Result<std::map<kafka::QuotaEntity, Quota>> read_quotas(kafka::Admin& admin) {
  std::map<kafka::QuotaEntity, Quota> quotas;
  for (const auto& kinds :
       std::vector<std::vector<std::string>>{{"user"}, {"user", "client-id"}, {"client-id"}, {"ip"}}) {
    HW_ASSIGN(const auto entries, admin.list_quotas(kinds));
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
  if (planner.wanted.users.empty() && planner.wanted.kafka_principals.empty() && !planner.prunes("users")) return {};
  kafka::Admin& admin = planner.targets.admin;
  HW_ASSIGN(auto current, checked(admin.describe_scram_users()));
  for (const auto& [name, user] : planner.wanted.users) {
    if (name.empty()) planner.findings.error(user.place, "a user needs a name");
    HW_TRY(plan_user(planner, name, user, current[name]));
  }
  for (const auto& [name, credentials] : current) {
    if (!planner.wanted.scope.covers_user(name)) continue;
    const auto user = planner.wanted.users.find(name);
    const bool is_declared = user != planner.wanted.users.end();
    for (const kafka::ScramFacts& credential : credentials) {
      if (is_declared && user->second.mechanisms.contains(credential.mechanism)) continue;
      if (planner.prunes("users")) {
        planner.remove(fmt::format("user {} ({})", name, credential.mechanism),
                       [&admin, name, mechanism = credential.mechanism] {
                         return checked(admin.delete_scram_password(name, mechanism));
                       });
        if (!is_declared) planner.removals.back().principal = "User:" + name;
      } else if (is_declared || planner.wanted.kafka_principals.contains("User:" + name)) {
        planner.findings.note(is_declared ? user->second.place : planner.wanted.kafka_principals.at("User:" + name),
                              fmt::format("user {} keeps a password for {}, which only --prune users removes", name,
                                          credential.mechanism));
      }
    }
  }
  return {};
}

Result<void> plan_quotas(Planner& planner) {
  const State& wanted = planner.wanted;
  const bool is_needed = !wanted.quotas.empty() || planner.prunes("quotas");
  if (!is_needed && wanted.kafka_principals.empty()) return {};
  auto current = read_quotas(planner.targets.admin);
  if (!current) return is_needed ? failure(current.error().text) : Result<void>();
  for (const auto& [entity, quota] : wanted.quotas) plan_quota(planner, entity, quota, (*current)[entity].limits);
  for (const auto& [entity, quota] : *current) {
    const auto declared = wanted.quotas.find(entity);
    const bool is_kafka_user = entity.size() == 1 && entity.contains("user") &&
                               wanted.kafka_principals.contains("User:" + entity.at("user").value_or(""));
    for (const auto& [key, limit] : quota.limits) {
      if (!wanted.scope.covers(entity) || (declared != wanted.quotas.end() && declared->second.limits.contains(key)))
        continue;
      if (planner.prunes("quotas")) {
        planner.remove(
            fmt::format("{}: {}", text_of(entity), key),
            std::bind_front(change_quota, std::ref(planner.targets.admin), entity, QuotaChanges{{key, std::nullopt}}));
      } else if (is_kafka_user || declared != wanted.quotas.end()) {
        planner.findings.note("",
                              fmt::format("the {} keeps {}, which only --prune quotas removes", text_of(entity), key));
      }
    }
  }
  return {};
}

Result<void> export_users(Exporter& exporter) {
  const auto users = exporter.targets.admin.describe_scram_users();
  if (exporter.is_denied(users, "users")) return {};
  if (!users) return failure(users.error().text);
  exporter.state.sections.insert("users");
  for (const auto& [name, credentials] : *users) {
    if (!exporter.state.scope.covers_user(name)) continue;
    User& user = exporter.state.users[name];
    user.password.text = secret_reference(name + "/password");
    for (const kafka::ScramFacts& credential : credentials)
      user.mechanisms[credential.mechanism] = credential.iterations;
  }
  return {};
}

Result<void> export_quotas(Exporter& exporter) {
  const auto quotas = read_quotas(exporter.targets.admin);
  if (exporter.is_denied(quotas, "quotas")) return {};
  if (!quotas) return failure(quotas.error().text);
  exporter.state.sections.insert("quotas");
  for (const auto& [entity, quota] : *quotas)
    if (exporter.state.scope.covers(entity)) exporter.state.quotas[entity] = quota;
  return {};
}

}  // namespace highwater::declared
