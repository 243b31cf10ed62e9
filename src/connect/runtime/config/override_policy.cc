#include "connect/runtime/config/override_policy.h"

#include <fmt/core.h>

#include <algorithm>

#include "client/internal/settings.h"
#include "common/auth/providers/config_providers.h"
#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "connect/api/config.h"

namespace highwater::connect {
namespace {

// None of these can send the worker's credentials elsewhere or make it read a file.
constexpr std::string_view default_allowlist =
    "acks,auto.offset.reset,batch.size,buffer.memory,client.id,client.rack,compression.type,delivery.timeout.ms,"
    "enable.idempotence,fetch.max.bytes,fetch.max.wait.ms,fetch.min.bytes,group.id,group.protocol,"
    "heartbeat.interval.ms,isolation.level,linger.ms,max.in.flight.requests.per.connection,max.partition.fetch.bytes,"
    "max.poll.interval.ms,max.poll.records,max.request.size,metadata.max.age.ms,partition.assignment.strategy,"
    "request.timeout.ms,retries,retry.backoff.ms,sasl.jaas.config,session.timeout.ms,transaction.timeout.ms,"
    "compression.gzip.level,compression.lz4.level,compression.zstd.level,connections.max.idle.ms,"
    "receive.buffer.bytes,reconnect.backoff.max.ms,reconnect.backoff.ms,retry.backoff.max.ms,send.buffer.bytes";

}  // namespace

OverridePolicy::OverridePolicy(services::Settings& settings) {
  constexpr std::string_view key = "connector.client.config.override.policy";
  const std::string policy = settings.text(key, "Allowlist");
  const auto is = [&](std::string_view name) {
    constexpr std::string_view suffix = "ConnectorClientConfigOverridePolicy";
    return names_class(policy, fmt::format("org.apache.kafka.connect.connector.policy.{}{}", name, suffix), suffix);
  };
  allows_all_ = is("All");
  if (is("Principal")) {
    allowed_ = {"security.protocol", "sasl.jaas.config", "sasl.mechanism"};
  } else if (allows_all_ || is("Allowlist")) {
    const std::string list = settings.text("connector.client.config.override.allowlist", default_allowlist);
    for (const std::string_view name : http::split_list(list)) allowed_.emplace(name);
    has_default_list_ = list == default_allowlist;
  } else if (!is("None")) {
    settings.reject(key, "expected Allowlist, None, Principal or All");
  }
}

bool OverridePolicy::ignores(std::string_view key) const {
  if (auth::is_provider_key(key) || !client::unknown_setting(key)) return false;
  return allows_all_ || (has_default_list_ && client::similar_setting(key).empty());
}

Result<void> OverridePolicy::check(std::string_view key) const {
  if (auth::is_provider_key(key)) return failure("only the worker's file can declare config providers");
  if (const auto unknown = client::unknown_setting(key)) return failure(*unknown);
  if (key == "transactional.id" || key == "enable.auto.commit") return failure("this setting is managed by the worker");
  const bool names_resource = key.ends_with(".location") || key.ends_with(".url") || key.ends_with(".file");
  if (allowed_.contains(key) || (allows_all_ && !names_resource)) return {};
  return failure(
      "the worker's settings connector.client.config.override.policy and connector.client.config.override.allowlist do "
      "not allow it");
}

Result<void> OverridePolicy::check_restricted(std::string_view key) const {
  HW_TRY(check(key));
  // A JAAS entry can name a keytab or the worker's ticket cache.
  if (key != "sasl.jaas.config" && std::ranges::count(http::split_list(default_allowlist), key) > 0) return {};
  return failure("a restricted connector cannot set it");
}

}  // namespace highwater::connect
