#include "mirror/connector/topic_requests.h"

#include <utility>

#include "client/internal/admin.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/messages/delete_records_request.h"
#include "common/protocol/messages/delete_records_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"

namespace highwater::connect::offset_mirror {
namespace {

namespace admin = client::admin;
using Topics = std::set<std::string>;

constexpr std::int16_t last_fetch_by_name = 12;
constexpr std::int32_t no_partition = INT32_MAX;
constexpr std::string_view checking_rights = "Checking topic permissions";

bool is_denial(std::int16_t code) { return code == api::wire_code(api::ErrorCode::topic_authorization_failed); }

io::Task<admin::Result<std::string>> read_cluster_id(admin::Client client) {
  const admin::Status refreshed = co_await admin::refresh_nodes(client);
  if (!refreshed) co_return std::unexpected(refreshed.error());
  co_return client.cluster->cluster_id();
}

io::Task<admin::Result<Topics>> fetch_nothing(admin::Client client, Topics topics) {
  messages::FetchRequest request;
  request.max_wait_ms = request.min_bytes = 0;
  for (const std::string& name : topics) {
    auto& topic = request.topics.emplace_back();
    topic.topic = name;
    topic.partitions.emplace_back().partition = no_partition;
  }
  const auto route = co_await admin::find_route(client, admin::Target::any_broker());
  if (!route) co_return std::unexpected(route.error());
  const link::CallOptions options{.highest_version = last_fetch_by_name};
  const auto response = co_await link::call<messages::FetchResponse>(route->channel, std::move(request), options);
  if (!response) co_return std::unexpected(admin::Error{.cause = client::ClientError::of(response.error())});
  Topics denied;
  for (const auto& topic : response->value.responses)
    if (!topic.partitions.empty() && is_denial(topic.partitions[0].error_code)) denied.insert(topic.topic.str());
  co_return denied;
}

kafka::Results<std::string> alter_owner(kafka::Admin& client, const Topics& topics,
                                        const std::optional<std::string>& owner, bool only_validates) {
  using Response = messages::IncrementalAlterConfigsResponse;
  const auto build = [=](const Topics& pending) {
    messages::IncrementalAlterConfigsRequest request;
    request.validate_only = only_validates;
    for (const std::string& name : pending) {
      auto& resource = request.resources.emplace_back();
      resource.resource_type = static_cast<std::int8_t>(kafka::Owner::topic);
      resource.resource_name = name;
      auto& change = resource.configs.emplace_back();
      change.name = std::string(api::mirror_topic_key);
      change.config_operation = owner ? 0 : 1;  // SET or DELETE
      change.value = admin::to_wire(owner);
    }
    return request;
  };
  const auto parse = [](const Response& response, NodeId) {
    admin::Results<std::string> results;
    for (const auto& entry : response.responses) {
      admin::Status& status = results[entry.resource_name.str()] = admin::status_of(entry);
      if (!status) status.error().is_final = status.error().is(api::ErrorCode::unknown_topic_or_partition);
    }
    return admin::Result<admin::Results<std::string>>(std::move(results));
  };
  const kafka::AdminBody& body = kafka::AdminBody::of(client);
  kafka::Results<std::string> results;
  for (auto& [name, status] :
       body.wait(admin::call_batch<Response>(body.handle(), admin::Target::controller(), topics, build, parse)))
    results[name] = body.convert("Setting highwater.mirror of topic " + name, std::move(status));
  return results;
}

}  // namespace

kafka::Result<std::string> find_cluster_id(kafka::Admin& client) {
  const kafka::AdminBody& body = kafka::AdminBody::of(client);
  const auto attempt = [&] { return read_cluster_id(body.handle()); };
  return body.run("Fetching the cluster id",
                  admin::with_retries<std::string>(body.handle(), api::ApiKey::metadata, attempt));
}

kafka::Result<Topics> find_unreadable(kafka::Admin& client, const Topics& topics) {
  const kafka::AdminBody& body = kafka::AdminBody::of(client);
  const auto attempt = [&] { return fetch_nothing(body.handle(), topics); };
  return body.run(checking_rights, admin::with_retries<Topics>(body.handle(), api::ApiKey::metadata, attempt));
}

kafka::Result<Topics> find_unalterable(kafka::Admin& client, const Topics& topics) {
  const kafka::AdminBody& body = kafka::AdminBody::of(client);
  std::map<std::string, admin::NewPartitions> counts;
  for (const std::string& name : topics) counts[name].total = 1;
  admin::Client once = body.handle();
  once.options.retries = 0;
  Topics denied;
  for (const auto& [name, status] : body.wait(admin::create_partitions(once, counts))) {
    if (status) continue;
    if (!status.error().from_broker()) return kafka::admin_error(status.error(), checking_rights);
    if (status.error().is(api::ErrorCode::topic_authorization_failed)) denied.insert(name);
  }
  return denied;
}

kafka::Result<Topics> find_undeletable(kafka::Admin& client, const Topics& topics) {
  messages::DeleteRecordsRequest request;
  for (const std::string& name : topics)
    admin::topic_entry(request.topics, name).partitions.push_back({.partition_index = no_partition, .offset = 0});
  const auto parse = [](const messages::DeleteRecordsResponse& response, NodeId) {
    Topics denied;
    for (const auto& topic : response.topics)
      if (!topic.partitions.empty() && is_denial(topic.partitions[0].error_code)) denied.insert(topic.name.str());
    return admin::Result<Topics>(std::move(denied));
  };
  const kafka::AdminBody& body = kafka::AdminBody::of(client);
  return body.run(checking_rights, admin::call<messages::DeleteRecordsResponse, Topics>(
                                       body.handle(), admin::Target::any_broker(), std::move(request), parse));
}

kafka::Results<std::string> set_owner(kafka::Admin& client, const Topics& topics,
                                      const std::optional<std::string>& owner) {
  return alter_owner(client, topics, owner, false);
}

kafka::Results<std::string> validate_owner(kafka::Admin& client, const Topics& topics, const std::string& owner) {
  return alter_owner(client, topics, owner, true);
}

std::map<client::GroupPartition, kafka::Result<admin::MirrorAppended>> append(kafka::Admin& client,
                                                                              const std::string& owner,
                                                                              MirrorAppends appends) {
  const kafka::AdminBody& body = kafka::AdminBody::of(client);
  admin::Client handle = body.handle();
  handle.options.operation_timeout = Duration::from_seconds(5);
  std::map<client::GroupPartition, kafka::Result<admin::MirrorAppended>> results;
  for (auto& [partition, result] : body.wait(admin::append_to_mirror(handle, owner, std::move(appends))))
    results.emplace(partition, body.convert("Writing to " + partition.text() + " on the target", std::move(result)));
  return results;
}

}  // namespace highwater::connect::offset_mirror
