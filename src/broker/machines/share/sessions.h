// The share sessions of one broker: for each member its epoch, its partitions and the connection that opened it. A
// session ends when its member closes or replaces it, or with that connection.
// Kafka: ShareSessionCache, SharePartitionManager.newContext.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/counted_value.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/protocol/api/error_code.h"

namespace highwater::share {

inline constexpr std::int32_t opening_epoch = 0;
inline constexpr std::int32_t closing_epoch = -1;
inline constexpr std::size_t member_id_max = 36;
// Over all sessions of a broker.
inline constexpr std::size_t session_partitions_max = 1'000'000;

// A member during one session. Requests carry it to the cores of their partitions.
struct Member {
  CountedString<StateKind::fetch_sessions> group;
  CountedString<StateKind::fetch_sessions> id;
  std::uint64_t session = 0;  // later sessions have higher numbers
  std::atomic<bool> closed = false;
};
using MemberHandle = std::shared_ptr<const Member>;

struct SessionRequest {
  std::string_view group;
  std::string_view member;
  std::int32_t epoch = opening_epoch;
  std::uint64_t connection = 0;
  std::span<const TopicPartition> added = {};
  std::span<const TopicPartition> forgotten = {};
};

struct SessionPartition {
  TopicPartition id;
  bool must_report = false;  // even without records: it is new, or it had an error
};

struct SessionFetch {
  MemberHandle member;
  std::vector<SessionPartition> partitions;  // each fetch begins with the next one
};

class Sessions {
 public:
  explicit Sessions(std::size_t sessions_max) : sessions_max_(sessions_max) {}

  // A request that fails changes nothing. With the closing epoch the session stays, until close().
  Result<SessionFetch, api::ErrorCode> fetch(const SessionRequest& request);
  Result<MemberHandle, api::ErrorCode> acknowledge(const SessionRequest& request);
  void note_error(const Member& member, const TopicPartition& partition);

  // False if the session had ended already.
  bool close(const Member& member);
  // Ends the sessions that the connection opened, and returns their members.
  std::vector<MemberHandle> disconnect(std::uint64_t connection);

  std::size_t size() const { return sessions_.size(); }
  std::size_t partition_count() const { return partition_count_; }
  std::uint64_t evictions() const { return evictions_; }

 private:
  using Key = std::pair<std::string_view, std::string_view>;  // views of Member::group and Member::id
  struct Session {
    std::shared_ptr<Member> member;
    std::uint64_t connection = 0;
    std::int32_t epoch = 1;  // of the next request
    std::size_t fetches = 0;
    CountedMap<StateKind::fetch_sessions, TopicPartition, bool> partitions = {};  // with must_report
  };

  Result<Session*, api::ErrorCode> open(const SessionRequest& request);
  Result<Session*, api::ErrorCode> resume(const SessionRequest& request);
  bool has_room(const SessionRequest& request, const Session* session) const;
  Session* find(const Member& member);

  std::size_t sessions_max_;
  CountedMap<StateKind::fetch_sessions, Key, Session, std::less<Key>> sessions_;
  CountedSet<StateKind::fetch_sessions, std::pair<std::uint64_t, Key>, std::less<std::pair<std::uint64_t, Key>>>
      by_connection_;
  std::size_t partition_count_ = 0;
  std::uint64_t last_session_ = 0;
  std::uint64_t evictions_ = 0;
};

}  // namespace highwater::share
