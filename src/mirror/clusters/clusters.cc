#include "mirror/clusters/clusters.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/settings.h"
#include "common/auth/providers/config_providers.h"
#include "common/foundation/base/murmur2.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"

namespace highwater::connect::mirroring {
namespace {

constexpr Milliseconds unreachable_timeout{3000};
constexpr ClientKind client_kinds[] = {ClientKind::producer, ClientKind::consumer, ClientKind::admin};

std::string_view side_name(Side side) { return side == Side::source ? "source" : "target"; }

std::string_view kind_name(ClientKind kind) {
  if (kind == ClientKind::admin) return "admin";
  return kind == ClientKind::producer ? "producer" : "consumer";
}

bool is_connector_key(std::string_view key) {
  return key.ends_with(".cluster.alias") || key == "admin.timeout.ms" || key == "consumer.poll.timeout.ms";
}

struct GivenSetting {
  std::string full_key, value;
};
using GivenSettings = std::map<std::string, GivenSetting>;

GivenSettings settings_by_prefix(const Config& config, Side side, ClientKind kind) {
  GivenSettings settings;
  for (const std::string& prefix : {fmt::format("{}.cluster.", side_name(side)), fmt::format("{}.", kind_name(kind)),
                                    fmt::format("{}.{}.", side_name(side), kind_name(kind))})
    for (const auto& [key, value] : config.values())
      if (key.starts_with(prefix) && !is_connector_key(key)) settings[key.substr(prefix.size())] = {key, value};
  return settings;
}

// Empty if the client gets the setting.
std::string why_left_out(const GivenSettings& settings, const std::string& key) {
  // A client with providers could read any file of the worker.
  if (auth::is_provider_key(key)) return "config providers can be declared only in the worker's properties file";
  if (key == "group.id" || key == "group.instance.id" || key == "transactional.id" || key == "enable.auto.commit" ||
      key == "allow.auto.create.topics")
    return "this setting is managed by the connector";
  if (client::unknown_setting(key)) return "no Kafka client has this setting";
  Properties probe{{key, settings.at(key).value}};
  if (const auto protocol = settings.find("security.protocol"); protocol != settings.end())
    probe.emplace(protocol->first, protocol->second.value);
  return std::string(client::why_no_effect(probe, key));
}

bool is_connection_key(std::string_view key) {
  return key == "security.protocol" || key.starts_with("ssl.") || key.starts_with("sasl.");
}

}  // namespace

void add_client_keys(std::vector<ConfigKey>& keys) {
  keys.push_back(
      {"admin.timeout.ms", KeyType::int64, "60000", "Timeout of admin requests to either cluster.", {}, 1, INT32_MAX});
  keys.push_back({"consumer.poll.timeout.ms", KeyType::unused, unset,
                  "The task fetches records continuously, so it has no poll timeout"});
  keys.push_back({source_cluster_prefix});
  for (const std::string_view prefix :
       {"target.cluster.", "producer.", "consumer.", "admin.", "source.producer.", "source.consumer.", "source.admin.",
        "target.producer.", "target.consumer.", "target.admin."})
    keys.push_back({prefix});
}

void check_client_keys(Config& config) {
  for (const Side side : {Side::source, Side::target}) {
    for (const ClientKind kind : client_kinds) {
      const GivenSettings settings = settings_by_prefix(config, side, kind);
      const bool is_workers = side == Side::target && !settings.contains("bootstrap.servers");
      for (const auto& [key, given] : settings) {
        if (is_workers && is_connection_key(key)) {
          if (given.full_key.starts_with("target."))
            config.reject(given.full_key, "it needs target.cluster.bootstrap.servers");
        } else if (const std::string why = why_left_out(settings, key); !why.empty()) {
          config.warn(given.full_key, "has no effect: " + why);
        }
      }
    }
  }
}

void check_source_and_client_keys(Config& config) {
  check_client_keys(config);
  for (const ClientKind kind : {ClientKind::consumer, ClientKind::admin})
    if (given_client_settings(config, Side::source, kind)["bootstrap.servers"].empty())
      config.reject("source.cluster.bootstrap.servers", "it is required: host:port of the source's brokers");
}

kafka::Config given_client_settings(const Config& config, Side side, ClientKind kind) {
  const GivenSettings settings = settings_by_prefix(config, side, kind);
  kafka::Config accepted;
  for (const auto& [key, given] : settings)
    if (why_left_out(settings, key).empty()) accepted.emplace(key, given.value);
  return accepted;
}

kafka::Config client_settings(const Config& config, const KafkaSourceContext& context, Side side, ClientKind kind,
                              std::string_view role) {
  kafka::Config settings = given_client_settings(config, side, kind);
  const auto given_id = settings.extract("client.id");
  if (side == Side::target && !settings.contains("bootstrap.servers")) {
    // These could send the worker's credentials elsewhere.
    std::erase_if(settings, [](const auto& entry) { return is_connection_key(entry.first); });
    const kafka::Config& worker = context.worker_client(kind);
    settings.insert(worker.begin(), worker.end());
  }
  settings["client.id"] = fmt::format("{}{}{}-{}|{}", given_id ? given_id.mapped() : "", given_id ? "|" : "",
                                      context.connector_name(), context.task_index(), role);
  settings.erase("group.id");
  settings.erase("transactional.id");
  settings["allow.auto.create.topics"] = "false";
  if (kind == ClientKind::consumer) {
    settings["enable.auto.commit"] = "false";
    settings.emplace("auto.offset.reset", "earliest");
    // Unlike in Apache's MirrorMaker, since a copy would commit the aborted records.
    settings.emplace("isolation.level", "read_committed");
  }
  return settings;
}

TaskResult<kafka::Admin> open_admin(const Config& config, const KafkaSourceContext& context, Side side) {
  const auto admin = kafka::Admin::open(
      client_settings(config, context, side, ClientKind::admin, fmt::format("{}-admin", side_name(side))),
      context.runtime());
  if (!admin) return cluster_error(side, admin.error());
  const Milliseconds timeout(config.integer("admin.timeout.ms"));
  return admin->with({.timeout = timeout, .unreachable_timeout = std::min(timeout, unreachable_timeout)});
}

TaskResult<Clusters> Clusters::open(const Config& config, const KafkaSourceContext& context) {
  HW_ASSIGN(kafka::Admin source, open_admin(config, context, Side::source));
  HW_ASSIGN(kafka::Admin target, open_admin(config, context, Side::target));
  const auto named = target.describe_cluster();
  if (!named) return cluster_error(Side::target, named.error());
  const auto worker = kafka::Admin::open(context.worker_client(ClientKind::producer), context.runtime());
  if (!worker) return cluster_error(Side::target, worker.error());
  const auto written = worker->with({.unreachable_timeout = unreachable_timeout}).describe_cluster();
  if (!written) return cluster_error(Side::target, written.error());
  if (named->id != written->id)
    return fatal(fmt::format(
        "target.cluster.bootstrap.servers names the cluster {}, but the worker writes to the cluster {}. Run the "
        "connector on a worker of the target, or set producer.override.bootstrap.servers",
        named->id, written->id));
  return Clusters{std::move(source), std::move(target), named->id};
}

std::unexpected<TaskError> cluster_error(Side side, const kafka::Error& error) {
  std::string text = fmt::format("On the {}: {}", side_name(side), error.text);
  return error.is_transient() ? retriable(std::move(text)) : fatal(std::move(text));
}

bool is_missing_topic(const kafka::Error& error) {
  return error.code == api::wire_code(api::ErrorCode::unknown_topic_or_partition);
}

bool is_denied(const kafka::Error& error) {
  using enum api::ErrorCode;
  return error.code == api::wire_code(topic_authorization_failed) ||
         error.code == api::wire_code(group_authorization_failed) ||
         error.code == api::wire_code(cluster_authorization_failed);
}

bool may_pass(const kafka::Error& error) {
  return error.is_transient() && error.code != api::wire_code(api::ErrorCode::invalid_request);
}

int task_of(std::string_view name, std::int32_t partition, int task_count) {
  const std::uint64_t first = static_cast<std::uint32_t>(murmur2_hash(as_bytes(name)));
  return static_cast<int>((first + static_cast<std::uint64_t>(partition)) % static_cast<std::uint64_t>(task_count));
}

}  // namespace highwater::connect::mirroring
