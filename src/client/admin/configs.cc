#include "client/admin/configs.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/admin/validation.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/messages/describe_configs_request.h"
#include "common/protocol/messages/describe_configs_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"
#include "common/protocol/messages/list_config_resources_request.h"
#include "common/protocol/messages/list_config_resources_response.h"

namespace highwater::client::admin {

namespace {

// A broker serves its own configuration; any broker serves the rest.
NodeId node_for(const ConfigResource& resource) {
  if (resource.kind != ConfigKind::broker && resource.kind != ConfigKind::broker_logger) return no_node;
  return whole_number<NodeId>(resource.name).value_or(no_node);
}

Results<ConfigResource, ConfigEntries> parse_configs(const messages::DescribeConfigsResponse& response,
                                                     NodeId /*node*/) {
  Results<ConfigResource, ConfigEntries> results;
  for (const auto& result : response.results) {
    ConfigEntries entries;
    for (const auto& one : result.configs) {
      entries.push_back({one.name.str(), from_wire(one.value), static_cast<api::ConfigSource>(one.config_source),
                         one.is_sensitive, one.read_only});
      for (const auto& synonym : one.synonyms)
        entries.back().synonyms.push_back(
            {synonym.name.str(), from_wire(synonym.value), static_cast<api::ConfigSource>(synonym.source)});
    }
    std::ranges::sort(entries, {}, &ConfigEntry::name);
    results[{static_cast<ConfigKind>(result.resource_type), result.resource_name.str()}] =
        unless_failed(result, std::move(entries));
  }
  return results;
}

}  // namespace

io::Task<Results<ConfigResource, ConfigEntries>> describe_configs(Client client, std::set<ConfigResource> resources,
                                                                  ConfigQuery query) {
  const auto build = [&query](const std::set<ConfigResource>& pending) {
    messages::DescribeConfigsRequest request;
    request.include_synonyms = query.with_synonyms;
    for (const ConfigResource& resource : pending) {
      auto& entry = request.resources.emplace_back();
      entry.resource_type = std::to_underlying(resource.kind);
      entry.resource_name = resource.name;
      entry.configuration_keys.reset();
      if (!query.keys.empty()) entry.configuration_keys.emplace(query.keys.begin(), query.keys.end());
    }
    return request;
  };
  std::map<NodeId, std::set<ConfigResource>> by_node;
  for (const ConfigResource& resource : resources) by_node[node_for(resource)].insert(resource);
  Results<ConfigResource, ConfigEntries> results;
  for (const auto& [node, served] : by_node) {
    auto part = co_await call_batch<messages::DescribeConfigsResponse, ConfigEntries>(client, Target::node(node),
                                                                                      served, build, parse_configs);
    results.merge(part);
  }
  co_return results;
}

io::Task<Result<ConfigEntries>> describe_config(Client client, const ConfigResource& resource, ConfigQuery query) {
  return single(describe_configs(client, {resource}, std::move(query)));
}

namespace {

io::Task<Status> send_changes(Client client, const ConfigResource& resource, const std::vector<ConfigChange>& changes,
                              bool validate_only) {
  constexpr std::int8_t set = 0, remove = 1;
  messages::IncrementalAlterConfigsRequest request;
  request.validate_only = validate_only;
  auto& entry = request.resources.emplace_back();
  entry.resource_type = std::to_underlying(resource.kind);
  entry.resource_name = resource.name;
  for (const ConfigChange& change : changes)
    entry.configs.push_back({.name = change.key,
                             .config_operation = change.value ? set : remove,
                             .value = wire::Text(change.value.value_or(""))});
  const auto parse = [](const auto& response, NodeId) { return status_of_single(response.responses); };
  return call<messages::IncrementalAlterConfigsResponse>(client, Target::node(node_for(resource)), std::move(request),
                                                         parse);
}

}  // namespace

io::Task<Status> alter_config(Client client, const ConfigResource& resource, const std::vector<ConfigChange>& changes) {
  return send_changes(client, resource, changes, false);
}

io::Task<Status> validate_config_changes(Client client, const ConfigResource& resource,
                                         const std::vector<ConfigChange>& changes) {
  return send_changes(client, resource, changes, true);
}

io::Task<Result<std::vector<std::string>>> list_config_resources(Client client, ConfigKind kind) {
  using Names = std::vector<std::string>;
  messages::ListConfigResourcesRequest request;
  request.resource_types.push_back(std::to_underlying(kind));
  const auto parse = [](const auto& response, NodeId) {
    Names names;
    for (const auto& resource : response.config_resources) names.push_back(resource.resource_name.str());
    std::ranges::sort(names);
    return unless_failed(response, std::move(names));
  };
  return call<messages::ListConfigResourcesResponse, Names>(client, Target::any_broker(), std::move(request), parse);
}

}  // namespace highwater::client::admin
