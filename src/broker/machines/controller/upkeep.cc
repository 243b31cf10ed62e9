// What the controller does by itself as time goes by: it fences brokers that are gone, gives partitions back to their
// preferred leaders, and finds a leader for those without one where the configuration allows an unclean election.
// Kafka: maybeFenceOneStaleBroker, maybeBalancePartitionLeaders, maybeElectUncleanLeaders of ReplicationControlManager.
#include <algorithm>

#include "broker/machines/controller/controller.h"
#include "broker/machines/controller/limits.h"

namespace highwater::controller {

namespace {

// Each takes some microseconds: half a millisecond (rule L1).
constexpr std::size_t few_partitions = 128;

}  // namespace

void Controller::on_connection_lost(NodeId broker, BrokerEpoch epoch, Instant now, Duration setup_time) {
  heartbeats_.lose_connection(broker, epoch, now, setup_time);
}

void Controller::on_contact(NodeId broker) { heartbeats_.see(broker); }

std::optional<metadata::Records> Controller::fence_silent(NodeId broker, BrokerEpoch epoch) {
  metadata::Records records;
  const metadata::BrokerImage* registered = image_->find_broker(broker);
  if (registered == nullptr || registered->epoch != epoch || registered->fenced) return records;
  for (const TopicPartition& where : index_.in_isr(broker)) {
    const metadata::TopicImage& topic = *image_->find_topic(where.topic_id);
    const metadata::PartitionImage& partition = *topic.find_partition(where.index);
    const bool is_last_in_sync = partition.isr.size() == 1 && partition.replicas.size() > 1;
    if (is_last_in_sync && rules_for(topic, where.index, partition).election == ElectionRule::unclean)
      return std::nullopt;
  }
  heartbeats_.end_session(broker);
  heartbeats_.note(broker, BrokerHeartbeats::Fencing::fenced, no_offset);
  fence(broker, records);
  return records;
}

bool Controller::fencing_is_long(NodeId broker) const { return index_.in_isr(broker).size() > few_partitions; }

void Controller::schedule_upkeep(Instant now) {
  next_balance_ = settings_.balance_interval.has_value() ? now + *settings_.balance_interval : Instant::never();
  next_rescue_ = now + settings_.rescue_interval;
}

Instant Controller::next_deadline() const {
  return std::min({heartbeats_.next_deadline(), next_balance_, next_rescue_, tokens_.next_sweep()});
}

bool Controller::tick_is_long(Instant now) const {
  if (const auto expired = heartbeats_.find_expired(now)) return fencing_is_long(*expired);
  if (next_balance_ <= now && index_.imbalanced().size() > few_partitions) return true;
  return next_rescue_ <= now && index_.leaderless().size() > few_partitions;
}

metadata::Records Controller::tick(Instant now) {
  metadata::Records records = fence_expired(now);
  if (records.empty() && next_balance_ <= now) {
    records = balance_leaders();
    // With as many as one round takes there may be more.
    if (records.size() < elections_per_round_max) next_balance_ = now + *settings_.balance_interval;
  }
  if (records.empty() && next_rescue_ <= now) {
    records = rescue_partitions();
    if (records.size() < elections_per_round_max) next_rescue_ = now + settings_.rescue_interval;
  }
  return records;
}

metadata::Records Controller::fence_expired(Instant now) {
  metadata::Records records;
  while (records.empty()) {
    const auto expired = heartbeats_.take_expired(now);
    if (!expired.has_value()) break;
    const metadata::BrokerImage* broker = image_->find_broker(expired->broker);
    if (broker == nullptr || broker->epoch != expired->epoch || broker->fenced) continue;
    heartbeats_.note(expired->broker, BrokerHeartbeats::Fencing::fenced, no_offset);
    fence(expired->broker, records);
  }
  return records;
}

metadata::Records Controller::balance_leaders() const {
  metadata::Records records;
  for (const TopicPartition& where : index_.imbalanced()) {
    if (records.size() == elections_per_round_max) break;
    elect_leader(*image_->find_topic(where.topic_id), where.index, ElectionRule::preferred, records);
  }
  return records;
}

metadata::Records Controller::rescue_partitions() const {
  metadata::Records records;
  for (const TopicPartition& where : index_.leaderless()) {
    if (records.size() == elections_per_round_max) break;
    const metadata::TopicImage& topic = *image_->find_topic(where.topic_id);
    const PartitionRules rules = rules_for(topic, where.index, *topic.find_partition(where.index));
    if (rules.election != ElectionRule::unclean || rules.compares_logs) continue;
    elect_leader(topic, where.index, ElectionRule::unclean, records);
  }
  return records;
}

bool Controller::recovery_is_long() const { return index_.leaderless().size() > few_partitions; }

RecoveryStep Controller::recover_partitions(const std::vector<LogReport>& reports, Instant now) {
  for (const LogReport& report : reports) recovery_.on_report(report, now);
  recovery_.on_time(now);
  RecoveryStep step;
  for (std::size_t i = 0; i < recoveries_per_round_max; ++i) {
    const auto where = recovery_.take_due(index_.leaderless());
    if (!where.has_value()) break;
    const metadata::TopicImage& topic = *image_->find_topic(where->topic_id);
    const metadata::PartitionImage& partition = *topic.find_partition(where->index);
    const PartitionRules rules = rules_for(topic, where->index, partition);
    recovery_.examine({*image_, *where, partition, rules}, now, settings_.session_timeout, step);
  }
  return step;
}

}  // namespace highwater::controller
