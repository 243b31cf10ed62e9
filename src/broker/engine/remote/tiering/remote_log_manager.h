// Tiered storage on one core: follows the metadata to learn which replicas are tiered, and polls each of them once per
// task interval. Destroy it before the ReplicaManager. Kafka: RemoteLogManager.
//
// The objects of a deleted topic are removed by the leaders of its partitions. In case there was none, or it stopped,
// the leader of each partition of `__remote_log_metadata` also looks for segments of topics that no longer exist, and
// for those whose deletion began when tiering was disabled. Only what that topic names is ever deleted, so several
// clusters may share a prefix.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/remote/tiering/partition_stats.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/quota/replication_throttle.h"
#include "broker/machines/tiering/claims.h"
#include "broker/machines/tiering/segment_index.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/link/security.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::engine {

class ControllerChannel;
class MetadataPublisher;
class RemoteStorage;
class ReplicaManager;

class RemoteLogManager final : public tiering::IndexSource, public RemoteGuard {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    MetadataPublisher& publisher;
    ReplicaManager& replicas;
    ControllerChannel& controller;
    RemoteStorage& storage;
    Logger logger;
    std::shared_ptr<quota::ThrottleAccount> uploaded;  // of the whole node
  };
  struct Options {
    NodeId node_id = no_node;
    configs::ConfigMap broker_configs;  // static and valid
    std::string listener;               // inter.broker.listener.name
    link::Security security = {};
    std::optional<tiering::DirectoryIdentity> directory = {};  // the first of log.dirs
  };
  RemoteLogManager(Deps deps, Options options);
  ~RemoteLogManager() override;
  RemoteLogManager(const RemoteLogManager&) = delete;
  RemoteLogManager& operator=(const RemoteLogManager&) = delete;

  // Once the broker is registered and its replicas are assigned.
  void begin(BrokerEpoch epoch);
  // Abandons the work under way and closes the connections. No index is found afterwards.
  void stop();

  const tiering::SegmentIndex* find_index(const TopicPartition& partition) const override;
  // Completes with true once the partition's index has all records that were committed before the call.
  io::Future<bool> catch_up(const TopicPartition& partition);
  io::Future<Offset> confirm_copies(const TopicPartition& partition, Offset end) override;
  api::ReplicaFault fault_of(const TopicPartition& partition) const override;
  void check_end(const TopicPartition& partition) override;
  bool is_tiered(const Uuid& topic_id) const override;
  void hold(RemovedLog log, std::function<void()> release) override;
  std::vector<RemovedLog> kept_logs() const override;
  void note_save(const TopicPartition& partition, Save save) override;
  bool may_save() const override;
  void note_saved_start(const TopicPartition& partition, Offset start) override;
  // Nothing unless the partition is tiered, or its remote segments are being deleted.
  std::optional<TieredPartitionStats> stats(const TopicPartition& partition) const;
  const TieringCounters& counters() const { return counters_; }

 private:
  class Driver;
  Deps deps_;
  Options options_;
  TieringCounters counters_;
  std::map<TopicPartition, Instant> failing_saves_;  // since when
  std::unique_ptr<Driver> driver_;                   // between begin() and stop()
};

}  // namespace highwater::engine
