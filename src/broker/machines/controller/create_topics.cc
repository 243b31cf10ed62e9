#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "broker/machines/controller/controller.h"
#include "broker/machines/controller/limits.h"
#include "broker/machines/controller/random_id.h"
#include "broker/machines/controller/wanted_topic.h"
#include "common/machines/configs/restore_keys.h"
#include "common/machines/configs/tiered_topic_rules.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/snapshot.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/topic_name.h"
#include "common/protocol/messages/create_topics_response.h"

namespace highwater::controller {

namespace {

using api::ErrorCode;
using Request = messages::CreateTopicsRequest;
using Response = messages::CreateTopicsResponse;

constexpr std::string_view metadata_topic_name = "__cluster_metadata";

Response::CreatableTopicResult refusal(std::string_view name, ErrorCode error, std::string_view problem) {
  Response::CreatableTopicResult result;
  result.name = name;
  result.error_code = api::wire_code(error);
  result.error_message = problem;
  return result;
}

// Names that stand more than once in the request; none of them is created.
std::set<std::string> repeated_names(const Request& request) {
  std::set<std::string> seen;
  std::set<std::string> repeated;
  for (const auto& topic : request.topics) {
    if (!seen.insert(topic.name.str()).second) repeated.insert(topic.name.str());
  }
  return repeated;
}

std::int64_t partitions_asked_for(const std::vector<const Request::CreatableTopic*>& topics,
                                  std::int32_t default_partitions) {
  std::int64_t total = 0;
  for (const auto* topic : topics) {
    if (!topic->assignments.empty()) {
      total += static_cast<std::int64_t>(topic->assignments.size());
    } else if (topic->num_partitions == -1) {
      total += default_partitions;
    } else if (topic->num_partitions > 0) {
      total += topic->num_partitions;
    }
  }
  return total;
}

Response all_refused(const Request& request, ErrorCode error, std::string_view problem) {
  Response response;
  for (const auto& topic : request.topics) {
    response.topics.push_back(refusal(topic.name.view(), error, problem));
  }
  return response;
}

std::optional<configs::RestoredTopic> find_restored_topic(const configs::ConfigMap& settings) {
  const auto value = settings.find(configs::restore_key);
  return value != settings.end() ? configs::parse_restored_topic(value->second) : std::nullopt;
}

metadata::MetadataRecord skip_producer_ids(ProducerId next) {
  messages::ProducerIdsRecord ids;
  ids.broker_id = no_node;
  ids.broker_epoch = -1;
  ids.next_producer_id = next;
  return {std::move(ids), 0};
}

}  // namespace

bool Controller::name_and_configs_fit(Wanted& wanted) const {
  if (auto problem = api::topic_name_problem(wanted.name); !problem.empty()) {
    return wanted.refuse(ErrorCode::invalid_topic_exception, std::move(problem));
  }
  if (image_->find_topic(wanted.name) != nullptr) {
    return wanted.refuse(ErrorCode::topic_already_exists, fmt::format("Topic '{}' already exists.", wanted.name));
  }
  if (const auto other = index_.colliding_topic(wanted.name); !other.empty()) {
    return wanted.refuse(ErrorCode::invalid_topic_exception,
                         fmt::format("Topic '{}' collides with existing topic: {}", wanted.name, other));
  }
  std::string without_value;
  for (const auto& config : wanted.wish.configs) {
    if (config.value.has_value()) {
      wanted.configs[config.name.str()] = config.value->str();
    } else {
      without_value += (without_value.empty() ? "" : ",") + config.name.str();
    }
  }
  if (!without_value.empty()) {
    return wanted.refuse(ErrorCode::invalid_config, "Null value not supported for topic configs: " + without_value);
  }
  if (wanted.configs.contains(api::mirror_topic_key) && api::is_internal_topic(wanted.name))
    return wanted.refuse(ErrorCode::invalid_config,
                         fmt::format("The internal topic {} cannot be a mirror.", wanted.name));
  auto restore_keys = configs::extract_restore_keys(wanted.configs);
  if (!restore_keys.has_value()) return wanted.refuse(ErrorCode::invalid_config, restore_keys.error().text);
  const auto valid = configs::validate_topic_on_server(topic_defaults_, wanted.configs, broker_configs_);
  wanted.configs.merge(*restore_keys);
  return valid.has_value() || wanted.refuse(ErrorCode::invalid_config, valid.error().text);
}

void Controller::write_topic(const Wanted& wanted, metadata::Records& records) const {
  messages::TopicRecord topic;
  topic.name = wanted.name;
  topic.topic_id = wanted.id;
  records.push_back({std::move(topic), 0});
  const auto set = [&](const std::string& key, std::optional<wire::Text> value) {
    messages::ConfigRecord config;
    config.resource_type = static_cast<std::int8_t>(metadata::ResourceType::topic);
    config.resource_name = wanted.name;
    config.name = key;
    config.value = std::move(value);
    records.push_back({std::move(config), 0});
  };
  // Apache Kafka's snapshots keep the settings of a topic that came and went between two images (ConfigurationsDelta).
  for (const auto& [key, value] : image_->configs(metadata::ResourceType::topic, wanted.name))
    if (!wanted.configs.contains(key)) set(key, std::nullopt);
  for (const auto& [key, value] : wanted.configs) set(key, wire::Text(value));
  // With another minimum the eligible replicas of before say nothing any more; Kafka writes this for new topics too.
  if (elr_enabled() && wanted.configs.contains("min.insync.replicas")) {
    messages::ClearElrRecord clear;
    clear.topic_name = wanted.name;
    records.push_back({std::move(clear), 0});
  }
  for (const auto& [index, partition] : wanted.partitions) {
    records.push_back(metadata::partition_record(wanted.id, index, partition, image_->metadata_version()));
  }
}

Decision<Response> Controller::create_topics(const Request& request, Random& random, std::span<const NodeId> voters) {
  Decision<Response> decision;
  const auto repeated = repeated_names(request);
  std::vector<const Request::CreatableTopic*> topics;
  for (const auto& topic : request.topics) {
    if (!repeated.contains(topic.name.str()) && topic.name != metadata_topic_name) topics.push_back(&topic);
  }
  if (partitions_asked_for(topics, settings_.default_partitions) > partitions_per_request_max) {
    decision.answer =
        all_refused(request, ErrorCode::policy_violation, "Excessively large number of partitions per request.");
    return decision;
  }
  const NewTopicDefaults defaults{default_replicas(*image_, settings_.broker_configs, voters),
                                  default_min_insync(*image_, settings_.broker_configs)};
  ProducerId next_producer_id = image_->producer_ids().next;
  for (const auto* topic : topics) {
    Wanted wanted{*topic, topic->name.str(), ErrorCode::none, {}, {}, {}, {}};
    if (!name_and_configs_fit(wanted) || !lay_out(wanted, defaults, random)) {
      decision.answer.topics.push_back(refusal(wanted.name, wanted.error, wanted.problem));
      continue;
    }
    wanted.id = random_id(random);
    // A leader epoch that fell would corrupt the log, and a producer id that was given twice would make new records
    // look like duplicates.
    if (const auto restored = find_restored_topic(wanted.configs)) {
      for (auto& [index, partition] : wanted.partitions) partition.leader_epoch = restored->leader_epoch;
      next_producer_id = std::max(next_producer_id, restored->next_producer_id);
    }
    write_topic(wanted, decision.records);
    Response::CreatableTopicResult result;
    describe_topic(wanted, result);
    decision.answer.topics.push_back(std::move(result));
  }
  if (next_producer_id > image_->producer_ids().next) decision.records.push_back(skip_producer_ids(next_producer_id));
  if (decision.records.size() > records_per_operation_max) {
    decision.records.clear();
    decision.answer =
        all_refused(request, ErrorCode::policy_violation, "Unable to perform excessively large batch operation.");
    return decision;
  }
  for (const auto& name : repeated) {
    decision.answer.topics.push_back(refusal(name, ErrorCode::invalid_request, "Duplicate topic name."));
  }
  for (const auto& topic : request.topics) {
    if (topic.name != metadata_topic_name || repeated.contains(topic.name.str())) continue;
    decision.answer.topics.push_back(refusal(metadata_topic_name, ErrorCode::invalid_request,
                                             "Creation of internal topic __cluster_metadata is prohibited."));
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace highwater::controller
