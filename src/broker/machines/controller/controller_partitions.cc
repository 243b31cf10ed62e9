#include <algorithm>
#include <utility>

#include "broker/machines/controller/configured_value.h"
#include "broker/machines/controller/controller.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/features.h"

namespace highwater::controller {

namespace {

// What reached the log was validated: a number, at least 1.
std::int32_t small_number(std::string_view text) {
  std::int64_t value = 0;
  for (const char c : text) {
    if (c < '0' || c > '9' || value > INT32_MAX) return INT32_MAX;
    value = value * 10 + (c - '0');
  }
  return static_cast<std::int32_t>(std::min<std::int64_t>(value, INT32_MAX));
}

}  // namespace

bool Controller::elr_enabled() const { return image_->feature_level(metadata::elr_feature) > 0; }

PartitionRules Controller::rules_for(const metadata::TopicImage& topic, std::int32_t index,
                                     const metadata::PartitionImage& partition) const {
  PartitionRules rules;
  rules.metadata_version = image_->metadata_version();
  rules.elr_enabled = elr_enabled();
  rules.compares_logs = settings_.compares_logs && partition.replicas.size() > 1;
  rules.doubts_isr = rules.compares_logs && partition.leader == no_node && recovery_.doubts_isr({topic.id, index});
  rules.min_insync_replicas = settings_.topic_defaults.min_insync_replicas;
  if (const auto text = configured_value(*image_, {topic.name, settings_.node, "min.insync.replicas"})) {
    rules.min_insync_replicas = small_number(*text);
  }
  rules.min_insync_replicas = std::min(rules.min_insync_replicas, static_cast<std::int32_t>(partition.replicas.size()));
  bool unclean = settings_.topic_defaults.unclean_leader_election;
  if (const auto text = configured_value(*image_, {topic.name, settings_.node, "unclean.leader.election.enable"})) {
    unclean = configs::parse_boolean(*text).value_or(unclean);
  }
  rules.election = unclean ? ElectionRule::unclean : ElectionRule::clean;
  return rules;
}

void Controller::shift_partitions(const PartitionSet& partitions, const Electorate& electorate, NodeId lost_uncleanly,
                                  metadata::Records& records) const {
  const auto may_be_dead = [&](NodeId node) {
    return heartbeats_.is_disconnected(node) || (lost_uncleanly != no_node && heartbeats_.is_presumed_alive(node));
  };
  for (const TopicPartition& where : partitions) {
    const metadata::TopicImage& topic = *image_->find_topic(where.topic_id);
    const metadata::PartitionImage& partition = *topic.find_partition(where.index);
    PartitionShift shift{partition.isr, lost_uncleanly};
    if (electorate.excluded != no_node) std::erase(shift.target_isr, electorate.excluded);
    const PartitionRules rules = rules_for(topic, where.index, partition);
    // If they have crashed too, the new epoch will show that they committed nothing more (decision 0007).
    shift.renews_epoch = rules.compares_logs && rules.elr_enabled && std::ranges::any_of(shift.target_isr, may_be_dead);
    auto change = change_partition(where, partition, rules, electorate, shift);
    if (change.has_value()) records.push_back(std::move(*change));
  }
}

void Controller::take_from(NodeId broker, Departure departure, metadata::Records& records) const {
  const Electorate others{*image_, no_node, broker};
  if (departure != Departure::unclean) {
    shift_partitions(index_.in_isr(broker), others, no_node, records);
    return;
  }
  // It came back without what it may have acknowledged, so nothing of it counts any more, eligibility included.
  shift_partitions(index_.in_isr(broker), others, broker, records);
  shift_partitions(index_.in_elr(broker), others, broker, records);
}

void Controller::doubt_last_in_sync(NodeId broker, const PartitionSet& partitions) {
  if (!settings_.compares_logs || elr_enabled()) return;
  for (const TopicPartition& where : partitions) {
    const metadata::PartitionImage& partition = *image_->find_partition(where);
    if (partition.replicas.size() > 1 && partition.isr == std::vector{broker}) recovery_.doubt_isr(where);
  }
}

void Controller::give_to(NodeId broker, metadata::Records& records) const {
  shift_partitions(index_.leaderless(), Electorate{*image_, broker, no_node}, no_node, records);
}

void Controller::fence(NodeId broker, metadata::Records& records) const {
  take_from(broker, Departure::fenced, records);
  messages::BrokerRegistrationChangeRecord change;
  change.broker_id = broker;
  change.broker_epoch = image_->find_broker(broker)->epoch;
  change.fenced = 1;
  records.push_back({std::move(change), 0});
}

}  // namespace highwater::controller
