#include "broker/machines/controller/partition_change.h"

#include <algorithm>
#include <utility>

#include "broker/machines/controller/reassignment.h"
#include "broker/machines/controller/replica_placement.h"
#include "common/foundation/base/planted.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/partition_merge.h"

namespace highwater::controller {

namespace {

using metadata::PartitionImage;

bool contains(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

struct Elected {
  NodeId leader = no_node;
  bool unclean = false;
};

struct Change {
  const PartitionImage& partition;
  const PartitionRules& rules;
  const Electorate& electorate;
  std::vector<NodeId> replicas;
  std::vector<NodeId> removing;
  std::vector<NodeId> adding;
  std::vector<NodeId> isr;
  std::vector<NodeId> elr;
  std::optional<PartitionShift::Directory> moved;
  messages::PartitionChangeRecord record;

  bool accepts(NodeId node) const {
    // Other replicas would truncate to an empty leader's log, so that takes the operator's consent.
    const bool may_be_empty = replicas.size() == 1 || (rules.election == ElectionRule::unclean && !rules.compares_logs);
    if (!may_be_empty || partition.leader != no_node || !moved.has_value() || moved->broker != node)
      return electorate.accepts(node, partition);
    // A broker with a new disk could not lead while its replica was recorded in the old directory. Now it can.
    PartitionImage after = partition;
    for (std::size_t i = 0; i < std::min(after.replicas.size(), after.directories.size()); ++i)
      if (after.replicas[i] == node) after.directories[i] = moved->id;
    return electorate.accepts(node, after);
  }
  bool may_lead(NodeId node) const {
    if (rules.doubts_isr) return false;
    return (contains(isr, node) || (isr.empty() && contains(elr, node))) && accepts(node);
  }

  void complete_reassignment() {
    auto completed = completed_reassignment({replicas, removing, adding}, isr);
    if (!completed.has_value()) return;
    replicas = std::move(completed->replicas);
    isr = std::move(completed->isr);
    removing.clear();
    adding.clear();
  }

  // Members of ISR or ELR that are not in the next ISR stay eligible, as long as the ISR is below its minimum.
  void choose_elr(NodeId lost_uncleanly) {
    if (!rules.elr_enabled) return;
    if (isr.size() >= static_cast<std::size_t>(rules.min_insync_replicas)) {
      elr.clear();
      return;
    }
    std::vector<NodeId> candidates = elr;
    candidates.insert(candidates.end(), partition.isr.begin(), partition.isr.end());
    std::ranges::sort(candidates);
    candidates.erase(std::ranges::unique(candidates).begin(), candidates.end());
    // Kafka keeps replicas eligible that a reassignment takes away. Back again, with an empty log, they would be
    // elected.
    const auto holds_log = [&](NodeId node) { return contains(partition.replicas, node) && contains(replicas, node); };
    std::erase_if(candidates,
                  [&](NodeId node) { return contains(isr, node) || node == lost_uncleanly || !holds_log(node); });
    elr = std::move(candidates);
  }

  Elected elect() const {
    if (rules.election == ElectionRule::preferred && may_lead(replicas.at(0))) return {replicas[0], false};
    if (may_lead(partition.leader)) return {partition.leader, false};
    for (const NodeId node : replicas) {
      if (may_lead(node)) return {node, false};
    }
    // Cutting damage away loses records only where the shorter log can be elected.
    const bool follows_kafka =
        !rules.compares_logs || HW_PLANTED("last_leader_is_elected") || HW_PLANTED("damage_taken_for_torn_write");
    const bool nobody_eligible = follows_kafka && rules.elr_enabled && elr.empty() && isr.empty();
    if (nobody_eligible && partition.last_known_elr.size() == 1 && accepts(partition.last_known_elr[0])) {
      return {partition.last_known_elr[0], true};
    }
    if ((follows_kafka && rules.election == ElectionRule::unclean) || HW_PLANTED("anybody_is_elected")) {
      for (const NodeId node : replicas) {
        if (accepts(node)) return {node, true};
      }
    }
    return {};
  }

  void try_election(const PartitionShift& shift) {
    const Elected elected = shift.longest_log == no_node ? elect() : Elected{shift.longest_log, true};
    if (elected.leader == partition.leader) return;
    if (contains(elr, elected.leader)) {
      isr = {elected.leader};
      std::erase(elr, elected.leader);
    }
    record.leader = elected.leader;
    if (!elected.unclean) return;
    record.isr = std::vector<NodeId>{elected.leader};
    const auto recovery =
        shift.is_lossless ? metadata::LeaderRecovery::recovered : metadata::LeaderRecovery::recovering;
    if (partition.leader_recovery != recovery) record.leader_recovery_state = static_cast<std::int8_t>(recovery);
  }

  // Who is no replica any more must learn it from a new leader epoch.
  void renew_epoch_of_lost_replicas() {
    const auto lost = [&](NodeId node) { return !contains(replicas, node); };
    if (record.leader == metadata::leader_unchanged && std::ranges::any_of(partition.replicas, lost)) {
      record.leader = partition.leader;
    }
  }

  void write_elr() {
    if (record.isr.has_value() || !rules.elr_enabled) elr.clear();
    if (elr != partition.elr) record.eligible_leader_replicas = elr;
  }

  void write_isr(const PartitionShift& shift) {
    if (!record.isr.has_value() && (!isr.empty() || rules.elr_enabled) && isr != partition.isr) record.isr = isr;
    // Brokers before 3.6 noticed a shrunken ISR only by a new leader epoch (KAFKA-15021).
    if (!shift.renews_epoch && !metadata::bumps_leader_epoch_on_isr_shrink(rules.metadata_version)) return;
    if (record.leader != metadata::leader_unchanged || !record.isr.has_value()) return;
    const auto lost = [&](NodeId node) { return !contains(*record.isr, node); };
    if (std::ranges::any_of(partition.isr, lost)) record.leader = partition.leader;
  }

  void write_last_leader() {
    if (!rules.elr_enabled) return;
    if (record.leader == no_node && partition.last_known_elr.empty()) {
      record.last_known_elr = std::vector<NodeId>{partition.leader};
    } else if (record.leader >= 0 && !partition.last_known_elr.empty()) {
      record.last_known_elr = std::vector<NodeId>{};
    }
  }

  // Apache's controller would elect it.
  void forget_last_leader(NodeId lost) {
    if (!contains(record.last_known_elr.value_or(partition.last_known_elr), lost)) return;
    record.last_known_elr.reset();
    if (!partition.last_known_elr.empty()) record.last_known_elr.emplace();
  }

  void write_assignment() {
    const bool stays = replicas == partition.replicas;
    if (!stays) record.replicas = replicas;
    if ((!stays || moved.has_value()) && metadata::has_directory_assignment(rules.metadata_version)) {
      write_directories();
    }
    if (removing != partition.removing) record.removing_replicas = removing;
    if (adding != partition.adding) record.adding_replicas = adding;
  }

  void write_directories() {
    std::vector<Uuid> directories;
    for (const NodeId node : replicas) {
      const auto held = std::ranges::find(partition.replicas, node);
      const auto place = static_cast<std::size_t>(held - partition.replicas.begin());
      const bool known = place < partition.directories.size();
      if (moved.has_value() && moved->broker == node) {
        directories.push_back(moved->id);
        continue;
      }
      directories.push_back(known ? partition.directories[place] : default_directory(electorate.image, node));
    }
    if (directories != partition.directories) record.directories = std::move(directories);
  }

  bool says_nothing() const {
    return !record.isr.has_value() && record.leader == metadata::leader_unchanged &&
           !record.eligible_leader_replicas.has_value() && !record.last_known_elr.has_value() &&
           !record.replicas.has_value() && !record.removing_replicas.has_value() &&
           !record.adding_replicas.has_value() && !record.directories.has_value() &&
           record.leader_recovery_state == metadata::recovery_unchanged;
  }
};

}  // namespace

bool is_online(const Uuid& directory, const std::vector<Uuid>& online) {
  constexpr Uuid migrating;
  if (directory == metadata::unassigned_directory || directory == migrating) return true;
  if (directory == metadata::lost_directory) return false;
  // An empty list means that the broker registered under a metadata.version without directories: a broker that has lost
  // all its directories stops.
  return online.empty() || std::ranges::binary_search(online, directory);
}

bool Electorate::accepts(NodeId broker, const PartitionImage& partition) const {
  if (broker == excluded) return false;
  const metadata::BrokerImage* found = image.find_broker(broker);
  if (found == nullptr || (broker != extra && !found->active() && !HW_PLANTED("dead_broker_is_elected"))) return false;
  const auto held = std::ranges::find(partition.replicas, broker);
  if (held == partition.replicas.end()) return false;  // a last known leader that has been moved away meanwhile
  const auto place = static_cast<std::size_t>(held - partition.replicas.begin());
  return place >= partition.directories.size() || is_online(partition.directories[place], found->directories);
}

std::optional<metadata::MetadataRecord> change_partition(const TopicPartition& where, const PartitionImage& partition,
                                                         const PartitionRules& rules, const Electorate& electorate,
                                                         const PartitionShift& shift) {
  Change change{partition,
                rules,
                electorate,
                shift.replicas.value_or(partition.replicas),
                shift.removing.value_or(partition.removing),
                shift.adding.value_or(partition.adding),
                shift.target_isr,
                partition.elr,
                shift.directory,
                {}};
  change.record.topic_id = where.topic_id;
  change.record.partition_id = where.index;
  change.complete_reassignment();
  change.choose_elr(shift.lost_uncleanly);
  change.try_election(shift);
  change.renew_epoch_of_lost_replicas();
  change.write_elr();
  change.write_isr(shift);
  change.write_last_leader();
  if (shift.reports_loss) change.forget_last_leader(shift.lost_uncleanly);
  change.write_assignment();
  if (shift.recovery.has_value() && *shift.recovery != partition.leader_recovery) {
    change.record.leader_recovery_state = static_cast<std::int8_t>(*shift.recovery);
  }
  if (change.says_nothing()) return std::nullopt;
  return metadata::MetadataRecord{std::move(change.record),
                                  metadata::partition_change_record_version(rules.metadata_version)};
}

}  // namespace highwater::controller
