#include "broker/node/partition_alerts.h"

#include <algorithm>
#include <utility>

#include "broker/node/tiered_topics.h"
#include "common/machines/configs/tiering_settings.h"

namespace highwater::node {

bool is_unclean_election(const metadata::PartitionImage& before, const metadata::PartitionImage& after) {
  if (after.leader == no_node || after.leader == before.leader) return false;
  if (after.leader_recovery != metadata::LeaderRecovery::recovering) return false;
  // The state stays from an earlier election until the ISR has grown.
  const bool was_eligible =
      std::ranges::count(before.isr, after.leader) + std::ranges::count(before.elr, after.leader) > 0;
  if (was_eligible && before.leader_recovery == metadata::LeaderRecovery::recovering) return false;
  // A sole replica that returns on the same disk after a crash is the ordinary restart.
  return after.replicas.size() != 1 || after.directories != before.directories;
}

PartitionAlerts::PartitionAlerts(engine::MetadataPublisher& publisher, const configs::BrokerSettings& settings,
                                 Logger log)
    : publisher_(publisher),
      node_(settings.node_id),
      has_tiered_storage_(configs::has_tiered_storage(settings.text)),
      log_(std::move(log)) {
  publisher_.subscribe(*this);
}

PartitionAlerts::~PartitionAlerts() { publisher_.unsubscribe(*this); }

void PartitionAlerts::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  for (const auto& [id, change] : delta.topics()) {
    const metadata::TopicImage* topic = image->find_topic(id);
    if (topic == nullptr) continue;
    if (const metadata::TopicImage* before = delta.base()->find_topic(id))
      report_unclean_elections(*before, *topic, change);
    report_if_newly_tiered(*delta.base(), *image, *topic);
  }
  for (const metadata::ConfigResource& resource : delta.configs()) {
    if (resource.type != metadata::ResourceType::topic) continue;
    const metadata::TopicImage* topic = image->find_topic(resource.name);
    if (topic != nullptr && !delta.topics().contains(topic->id)) report_if_newly_tiered(*delta.base(), *image, *topic);
  }
}

void PartitionAlerts::report_unclean_elections(const metadata::TopicImage& before, const metadata::TopicImage& topic,
                                               const metadata::TopicChange& change) const {
  for (const std::int32_t index : change.partitions) {
    const metadata::PartitionImage* was = before.find_partition(index);
    const metadata::PartitionImage* now = topic.find_partition(index);
    if (was == nullptr || now == nullptr || !is_unclean_election(*was, *now)) continue;
    log_.warn(
        "Unclean leader election for {}-{}: broker {} is not known to have all committed records; records may be lost",
        topic.name, index, now->leader);
  }
}

// The running broker does no harm: it either has the whole log, or cannot catch up and stays out of the ISR.
void PartitionAlerts::report_if_newly_tiered(const metadata::MetadataImage& before,
                                             const metadata::MetadataImage& image,
                                             const metadata::TopicImage& topic) const {
  if (has_tiered_storage_) return;
  const Result<void> checked = check_not_tiered(image, topic, node_);
  if (checked) return;
  const metadata::TopicImage* was = before.find_topic(topic.id);
  if (was == nullptr || check_not_tiered(before, *was, node_))
    log_.error("This broker will fail to start the next time it is restarted: {}", checked.error().text);
}

}  // namespace highwater::node
