#include "broker/engine/coordination/coordination_host.h"

#include <utility>

#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

CoordinationHost::CoordinationHost(Deps deps, CoordinationSettings settings)
    : deps_(std::move(deps)),
      settings_(std::move(settings)),
      deadlines_(deps_.cores.reactor(deps_.self)),
      requests_(deps_.cores.reactor(deps_.self), [this](const TopicPartition& id) { return is_starting(id); }) {
  deps_.host.set_leadership_listener(this);
  deps_.publisher.subscribe(*this);
}

CoordinationHost::~CoordinationHost() { stop(); }

void CoordinationHost::stop() {
  if (std::exchange(stopped_, true)) return;
  deps_.publisher.unsubscribe(*this);
  deps_.host.set_leadership_listener(nullptr);
  groups_.clear();
  transactions_.clear();
  shares_.clear();
  requests_.release_all();
}

namespace {

template <class CoordinatorOfPartition>
CoordinatorOfPartition* find_in(const std::map<TopicPartition, std::unique_ptr<CoordinatorOfPartition>>& all,
                                const TopicPartition& partition) {
  const auto found = all.find(partition);
  return found == all.end() ? nullptr : found->second.get();
}

// A new epoch of the same leader changes nothing in the log: the coordinator stays as it is.
template <class CoordinatorOfPartition>
bool is_kept(const std::unique_ptr<CoordinatorOfPartition>& coordinator, const Partition& partition) {
  return coordinator != nullptr && &coordinator->partition() == &partition;
}

}  // namespace

GroupCoordinator* CoordinationHost::find_groups(const TopicPartition& partition) { return find_in(groups_, partition); }

TxnCoordinator* CoordinationHost::find_transactions(const TopicPartition& partition) {
  return find_in(transactions_, partition);
}

ShareCoordinator* CoordinationHost::find_shares(const TopicPartition& partition) { return find_in(shares_, partition); }

// Only a partition's first leader counts: after a failover the load may take long, and clients expect to retry.
bool CoordinationHost::is_starting(const TopicPartition& partition) {
  if (stopped_) return false;
  const Coordinator* coordinator = find_groups(partition);
  if (coordinator == nullptr) coordinator = find_transactions(partition);
  if (coordinator == nullptr) coordinator = find_shares(partition);
  if (coordinator != nullptr && !coordinator->is_in_first_load()) return false;
  const metadata::TopicImage* topic = deps_.publisher.image()->find_topic(partition.topic_id);
  if (topic == nullptr) return true;  // the core that routed the request has newer metadata
  const metadata::PartitionImage* image = topic->find_partition(partition.index);
  return image != nullptr && image->leader == deps_.node_id && image->leader_epoch == 0;
}

void CoordinationHost::configure(CoordinationSettings settings) {
  settings_ = std::move(settings);
  for (const auto& [id, coordinator] : groups_) coordinator->configure();
  for (const auto& [id, coordinator] : transactions_) coordinator->configure();
}

Coordinator::Deps CoordinationHost::deps_of(const Logger& logger) {
  return {deps_.cores, deps_.self, deps_.host, deadlines_, deps_.publisher.image(), logger};
}

void CoordinationHost::on_leading(Partition& partition) {
  const Partition::Identity& identity = partition.identity();
  if (identity.topic == api::group_offsets_topic) {
    std::unique_ptr<GroupCoordinator>& groups = groups_[identity.id];
    if (!is_kept(groups, partition))
      groups = std::make_unique<GroupCoordinator>(deps_of(deps_.of_groups), settings_.groups, of_groups_, partition);
  } else if (identity.topic == api::transaction_state_topic) {
    std::unique_ptr<TxnCoordinator>& transactions = transactions_[identity.id];
    if (!is_kept(transactions, partition))
      transactions =
          std::make_unique<TxnCoordinator>(deps_of(deps_.of_transactions), settings_.transactions, help_, partition);
  } else if (identity.topic == api::share_group_state_topic) {
    std::unique_ptr<ShareCoordinator>& shares = shares_[identity.id];
    if (!is_kept(shares, partition))
      shares = std::make_unique<ShareCoordinator>(deps_of(deps_.of_shares), settings_.shares, partition);
  }
}

void CoordinationHost::on_not_leading(Partition& partition) {
  groups_.erase(partition.identity().id);
  transactions_.erase(partition.identity().id);
  shares_.erase(partition.identity().id);
}

void CoordinationHost::on_image(const metadata::ImageHandle& /*image*/, const metadata::MetadataDelta& delta) {
  if (delta.empty()) return;
  for (const auto& [id, coordinator] : groups_) coordinator->on_image();
  for (const auto& [id, coordinator] : transactions_) coordinator->on_image();
  for (const auto& [id, coordinator] : shares_) coordinator->on_image();
}

}  // namespace highwater::engine
