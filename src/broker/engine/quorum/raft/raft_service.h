// Serves the Raft requests of other nodes: Fetch, FetchSnapshot, Vote, BeginQuorumEpoch and EndQuorumEpoch. It may be
// called before the log is recovered. Used on core 0. Kafka: KafkaRaftClient.handleRequest.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/time.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

class MetadataLog;
class QuorumStatus;
class RaftDriver;
class RaftLeader;
struct RaftOptions;

class RaftService {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    const QuorumStatus& status;
    MetadataLog& metadata_log;
    RaftDriver& driver;
    RaftLeader& leader;
    Logger log;
  };
  explicit RaftService(Deps deps);

  struct Caller {
    std::string listener;  // that received the request; the response names the leader's address on it
    Instant received;
  };

  // Whether this node is the active controller.
  bool is_active() const;
  // Returns no_node if the leader is unknown.
  NodeId leader() const;
  // Only after the log is recovered. Empty on a broker that knows none.
  std::vector<NodeId> voters() const;
  // Waits up to the request's max_wait_ms for records or a new high watermark.
  io::Task<messages::FetchResponse> fetch(const messages::FetchRequest& request, Caller caller);
  io::Task<messages::FetchSnapshotResponse> fetch_snapshot(const messages::FetchSnapshotRequest& request,
                                                           Caller caller);
  io::Task<messages::VoteResponse> vote(const messages::VoteRequest& request, Caller caller);
  io::Task<messages::BeginQuorumEpochResponse> begin_epoch(const messages::BeginQuorumEpochRequest& request,
                                                           Caller caller);
  io::Task<messages::EndQuorumEpochResponse> end_epoch(const messages::EndQuorumEpochRequest& request, Caller caller);

 private:
  api::ErrorCode check_epoch(Epoch requested) const;
  io::Task<messages::FetchResponse> read(const messages::FetchRequest& request, const std::string& listener);

  io::Reactor& reactor_;
  const RaftOptions& options_;
  const QuorumStatus& status_;
  MetadataLog& metadata_log_;
  RaftDriver& driver_;
  RaftLeader& leader_;
  Logger log_;
};

}  // namespace highwater::engine
