// The requests of the classic group protocol, for any protocol type: all members join, the leader assigns, all sync,
// and then send heartbeats until the next rebalance. Each call makes one attempt. Kafka: AbstractCoordinator.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/coordinator.h"
#include "client/consumer/group_options.h"

namespace highwater::client {

// What the leader learns from JoinGroup.
struct JoinedGroup {
  struct Member {
    std::string id;
    std::optional<std::string> instance_id;
    std::string metadata;
  };
  std::string protocol;
  std::vector<Member> members;
  bool skip_assignment = false;  // a static leader came back, and the group keeps its assignment (KIP-814)
};

// What the members of one kind of group exchange, as opaque bytes.
class GroupProtocol {
 public:
  struct Offer {
    std::string name;
    std::string metadata;
  };
  using Assignments = std::map<std::string, std::string>;  // by member id

  // As "consumer" or "connect".
  virtual std::string type() const = 0;
  // In order of preference. Called for every join.
  virtual std::vector<Offer> offers() = 0;
  // Called on the leader.
  virtual io::Task<GroupResult<Assignments>> assign(JoinedGroup group) = 0;

 protected:
  ~GroupProtocol() = default;
};

struct Generation {
  MemberIdentity member;
  std::string leader;
  std::string protocol;
  std::string assignment;
};

class ClassicMembership {
 public:
  // All three must outlive it. It keeps `identity` current; the generation is -1 whenever the membership has ended.
  ClassicMembership(Coordinator& coordinator, const GroupOptions& options, MemberIdentity& identity)
      : coordinator_(&coordinator), options_(&options), identity_(&identity) {}

  // JoinGroup and SyncGroup. May take as long as the rebalance timeout.
  io::Task<GroupResult<Generation>> join(GroupProtocol& protocol);
  io::Task<GroupResult<void>> heartbeat();
  // A heartbeat that leaves the identity as it is.
  io::Task<ClientResult<void>> keep_alive();
  // A static member keeps its place until its session expires.
  io::Task<ClientResult<void>> leave();

 private:
  io::Task<GroupResult<Generation>> sync(std::string type, Generation generation,
                                         GroupProtocol::Assignments assignments);
  std::unexpected<GroupError> handle_error(api::ApiKey api, const ClientError& error, std::string_view detail = {});

  Coordinator* coordinator_;
  const GroupOptions* options_;
  MemberIdentity* identity_;
};

}  // namespace highwater::client
