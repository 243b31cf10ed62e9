#include "broker/machines/controller/default_replication.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "broker/machines/controller/replica_placement.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/fsync_feature.h"
#include "common/machines/metadata/placement_features.h"

namespace highwater::controller {

namespace {

using metadata::MetadataImage;
using metadata::ResourceType;

constexpr std::string_view marks_resource = "__cluster_metadata";
constexpr std::string_view replicas_mark = "highwater.replicates.by.default";
constexpr std::string_view stated_minimum_mark = "highwater.min.insync.replicas.stated";
constexpr std::string_view minimum_key = "min.insync.replicas";
constexpr std::int32_t safe_min_insync = 2;

metadata::MetadataRecord mark_record(std::string_view mark, std::optional<wire::Text> value) {
  messages::ConfigRecord record;
  record.resource_type = static_cast<std::int8_t>(ResourceType::topic);
  record.resource_name = marks_resource;
  record.name = mark;
  record.value = std::move(value);
  return {std::move(record), 0};
}

bool has_mark(const MetadataImage& image, std::string_view mark) {
  return image.configs(ResourceType::topic, marks_resource).contains(mark);
}

// A cluster with a broker of Apache Kafka behaves alike whichever controller is active.
bool replicates_by_default(const MetadataImage& image) {
  if (!has_mark(image, replicas_mark)) return false;
  const std::string ours(metadata::fsync_feature);
  for (const auto& [id, broker] : image.brokers())
    if (!broker.features.contains(ours)) return false;
  return true;
}

// The highest value in the files of the brokers, or 0 if none has the key.
std::int16_t stated_by_brokers(const MetadataImage& image, std::string_view feature) {
  const std::string name(feature);
  std::int16_t highest = 0;
  for (const auto& [id, broker] : image.brokers())
    if (const auto found = broker.features.find(name); found != broker.features.end())
      highest = std::max(highest, found->second.highest);
  return highest;
}

// A voter that has never started is taken to have the roles of the others, if all of them are brokers.
std::vector<NodeId> awaited_brokers(const MetadataImage& image, std::span<const NodeId> voters) {
  const std::string broker_role(metadata::broker_role_feature);
  std::vector<NodeId> awaited;
  std::vector<NodeId> unknown;
  std::size_t combined = 0;
  for (const NodeId id : voters) {
    const metadata::ControllerImage* const controller = image.controllers().find(id);
    const bool is_broker = image.find_broker(id) != nullptr;
    if (is_broker || (controller != nullptr && controller->features.contains(broker_role))) {
      ++combined;
      if (!is_broker) awaited.push_back(id);
    } else if (controller == nullptr) {
      unknown.push_back(id);
    }
  }
  if (combined + unknown.size() == voters.size() && combined > unknown.size())
    awaited.insert(awaited.end(), unknown.begin(), unknown.end());
  return awaited;
}

std::int32_t minimum_in(const configs::ConfigMap& values) {
  const auto found = values.find(minimum_key);
  return found == values.end() ? 0 : static_cast<std::int32_t>(configs::parse_integer(found->second).value_or(0));
}

}  // namespace

metadata::Records default_replication_records() { return {mark_record(replicas_mark, wire::Text("true"))}; }

void note_stated_minimum(const MetadataImage& image, metadata::Records& records) {
  if (!has_mark(image, replicas_mark)) return;
  std::optional<bool> is_stated;
  for (const metadata::MetadataRecord& record : records) {
    const auto* config = std::get_if<messages::ConfigRecord>(&record.value);
    if (config != nullptr && static_cast<ResourceType>(config->resource_type) == ResourceType::broker &&
        config->resource_name.empty() && config->name == minimum_key)
      is_stated = config->value.has_value();
  }
  if (!is_stated || *is_stated == has_mark(image, stated_minimum_mark)) return;
  records.push_back(mark_record(stated_minimum_mark, *is_stated ? std::optional(wire::Text("true")) : std::nullopt));
}

std::optional<DefaultReplicas> default_replicas(const MetadataImage& image, const configs::ConfigMap& file,
                                                std::span<const NodeId> voters) {
  if (file.contains("default.replication.factor") || !replicates_by_default(image)) return std::nullopt;
  if (const std::int16_t stated = stated_by_brokers(image, metadata::replication_factor_feature); stated > 0)
    return DefaultReplicas{.factor = stated, .is_stated = true};
  DefaultReplicas replicas;
  for (const auto& [id, broker] : image.brokers())
    if (replicas.factor < safe_replication_factor && has_uncordoned_directory(broker)) ++replicas.factor;
  replicas.factor = std::max<std::int16_t>(replicas.factor, 1);  // placement explains why there is none
  replicas.awaited = awaited_brokers(image, voters);
  const auto missing = static_cast<std::size_t>(safe_replication_factor - replicas.factor);
  replicas.awaited.resize(std::min(replicas.awaited.size(), missing));
  return replicas;
}

std::optional<std::int32_t> default_min_insync(const MetadataImage& image, const configs::ConfigMap& file) {
  if (!replicates_by_default(image) || has_mark(image, stated_minimum_mark)) return std::nullopt;
  const std::int32_t cluster_wide = minimum_in(image.configs(ResourceType::broker, ""));
  if (cluster_wide > 1) return std::nullopt;
  for (const auto& [id, broker] : image.brokers())
    if (minimum_in(image.configs(ResourceType::broker, std::to_string(id))) > 0) return std::nullopt;
  const auto in_files =
      std::max<std::int32_t>(minimum_in(file), stated_by_brokers(image, metadata::min_insync_feature));
  if (in_files == 0) return safe_min_insync;
  // The value that the controller wrote at the first start would override the files.
  return in_files > 1 && cluster_wide == 1 ? std::optional(in_files) : std::nullopt;
}

}  // namespace highwater::controller
