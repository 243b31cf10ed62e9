// The answers of the group machine to requests that change something. Every Text and Blob in an answer owns its bytes:
// the request it answers may be gone by the time it leaves.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/machines/coordination/machine.h"
#include "broker/machines/group/topic_patterns.h"
#include "common/protocol/messages/alter_share_group_offsets_response.h"
#include "common/protocol/messages/consumer_group_heartbeat_response.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/delete_groups_response.h"
#include "common/protocol/messages/delete_share_group_offsets_response.h"
#include "common/protocol/messages/heartbeat_response.h"
#include "common/protocol/messages/join_group_response.h"
#include "common/protocol/messages/leave_group_response.h"
#include "common/protocol/messages/offset_commit_response.h"
#include "common/protocol/messages/offset_delete_response.h"
#include "common/protocol/messages/share_group_heartbeat_response.h"
#include "common/protocol/messages/streams_group_heartbeat_response.h"
#include "common/protocol/messages/sync_group_response.h"
#include "common/protocol/messages/txn_offset_commit_response.h"

namespace highwater::group {

using coordination::Now;
using coordination::RequestId;
using coordination::StateRecord;

// Status codes in the response to StreamsGroupHeartbeat.
enum class StreamsStatus : std::int8_t {
  stale_topology = 0,
  missing_source_topics = 1,
  incorrectly_partitioned_topics = 2,
  missing_internal_topics = 3,
  shutdown_application = 4,
  assignment_delayed = 5,
  missing_client_tags = 6,
};

struct StreamsHeartbeatAnswer {
  messages::StreamsGroupHeartbeatResponse response;
  // The handler creates them, with the client's identity.
  std::vector<messages::CreateTopicsRequest::CreatableTopic> missing_topics;
};

// How many group epochs were started.
struct Rebalances {
  std::uint64_t share = 0;
  std::uint64_t streams = 0;
  std::uint64_t consumer = 0;
  std::uint64_t classic = 0;  // counted when they complete
};

using Answer =
    std::variant<messages::JoinGroupResponse, messages::SyncGroupResponse, messages::HeartbeatResponse,
                 messages::LeaveGroupResponse, messages::ConsumerGroupHeartbeatResponse, messages::OffsetCommitResponse,
                 messages::OffsetDeleteResponse, messages::DeleteGroupsResponse, messages::TxnOffsetCommitResponse,
                 messages::ShareGroupHeartbeatResponse, messages::AlterShareGroupOffsetsResponse,
                 messages::DeleteShareGroupOffsetsResponse, StreamsHeartbeatAnswer>;

struct Answered {
  RequestId request = 0;
  Answer answer;
};

// What a group learns about the client behind a request.
struct Caller {
  std::string client_id;
  std::string client_host;   // as Kafka shows it: "/127.0.0.1"
  std::int16_t version = 0;  // of the request
  // Of an offset that is committed in a transaction; see coordination::InTransaction.
  std::optional<std::uint64_t> guard = std::nullopt;
  TopicVisibility is_visible = {};  // limits what a subscribed pattern matches
};

}  // namespace highwater::group
