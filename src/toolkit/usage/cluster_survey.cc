#include "toolkit/usage/cluster_survey.h"

#include <algorithm>
#include <utility>

#include "client/admin/acls.h"
#include "client/admin/call.h"
#include "client/admin/configs.h"
#include "client/admin/timed_calls.h"
#include "client/admin/topics.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/service_topics.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"
#include "toolkit/usage/group_survey.h"
#include "toolkit/usage/producer_survey.h"

namespace highwater::usage {
namespace {

namespace admin = client::admin;

constexpr Duration survey_time_max = Duration::from_seconds(10);

struct ClusterAccess {
  std::string id;
  bool may_describe = false;  // and so sees all groups and ACLs
};

io::Task<admin::Result<ClusterAccess>> ask_access(admin::Client client) {
  const auto parse = [](const messages::DescribeClusterResponse& response, NodeId) {
    const std::int32_t bits = response.cluster_authorized_operations;
    const bool may_describe = bits > 0 && (bits >> std::to_underlying(api::AclOperation::describe) & 1) != 0;
    return admin::unless_failed(response, ClusterAccess{response.cluster_id.str(), may_describe});
  };
  return admin::call<messages::DescribeClusterResponse, ClusterAccess>(
      client, admin::Target::any_broker(),
      messages::DescribeClusterRequest{.include_cluster_authorized_operations = true}, parse);
}

// The mirror's own report covers a topic whose settings the caller may not read.
io::Task<std::map<std::string, std::string>> ask_mirrored(admin::Client client, std::set<std::string> topics) {
  std::set<admin::ConfigResource> resources;
  for (const std::string& topic : topics) resources.insert({admin::ConfigKind::topic, topic});
  const admin::ConfigQuery query{{std::string(api::mirror_topic_key)}};
  const auto described = co_await admin::describe_configs(client, std::move(resources), query);
  std::map<std::string, std::string> mirrored;
  for (const auto& [resource, entries] : described) {
    if (!entries) continue;
    for (const admin::ConfigEntry& entry : *entries)
      if (entry.name == api::mirror_topic_key && !entry.value.value_or("").empty())
        mirrored[resource.name] = *entry.value;
  }
  co_return mirrored;
}

// A rule for all topics or for all users is not a sign of ownership.
io::Task<std::vector<DeleteRight>> ask_delete_rights(admin::Client client, std::string only_topic) {
  std::optional<admin::AclTarget> filter;
  if (!only_topic.empty()) filter = {api::AclResource::topic, only_topic, api::AclPattern::match};
  const auto acls = co_await admin::describe_acls(client, filter);
  std::vector<DeleteRight> rights;
  if (!acls) co_return rights;
  for (const auto& [target, rules] : *acls) {
    if (target.resource != api::AclResource::topic || target.name == "*") continue;
    for (const admin::AclRule& rule : rules)
      if (rule.permission == api::AclPermission::allow && !rule.principal.ends_with(":*") &&
          (rule.operation == api::AclOperation::all || rule.operation == api::AclOperation::remove))
        rights.push_back({target.name, target.pattern == api::AclPattern::prefixed, rule.principal});
  }
  co_return rights;
}

// No broker lists the groups of such a partition.
bool lacks_coordinator(const admin::Metadata& metadata) {
  const auto found = metadata.topics.find(std::string(api::group_offsets_topic));
  return found != metadata.topics.end() && found->second &&
         std::ranges::count(found->second->partitions, no_node, &admin::PartitionDescription::leader) > 0;
}

admin::Partitions partitions_in(const admin::Metadata& metadata, const std::set<std::string>& names) {
  admin::Partitions partitions;
  for (const auto& [name, topic] : metadata.topics) {
    if (!topic || !names.contains(name) || api::holds_platform_state(name)) continue;
    for (const admin::PartitionDescription& partition : topic->partitions) partitions.insert({name, partition.index});
  }
  return partitions;
}

io::Task<admin::Result<ClusterEvidence>> ask_brokers(admin::Client client, Depth depth, std::string only_topic) {
  const auto metadata = co_await admin::fetch_metadata(client, std::nullopt);
  if (!metadata) co_return std::unexpected(metadata.error());
  auto access = co_await ask_access(client);
  if (!access && access.error().is_unsupported()) access = ClusterAccess();  // before Kafka 2.8
  if (!access) co_return std::unexpected(access.error());
  ClusterEvidence cluster{.id = access->id, .topics = admin::keys_of(metadata->topics)};
  GroupSurvey groups{.failure = "a broker did not list its groups in time. See highwater status"};
  {
    admin::TimedCalls calls(client.cluster->reactor());
    calls.add(ask_groups(client, depth, access->may_describe ? Visible::all : Visible::some), groups);
    if (depth == Depth::topics) {
      const std::set<std::string> topics = only_topic.empty() ? cluster.topics : std::set{only_topic};
      calls.add(ask_mirrored(client, topics), cluster.mirrored);
      cluster.writes.unknown = topics;
      calls.add(ask_recent_writes(client, partitions_in(*metadata, topics)), cluster.writes);
      if (access->may_describe) calls.add(ask_producers(client), cluster.producers);
      if (access->may_describe) calls.add(ask_delete_rights(client, only_topic), cluster.delete_rights);
    }
    co_await calls.wait(survey_time_max);
  }
  cluster.groups = std::move(groups.groups);
  cluster.group_failure = std::move(groups.failure);
  cluster.hidden_state_topics = std::move(groups.hidden_state_topics);
  if (cluster.group_failure.empty() && lacks_coordinator(*metadata))
    cluster.group_failure = "some groups have no coordinator. See highwater status";
  co_return cluster;
}

}  // namespace

io::Task<admin::Result<ClusterEvidence>> ask_cluster(admin::Client client, std::string only_topic) {
  return ask_brokers(client, Depth::topics, std::move(only_topic));
}

io::Task<admin::Result<ClusterEvidence>> ask_for_services(admin::Client client) {
  return ask_brokers(client, Depth::protocols, {});
}

}  // namespace highwater::usage
