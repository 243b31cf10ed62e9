#include "broker/machines/auto_balance/auto_balancer.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/machines/controller/partition_change.h"
#include "broker/machines/controller/reassignment.h"
#include "broker/machines/controller/replica_placement.h"

namespace highwater::balance {

namespace {

// Brokers that are started together should be filled by one plan.
constexpr Duration settling_time_max = Duration::from_seconds(10);
// A client sets its throttle before it starts its reassignments.
constexpr Duration manual_marks_grace = Duration::from_seconds(10);
constexpr std::int64_t manual_hold_intervals = 60;
constexpr std::size_t elections_max = 1000;
constexpr std::size_t cancellations_max = 1000;

const Configs& cluster_configs(const Snapshot& snapshot) {
  return snapshot.image->configs(metadata::ResourceType::broker, "");
}

const metadata::PartitionImage& partition_at(const Snapshot& snapshot, const PartitionName& name) {
  return *snapshot.image->find_topic(name.topic)->find_partition(name.index);
}

Replicas target_of(const metadata::PartitionImage& partition) {
  Replicas target = partition.replicas;
  std::erase_if(target, [&](NodeId id) { return std::ranges::count(partition.removing, id) > 0; });
  return target;
}

}  // namespace

void AutoBalancer::follow_brokers(const Snapshot& snapshot) {
  std::map<NodeId, BrokerState> states;
  for (const auto& [id, broker] : snapshot.image->brokers())
    states[id] = {broker.active(), !controller::has_uncordoned_directory(broker), false, snapshot.now,
                  broker.directories.size()};
  // An unregistered broker may still be named in assignments.
  for (const auto& [id, state] : brokers_) states.try_emplace(id, BrokerState{false, false, false, snapshot.now});
  bool changed = false;
  for (auto& [id, state] : states) {
    const auto known = brokers_.find(id);
    const bool is_same = known != brokers_.end() && known->second.is_up == state.is_up;
    if (is_same) state.since = known->second.since;
    state.is_dead = !state.is_up && snapshot.now - state.since >= snapshot.settings.dead_after;
    changed = changed || !is_same || known->second.is_cordoned != state.is_cordoned ||
              known->second.is_dead != state.is_dead || known->second.directories != state.directories;
  }
  brokers_ = std::move(states);
  const Duration delay = changed ? std::min(snapshot.settings.interval, settling_time_max) : snapshot.settings.interval;
  next_survey_ = std::min(next_survey_, snapshot.now + delay);
}

AutoBalancer::Step AutoBalancer::look(const Snapshot& snapshot) {
  const Configs& configs = cluster_configs(snapshot);
  const bool is_idle = snapshot.reassigning.empty();
  const Configs manual_marks = marks_in(configs, Owner::manual);
  const std::set<PartitionName> own = marked_partitions(configs, Owner::automatic);
  const auto is_own = [&](const PartitionName& name) { return own.contains(name); };
  if (!manual_marks.empty() || !std::ranges::all_of(snapshot.reassigning, is_own))
    paused_until_ = snapshot.now + snapshot.settings.interval;
  if (!is_idle || manual_marks != idle_marks_) idle_marks_since_ = snapshot.now;
  idle_marks_ = manual_marks;
  if (snapshot.settings.is_on) {
    follow_brokers(snapshot);
    // A manual move may end before the next plan, and there may have been none to compare it with.
    for (const PartitionName& name : snapshot.reassigning) {
      if (is_own(name)) continue;
      std::vector<Assignment>& known = assignments_[name.topic];
      const auto place = static_cast<std::size_t>(name.index);
      known.resize(std::max(known.size(), place + 1));
      known[place].replicas = {no_node};
    }
  } else {
    brokers_.clear();
    assignments_.clear();
    offline_since_.clear();
    earlier_.clear();
  }
  if (is_idle && !marks_in(configs).empty()) {
    if (!manual_marks.empty() && snapshot.now - idle_marks_since_ < manual_marks_grace) return Step::wait;
    next_survey_ = snapshot.now;
    return Step::release;
  }
  if (!snapshot.settings.is_on || snapshot.now < next_survey_) return Step::wait;
  // Moves are watched even while it yields, because their destination may die.
  if (snapshot.now < paused_until_ && is_idle) return Step::wait;
  next_survey_ = snapshot.now + snapshot.settings.interval;
  return Step::survey;
}

// A broker also reports a replica as offline for seconds or minutes, while it repairs it or its disk is full.
void AutoBalancer::follow_offline_replicas(const Snapshot& snapshot) {
  std::map<NodeId, const metadata::BrokerImage*> running;
  for (const auto& [id, broker] : snapshot.image->brokers())
    if (broker.active()) running[id] = &broker;
  auto known = std::exchange(offline_since_, {});
  for (const auto& [topic, id] : snapshot.image->topic_names()) {
    for (const auto& [index, partition] : snapshot.image->find_topic(id)->partitions) {
      for (std::size_t place = 0; place < partition.replicas.size(); ++place) {
        const auto broker = running.find(partition.replicas[place]);
        if (broker == running.end() || controller::is_online(partition.directories[place], broker->second->directories))
          continue;
        const PartitionName name{topic, index};
        const Instant since = known[name].try_emplace(broker->first, snapshot.now).first->second;
        offline_since_[name][broker->first] = since;
        if (const Instant due = since + snapshot.settings.dead_after; due > snapshot.now)
          next_survey_ = std::min(next_survey_, due);
      }
    }
  }
}

Partition AutoBalancer::partition_of(const Snapshot& snapshot, PartitionName name,
                                     const metadata::PartitionImage& image) const {
  Partition partition{std::move(name), target_of(image), image.isr, image.leader};
  if (controller::is_reassigning(image)) {
    partition.mobility = Mobility::moving;
    partition.origin = image.replicas;
    std::erase_if(partition.origin, [&](NodeId id) { return names(image.adding, id); });
  }
  if (const auto found = offline_since_.find(partition.name); found != offline_since_.end())
    for (const auto& [broker, since] : found->second)
      partition.offline.push_back({broker, snapshot.now - since >= snapshot.settings.dead_after});
  return partition;
}

Cluster AutoBalancer::cluster_of(const Snapshot& snapshot) {
  Cluster cluster;
  std::map<std::string, std::vector<Assignment>> seen;
  for (const auto& [name, id] : snapshot.image->topic_names()) {
    std::vector<Assignment>& known = seen[name] = std::move(assignments_[name]);
    for (const auto& [index, partition] : snapshot.image->find_topic(id)->partitions) {
      Partition& added = cluster.partitions.emplace_back(partition_of(snapshot, {name, index}, partition));
      const Replicas& target = added.replicas;
      const auto place = static_cast<std::size_t>(index);
      known.resize(std::max(known.size(), place + 1));
      if (known[place].replicas.empty()) known[place].replicas = target;
      if (known[place].replicas != target)
        known[place] = {target, snapshot.now + snapshot.settings.interval * manual_hold_intervals};
      if (added.mobility == Mobility::free && snapshot.now < known[place].held_until) added.mobility = Mobility::held;
      for (const NodeId broker : target) brokers_.try_emplace(broker, BrokerState{false, false, false, snapshot.now});
    }
  }
  assignments_ = std::move(seen);
  std::erase_if(avoided_until_, [&](const auto& entry) { return entry.second <= snapshot.now; });
  for (const auto& [id, state] : brokers_) {
    const metadata::BrokerImage* broker = snapshot.image->find_broker(id);
    cluster.brokers.push_back({id, broker != nullptr ? broker->rack.value_or("") : "", state.is_up, state.is_dead,
                               state.is_cordoned, avoided_until_.contains(id)});
  }
  return cluster;
}

Batch AutoBalancer::decide(const Snapshot& snapshot, DiskReports reports) {
  Batch batch;
  follow_offline_replicas(snapshot);
  if (snapshot.reassigning.empty()) {
    copying_.reset();
    plan_batch(snapshot, reports, batch);
  } else {
    cancel_moves_onto_dead_brokers(snapshot, batch);
    if (batch.cancellations.empty()) cancel_if_stalled(snapshot, reports, batch);
  }
  // A destination that runs would otherwise be chosen again at once.
  for (const PartitionName& name : batch.cancellations)
    for (const NodeId id : partition_at(snapshot, name).adding)
      if (const auto offline = offline_since_.find(name);
          offline != offline_since_.end() && offline->second.contains(id))
        avoided_until_[id] = snapshot.now + snapshot.settings.dead_after;
  // Batches may follow each other within a second, which is too short to measure traffic.
  if (earlier_.empty() ||
      snapshot.now - earlier_.begin()->second.time >= Duration{snapshot.settings.interval.nanoseconds / 2})
    earlier_ = std::move(reports);
  return batch;
}

void AutoBalancer::warn(std::vector<std::string> warnings, Batch& batch) {
  for (const std::string& warning : warnings)
    if (std::ranges::count(warnings_, warning) == 0) batch.warnings.push_back(warning);
  warnings_ = std::move(warnings);
}

void AutoBalancer::plan_batch(const Snapshot& snapshot, const DiskReports& reports, Batch& batch) {
  Cluster cluster = cluster_of(snapshot);
  apply_reports(cluster, reports, earlier_);
  Result<Plan> plan = make_plan(cluster, snapshot.settings.disk_percent_max);
  std::vector<std::string> warnings = plan ? plan->notes : std::vector{plan.error().text};
  if (plan && !plan->obstacle.empty())
    warnings.push_back(fmt::format("Replicas of a dead broker cannot be moved: {}.", plan->obstacle));
  warn(std::move(warnings), batch);
  if (!plan) return;
  std::map<NodeId, std::int64_t> rooms;
  for (const Broker& broker : cluster.brokers) rooms[broker.id] = certain_room(broker.disks, plan->disk_percent_max);
  batch.moves = take_batch(plan->moves, snapshot.settings.throttle, rooms);
  batch.moves_left = plan->moves.size();
  batch.throttle = rate_with_writes(snapshot.settings.throttle, batch.moves);
  batch.elections = std::move(plan->elections);
  batch.elections.resize(std::min(batch.elections.size(), elections_max));
}

// Also manual ones: they would never end, and nothing is planned while they run.
void AutoBalancer::cancel_moves_onto_dead_brokers(const Snapshot& snapshot, Batch& batch) {
  std::map<NodeId, std::string_view> awaited;
  for (const PartitionName& name : snapshot.reassigning) {
    const metadata::PartitionImage& image = partition_at(snapshot, name);
    const Partition partition = partition_of(snapshot, name, image);
    bool is_cancelled = false;
    for (const NodeId id : image.adding) {
      const BrokerState& broker =
          brokers_.try_emplace(id, BrokerState{false, false, false, snapshot.now}).first->second;
      const OfflineReplica* offline = partition.offline_on(id);
      if (broker.is_up && offline == nullptr) continue;
      awaited[id] = broker.is_up ? "whose new replicas are offline" : "which is down";
      if (!(offline != nullptr ? offline->is_given_up : broker.is_dead) || !partition.can_cancel_move()) continue;
      if (batch.cancellation_cause.empty())
        batch.cancellation_cause = fmt::format("waited for broker {}, {}", id, awaited[id]);
      is_cancelled = true;
    }
    if (is_cancelled && batch.cancellations.size() < cancellations_max) batch.cancellations.push_back(name);
  }
  std::vector<std::string> warnings;
  for (const auto& [id, state] : awaited)
    warnings.push_back(
        fmt::format("Reassignments wait for broker {}, {}. They are cancelled if this condition lasts for {} s.", id,
                    state, snapshot.settings.dead_after.ms() / 1000));
  if (!warnings.empty()) warn(std::move(warnings), batch);
}

// Its own moves, whatever holds them up.
void AutoBalancer::cancel_if_stalled(const Snapshot& snapshot, const DiskReports& reports, Batch& batch) {
  const std::set<PartitionName> own = marked_partitions(cluster_configs(snapshot), Owner::automatic);
  const std::set<PartitionName> manual = marked_partitions(cluster_configs(snapshot), Owner::manual);
  std::vector<PartitionName> stalled;
  Copying now{0, 0, snapshot.now};
  for (const PartitionName& name : snapshot.reassigning) {
    const metadata::PartitionImage& partition = partition_at(snapshot, name);
    const auto known = assignments_.find(name.topic);
    const auto place = static_cast<std::size_t>(name.index);
    const bool was_redirected = known != assignments_.end() && place < known->second.size() &&
                                !known->second[place].replicas.empty() &&
                                known->second[place].replicas != target_of(partition);
    if (!own.contains(name) || manual.contains(name) || was_redirected) continue;
    ++now.moves;
    const auto is_new = [&](NodeId id) { return std::ranges::count(partition.adding, id) > 0; };
    for (const auto& [id, report] : reports)
      if (is_new(id) && std::ranges::count(partition.isr, id) == 0) now.bytes += report.size_of(name);
    if (partition_of(snapshot, name, partition).can_cancel_move()) stalled.push_back(name);
  }
  if (!copying_ || copying_->moves != now.moves || copying_->bytes != now.bytes) copying_ = now;
  if (snapshot.now - copying_->since < snapshot.settings.dead_after) return;
  batch.cancellations = std::move(stalled);
  batch.cancellation_cause = "made no progress";
}

void AutoBalancer::on_started(const Batch& batch) {
  for (const Move& move : batch.moves)
    assignments_.at(move.partition.topic).at(static_cast<std::size_t>(move.partition.index)).replicas = move.to;
  // The assignment that a cancellation restores must not count as manual.
  for (const PartitionName& name : batch.cancellations) assignments_.erase(name.topic);
  // Leaders are elected by the next plan.
  if (!batch.moves.empty()) next_survey_ = Instant{};
}

}  // namespace highwater::balance
