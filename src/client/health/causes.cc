#include "client/health/causes.h"

#include <utility>

#include "common/protocol/api/internal_topics.h"

namespace highwater::client::health {

using api::ReplicaFault;

CauseText text_of(Cause cause) {
  switch (cause) {
    case Cause::broker_awaited:
      return {"broker_awaited",
              "The controller waits for a broker that is down and may have records that the others lack",
              "Start the broker. If it cannot return, accept a possible loss with: kafka-leader-election "
              "--election-type unclean"};
    case Cause::broker_down:
      return {"broker_down", "The broker of a replica is down", "Start the broker."};
    case Cause::broker_cut_off:
      return {"broker_cut_off", "The broker of a replica runs, but is cut off from the active controller",
              "Repair the network between the broker and the controllers."};
    case Cause::advertised_address:
      return {"advertised_address", "The broker runs, but its advertised address does not lead to it from here",
              "Correct its advertised.listeners or the way to that address, or use another listener."};
    case Cause::broker_unreachable:
      return {"broker_unreachable", "The broker does not respond",
              "Check its process, its disks and the network to its advertised address."};
    case Cause::log_dir_offline:
      return {"log_dir_offline", "The log directory has failed", "Repair or replace the disk, and restart the broker."};
    case Cause::suspect_log:
      return {"suspect_log", "The log is damaged or has lost records",
              "If another replica has the records, the log is recovered from that replica. Otherwise stop the broker "
              "and run this command, adding --backup DIR if you have a backup: highwater accept-loss -c CONFIG TOPIC-N "
              "(or --all)"};
    case Cause::disk_stalled:
      return {"disk_stalled", "Writes to the disk are stalled", "Check the disk. Writes resume when it responds."};
    case Cause::disk_full:
      return {"disk_full", "The disk is full, or has only the reserved space left, which producers may not use",
              "To keep all records, remove other files such as backups from the disk, add space, move partitions, or "
              "fix the uploads of tiered topics. Otherwise delete a topic, lower retention or delete records; lowering "
              "retention and deleting records free space only when a whole segment can be deleted."};
    case Cause::log_offline:
      return {"log_offline", "The broker cannot use the log", "Search the broker's log for the partition's name."};
    case Cause::no_good_copy:
      return {"no_good_copy", "A segment is damaged, and no running replica has an intact copy",
              "Start the other replicas, or stop the broker and run this command, adding --backup DIR if you have a "
              "backup: highwater accept-loss -c CONFIG TOPIC-N"};
    case Cause::under_repair:
      return {"under_repair", "A segment is damaged and is being repaired",
              "If this persists, the broker's log says why the repair is postponed."};
    case Cause::leader_not_ready:
      return {"leader_not_ready", "The leader refuses requests",
              "The leader may still be opening the log. If this persists, check that it can reach the controller and "
              "its followers."};
    case Cause::replica_behind:
      return {"replica_behind", "A replica is out of sync",
              "Wait until it has caught up. If it does not, read its broker's log and check replication throttles."};
    case Cause::no_eligible_replica:
      return {"no_eligible_replica", "No replica is known to have all committed records",
              "The active controller's log says what it waits for. To accept a possible loss, run: "
              "kafka-leader-election --election-type unclean"};
    case Cause::remote_records_missing:
      return {
          "remote_records_missing", "Records are missing from the remote store, or the leader cannot find them there",
          "The leader's log names the missing records. Check its remote storage settings and mounts, and restore lost "
          "objects. If the topic was deleted after the backup that you have restored, its objects were deleted too: "
          "restore them from the bucket's older versions, or delete the topic again. If metadata or a disk was lost, "
          "run: highwater tiered restore --take-over (add --all if the cluster was restored from a backup)"};
    case Cause::remote_read_fails:
      return {"remote_read_fails", "The leader cannot read records in the remote store",
              "The leader's log names the object and the cause. Copy archived objects back to a readable storage "
              "class, give every broker all encryption key pairs, restore damaged objects, or check the store and the "
              "credentials."};
    case Cause::objects_inaccessible:
      return {"objects_inaccessible", "A replica cannot read remote objects, so it keeps its local segments",
              "The broker's log names the object and the cause. Give every broker all encryption key pairs, or copy "
              "archived objects back to a readable storage class."};
    case Cause::other_store:
      return {"other_store", "The broker uses a different remote store than the cluster, so its disks fill up",
              "Give all brokers the same store and prefix, and check that network shares are mounted. The broker's log "
              "names a missing object."};
    case Cause::objects_missing:
      return {"objects_missing",
              "Remote objects are missing or damaged, so the broker may have the last copy of their records",
              "The broker's log messages name the objects. Restore them, or make that broker the leader, which uploads "
              "them again. If the broker no longer hosts a replica of the partition, back up the directory named in "
              "its log messages before you remove the broker."};
    case Cause::second_writer:
      return {
          "second_writer", "Another cluster may need the objects in the remote store, so deletions have stopped",
          "If a clone of this cluster also writes to the store, stop the clone. Then remove its segments and the "
          "objects with which it marked the store as in use; the broker's log messages name them. If instead this "
          "cluster has lost metadata, was restored from a backup, or was moved to other directories, declare it the "
          "only user of the store: highwater "
          "tiered restore --take-over (after a restore from a backup, add --all to include all topics in the store)"};
    case Cause::store_failing:
      return {"store_failing",
              "Requests to the remote store keep failing: disks fill up, or data that a restore needs is not saved",
              "The broker's log has the cause. Check the store, its credentials and __remote_log_metadata."};
  }
  std::unreachable();
}

bool is_unreachable(const admin::Result<Directories>& directories) {
  return !directories && !directories.error().from_broker() && !directories.error().is_unsupported();
}

ReplicaStates::ReplicaStates(const Observation& seen) {
  for (const auto& [id, directories] : seen.directories) {
    Broker& broker = brokers_[id];
    broker.is_reachable = !is_unreachable(directories);
    if (!directories) continue;
    if (directories->size() == 1) broker.only_directory = &directories->front();
    for (const admin::DescribedDirectory& directory : *directories) {
      if (directory.code != api::ErrorCode::none) broker.has_offline_directory = true;
      for (const admin::DescribedLog& described : directory.logs) {
        if (described.place != admin::LogPlace::current) continue;
        Log& log = broker.logs[{described.topic, described.partition}];
        log.directory = &directory;
        if (described.fault != ReplicaFault::none) log.fault = described.fault;
      }
    }
  }
}

ReplicaStates::Log ReplicaStates::find(const Replica& replica) const {
  const auto broker = brokers_.find(replica.broker);
  if (broker == brokers_.end()) return {};
  const auto log = broker->second.logs.find(replica.partition);
  return log == broker->second.logs.end() ? Log{broker->second.only_directory} : log->second;
}

std::optional<Cause> ReplicaStates::why_offline(const Replica& replica) const {
  const auto broker = brokers_.find(replica.broker);
  const ReplicaFault fault = find(replica).fault;
  const bool has_fault = fault == ReplicaFault::suspect || fault == ReplicaFault::not_open;
  if (broker != brokers_.end() && broker->second.is_reachable && !has_fault) return std::nullopt;
  return why_failed(replica);
}

Cause ReplicaStates::why_failed(const Replica& replica) const {
  const auto broker = brokers_.find(replica.broker);
  if (broker == brokers_.end()) return Cause::broker_down;
  if (!broker->second.is_reachable) return Cause::broker_unreachable;
  const Log log = find(replica);
  // Apache Kafka does not list the logs of a directory that has failed.
  if (log.directory == nullptr ? broker->second.has_offline_directory : log.directory->code != api::ErrorCode::none)
    return Cause::log_dir_offline;
  if (log.fault == ReplicaFault::suspect) return Cause::suspect_log;
  return why_unwritable(replica).value_or(Cause::log_offline);
}

std::optional<Cause> ReplicaStates::why_unwritable(const Replica& replica) const {
  const Log log = find(replica);
  if (log.directory == nullptr) return std::nullopt;
  if (log.directory->fault == api::DirectoryFault::stalled) return Cause::disk_stalled;
  const std::string& topic = replica.partition.topic;
  const bool may_use_reserve = api::is_internal_topic(topic) || topic == "__remote_log_metadata";
  return is_full(*log.directory) && !may_use_reserve ? std::optional(Cause::disk_full) : std::nullopt;
}

std::optional<Cause> ReplicaStates::why_unreadable(const Replica& replica) const {
  const ReplicaFault fault = find(replica).fault;
  if (fault == ReplicaFault::no_good_copy) return Cause::no_good_copy;
  return fault == ReplicaFault::under_repair ? std::optional(Cause::under_repair) : std::nullopt;
}

std::optional<Cause> ReplicaStates::tiering_fault(const Replica& replica) const {
  const ReplicaFault fault = find(replica).fault;
  if (fault == ReplicaFault::remote_unreadable) return Cause::remote_records_missing;
  if (fault == ReplicaFault::remote_read_fails) return Cause::remote_read_fails;
  if (fault == ReplicaFault::objects_inaccessible) return Cause::objects_inaccessible;
  if (fault == ReplicaFault::other_store) return Cause::other_store;
  if (fault == ReplicaFault::objects_missing) return Cause::objects_missing;
  if (fault == ReplicaFault::second_writer) return Cause::second_writer;
  return fault == ReplicaFault::store_failing ? std::optional(Cause::store_failing) : std::nullopt;
}

}  // namespace highwater::client::health
