// A member that lets the coordinator assign (KIP-848): each heartbeat says what it owns, each response what it shall
// own. Kafka: ConsumerHeartbeatRequestManager, ConsumerMembershipManager.
#pragma once

#include "client/consumer/group_member.h"
#include "common/foundation/base/uuid.h"
#include "common/protocol/messages/consumer_group_heartbeat_response.h"

namespace highwater::client {

class ConsumerGroupMember final : public GroupMember {
 public:
  ConsumerGroupMember(Cluster& cluster, GroupOptions options);

  io::Task<void> keep_alive() override;
  io::Task<ClientResult<void>> leave() override;

 private:
  io::Task<GroupChange> take_step() override;

  GroupChange handle_error(const ClientError& error, std::string_view message = {});
  // The assignment with names; partitions of a topic that is not known yet are taken with a later step.
  io::Task<GroupPartitions> resolve_assignment();
  void learn_names();

  std::map<Uuid, std::vector<std::int32_t>> assignment_;  // as last told
  std::map<Uuid, std::string> names_;
  GroupPartitions reported_;  // what the coordinator knows that we own
  // A recreated topic changes the ids in the assignment, but not the names in `owned_`.
  bool is_reassigned_ = false;
  bool send_full_ = true;  // the next heartbeat repeats everything, and is answered with everything
};

}  // namespace highwater::client
