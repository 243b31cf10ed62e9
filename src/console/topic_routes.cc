// Topics: the list, sizes, creation and deletion.
#include <fmt/core.h>
#include <highwater/maintenance.h>

#include <algorithm>

#include "client/internal/admin.h"
#include "common/protocol/api/listed_topics.h"
#include "common/protocol/api/service_topics.h"
#include "console/api.h"
#include "console/parts.h"
#include "console/topic_use.h"

namespace highwater::console {
namespace {

Json topic_summary(const kafka::TopicFacts& topic) {
  std::size_t under_replicated = 0, offline = 0, replicas = 0;
  for (const auto& partition : topic.partitions) {
    // A partition that is moving has more replicas for a while.
    if (replicas == 0 || partition.replicas.size() < replicas) replicas = partition.replicas.size();
    if (partition.leader == no_node) ++offline;
    if (partition.in_sync.size() < partition.replicas.size()) ++under_replicated;
  }
  return Json::object({{"name", topic.name},
                       {"internal", topic.is_internal || api::holds_platform_state(topic.name)},
                       {"hidden", topic.name.starts_with('_') || api::is_hidden_in_listings(topic.name)},
                       {"partitions", topic.partitions.size()},
                       {"replicas", replicas},
                       {"under_replicated", under_replicated},
                       {"offline", offline}});
}

Reply list_topics(Call& call) {
  const auto metadata = call.all_topics();
  if (!metadata) return std::unexpected(metadata.error());
  Json topics = Json::array();
  for (const auto& [name, topic] : metadata->topics) topics.push(topic_summary(*topic));
  return topics;
}

struct StoredBytes {
  std::int64_t bytes = 0;
  std::size_t replicas = 0;  // that were reported
  // By tiered partition. Its replicas share the remote segments, and one may not know of the latest yet.
  std::map<std::int32_t, std::optional<std::int64_t>> remote;
};

// By topic. Empty for a caller who may not describe the cluster.
std::map<std::string, StoredBytes> stored_bytes(const Call& call, const std::vector<kafka::Broker>& brokers,
                                                const kafka::Partitions& partitions) {
  std::map<std::string, StoredBytes> stored;
  for (const auto& broker : brokers) {
    kafka::Admin admin = call.admin_without_retries();
    const auto logs = kafka::measure_logs(admin, broker.id, partitions);
    if (!logs) continue;
    for (const kafka::LogSize& log : *logs) {
      StoredBytes& topic = stored[log.partition.topic];
      topic.bytes += log.local_bytes;
      ++topic.replicas;
      if (!log.is_tiered) continue;
      std::optional<std::int64_t>& remote = topic.remote[log.partition.index];
      remote = std::max(remote, log.remote_bytes);
    }
  }
  return stored;
}

std::optional<std::int64_t> remote_bytes(const StoredBytes& stored, std::size_t partitions) {
  if (stored.remote.size() < partitions) return std::nullopt;
  std::int64_t sum = 0;
  for (const auto& [index, bytes] : stored.remote) {
    if (!bytes) return std::nullopt;
    sum += *bytes;
  }
  return sum;
}

// A figure is unknown if a partition's or a replica's part of it is.
Json topic_sizes(const Call& call, const std::vector<kafka::Broker>& brokers,
                 const std::vector<const kafka::TopicFacts*>& topics) {
  kafka::Partitions partitions;
  for (const kafka::TopicFacts* topic : topics) partitions.merge(partitions_of(*topic));
  Json sizes = Json::array();
  if (partitions.empty()) return sizes;
  const auto starts = call.offsets(partitions, kafka::earliest);
  const auto ends = call.offsets(partitions, kafka::latest);
  auto stored = stored_bytes(call, brokers, partitions);
  for (const kafka::TopicFacts* topic : topics) {
    std::optional<std::int64_t> records = 0;
    std::size_t replicas = 0;
    for (const auto& facts : topic->partitions) {
      const kafka::Partition partition{topic->name, facts.index};
      replicas += facts.replicas.size();
      if (!starts.contains(partition) || !ends.contains(partition)) records.reset();
      if (records) *records += ends.at(partition) - starts.at(partition);
    }
    const StoredBytes& found = stored[topic->name];
    sizes.push(Json::object({{"name", topic->name},
                             {"records", json_or_null(records)},
                             {"bytes", found.replicas >= replicas ? Json(found.bytes) : Json()},
                             {"tiered", !found.remote.empty()},
                             {"remote_bytes", json_or_null(remote_bytes(found, topic->partitions.size()))}}));
  }
  return sizes;
}

Reply list_topic_sizes(Call& call) {
  const auto metadata = call.all_topics();
  if (!metadata) return std::unexpected(metadata.error());
  std::vector<const kafka::TopicFacts*> topics;
  for (const auto& [name, topic] : metadata->topics) topics.push_back(&*topic);
  return topic_sizes(call, metadata->brokers, topics);
}

Reply get_topic(Call& call) {
  const auto topic = call.topic(call.request.parameter("name"));
  if (!topic) return std::unexpected(topic.error());
  HW_ASSIGN(const auto cluster, checked(call.admin("Listing brokers").describe_cluster()));
  const Json sizes = topic_sizes(call, cluster.brokers, {&*topic});
  Json summary = topic_summary(*topic);
  for (const char* key : {"records", "bytes", "tiered", "remote_bytes"}) summary.add(key, sizes.at(0)[key]);
  return summary;
}

Reply post_topic(Call& call) {
  Input& input = call.input;
  const Json& body = input.body();
  kafka::NewTopic topic{.name = input.text(body, "name"),
                        .partitions = input.optional_integer(body, "partitions", {1}),
                        .replicas = input.optional_integer(body, "replicas", {1, INT16_MAX})};
  for (const auto& member : input.members(body, "config"))
    topic.settings[member.key] = input.optional_text(member).value_or("");
  if (input.failed()) return input.error();
  call.audit("CREATE TOPIC", topic.name);
  return changed(call.admin().create_topic(topic));
}

Outcome<void> refuse_loss(const std::string& topic) {
  const auto loss = api::loss_if_deleted(topic);
  if (!loss) return {};
  return refuse(
      409, fmt::format("Topic '{}' is internal, so the console does not delete it or its records. {}", topic, *loss));
}

Reply remove_topic(const std::vector<Upstream>& upstreams, Call& call) {
  const std::string& name = call.request.parameter("name");
  HW_TRY(refuse_loss(name));
  HW_TRY(require_unused_or_confirmed(upstreams, call, name, api::AclOperation::remove, "It would be deleted."));
  return changed(call.admin().delete_topic(name));
}

Reply add_partitions(Call& call) {
  if (const std::string& name = call.request.parameter("name"); api::holds_platform_state(name))
    return refuse(409, fmt::format("Topic '{}' is internal. Adding partitions would change the partition of its keys, "
                                   "so existing records would not be found.",
                                   name));
  const auto total = static_cast<std::int32_t>(call.input.integer(call.input.body(), "total", {1}));
  if (call.input.failed()) return call.input.error();
  return changed(call.admin("Adding partitions").add_partitions(call.request.parameter("name"), total));
}

// Empty if the settings allow a purge, or cannot be read. The brokers would only say POLICY_VIOLATION.
std::string purge_refusal(const Call& call, const std::string& topic) {
  auto settings = call.admin().describe_settings(kafka::Owner::topic, topic, {{"cleanup.policy", "highwater.mirror"}});
  if (!settings) return "";
  const std::string policy = (*settings)["cleanup.policy"].value.value_or("");
  const bool is_mirror = !(*settings)["highwater.mirror"].value.value_or("").empty();
  if (is_mirror || !policy.contains("compact") || policy.contains("delete")) return "";
  return fmt::format(
      "Topic '{}' has cleanup.policy=compact, and the brokers do not purge such a topic. Change the policy to "
      "compact,delete for the purge; until you change it back, retention also deletes old records.",
      topic);
}

// Null if the caller may not find out.
Json creates_missing_topics(const Call& call) {
  const std::string key = "auto.create.topics.enable";
  const auto cluster = call.admin().describe_cluster();
  if (!cluster || cluster->brokers.empty()) return {};
  auto settings =
      call.admin().describe_settings(kafka::Owner::broker, std::to_string(cluster->brokers.front().id), {{key}});
  return settings && (*settings)[key].value ? Json((*settings)[key].value == "true") : Json();
}

// What a user should know before a purge or a deletion, beside the topic's uses.
Reply get_deletion(Call& call) {
  HW_ASSIGN(const kafka::TopicFacts topic, call.topic(call.request.parameter("name")));
  return Json::object({{"purge_refusal", text_or_null(purge_refusal(call, topic.name))},
                       {"auto_create", creates_missing_topics(call)}});
}

Reply purge(const Call& call, const std::string& topic, const std::map<client::admin::Partition, Offset>& below) {
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  auto starts = body.convert_each("Deleting the records of",
                                  body.wait(client::admin::delete_records(body.handle(), below, body.leaderless())));
  kafka::Results<kafka::Partition> results;
  for (auto& [partition, start] : starts) {
    if (!start && has_code(start.error(), api::ErrorCode::policy_violation))
      return refuse(409,
                    fmt::format("The brokers do not purge topic '{}', because its cleanup.policy is compact.", topic));
    kafka::Result<void>& result = results[partition];
    if (!start) result = std::unexpected(body.denials().explain(std::move(start.error()), {"DELETE", topic}));
  }
  return changed_in_parts(results, "were purged");
}

Reply remove_records(const std::vector<Upstream>& upstreams, Call& call) {
  const auto only = call.input.query_integer("partition");
  // A script's unset variable must not select all partitions.
  if (!only && call.request.query("partition")) call.input.reject("\"partition\" must not be empty.");
  if (call.input.failed()) return call.input.error();
  HW_TRY(refuse_loss(call.request.parameter("name")));
  HW_ASSIGN(const kafka::TopicFacts topic, call.topic(call.request.parameter("name")));
  std::map<client::admin::Partition, Offset> below;
  for (const auto& partition : partitions_of(topic))
    if (!only || partition.index == *only) below[{partition.topic, partition.index}] = kafka::latest;
  if (below.empty()) return refuse(404, "The topic has no such partition.");
  if (const std::string refusal = purge_refusal(call, topic.name); !refusal.empty()) return refuse(409, refusal);
  HW_TRY(require_unused_or_confirmed(upstreams, call, topic.name, api::AclOperation::remove,
                                     "Its records would be deleted."));
  return purge(call, topic.name, below);
}

}  // namespace

void add_topic_routes(Api& api, const std::vector<Upstream>& upstreams) {
  api.add("GET", "/topics", list_topics);
  api.add("GET", "/topic-sizes", list_topic_sizes);
  api.add("POST", "/topics", post_topic, {.members = "name partitions replicas config"});
  api.add("GET", "/topics/{name}", get_topic);
  api.add("GET", "/topics/{name}/uses", std::bind_front(get_topic_uses, std::cref(upstreams)));
  api.add("GET", "/topics/{name}/deletion", get_deletion);
  api.add("DELETE", "/topics/{name}", std::bind_front(remove_topic, std::cref(upstreams)),
          {.parameters = "confirm:bool if_unused:bool"});
  api.add("POST", "/topics/{name}/partitions", add_partitions, {.members = "total"});
  api.add("DELETE", "/topics/{name}/records", std::bind_front(remove_records, std::cref(upstreams)),
          {.parameters = "partition confirm:bool if_unused:bool"});
}

}  // namespace highwater::console
