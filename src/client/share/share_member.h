// The membership of a share consumer: heartbeats, and the metadata that names the assigned partitions and their
// leaders. Both run in the background. Kafka: ShareHeartbeatRequestManager, ShareMembershipManager.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster/coordinator.h"
#include "client/consumer/consumer_error.h"
#include "client/consumer/notifier.h"
#include "client/share/share_session.h"

namespace highwater::client {

class ShareMember {
 public:
  // Notifies `changed` of new leaders, assignments and errors. The arguments must outlive the member.
  ShareMember(Cluster& cluster, const ShareOptions& options, Notifier& changed, std::vector<std::string> topics);
  ShareMember(const ShareMember&) = delete;
  ShareMember& operator=(const ShareMember&) = delete;

  const std::string& id() const { return id_; }
  void subscribe(std::vector<std::string> topics);
  // The assigned partitions whose leader is known.
  std::map<NodeId, SharePartitions> partitions_by_leader();
  void refresh_metadata();
  // A member that is not polled by then leaves the group until the next call.
  void expect_poll_by(Instant deadline);
  // An error that retrying does not fix. A fatal one is returned by every call.
  std::optional<ConsumerError> take_error();
  const std::optional<ConsumerError>& transient_error() const { return transient_error_; }
  // Ends the background work. If the request fails, the session expires.
  io::Task<void> leave();

 private:
  Instant now() const { return cluster_->reactor().now(); }
  io::Task<void> heartbeat_loop();
  // Returns the time until the next one.
  io::Task<Duration> heartbeat();
  Duration handle_error(const ClientError& error, std::string_view message);
  io::Task<void> send_leave();
  io::Task<void> metadata_loop();
  void check_topics();

  Cluster* cluster_;
  const ShareOptions* options_;
  Notifier* changed_;
  Coordinator coordinator_;
  std::string id_;
  std::int32_t epoch_ = 0;
  bool may_be_member_ = false;
  std::vector<std::string> topics_;
  bool sends_topics_ = true;
  std::map<Uuid, std::vector<std::int32_t>> assignment_;
  bool needs_metadata_ = true;
  Instant poll_by_;
  std::optional<ConsumerError> error_;
  bool is_fatal_ = false;
  std::optional<ConsumerError> transient_error_;
  Notifier heartbeat_due_;
  Notifier metadata_due_;
  std::optional<io::TaskGroup> tasks_;  // last: their frames use all of the above
};

}  // namespace highwater::client
