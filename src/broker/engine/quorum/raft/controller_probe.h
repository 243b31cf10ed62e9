// Requests that ask a controller about itself and change nothing there. They need only CLUSTER_ACTION, and are answered
// before the controller has applied any metadata, also by Apache Kafka.
#pragma once

#include <cstdint>
#include <string>

#include "broker/engine/quorum/raft/raft_options.h"
#include "broker/machines/raft/quorum_diagnosis.h"
#include "common/link/peers.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

// The response to this fetch has the controller's epoch and leader. It has no error only from the leader of `epoch`.
// Kafka: KafkaRaftClient.validateLeaderOnlyRequest.
messages::FetchRequest epoch_probe(const std::string& cluster_id, Epoch epoch = 0);

io::Task<raft::ControllerState> probe_controller(link::Peers& peers, const RaftOptions& options, io::Address address);

enum class Identity : std::uint8_t { unknown, same, other };
// Whether the controller at `address`, which is in `epoch`, has the node id and directory id of `voter`. Asks for a
// pre-vote in that epoch, which binds nobody. Kafka: KafkaRaftClient.isValidVoterKey.
io::Task<Identity> identify_voter(link::Peers& peers, const RaftOptions& options, io::Address address, Epoch epoch,
                                  raft::ReplicaKey voter);

}  // namespace highwater::engine
