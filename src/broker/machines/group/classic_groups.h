// Requests of the classic group protocol to classic groups: members join, one of them assigns partitions, all sync.
// Kafka: the classic half of GroupMetadataManager.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/machines/group/book.h"
#include "common/protocol/messages/describe_groups_response.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::group {

class ClassicGroup;    // classic_group.h
struct ClassicMember;  // likewise

class ClassicGroups {
 public:
  explicit ClassicGroups(Book& book) : book_(book) {}

  // True: the session timeout is out of bounds, and the request was answered. on_join asks this itself; who passes a
  // join to a consumer group asks before.
  bool refuse_join(RequestId request, const messages::JoinGroupRequest& what);

  // Each ends with one answer, at once or in a later step. Requests come in their newest form: a handler has filled in
  // what older versions lack. Groups that are ConsumerGroups are not for this class.
  void on_join(RequestId request, const Caller& caller, const messages::JoinGroupRequest& what, Now now);
  void on_sync(RequestId request, const Caller& caller, const messages::SyncGroupRequest& what, Now now);
  void on_heartbeat(RequestId request, const Caller& caller, const messages::HeartbeatRequest& what, Now now);
  void on_leave(RequestId request, const Caller& caller, const messages::LeaveGroupRequest& what, Now now);
  void on_timer(const TimerKey& key, Now now);
  // A member committed offsets, which shows that it lives.
  void on_commit(ClassicGroup& group, std::string_view member_id, Now now);

  // GroupMetadataKey/Value from the log; no value: the group is gone.
  void replay(const messages::GroupMetadataKey& key, const messages::GroupMetadataValue* value);
  // Sessions of all loaded members begin now.
  void on_loaded(Now now);

  // Takes over a group that was a consumer group until now (KIP-848 downgrade) with its members: writes its record,
  // puts it into the book, begins its sessions. With a reason, a rebalance begins, too.
  void adopt(std::unique_ptr<ClassicGroup> group, Now now, std::optional<std::string_view> rebalance_reason);
  // Before a group becomes a consumer group (KIP-848 upgrade): whoever waits hears REBALANCE_IN_PROGRESS, and its
  // timers end. The group stays in the book, without a word in the log.
  void release(ClassicGroup& group);

 private:
  struct Join;  // a request to join, as classic_join.cc passes it on

  // Null when there is none, or one of another kind.
  ClassicGroup* find(std::string_view id) const;
  ClassicGroup& create(std::string_view id, Now now);

  // classic_join.cc
  void refuse(RequestId request, std::string_view member, ErrorCode error);
  bool has_room(const ClassicGroup& group, std::string_view member) const;
  void join_new(ClassicGroup& group, Join& join);
  void join_known(ClassicGroup& group, Join& join);
  void join_again(ClassicGroup& group, ClassicMember& member, Join& join);
  void add_member(ClassicGroup& group, Join& join, std::string id);
  void update_member(ClassicGroup& group, ClassicMember& member, Join& join);
  // Another process joins with the instance id of a static member.
  void take_over(ClassicGroup& group, Join& join, const std::string& old_id, std::string new_id);
  void answer_take_over(ClassicGroup& group, ClassicMember& member, const Join& join, std::string_view old_leader);
  void answer_join(const ClassicGroup& group, const ClassicMember& member, RequestId request);

  // classic_rebalance.cc
  void rebalance_or_complete(ClassicGroup& group, std::string_view reason, Now now);
  void begin_rebalance(ClassicGroup& group, std::string_view reason, Now now);
  void complete_when_joined(ClassicGroup& group, Now now);
  void complete_join(ClassicGroup& group, Now now);
  void on_initial_delay(ClassicGroup& group, Now now);
  void remove_absent(ClassicGroup& group);

  // classic_sync.cc
  void take_assignments(ClassicGroup& group, const messages::SyncGroupRequest& what, Now now);
  void answer_syncs(ClassicGroup& group, ErrorCode error, Now now);
  void note_sync(ClassicGroup& group, ClassicMember& member);
  void expel_without_sync(ClassicGroup& group, Now now);

  // classic_leave.cc
  ErrorCode leave(ClassicGroup& group, const messages::leave_group_request_parts::MemberIdentity& who);

  // classic_sessions.cc
  void start_session(const ClassicGroup& group, const ClassicMember& member, Now now);
  void end_session(const ClassicGroup& group, std::string_view member);
  void on_silence(ClassicGroup& group, std::string_view member, Now now);
  // Takes a member out; what still waited for it hears UNKNOWN_MEMBER_ID.
  void remove(ClassicGroup& group, std::string_view member);
  // What a request of a member hears; notes when an instance id belongs to another one.
  ErrorCode check_member(const ClassicGroup& group, std::string_view member,
                         const std::optional<wire::Text>& instance_id, std::string_view operation) const;

  Book& book_;
};

}  // namespace highwater::group
