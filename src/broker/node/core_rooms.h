// What one core of a broker consists of: its view of the metadata, its partitions, its doors, its listeners. Made, used
// and destroyed on its own core; the node builds it step by step, in the order of the methods. Handlers of that core
// reach everything through `Doors`.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/coordination/coordination_host.h"
#include "broker/engine/coordination/end_offset_client.h"
#include "broker/engine/coordination/group_door.h"
#include "broker/engine/coordination/markers.h"
#include "broker/engine/coordination/share_state_client.h"
#include "broker/engine/coordination/txn_door.h"
#include "broker/engine/coordination/txn_peers.h"
#include "broker/engine/coordination/txn_writes.h"
#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/quorum/membership/producer_ids.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/remote/catalog/catalog_writer.h"
#include "broker/engine/remote/copies/epoch_restorer.h"
#include "broker/engine/remote/copies/remote_segments.h"
#include "broker/engine/remote/copies/snapshot_restorer.h"
#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/engine/remote/tiering/remote_log_manager.h"
#include "broker/engine/replication/fetcher/fetcher.h"
#include "broker/engine/replication/in_sync/in_sync_changes.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "broker/engine/share/dead_letter_client.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/node/components.h"
#include "broker/node/connection_feed.h"
#include "broker/node/coordination_feed.h"
#include "broker/node/partition_feed.h"
#include "broker/node/remote_reads_feed.h"
#include "broker/node/security.h"
#include "broker/node/settings_watch.h"
#include "broker/node/throttle_accounts.h"
#include "broker/recovery/repair/disk_monitor.h"
#include "broker/recovery/repair/repairer.h"
#include "broker/server/handlers/fetch_sessions.h"
#include "broker/server/handlers/topic_creation.h"
#include "broker/server/network/authorizer.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/node_status.h"
#include "broker/server/network/server.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater {
class LogLevels;
}
namespace highwater::engine {
class Quorum;
}

namespace highwater::node {

// What the rooms of a core need from outside; all of it outlives them.
struct CoreDeps {
  engine::Cores& cores;
  engine::CoreIndex self;
  const configs::BrokerSettings& settings;
  server::NodeStatus& status;
  const NodeSecurity& security;
  const server::ConfigValidator& config_validator;
  const server::HandlerTable& handlers;
  server::ClientQuotas& quotas;
  engine::LogDirs& directories;
  engine::CleanerSlots& cleaner_slots;
  engine::JournalGroups& journal_groups;
  engine::RemoteFetchQuota& remote_fetch_quota;
  ConnectionFeed& connections;
  server::ConnectionExchange& exchange;
  std::size_t log_files;  // open at a time
  LogLevels& log_levels;
  server::Diagnostics& diagnostics;
  Logger log;  // its name and context are replaced by those of the rooms
  Instant (*metrics_clock)() = nullptr;
  engine::RemoteStorageDeps remote_storage = {};
  engine::RunOnThread (*make_validation_thread)() = nullptr;
  const MemoryGauge* memory = &MemoryGauge::unlimited();
};

class CoreRooms {
 public:
  explicit CoreRooms(CoreDeps deps);

  engine::MetadataPublisher& publisher() { return publisher_; }
  engine::ReplicaManager& host() { return host_; }
  engine::CoordinationHost& coordination() { return coordination_; }
  engine::ControllerChannel& controller() { return *controller_; }
  engine::DiskMonitor& disk_monitor() { return *disk_monitor_; }

  // The hosts of all cores, by core.
  struct Hosts {
    std::vector<engine::ReplicaManager*> partitions;
    std::vector<engine::CoordinationHost*> coordination;
    std::shared_ptr<engine::ShareNode> shares;
    ThrottleAccounts throttles;
  };
  // The quorum runs and the metadata is here: the doors open.
  void open_doors(engine::Quorum& quorum, const Hosts& hosts, std::string cluster_id);
  // Binds the listeners of the broker.
  Result<void> listen(const std::vector<configs::Endpoint>& endpoints);
  const std::vector<server::Server::Bound>& bound() const { return server_->bound(); }
  // `found` is what this core owns of the directories. Carries out what the metadata says and follows it from then on;
  // ready when the partitions of now are there, recovered.
  io::Task<void> load(std::vector<engine::FoundLog> found);
  void serve(engine::ProducerIdOwner owner);
  CoreComponents components() const {
    return {&reactor_,
            {&*server_},
            &deps_.cores,
            deps_.self,
            &host_,
            &coordination_,
            &*fetcher_,
            &*fetch_sessions_,
            &*share_partitions_,
            &*repairer_,
            &*disk_monitor_,
            remote_log_manager_ ? &*remote_log_manager_ : nullptr,
            remote_storage_ ? &*remote_storage_ : nullptr,
            remote_reads_ ? &remote_reads_->reads() : nullptr};
  }

  // Logs an error if the remote store cannot be used.
  io::Task<void> probe_remote_storage();

  io::Task<void> stop_serving(Duration patience);
  io::Task<void> stop_partitions();

 private:
  void open_doors_of_transactions(const Hosts& hosts);
  void connect_share_state(const Hosts& hosts);
  void connect_remote_storage(const Hosts& hosts);

  CoreDeps deps_;
  io::Reactor& reactor_;
  engine::MetadataPublisher publisher_;
  engine::ReplicaManager host_;
  engine::CoordinationHost coordination_;
  std::optional<engine::PartitionRouter> partitions_;
  std::optional<engine::GroupDoor> groups_;
  std::optional<engine::EndOffsetClient> end_offsets_;
  std::optional<engine::ControllerChannel> controller_;
  std::optional<engine::ProducerIds> producer_ids_;
  std::optional<engine::TxnPeers> txn_peers_;
  std::optional<engine::Markers> markers_;
  std::optional<engine::TxnDoor> transactions_;
  std::optional<engine::TxnWrites> txn_writes_;
  std::optional<engine::ShareStateRouter> share_state_;
  std::optional<engine::ShareStateClient> share_persister_;
  std::optional<engine::DeadLetterClient> dead_letter_client_;
  std::optional<engine::SharePartitions> share_partitions_;
  std::optional<engine::InSyncChanges> in_sync_changes_;
  std::optional<engine::RemoteStorage> remote_storage_;  // these only with tiered storage
  std::optional<engine::RemoteLogManager> remote_log_manager_;
  std::optional<RemoteReadsFeed> remote_reads_;
  std::optional<engine::RemoteSegments> remote_segments_;
  std::optional<engine::EpochRestorer> epoch_restorer_;
  std::optional<engine::SnapshotRestorer> snapshot_restorer_;
  std::optional<engine::CatalogWriter> catalog_writer_;  // while it serves
  std::optional<engine::Fetcher> fetcher_;
  std::optional<engine::Repairer> repairer_;
  std::optional<engine::DiskMonitor> disk_monitor_;
  std::optional<server::FetchSessions> fetch_sessions_;
  std::optional<server::TopicCreation> topic_creation_;
  std::optional<CoordinationFeed> coordination_feed_;
  std::optional<PartitionFeed> feed_;
  std::optional<SettingsWatch> watch_;  // on core 0
  std::unique_ptr<server::Authorizer> authorizer_;
  std::optional<server::CoreActivity> activity_;
  server::Doors doors_;
  std::optional<server::Server> server_;  // its connections use all of the above
  std::optional<io::TaskGroup> relief_;   // while it serves
};

}  // namespace highwater::node
