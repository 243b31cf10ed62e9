// The coordinators of one core: one for each partition of `__consumer_offsets`, `__transaction_state` and
// `__share_group_state` that this core leads. The host is made before partitions are assigned, and used on its core
// only: other cores reach its coordinators through GroupDoor, TxnDoor and ShareStateRouter.
#pragma once

#include <map>
#include <memory>

#include "broker/engine/coordination/group_coordinator.h"
#include "broker/engine/coordination/held_requests.h"
#include "broker/engine/coordination/share_coordinator.h"
#include "broker/engine/coordination/txn_coordinator.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"

namespace highwater::engine {

struct CoordinationSettings {
  GroupCoordination groups;
  TxnCoordination transactions;
  ShareCoordination shares;
};

class CoordinationHost final : public LeadershipListener, public MetadataListener {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    ReplicaManager& host;
    MetadataPublisher& publisher;
    Logger of_groups;
    Logger of_transactions;
    Logger of_shares;
    NodeId node_id;
  };
  CoordinationHost(Deps deps, CoordinationSettings settings);
  ~CoordinationHost();

  // Before the first partition is assigned.
  void help_transactions(TxnCoordinator::Help help) { help_ = help; }
  void use_share_persister(SharePersister& persister) { of_groups_.persister = &persister; }
  SharePersister& share_persister() { return *of_groups_.persister; }

  // Null when this core coordinates none of the groups, or transactional ids, of that partition.
  GroupCoordinator* find_groups(const TopicPartition& partition);
  TxnCoordinator* find_transactions(const TopicPartition& partition);
  ShareCoordinator* find_shares(const TopicPartition& partition);
  const auto& group_coordinators() const { return groups_; }
  const group::Rebalances& rebalances() const { return of_groups_.rebalances; }
  // Client requests pass through here before they look for their coordinator.
  HeldRequests& requests() { return requests_; }
  void configure(CoordinationSettings settings);
  // Refuses all requests that wait, and every later one. To be called before the partitions are closed.
  void stop();

  void on_leading(Partition& partition) override;
  void on_not_leading(Partition& partition) override;
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

 private:
  Coordinator::Deps deps_of(const Logger& logger);
  bool is_starting(const TopicPartition& partition);

  Deps deps_;
  CoordinationSettings settings_;
  TxnCoordinator::Help help_;
  GroupCoordinator::Shared of_groups_;
  Deadlines deadlines_;
  std::map<TopicPartition, std::unique_ptr<GroupCoordinator>> groups_;
  std::map<TopicPartition, std::unique_ptr<TxnCoordinator>> transactions_;
  std::map<TopicPartition, std::unique_ptr<ShareCoordinator>> shares_;
  bool stopped_ = false;
  HeldRequests requests_;
};

}  // namespace highwater::engine
