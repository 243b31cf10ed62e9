// What goes into a producer and what comes out: records, and one report for each.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster/errors.h"
#include "common/foundation/base/ids.h"

namespace highwater::client {

inline constexpr std::int32_t any_partition = -1;  // the partitioner chooses

struct MessageHeader {
  std::string key;
  std::optional<std::string> value;
};

struct Message {
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t timestamp = 0;  // milliseconds since 1970
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<MessageHeader> headers;

  std::size_t payload_size() const { return (key ? key->size() : 0) + (value ? value->size() : 0); }
};

enum class DeliveryStatus : std::uint8_t {
  delivered,  // acknowledged or, with acks=0, written to the socket
  failed,     // a final error, or the last permitted retry failed
  expired,    // the delivery timeout passed
  closed,     // the producer was destroyed first
};

struct DeliveryReport {
  Certainty certainty = Certainty::unknown;
  Offset offset = no_offset;                   // unknown with acks=0, and after DUPLICATE_SEQUENCE_NUMBER
  api::ErrorCode code = api::ErrorCode::none;  // of the last attempt; none if a record expired without a response
  DeliveryStatus status = DeliveryStatus::failed;
  std::int32_t partition = any_partition;
  std::string reason = {};  // the broker's text for the final error, if it gave one
};

}  // namespace highwater::client
