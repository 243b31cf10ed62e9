#include "broker/machines/controller/isr_departures.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "broker/machines/controller/configured_value.h"
#include "common/machines/metadata/fsync_feature.h"

namespace highwater::controller {

namespace {

using metadata::MetadataImage;
using metadata::PartitionImage;

constexpr std::string_view durability_key = "log.durability";

bool is_among(std::span<const NodeId> nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

// Nothing for a broker that does not tell.
std::optional<bool> syncs_by_default(const MetadataImage& image, NodeId node) {
  const metadata::BrokerImage* broker = image.find_broker(node);
  if (broker == nullptr) return std::nullopt;
  const auto feature = broker->features.find(std::string(metadata::fsync_feature));
  if (feature == broker->features.end()) return std::nullopt;
  return feature->second.highest > 0;
}

bool syncs_writes(const MetadataImage& image, std::string_view topic, NodeId node) {
  const std::optional<bool> by_default = syncs_by_default(image, node);
  if (!by_default.has_value()) return false;
  const auto durability = configured_value(image, {topic, node, durability_key});
  return durability.has_value() ? *durability == "fsync" : *by_default;
}

bool differ_in(const metadata::ConfigValues& before, const metadata::ConfigValues& after, std::string_view key) {
  const auto was = before.find(key);
  const auto is = after.find(key);
  if (was == before.end() || is == after.end()) return (was == before.end()) != (is == after.end());
  return was->second != is->second;
}

bool may_commit_without_departed(const PartitionImage& before, const PartitionImage& after) {
  return before.replicas != after.replicas || (before.leader == no_node && after.leader != no_node) ||
         std::ranges::any_of(after.isr, [&](NodeId node) { return !is_among(before.isr, node); });
}

// Both have the same replicas. A lost replica may return with fewer records, after the operator has accepted that.
bool keeps_directory(const PartitionImage& before, const PartitionImage& after, NodeId node) {
  const auto place = static_cast<std::size_t>(std::ranges::find(after.replicas, node) - after.replicas.begin());
  if (place >= before.directories.size() || place >= after.directories.size()) return false;
  return before.directories[place] == after.directories[place] && after.directories[place] != metadata::lost_directory;
}

}  // namespace

// Only with ELR do the controller and all leaders agree on min.insync.replicas, below which nothing is committed.
bool IsrDepartures::Departure::is_last(const PartitionRules& rules) const {
  return std::cmp_less(remaining, rules.elr_enabled ? rules.min_insync_replicas : 1);
}

void IsrDepartures::on_image(const MetadataImage& image, const metadata::MetadataDelta& delta) {
  for (const auto& [id, change] : delta.topics()) {
    if (change.removed) forget_topic(id);
    for (const std::int32_t index : change.partitions) note_change(image, delta, {id, index});
  }
  forget_reconfigured(image, delta);
  for (const NodeId node : std::views::keys(delta.brokers())) note_registration(image, delta, node);
}

// A leader that has not learned of a departure still counts on the fetches of the broker's next process.
void IsrDepartures::note_registration(const MetadataImage& image, const metadata::MetadataDelta& delta, NodeId node) {
  if (syncs_by_default(image, node) == syncs_by_default(*delta.base(), node)) return;
  for (auto& [where, departed] : departures_) {
    const auto departure = std::ranges::find(departed, node, &Departure::node);
    if (departure != departed.end() && !syncs_writes(image, image.find_topic(where.topic_id)->name, node))
      departure->is_durable = false;
  }
}

void IsrDepartures::on_metadata_fetch(NodeId node, Offset log_end) {
  Offset& known = metadata_ends_[node];
  known = std::max(known, log_end);
}

void IsrDepartures::forget_reconfigured(const MetadataImage& image, const metadata::MetadataDelta& delta) {
  if (!delta.features().empty()) departures_.clear();
  for (const metadata::ConfigResource& resource : delta.configs()) {
    const metadata::ConfigValues& before = delta.base()->configs(resource.type, resource.name);
    const metadata::ConfigValues& after = image.configs(resource.type, resource.name);
    if (!differ_in(before, after, "min.insync.replicas") && !differ_in(before, after, durability_key)) continue;
    if (resource.type != metadata::ResourceType::topic) {
      departures_.clear();
    } else if (const metadata::TopicImage* topic = image.find_topic(resource.name)) {
      forget_topic(topic->id);
    }
  }
}

void IsrDepartures::forget_topic(const Uuid& topic) {
  departures_.erase(departures_.lower_bound({topic, 0}), departures_.upper_bound({topic, INT32_MAX}));
}

void IsrDepartures::note_change(const MetadataImage& image, const metadata::MetadataDelta& delta,
                                const TopicPartition& where) {
  const PartitionImage* before = delta.base()->find_partition(where);
  const PartitionImage& after = *image.find_partition(where);
  if (before == nullptr || after.replicas.size() < 2 || may_commit_without_departed(*before, after)) {
    departures_.erase(where);
    return;
  }
  std::vector<Departure>& departed = departures_[where];
  // Without ELR the last member stays in the ISR.
  const auto members = [](const PartitionImage& partition) {
    return partition.leader == no_node ? std::span<const NodeId>() : partition.isr;
  };
  const std::string_view topic = image.find_topic(where.topic_id)->name;
  for (const NodeId node : members(*before)) {
    if (is_among(members(after), node)) continue;
    // A broker's new registration follows the changes that take it out of the ISR. An Apache leader that stays keeps
    // the positions of its followers in a new epoch.
    departed.push_back({.node = node,
                        .offset = image.offset(),
                        .remaining = members(after).size(),
                        .is_durable = syncs_writes(*delta.base(), topic, node),
                        .renews_epoch = after.leader_epoch > before->leader_epoch &&
                                        syncs_by_default(image, after.leader).has_value()});
  }
  for (Departure& departure : departed)
    if (!keeps_directory(*before, after, departure.node)) departure.is_durable = false;
  if (departed.empty()) departures_.erase(where);
}

bool IsrDepartures::is_complete(const TopicPartition& where, const PartitionRules& rules, NodeId node) const {
  const auto found = departures_.find(where);
  if (found == departures_.end()) return false;
  const auto departure = std::ranges::find(found->second, node, &Departure::node);
  return departure != found->second.end() && departure->is_complete(rules);
}

bool IsrDepartures::suffice(const TopicPartition& where, const PartitionRules& rules,
                            std::span<const NodeId> present) const {
  const auto found = departures_.find(where);
  if (found == departures_.end()) return false;
  std::vector<const Departure*> last_two;
  for (const Departure& departure : std::views::reverse(found->second))
    if (last_two.size() < 2 && departure.is_durable && is_among(present, departure.node))
      last_two.push_back(&departure);
  if (last_two.size() < 2 || !last_two[0]->is_complete(rules)) return false;
  const Departure& second = *last_two[1];
  bool is_second_complete = second.is_complete(rules);
  for (const Departure& other : found->second) {
    if (other.offset < second.offset || &other == last_two[0] || &other == &second) continue;
    const auto sent = metadata_ends_.find(other.node);
    if (sent != metadata_ends_.end() && sent->second > second.offset) return false;
    // Each commit without the second one needed this replica, in an epoch that it has never learned of.
    if (second.renews_epoch && other.is_last(rules)) is_second_complete = true;
  }
  return is_second_complete;
}

}  // namespace highwater::controller
