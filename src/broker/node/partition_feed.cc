#include "broker/node/partition_feed.h"

#include <algorithm>
#include <utility>

#include "broker/engine/remote/tiering/tierable.h"
#include "broker/engine/replication/partition/schema_validator.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/machines/schema/policy.h"
#include "broker/node/access_control.h"
#include "broker/node/compaction_settings.h"
#include "broker/node/cordon_reporter.h"
#include "broker/node/memory_budget.h"
#include "common/machines/configs/dynamic_broker.h"
#include "common/machines/configs/stored_topic.h"
#include "common/machines/configs/values.h"

namespace highwater::node {

PartitionFeed::PartitionFeed(Deps deps) : deps_(std::move(deps)), defaults_(deps_.settings.topic_defaults) {}

PartitionFeed::~PartitionFeed() {
  if (following_) deps_.publisher.unsubscribe(*this);
}

void PartitionFeed::start() {
  const metadata::ImageHandle& image = deps_.publisher.image();
  const quota::Window window = quota_window(deps_.settings, "replication.quota.window");
  deps_.host.leader_throttle().set_account(deps_.throttles.leader);
  deps_.host.follower_throttle().set_account(deps_.throttles.follower);
  deps_.host.move_throttle().set_account(deps_.throttles.moves);
  deps_.host.leader_throttle().set_window(window);
  deps_.host.follower_throttle().set_window(window);
  deps_.host.move_throttle().set_window(quota_window(deps_.settings, "alter.log.dirs.replication.quota.window"));
  deps_.host.set_cordoned(cordoned_directories(deps_.settings, *image, deps_.host.directories()));
  take_defaults(*image);
  take_brokers(*image);
  for (const auto& [id, topic] : image->topics_by_id()) take_topic(*image, topic);
  deps_.publisher.subscribe(*this);
  following_ = true;
}

void PartitionFeed::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  if (!delta.brokers().empty()) take_brokers(*image);
  if (may_change_cordons(delta))
    deps_.host.set_cordoned(cordoned_directories(deps_.settings, *image, deps_.host.directories()));
  const std::string self = std::to_string(deps_.settings.node_id);
  bool defaults_changed = false;
  for (const metadata::ConfigResource& resource : delta.configs())
    defaults_changed = defaults_changed || (resource.type == metadata::ResourceType::broker &&
                                            (resource.name.empty() || resource.name == self));
  if (defaults_changed) take_defaults(*image);

  for (const auto& [id, change] : delta.topics()) {
    const metadata::TopicImage* topic = image->find_topic(id);
    if (topic == nullptr) {
      drop_topic(id);
      continue;
    }
    take_schema_policy(*image, *topic);
    const configs::TopicSettings settings = settings_of(*image, topic->name);
    for (const std::int32_t index : change.partitions) take_partition(*topic, index, settings);
  }

  for (const metadata::ConfigResource& resource : delta.configs()) {
    if (resource.type != metadata::ResourceType::topic) continue;
    const metadata::TopicImage* topic = image->find_topic(resource.name);
    if (topic == nullptr) continue;
    take_throttle(*image, *topic);
    take_schema_policy(*image, *topic);
  }
  if (defaults_changed) {
    configure_all(*image);
    return;
  }
  for (const metadata::ConfigResource& resource : delta.configs()) {
    if (resource.type != metadata::ResourceType::topic) continue;
    const metadata::TopicImage* topic = image->find_topic(resource.name);
    if (topic != nullptr && here_.contains(topic->id))
      deps_.host.configure(topic->id, settings_of(*image, topic->name));
  }
}

void PartitionFeed::take_brokers(const metadata::MetadataImage& image) {
  replica::Brokers brokers;
  for (const auto& [id, broker] : image.brokers())
    brokers[id] = {broker.epoch, broker.active(), broker.rack.value_or("")};
  deps_.host.set_brokers(std::move(brokers));
}

void PartitionFeed::take_topic(const metadata::MetadataImage& image, const metadata::TopicImage& topic) {
  take_throttle(image, topic);
  take_schema_policy(image, topic);
  const configs::TopicSettings settings = settings_of(image, topic.name);
  for (const auto& [index, partition] : topic.partitions) take_partition(topic, index, settings);
}

void PartitionFeed::take_partition(const metadata::TopicImage& topic, std::int32_t index,
                                   const configs::TopicSettings& settings) {
  const TopicPartition partition{topic.id, index};
  if (engine::owner_of(deps_.cores, topic, index) != deps_.self) return;
  const metadata::PartitionImage* image = topic.find_partition(index);
  if (image == nullptr) return drop_partition(partition);
  const auto replica = std::ranges::find(image->replicas, deps_.settings.node_id);
  if (replica == image->replicas.end()) return drop_partition(partition);

  engine::Assignment assignment;
  assignment.partition = partition;
  assignment.topic = topic.name;
  const auto place = static_cast<std::size_t>(replica - image->replicas.begin());
  if (place < image->directories.size() && image->directories[place] != metadata::unassigned_directory)
    assignment.directory = image->directories[place];
  assignment.leader = image->leader;
  assignment.leader_epoch = image->leader_epoch;
  assignment.replicas = image->replicas;
  assignment.partition_epoch = image->partition_epoch;
  assignment.in_sync = image->isr;
  assignment.adding = image->adding;
  assignment.removing = image->removing;
  assignment.eligible = image->elr;
  assignment.recovery = image->leader_recovery;
  here_[topic.id].insert(index);
  deps_.host.assign(std::move(assignment), settings);
}

void PartitionFeed::take_throttle(const metadata::MetadataImage& image, const metadata::TopicImage& topic) {
  const metadata::ConfigValues& values = image.configs(metadata::ResourceType::topic, topic.name);
  const auto listed = [&](std::string_view key) {
    const auto replicas = values.find(key);
    const std::string_view text = replicas == values.end() ? std::string_view() : std::string_view(replicas->second);
    return quota::throttled_on(text, deps_.settings.node_id);
  };
  deps_.host.leader_throttle().set_topic(topic.id, listed("leader.replication.throttled.replicas"));
  deps_.host.follower_throttle().set_topic(topic.id, listed("follower.replication.throttled.replicas"));
}

// Before the topic's partitions are assigned or configured, which is when they adopt it.
void PartitionFeed::take_schema_policy(const metadata::MetadataImage& image, const metadata::TopicImage& topic) {
  deps_.host.schemas().set_policy(
      topic.id, schema::read_policy(topic.name, image.configs(metadata::ResourceType::topic, topic.name)));
}

void PartitionFeed::drop_topic(const Uuid& id) {
  deps_.host.schemas().set_policy(id, std::nullopt);
  deps_.host.leader_throttle().set_topic(id, {});
  deps_.host.follower_throttle().set_topic(id, {});
  const auto found = here_.find(id);
  if (found == here_.end()) return;
  for (const std::int32_t index : found->second) deps_.host.remove({id, index});
  here_.erase(found);
}

void PartitionFeed::drop_partition(const TopicPartition& partition) {
  const auto found = here_.find(partition.topic_id);
  if (found == here_.end() || found->second.erase(partition.index) == 0) return;
  if (found->second.empty()) here_.erase(found);
  deps_.host.remove(partition);
}

// Static values below what was set for all brokers, below what was set for this one (KIP-226).
void PartitionFeed::take_defaults(const metadata::MetadataImage& image) {
  const configs::ConfigMap values = configs::effective_broker_configs(
      {deps_.settings.text, image.configs(metadata::ResourceType::broker, ""),
       image.configs(metadata::ResourceType::broker, std::to_string(deps_.settings.node_id))});
  const auto rate_of = [&](const std::string& key) {
    const auto rate = values.find(key);
    const std::optional<double> bytes = rate == values.end() ? std::nullopt : configs::parse_double(rate->second);
    return bytes.value_or(quota::ReplicationThrottle::unlimited);
  };
  deps_.host.leader_throttle().set_rate(rate_of("leader.replication.throttled.rate"));
  deps_.host.follower_throttle().set_rate(rate_of("follower.replication.throttled.rate"));
  deps_.host.move_throttle().set_rate(rate_of("replica.alter.log.dirs.io.max.bytes.per.second"));
  engine::CompactionSettings compaction = compaction_settings(values, deps_.cores.count());
  compaction.record_bytes_max = cleaner_record_budget(deps_.settings, compaction.passes);
  deps_.host.set_compaction(compaction);
  auto defaults = configs::topic_defaults(values);
  if (defaults) {
    defaults_ = *defaults;
  } else {
    deps_.log.error("The topic defaults are unchanged: {}", defaults.error().text);
  }
}

void PartitionFeed::configure_all(const metadata::MetadataImage& image) {
  for (const auto& [id, partitions] : here_)
    if (const metadata::TopicImage* topic = image.find_topic(id); topic != nullptr)
      deps_.host.configure(id, settings_of(image, topic->name));
}

configs::TopicSettings PartitionFeed::settings_of(const metadata::MetadataImage& image,
                                                  const std::string& topic) const {
  const metadata::ConfigValues& values = image.configs(metadata::ResourceType::topic, topic);
  if (values.empty()) return defaults_;
  configs::StoredTopic stored = configs::read_stored_topic(defaults_, values);
  for (const std::string& problem : stored.invalid)
    deps_.log.error("Topic {} has an invalid configuration value, and uses the default instead: {}", topic, problem);
  configs::TopicSettings& settings = stored.settings;
  if (settings.remote_storage && !engine::is_tierable(topic)) {
    deps_.log.warn("Topic {} is not tiered: remote.storage.enable has no effect on internal topics", topic);
    settings.remote_storage = false;
  }
  // The controller refuses this pair, but the default may have changed since, or differ from the controller's.
  if (settings.remote_storage && std::exchange(settings.cleanup_compact, false))
    deps_.log.warn("Topic {} is not compacted, because it is tiered; set its cleanup.policy to delete", topic);
  return settings;
}

}  // namespace highwater::node
