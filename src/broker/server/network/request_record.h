// The times and subjects of one request. It exists only if the request is logged, is slow, or has a response that may
// be slow to send. It holds nothing from a request's body but names, so no secret or record can reach a log through it.
#pragma once

#include <string>
#include <vector>

#include "common/protocol/activity/report.h"
#include "common/protocol/api/error_code.h"

namespace highwater::server {

struct RequestRecord {
  static constexpr std::size_t topics_max = 10;

  // Without the waits that the client has asked for. Leaves node, time and client open.
  activity::SlowRequest phases() const;

  bool is_logged = false;  // even if it is fast
  std::int16_t api_key = -1;
  std::int16_t api_version = -1;
  std::int32_t correlation_id = 0;
  std::string group;
  std::string transactional_id;
  std::vector<std::string> topics;
  api::ErrorCode error = api::ErrorCode::none;  // the first of the response
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;

  Instant first_byte;
  Instant received;
  Instant started;
  Instant suspended;
  Instant completed;
  Instant released;  // earlier responses no longer hold it back
  Instant sent;
  Instant blocked_until;    // by a quota's pause, or by the requested wait of an earlier request
  Duration requested_wait;  // as in RequestContext
  Duration throttle;

  // Of the slowest partition of a slow Produce.
  activity::PartitionKey partition;
  Duration disk;
  Duration replication;
  NodeId follower = no_node;
};

}  // namespace highwater::server
