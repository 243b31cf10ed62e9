#include "checkers/leader_watch.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/quorum/quorum.h"
#include "broker/node/components.h"
#include "broker/node/node.h"

namespace highwater::sim {

namespace {

// A quarter of what Kafka's default timeouts take on average: 8 s for a broker, and 12 s with an election first.
constexpr Duration broker_failover_max = Duration::from_seconds(2);
constexpr Duration controller_failover_max = Duration::from_seconds(3);
constexpr Duration comparison_interval = Duration::from_ms(20);

metadata::ImageHandle image_on(const NodeHost& node) { return node.node()->components().publisher->image(); }

}  // namespace

bool LeaderWatch::all_serve() const {
  return std::ranges::all_of(*nodes_, [](const auto& node) { return node->serving(); });
}

void LeaderWatch::expect_failover(NodeHost& silent, Duration lasts) {
  if (!all_serve() || !silent.settings().is_broker) return;
  const auto controllers =
      std::ranges::count_if(*nodes_, [](const auto& node) { return node->settings().is_controller; });
  if (silent.settings().is_controller && controllers < 3) return;  // no majority is left
  const bool is_active = silent.node()->components().quorum->leader() == silent.settings().node_id;
  const Duration bound = is_active ? controller_failover_max : broker_failover_max;
  if (lasts > bound) world_->at(world_->now() + bound, [this, &silent] { check_replaced(silent); });
}

void LeaderWatch::check_replaced(const NodeHost& silent) {
  const NodeId gone = silent.settings().node_id;
  for (const auto& node : *nodes_) {
    if (node.get() == &silent || !node->serving()) continue;
    const auto complain = [&](const std::string& what) {
      history_->violation(Checker::failover,
                          fmt::format("at {} ms, with {} silent, {} sees {}", (world_->now() - Instant{}).ms(),
                                      silent.name(), node->name(), what));
    };
    const metadata::ImageHandle image = image_on(*node);
    for (const auto& [id, broker] : image->brokers())
      if (broker.fenced != (id == gone))
        complain(fmt::format("broker {} {}", id, broker.fenced ? "fenced" : "unfenced"));
    for (const auto& [id, topic] : image->topics_by_id()) {
      for (const auto& [index, partition] : topic.partitions) {
        if (partition.replicas.size() > 1 && (partition.leader == gone || partition.leader == no_node))
          complain(fmt::format("{}-{} led by {}", topic.name, index, partition.leader));
      }
    }
  }
}

void LeaderWatch::expect_no_change(Checker checker, Instant end) {
  if (world_->now() >= end) {
    if (last_image_ == nullptr) history_->violation(checker, "the nodes never served together");
    return;
  }
  world_->at(world_->now() + comparison_interval, [this, checker, end] { expect_no_change(checker, end); });
  if (!all_serve()) return;
  const NodeHost& first = *nodes_->front();
  const metadata::ImageHandle image = image_on(first);
  const Epoch epoch = first.node()->components().quorum->leader_epoch();
  if (checker == Checker::steady && last_image_ != nullptr && epoch != quorum_epoch_)
    history_->violation(checker, fmt::format("the quorum went on to epoch {}", epoch));
  if (last_image_ != nullptr && last_image_ != image) compare(checker, *last_image_, *image);
  last_image_ = image;
  quorum_epoch_ = epoch;
}

void LeaderWatch::compare(Checker checker, const metadata::MetadataImage& before,
                          const metadata::MetadataImage& after) {
  const auto complain = [&](const std::string& what) {
    history_->violation(checker, fmt::format("at {} ms {}", (world_->now() - Instant{}).ms(), what));
  };
  for (const auto& [id, broker] : after.brokers()) {
    const metadata::BrokerImage* was = before.find_broker(id);
    if (broker.fenced && was != nullptr && !was->fenced) complain(fmt::format("broker {} was fenced", id));
  }
  for (const auto& [id, topic] : after.topics_by_id()) {
    for (const auto& [index, partition] : topic.partitions) {
      const metadata::PartitionImage* was = before.find_partition({id, index});
      if (was == nullptr) continue;
      if (was->leader != partition.leader) complain(fmt::format("{}-{} changed its leader", topic.name, index));
      if (checker == Checker::steady && was->isr.size() > partition.isr.size())
        complain(fmt::format("the ISR of {}-{} shrank", topic.name, index));
    }
  }
}

}  // namespace highwater::sim
