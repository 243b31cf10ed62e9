#include "cli/kafka/configs/quotas.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "client/admin/users.h"
#include "common/machines/configs/java_order.h"
#include "common/machines/configs/values.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array<std::string_view, 4> quota_keys = {"producer_byte_rate", "consumer_byte_rate",
                                                        "request_percentage", "controller_mutation_rate"};

struct QuotaType {
  std::string_view entity;  // of kafka-configs
  std::string_view wire;
  std::string_view told;
};
constexpr std::array<QuotaType, 3> types = {
    {{users_type, "user", "user-principal"}, {clients_type, "client-id", "client-id"}, {ips_type, "ip", "ip"}}};

std::string_view wire_type(std::string_view entity) {
  for (const QuotaType& type : types)
    if (type.entity == entity) return type.wire;
  return entity;
}

using admin::QuotaEntry;

admin::QuotaEntity named_entity(const Entities& entities) {
  admin::QuotaEntity entity;
  for (std::size_t at = 0; at < entities.types.size() && at < entities.names.size(); ++at) {
    const std::string& name = entities.names[at];
    entity.emplace(wire_type(entities.types[at]), name.empty() ? std::nullopt : std::optional(name));
  }
  return entity;
}

Outcome<std::vector<QuotaEntry>> ask_quotas(Session& session, const Entities& entities) {
  std::vector<std::string> unnamed;
  for (std::size_t at = entities.names.size(); at < entities.types.size(); ++at)
    unnamed.emplace_back(wire_type(entities.types[at]));
  return in_execution(
      session.call("describeClientQuotas", admin::describe_quotas(session.admin(), named_entity(entities), unnamed)));
}

std::string told_entity(const QuotaEntry& entry) {
  std::vector<std::string> texts;
  for (const QuotaType& type : types)
    for (const auto& [wire, name] : entry.entity)
      if (wire == type.wire)
        texts.push_back(name ? fmt::format("{} '{}'", type.told, shown(*name))
                             : fmt::format("the default {}", type.told));
  return fmt::format("{}", fmt::join(texts, ", "));
}

}  // namespace

bool is_quota(std::string_view key) { return holds(quota_keys, key); }
bool is_connection_quota(std::string_view key) { return key == "connection_creation_rate"; }

Outcome<void> describe_quotas(Session& session, const Entities& entities) {
  const auto entries = ask_quotas(session, entities);
  if (!entries) return std::unexpected(entries.error());
  for (const QuotaEntry& entry : *entries) {
    std::vector<std::string_view> keys;
    for (const auto& [key, value] : entry.quotas) keys.push_back(key);
    std::vector<std::string> texts;
    const std::size_t capacity = keys.size();
    for (const std::string_view key : configs::java_order(std::move(keys), capacity))
      texts.push_back(fmt::format("{}={}", key, configs::java_double(entry.quotas.at(std::string(key)))));
    say("Quota configs for {} are {}\n", told_entity(entry), fmt::join(texts, ", "));
  }
  return {};
}

Outcome<void> alter_quotas(Session& session, const Entities& entities, const std::vector<ConfigChange>& changes) {
  const auto entries = ask_quotas(session, entities);
  if (!entries) return std::unexpected(entries.error());
  admin::QuotaChanges parsed;
  std::vector<std::string> unknown;
  for (const ConfigChange& change : changes) {
    if (!change.value && (entries->empty() || !entries->front().quotas.contains(change.key)))
      unknown.push_back(change.key);
    const auto value = configs::parse_double(change.value.value_or("0"));
    if (!value)
      return thrown("java.lang.IllegalArgumentException",
                    fmt::format("Cannot parse quota configuration value for {}: {}", change.key, *change.value));
    parsed.emplace_back(change.key, change.value ? std::optional(*value) : std::nullopt);
  }
  if (!unknown.empty())
    return thrown("org.apache.kafka.common.errors.InvalidConfigurationException",
                  fmt::format("Invalid config(s): {}", fmt::join(unknown, ",")));
  return in_execution(
      session.call("alterClientQuotas", admin::alter_quotas(session.admin(), named_entity(entities), parsed)));
}

}  // namespace highwater::tools
