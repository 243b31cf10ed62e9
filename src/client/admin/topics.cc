#include "client/admin/topics.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/admin/validation.h"
#include "common/protocol/messages/create_partitions_request.h"
#include "common/protocol/messages/create_partitions_response.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"
#include "common/protocol/messages/delete_records_request.h"
#include "common/protocol/messages/delete_records_response.h"
#include "common/protocol/messages/delete_topics_request.h"
#include "common/protocol/messages/delete_topics_response.h"
#include "common/protocol/messages/describe_topic_partitions_request.h"
#include "common/protocol/messages/describe_topic_partitions_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::client::admin {

namespace {

// Adds a topic, or one more page of its partitions.
void add_topic(TopicDescriptions& topics, const auto& topic) {
  if (!topic.name) return;
  const std::string name = topic.name->str();
  auto& entry = topics.try_emplace(name, TopicDescription{name, topic.topic_id, topic.is_internal, {}}).first->second;
  if (const Status status = status_of(topic); !status) entry = std::unexpected(status.error());
  if (!entry) return;
  for (const auto& one : topic.partitions) {
    PartitionDescription partition{one.partition_index, one.leader_id, one.leader_epoch,
                                   one.replica_nodes,   one.isr_nodes, one.offline_replicas};
    if constexpr (requires { one.last_known_elr; }) {
      partition.eligible = one.eligible_leader_replicas.value_or(Replicas{});
      partition.last_known_eligible = one.last_known_elr.value_or(Replicas{});
    }
    entry->partitions.push_back(std::move(partition));
  }
}

// Sorts the partitions, and gives an error to each requested topic that the response omits.
void complete(TopicDescriptions& topics, const TopicNames& requested) {
  for (auto& [name, topic] : topics)
    if (topic) std::ranges::sort(topic->partitions, {}, &PartitionDescription::index);
  for (const std::string& name : requested) topics.try_emplace(name, fail(api::ErrorCode::unknown_topic_or_partition));
}

io::Task<Result<Results<std::string>>> try_delete_topics(Client client, TopicNames names) {
  using Response = messages::DeleteTopicsResponse;
  const auto parse = [client](const Response& response, NodeId) {
    Results<std::string> results;
    for (const auto& topic : response.responses) {
      if (!topic.name) continue;
      results[topic.name->str()] = status_of(topic);
      client.cluster->forget_topic(topic.name->str());
    }
    return results;
  };
  messages::DeleteTopicsRequest request;
  for (const std::string& name : names) request.topics.push_back({.name = wire::Text(name)});
  auto results = co_await send<Response, Results<std::string>>(client, Target::controller(), request, parse);
  if (results || !results.error().is_unsupported()) co_return results;
  // Brokers without topic ids take a list of names.
  request.topics.clear();
  request.topic_names.assign(names.begin(), names.end());
  results = co_await send<Response, Results<std::string>>(client, Target::controller(), request, parse);
  co_return results;
}

}  // namespace

Result<NodeId> Metadata::leader(const Partition& partition) const {
  const auto topic = topics.find(partition.topic);
  if (topic == topics.end()) return fail(api::ErrorCode::unknown_topic_or_partition);
  if (!topic->second) return std::unexpected(topic->second.error());
  const auto found =
      std::ranges::equal_range(topic->second->partitions, partition.index, {}, &PartitionDescription::index);
  if (found.empty()) return fail(api::ErrorCode::unknown_topic_or_partition);
  if (found.front().leader == no_node) return fail(api::ErrorCode::leader_not_available);
  return found.front().leader;
}

io::Task<Result<Metadata>> fetch_metadata(Client client, std::optional<TopicNames> topics) {
  messages::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  if (!topics) request.topics.reset();
  const TopicNames names = std::move(topics).value_or(TopicNames{});
  for (const std::string& name : names) request.topics->emplace_back().name = wire::Text(name);
  const auto parse = [names](const auto& response, NodeId) {
    Metadata metadata;
    for (const auto& broker : response.brokers)
      metadata.brokers.push_back({broker.node_id, broker.host.str(), broker.port, from_wire(broker.rack)});
    for (const auto& topic : response.topics) add_topic(metadata.topics, topic);
    complete(metadata.topics, names);
    return unless_failed(response, std::move(metadata));
  };
  return call<messages::MetadataResponse, Metadata>(client, Target::any_broker(), std::move(request), parse);
}

io::Task<Result<TopicDescriptions>> describe_topics(Client client, TopicNames names,
                                                    std::optional<std::int32_t> page_size) {
  TopicDescriptions topics;
  if (names.empty()) co_return topics;
  messages::DescribeTopicPartitionsRequest request;
  if (page_size) request.response_partition_limit = *page_size;
  for (const std::string& name : names) request.topics.push_back({wire::Text(name)});
  const auto parse = [&](const auto& response, NodeId) -> Status {
    for (const auto& topic : response.topics) add_topic(topics, topic);
    const auto previous = std::exchange(request.cursor, std::nullopt);
    const auto& next = response.next_cursor;
    if (!next) return {};
    if (previous && previous->topic_name == next->topic_name && previous->partition_index >= next->partition_index)
      return malformed();
    request.cursor.emplace(next->topic_name.owned(), next->partition_index);
    std::erase_if(request.topics, [&](const auto& topic) { return topic.name < next->topic_name; });
    return {};
  };
  do {
    const Status page =
        co_await call<messages::DescribeTopicPartitionsResponse>(client, Target::any_broker(), request, parse);
    if (page) continue;
    if (!page.error().is_unsupported() && !page.error().is(api::ErrorCode::unsupported_version))
      co_return std::unexpected(page.error());
    Result<Metadata> metadata = co_await fetch_metadata(client, names);
    if (!metadata) co_return std::unexpected(metadata.error());
    co_return std::move(metadata->topics);
  } while (request.cursor);
  complete(topics, names);
  co_return topics;
}

namespace {

io::Task<Results<std::string, Uuid>> send_new_topics(Client client, const std::vector<NewTopic>& topics,
                                                     bool validate_only) {
  TopicNames names;
  for (const NewTopic& topic : topics) names.insert(topic.name);
  const auto build = [topics, validate_only](const TopicNames& pending) {
    messages::CreateTopicsRequest request;
    request.validate_only = validate_only;
    for (const NewTopic& topic : topics) {
      if (!pending.contains(topic.name)) continue;
      auto& entry = request.topics.emplace_back();
      entry.name = topic.name;
      entry.num_partitions = topic.partitions;
      entry.replication_factor = topic.replication_factor;
      for (const Replicas& replicas : topic.assignments)
        entry.assignments.push_back({static_cast<std::int32_t>(entry.assignments.size()), replicas});
      for (const auto& [key, value] : topic.configs) entry.configs.push_back({key, wire::Text(value)});
    }
    return request;
  };
  const auto parse = [](const auto& response, NodeId) {
    Results<std::string, Uuid> results;
    for (const auto& topic : response.topics) results[topic.name.str()] = unless_failed(topic, topic.topic_id);
    return results;
  };
  return call_batch<messages::CreateTopicsResponse, Uuid>(client, Target::controller(), std::move(names), build, parse);
}

}  // namespace

io::Task<Results<std::string, Uuid>> create_topics(Client client, const std::vector<NewTopic>& topics) {
  return send_new_topics(client, topics, false);
}

io::Task<Result<Uuid>> validate_new_topic(Client client, const NewTopic& topic) {
  return single(send_new_topics(client, {topic}, true));
}

io::Task<Result<Uuid>> create_topic(Client client, const NewTopic& topic) {
  return single(create_topics(client, {topic}));
}

io::Task<Results<std::string>> delete_topics(Client client, TopicNames names) {
  return with_item_retries<void>(client, api::ApiKey::delete_topics, std::move(names),
                                 [client](const TopicNames& pending) { return try_delete_topics(client, pending); });
}

io::Task<Status> delete_topic(Client client, const std::string& name) { return single(delete_topics(client, {name})); }

io::Task<Results<std::string>> create_partitions(Client client, const std::map<std::string, NewPartitions>& topics) {
  const auto build = [topics](const TopicNames& pending) {
    messages::CreatePartitionsRequest request;
    for (const std::string& name : pending) {
      const NewPartitions& added = topics.at(name);
      auto& entry = topic_entry(request.topics, name);
      entry.count = added.total;
      if (added.assignments) {
        for (const Replicas& replicas : *added.assignments) entry.assignments->push_back({replicas});
      } else {
        entry.assignments.reset();
      }
    }
    return request;
  };
  const auto parse = [](const auto& response, NodeId) {
    Results<std::string> results;
    for (const auto& topic : response.results) results[topic.name.str()] = status_of(topic);
    return results;
  };
  return call_batch<messages::CreatePartitionsResponse>(client, Target::controller(), keys_of(topics), build, parse);
}

io::Task<Status> create_partitions(Client client, const std::string& topic, std::int32_t total) {
  return single(create_partitions(client, {{topic, NewPartitions{.total = total}}}));
}

io::Task<Results<Partition, Offset>> delete_records(Client client, const std::map<Partition, Offset>& below,
                                                    Leaderless leaderless) {
  const auto build = [below](const Partitions& pending) {
    messages::DeleteRecordsRequest request;
    for (const Partition& partition : pending)
      topic_entry(request.topics, partition.topic).partitions.push_back({partition.index, below.at(partition)});
    return request;
  };
  const auto parse = [](const auto& response, NodeId) {
    Results<Partition, Offset> results;
    for (const auto& topic : response.topics)
      for (const auto& [index, log_start, error] : topic.partitions)
        results[{topic.name.str(), index}] = unless_failed(error, log_start);
    return results;
  };
  return call_leaders<messages::DeleteRecordsResponse, Offset>(client, keys_of(below), leaderless, build, parse);
}

}  // namespace highwater::client::admin
