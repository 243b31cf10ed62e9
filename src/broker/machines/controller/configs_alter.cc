// AlterConfigs and IncrementalAlterConfigs, from the request to the records. Kafka: ConfigurationControlManager.
#include <fmt/core.h>

#include <map>

#include "broker/machines/controller/configs_change.h"
#include "broker/machines/controller/default_replication.h"
#include "broker/machines/controller/limits.h"
#include "broker/machines/controller/refusals.h"
#include "common/machines/configs/alter_op.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/java_order.h"
#include "common/machines/metadata/features.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/mirror_truncation.h"
#include "common/protocol/messages/alter_configs_request.h"
#include "common/protocol/messages/alter_configs_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"

namespace highwater::controller {

namespace {

using api::ErrorCode;
using configs::AlterOp;
using messages::AlterConfigsRequest;
using messages::AlterConfigsResponse;
using messages::IncrementalAlterConfigsRequest;
using messages::IncrementalAlterConfigsResponse;
using metadata::ResourceType;

// Null when a list of that key cannot be grown or shortened: only topics and brokers have such lists.
const configs::ConfigKey* find_list(ResourceType type, std::string_view name) {
  if (type != ResourceType::topic && type != ResourceType::broker) return nullptr;
  const auto scope = type == ResourceType::topic ? configs::Scope::topic : configs::Scope::broker;
  const configs::ConfigKey* key = configs::find_config(scope, name);
  return key != nullptr && key->name == name && key->type == configs::ValueType::list ? key : nullptr;
}

// Brokers also have the keys of listeners and plug-ins.
std::optional<configs::Scope> scope_with_fixed_keys(ResourceType type) {
  if (type == ResourceType::topic) return configs::Scope::topic;
  if (type == ResourceType::group) return configs::Scope::group;
  if (type == ResourceType::client_metrics) return configs::Scope::client_metrics;
  return std::nullopt;
}

std::string changed_list(const configs::ConfigKey& key, const std::string* current, AlterOp op,
                         std::string_view items) {
  std::string_view list;
  if (current != nullptr) {
    list = *current;
  } else if (key.default_text != nullptr) {
    list = key.default_text;
  }
  return op == AlterOp::append ? configs::list_with(list, items) : configs::list_without(list, items);
}

// The keys that a request names for one resource, in the order in which Kafka's map of them yields them. Of a key that
// stands twice the last one counts.
template <class Config>
std::vector<const Config*> in_map_order(const std::vector<Config>& configs) {
  std::vector<std::string_view> names;
  std::map<std::string_view, const Config*> last;
  for (const Config& config : configs) {
    const auto [place, fresh] = last.insert_or_assign(config.name.view(), &config);
    if (fresh) names.push_back(place->first);
  }
  std::vector<const Config*> ordered;
  for (const std::string_view name : configs::java_order(std::move(names))) ordered.push_back(last.at(name));
  return ordered;
}

template <class Resource, class Response>
void tell(const Resource& resource, ErrorCode error, std::optional<std::string> why, Response& answer) {
  auto& result = answer.responses.emplace_back();
  result.error_code = api::wire_code(error);
  result.error_message.reset();
  if (why) result.error_message = *why;
  result.resource_type = resource.resource_type;
  result.resource_name = resource.resource_name.owned();
}

// A mirror's truncation gets a leader epoch of its own, by which the followers find it.
void renew_epochs_as_needed(const metadata::MetadataImage& image, metadata::Records& records) {
  metadata::Records changes;
  for (const metadata::MetadataRecord& record : records) {
    const auto* config = std::get_if<messages::ConfigRecord>(&record.value);
    if (config == nullptr || config->name != api::mirror_topic_key ||
        static_cast<ResourceType>(config->resource_type) != ResourceType::topic)
      continue;
    const metadata::ConfigValues& values = image.configs(ResourceType::topic, config->resource_name.view());
    const auto before = values.find(api::mirror_topic_key);
    if (!(before != values.end() && api::is_truncating_mirror(before->second)) &&
        !(config->value && api::is_truncating_mirror(config->value->view())))
      continue;
    const metadata::TopicImage& topic = *image.find_topic(config->resource_name.view());
    for (std::int32_t index = 0; topic.find_partition(index) != nullptr; ++index) {
      messages::PartitionChangeRecord change;
      change.topic_id = topic.id;
      change.partition_id = index;
      change.leader = topic.find_partition(index)->leader;
      if (change.leader != no_node)
        changes.push_back({std::move(change), metadata::partition_change_record_version(image.metadata_version())});
    }
  }
  for (metadata::MetadataRecord& change : changes) records.push_back(std::move(change));
}

template <class Request, class Response>
void finish(const Request& request, Decision<Response>& decision) {
  if (decision.records.size() > records_per_operation_max) {
    decision.answer = refused<Response>(
        request, {ErrorCode::policy_violation, "Unable to perform excessively large batch operation."});
    decision.records.clear();
  }
  if (request.validate_only) decision.records.clear();
}

}  // namespace

void Controller::ConfigChange::set(std::string_view key, std::optional<std::string> value) {
  const auto current = before->find(key);
  const bool same = current == before->end() ? !value : value == current->second;
  // Brokers hear of values that stay as well: a file that they name may have changed.
  if (same && !of_broker()) return;
  if (value) {
    after[std::string(key)] = *value;
  } else if (const auto found = after.find(key); found != after.end()) {
    after.erase(found);
  }
  steps.push_back({std::string(key), std::move(value)});
}

std::optional<Refusal> Controller::ConfigChange::alter(std::string_view key, std::int8_t operation,
                                                       std::optional<std::string_view> value) {
  const Refusal unreadable = {ErrorCode::unknown_server_error, std::nullopt};
  const auto op = configs::alter_op(operation);
  if (!op) return unreadable;
  if (*op == AlterOp::set || *op == AlterOp::remove) {
    set(key, *op == AlterOp::set && value ? std::optional(std::string(*value)) : std::nullopt);
    return std::nullopt;
  }
  const configs::ConfigKey* list = find_list(type, key);
  if (list == nullptr) {
    return Refusal{ErrorCode::invalid_config,
                   fmt::format("Can't {} to key {} because its type is not LIST.", alter_op_name(*op), key)};
  }
  if (!value) return unreadable;
  const auto current = before->find(list->name);
  set(list->name, changed_list(*list, current == before->end() ? nullptr : &current->second, *op, *value));
  return std::nullopt;
}

void Controller::ConfigChange::write(metadata::Records& records) const {
  for (const Step& step : steps) {
    messages::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(type);
    record.resource_name = name;
    record.name = step.key;
    record.value.reset();
    if (step.value) record.value = *step.value;
    records.push_back({std::move(record), 0});
  }
}

Controller::ConfigChange Controller::config_change(std::int8_t type, std::string_view name) const {
  ConfigChange change;
  change.type = static_cast<ResourceType>(type);
  change.name = std::string(name);
  change.before = &image_->configs(change.type, name);
  change.after = *change.before;
  // A stored key that an earlier release had, or a later one has, must not block other changes (KAFKA-19851).
  if (const auto scope = scope_with_fixed_keys(change.type))
    std::erase_if(change.after,
                  [&](const auto& entry) { return configs::find_config(*scope, entry.first) == nullptr; });
  return change;
}

void Controller::clear_elr_as_needed(metadata::Records& records) const {
  if (!elr_enabled()) return;
  metadata::Records clears;
  for (const metadata::MetadataRecord& record : records) {
    const auto* config = std::get_if<messages::ConfigRecord>(&record.value);
    if (config == nullptr || config->name != "min.insync.replicas") continue;
    messages::ClearElrRecord clear;
    if (static_cast<ResourceType>(config->resource_type) == ResourceType::topic)
      clear.topic_name = config->resource_name;
    clears.push_back({std::move(clear), 0});
  }
  for (metadata::MetadataRecord& clear : clears) records.push_back(std::move(clear));
}

Decision<IncrementalAlterConfigsResponse> Controller::alter_configs(
    const IncrementalAlterConfigsRequest& request) const {
  Decision<IncrementalAlterConfigsResponse> decision;
  for (const auto& resource : request.resources) {
    ConfigChange change = config_change(resource.resource_type, resource.resource_name.view());
    std::optional<Refusal> refusal;
    for (const auto* config : in_map_order(resource.configs)) {
      const auto value = config->value ? std::optional(config->value->view()) : std::nullopt;
      refusal = change.alter(config->name.view(), config->config_operation, value);
      if (refusal) break;
    }
    if (refusal && refusal->error == ErrorCode::unknown_server_error) {
      decision.records.clear();
      decision.answer = refused<IncrementalAlterConfigsResponse>(request, *refusal);
      return decision;
    }
    if (!refusal) refusal = check_change(change);
    if (!refusal) change.write(decision.records);
    tell(resource, refusal ? refusal->error : ErrorCode::none, refusal ? std::move(refusal->message) : std::nullopt,
         decision.answer);
  }
  note_stated_minimum(*image_, decision.records);
  clear_elr_as_needed(decision.records);
  renew_epochs_as_needed(*image_, decision.records);
  finish(request, decision);
  return decision;
}

Decision<AlterConfigsResponse> Controller::alter_configs(const AlterConfigsRequest& request) const {
  Decision<AlterConfigsResponse> decision;
  for (const auto& resource : request.resources) {
    ConfigChange change = config_change(resource.resource_type, resource.resource_name.view());
    configs::ConfigMap gone = *change.before;
    for (const auto* config : in_map_order(resource.configs)) {
      change.set(config->name.view(), config->value ? std::optional(config->value->str()) : std::nullopt);
      if (const auto found = gone.find(config->name.view()); found != gone.end()) gone.erase(found);
    }
    for (const auto& [key, value] : gone) change.set(key, std::nullopt);
    auto refusal = check_change(change);
    if (!refusal) change.write(decision.records);
    tell(resource, refusal ? refusal->error : ErrorCode::none, refusal ? std::move(refusal->message) : std::nullopt,
         decision.answer);
  }
  note_stated_minimum(*image_, decision.records);
  clear_elr_as_needed(decision.records);
  renew_epochs_as_needed(*image_, decision.records);
  finish(request, decision);
  return decision;
}

}  // namespace highwater::controller
