// The answers of the group machine to requests that change something. Every Text and Blob in an answer owns its bytes:
// the request it answers may be gone by the time it leaves.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "machines/coordination/machine.h"
#include "machines/group/topic_patterns.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"
#include "protocol/messages/delete_groups_response.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_response.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/offset_delete_response.h"
#include "protocol/messages/sync_group_response.h"
#include "protocol/messages/txn_offset_commit_response.h"

namespace highwater::group {

using coordination::Now;
using coordination::RequestId;
using coordination::StateRecord;

using Answer =
    std::variant<messages::JoinGroupResponse, messages::SyncGroupResponse, messages::HeartbeatResponse,
                 messages::LeaveGroupResponse, messages::ConsumerGroupHeartbeatResponse, messages::OffsetCommitResponse,
                 messages::OffsetDeleteResponse, messages::DeleteGroupsResponse, messages::TxnOffsetCommitResponse>;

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
