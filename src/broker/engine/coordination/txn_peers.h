// What transactions ask of other brokers: markers for the partitions that these lead, and which partitions a
// transaction has. One per core. Kafka: TransactionMarkerChannelManager, AddPartitionsToTxnManager.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/engine/coordination/gathered_calls.h"
#include "broker/engine/coordination/marker.h"
#include "broker/machines/txn/transaction.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::engine {

// The marker of one transaction and where it has to be written.
struct MarkerTask {
  Marker marker;
  txn::Partitions partitions;
};
using PartitionErrors = std::map<std::string, std::map<std::int32_t, api::ErrorCode>, std::less<>>;
PartitionErrors all_failed(const txn::Partitions& partitions, api::ErrorCode error);

// Partitions that a producer is about to write to in its transaction (KIP-890).
struct JoinQuery {
  std::string transactional_id;
  txn::Producer producer;
  txn::Partitions partitions;
  bool adds = false;  // else the client has added them, and it is only asked whether that is so
};
struct JoinAnswer {
  api::ErrorCode error = api::ErrorCode::none;  // of all of them
  txn::Partitions missing;                      // which the transaction does not have
};

class TxnPeers {
 public:
  struct Options {
    NodeId node_id = no_node;
    std::string listener = "PLAINTEXT";                  // inter.broker.listener.name
    Duration answer_timeout = Duration::from_ms(5'000);  // then it is asked again, maybe of another node
    link::Security security = {};
  };
  // `image` is the newest of this core: where brokers listen.
  TxnPeers(io::Reactor& reactor, const metadata::ImageHandle& image, Options options);

  io::Future<PartitionErrors> write_marker(NodeId leader, MarkerTask task) {
    return markers_.call(leader, std::move(task));
  }
  io::Future<JoinAnswer> join(NodeId coordinator, JoinQuery query) {
    return joins_.call(coordinator, std::move(query));
  }

 private:
  io::Task<link::Peers::Dialled> dial(NodeId node);
  io::Task<std::vector<PartitionErrors>> send_markers(NodeId node, std::vector<MarkerTask> tasks);
  io::Task<std::vector<JoinAnswer>> send_joins(NodeId node, std::vector<JoinQuery> queries);

  const metadata::ImageHandle& image_;
  Options options_;
  link::Peers peers_;
  GatheredCalls<MarkerTask, PartitionErrors> markers_;
  GatheredCalls<JoinQuery, JoinAnswer> joins_;
};

}  // namespace highwater::engine
