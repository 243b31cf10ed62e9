// The requests of one core to the leaders of `__remote_log_metadata`, which may be this broker or an Apache broker.
// They use the inter-broker listener and its credentials. Nothing is retried; every call ends in bounded time.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/coordination/end_offset_client.h"
#include "broker/engine/coordination/gathered_calls.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::engine {

class RemoteMetadataClient {
 public:
  struct Options {
    NodeId node_id = no_node;
    std::string listener;  // inter.broker.listener.name
    link::Security security = {};
  };
  // `image` is the newest of this core.
  RemoteMetadataClient(io::Reactor& reactor, const metadata::ImageHandle& image, Options options);

  struct Position {
    std::int32_t partition = 0;
    Epoch leader_epoch = no_epoch;
    Offset offset = 0;
    Epoch epoch_before = no_epoch;  // if set, the leader checks that its log still has it there
  };
  struct Fetched {
    api::ErrorCode error = api::ErrorCode::network_exception;
    bool has_diverged = false;
    Offset log_start = 0;
    Slice batches = {};
  };
  // The values are the longest waits in ms. Fetches that wait have a connection of their own.
  enum class Poll : std::int16_t { immediate = 0, short_poll = 50, long_poll = 500 };
  // One result per position.
  io::Task<std::vector<Fetched>> fetch(NodeId leader, Uuid topic, std::vector<Position> positions, Poll poll);

  // Appends the values in one batch with acks=all. The result is an offset at or above the end of that batch. After a
  // failure they may have been appended all the same.
  struct Append {
    Uuid topic;
    std::int32_t partition = 0;
    std::vector<std::vector<std::uint8_t>> values;
  };
  using Appended = Result<Offset, api::ErrorCode>;
  io::Future<Appended> append(NodeId leader, Append append) { return appends_.call(leader, std::move(append)); }

  EndOffsetClient& offsets() { return offsets_; }

 private:
  io::Task<std::vector<Appended>> produce(NodeId leader, std::vector<Append> appends);

  io::Reactor& reactor_;
  const metadata::ImageHandle& image_;
  Options options_;
  link::Peers long_polls_;
  link::Peers fetches_;
  link::Peers produces_;
  EndOffsetClient offsets_;
  GatheredCalls<Append, Appended> appends_;
};

}  // namespace highwater::engine
