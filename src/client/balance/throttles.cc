#include "client/balance/throttles.h"

#include "client/admin/call.h"
#include "client/admin/configs.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"

namespace highwater::balance {

namespace {

Configs set_at(api::ConfigSource source, const admin::ConfigEntries& entries) {
  Configs configs;
  for (const admin::ConfigEntry& entry : entries)
    if (entry.source == source) configs[entry.name] = entry.value.value_or("");
  return configs;
}

admin::Status first_config_error(const messages::IncrementalAlterConfigsResponse& response, NodeId) {
  for (const auto& result : response.responses) {
    admin::Status status = admin::status_of(result);
    if (!status && !status.error().is(api::ErrorCode::unknown_topic_or_partition)) return status;
  }
  return {};
}

}  // namespace

io::Task<admin::Result<ThrottleConfigs>> read_throttles(admin::Client client, std::set<std::string> topics) {
  const admin::ConfigResource all_brokers{admin::ConfigKind::broker, ""};
  const auto defaults = co_await admin::describe_config(client, all_brokers);
  if (!defaults) co_return std::unexpected(defaults.error());
  ThrottleConfigs configs;
  configs.cluster = set_at(api::ConfigSource::all_brokers, *defaults);
  for (const PartitionName& partition : marked_partitions(configs.cluster)) topics.insert(partition.topic);
  std::set<admin::ConfigResource> resources;
  for (const std::string& topic : topics) resources.insert({admin::ConfigKind::topic, topic});
  const admin::ConfigQuery query{{std::string(leader_replicas_key), std::string(follower_replicas_key)}};
  const auto described = co_await admin::describe_configs(client, std::move(resources), query);
  for (const auto& [topic, entries] : described) {
    if (entries) {
      configs.topics[topic.name] = set_at(api::ConfigSource::topic, *entries);
    } else if (!entries.error().is(api::ErrorCode::unknown_topic_or_partition)) {
      co_return std::unexpected(entries.error());
    }
  }
  co_return configs;
}

std::optional<std::int64_t> rate_in(const Configs& configs) {
  std::optional<std::int64_t> lowest;
  for (const std::string_view key : {leader_rate_key, follower_rate_key}) {
    const auto found = configs.find(key);
    const auto rate = found == configs.end() ? std::nullopt : whole_number<std::int64_t>(found->second);
    if (rate && (!lowest || *rate < *lowest)) lowest = rate;
  }
  return lowest;
}

bool has_fixed_rate(const ThrottleConfigs& configs) {
  const ConfigEdits edits = rate_edits(configs, default_throttle, Owner::manual);
  return !edits.cluster.contains(std::string(leader_rate_key)) ||
         !edits.cluster.contains(std::string(follower_rate_key));
}

io::Task<std::map<NodeId, std::int64_t>> read_broker_rates(admin::Client client, std::set<NodeId> brokers) {
  client.options.retries = 0;
  std::set<admin::ConfigResource> resources;
  for (const NodeId id : brokers) resources.insert({admin::ConfigKind::broker, std::to_string(id)});
  const admin::ConfigQuery query{{std::string(leader_rate_key), std::string(follower_rate_key)}};
  const auto described = co_await admin::describe_configs(client, std::move(resources), query);
  std::map<NodeId, std::int64_t> rates;
  for (const NodeId id : brokers)
    if (const auto& entries = described.at({admin::ConfigKind::broker, std::to_string(id)}))
      if (const auto rate = rate_in(set_at(api::ConfigSource::this_broker, *entries))) rates[id] = *rate;
  co_return rates;
}

io::Task<admin::Status> edit_configs(admin::Client client, ConfigEdits edits) {
  using Response = messages::IncrementalAlterConfigsResponse;
  for (auto& request : config_requests(edits)) {
    auto status =
        co_await admin::call<Response>(client, admin::Target::any_broker(), std::move(request), &first_config_error);
    if (!status) co_return status;
  }
  co_return admin::Status();
}

}  // namespace highwater::balance
