#include "broker/engine/share/share_node.h"

#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_partitions.h"

namespace highwater::engine {

struct ShareNode::OpenConnection {
  OpenConnection(std::shared_ptr<ShareNode> of, std::uint64_t id) : node(std::move(of)), number(id) {}
  OpenConnection(const OpenConnection&) = delete;
  OpenConnection& operator=(const OpenConnection&) = delete;
  ~OpenConnection() { node->disconnect(number); }

  std::shared_ptr<ShareNode> node;
  std::uint64_t number;
};

ShareNode::ShareNode(Cores& cores, const configs::ConfigMap& broker)
    : cores_(cores),
      settings_(share::share_settings(broker)),
      by_core_(cores.count(), nullptr),
      sessions_(settings_.sessions_max) {}

Result<share::SessionFetch, api::ErrorCode> ShareNode::begin_fetch(share::SessionRequest request,
                                                                   Connection& connection) {
  const std::lock_guard lock(mutex_);
  if (connection == nullptr)
    connection = std::make_shared<const OpenConnection>(shared_from_this(), ++last_connection_);
  request.connection = static_cast<const OpenConnection*>(connection.get())->number;
  return sessions_.fetch(request);
}

Result<share::MemberHandle, api::ErrorCode> ShareNode::begin_acknowledge(const share::SessionRequest& request) {
  const std::lock_guard lock(mutex_);
  return sessions_.acknowledge(request);
}

void ShareNode::note_error(const share::Member& member, const TopicPartition& partition) {
  const std::lock_guard lock(mutex_);
  sessions_.note_error(member, partition);
}

void ShareNode::close(const share::MemberHandle& member) {
  std::unique_lock lock(mutex_);
  if (!sessions_.close(*member)) return;
  lock.unlock();
  release_records(member);
}

void ShareNode::disconnect(std::uint64_t connection) {
  std::unique_lock lock(mutex_);
  const std::vector<share::MemberHandle> members = sessions_.disconnect(connection);
  lock.unlock();
  for (const share::MemberHandle& member : members) release_records(member);
}

void ShareNode::release_records(const share::MemberHandle& member) {
  for (CoreIndex core = 0; core < cores_.count(); ++core)
    post(core, [member](SharePartitions& there) { there.leader().leave(*member); });
}

ShareSessionSample ShareNode::sample() const {
  const std::lock_guard lock(mutex_);
  return {sessions_.size(), sessions_.partition_count(), sessions_.evictions()};
}

}  // namespace highwater::engine
