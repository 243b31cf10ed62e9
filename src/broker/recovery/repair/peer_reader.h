// Reads committed batches from another replica, which may be an Apache broker. It sends a consumer's Fetch, which
// followers serve too (KIP-392). That needs READ on the topic; without it, the leader is asked with a follower's Fetch.
// A peer whose own log was refused as damaged is asked again as `repairing_replica`.
#pragma once

#include <string>

#include "broker/recovery/repair/options.h"
#include "common/foundation/base/result.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::engine {

class PeerReader {
 public:
  // `image` is the newest of this core.
  PeerReader(io::Reactor& reactor, const metadata::ImageHandle& image, const RepairOptions& options);

  void set_broker_epoch(BrokerEpoch epoch) { broker_epoch_ = epoch; }

  struct Peer {
    NodeId node = no_node;
    bool is_in_sync = false;
  };
  // Stands for remote storage where a peer is expected. It is not for this class to read.
  static constexpr NodeId remote_storage = -3;
  // The other replicas on brokers that are not fenced, those in sync first.
  std::vector<Peer> peers_of(const TopicPartition& id) const;

  struct Query {
    TopicPartition id;
    NodeId peer = no_node;
    Offset from = 0;
    Epoch epoch_before = no_epoch;  // if set, the peer's log must agree with ours up to `from`
  };
  struct Fetched {
    api::ErrorCode error = api::ErrorCode::none;
    Slice records = {};
    Offset high_watermark = no_offset;
  };
  struct Problem {
    std::string text;
    api::ErrorCode code = api::ErrorCode::none;  // if the peer has responded with one
  };
  io::Task<Result<Fetched, Problem>> read(Query query);

  void disconnect() { peers_.disconnect(); }

 private:
  io::Task<Result<Fetched>> fetch(Query query, NodeId as_replica);

  const metadata::ImageHandle& image_;
  NodeId self_;
  BrokerEpoch broker_epoch_ = -1;
  std::string listener_;
  link::Peers peers_;
};

}  // namespace highwater::engine
