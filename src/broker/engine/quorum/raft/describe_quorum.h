// Builds the leader's DescribeQuorum response: the log ends of voters and observers, and the voters' endpoints.
// Kafka: KafkaRaftClient.handleDescribeQuorumRequest.
#pragma once

#include "broker/machines/raft/observers.h"
#include "broker/machines/raft/raft.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

struct QuorumLeader {
  const raft::Raft& raft;
  const raft::Observers& replicas;  // fetch progress of voters and observers
  Offset log_end = 0;
  WallTime wall_now;
  Instant now;
  bool is_out_of_space = false;  // it has dropped records, and has committed none since
};

// If false, describe_quorum() returns UNKNOWN_TOPIC_OR_PARTITION without reading `leader`.
bool asks_for_metadata_log(const messages::DescribeQuorumRequest& request);

messages::DescribeQuorumResponse describe_quorum(const messages::DescribeQuorumRequest& request,
                                                 const QuorumLeader& leader);

}  // namespace highwater::engine
