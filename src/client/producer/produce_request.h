// One Produce request: its encoding, and the result for each of its batches. Nothing is retried here.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "client/producer/partition_queue.h"
#include "common/link/channel.h"

namespace highwater::client {

struct ProduceEntry {
  PartitionQueue* queue;
  BatchPtr batch;
  Uuid topic_id;
  // The base offset. The initial value stays if the response omits the partition.
  ClientResult<Offset> result = std::unexpected(ClientError::of(api::ErrorCode::unknown_server_error));
};

struct ProduceParameters {
  std::int16_t acks = -1;
  std::int32_t timeout_ms = 0;
  std::int16_t highest_version = INT16_MAX;
  std::string_view transactional_id = {};
  records::BatchOptions batch = {};  // codec, levels and shelf
};

// Fills in the results. With acks=0 it completes when the socket has accepted the request.
io::Task<void> send_produce_request(std::shared_ptr<link::Channel> channel, ProduceParameters parameters,
                                    std::span<ProduceEntry> entries);

}  // namespace highwater::client
