// Requests to consumer groups (KIP-848): the coordinator assigns partitions, and members reconcile one heartbeat at a
// time. Members that still speak the classic protocol may live in the same group.
// Kafka: the consumer half of GroupMetadataManager.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/assignors.h"
#include "broker/machines/group/book.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/reconcile.h"
#include "broker/machines/group/refusal.h"
#include "broker/machines/group/topic_hashes.h"
#include "broker/machines/group/topic_patterns.h"
#include "common/protocol/messages/consumer_group_describe_response.h"
#include "common/protocol/messages/fwd.h"
#include "common/protocol/messages/leave_group_request.h"

namespace highwater::group {

class ConsumerGroups {
 public:
  ConsumerGroups(Book& book, ClassicGroups& classic) : book_(book), classic_(classic) {}

  // Makes the group when there is none, or turns a classic one into it where the migration policy allows.
  void on_heartbeat(RequestId request, const Caller& caller, const messages::ConsumerGroupHeartbeatRequest& what,
                    Now now);

  // Members with the classic protocol in a consumer group. on_join also decides whether a classic join to an empty
  // consumer group turns that into a classic group; false: it did, and ClassicGroups takes the request.
  bool on_classic_join(RequestId request, const Caller& caller, const messages::JoinGroupRequest& what, Now now);
  void on_classic_sync(RequestId request, const Caller& caller, const messages::SyncGroupRequest& what, Now now);
  void on_classic_heartbeat(RequestId request, const Caller& caller, const messages::HeartbeatRequest& what, Now now);
  void on_classic_leave(RequestId request, const Caller& caller, const messages::LeaveGroupRequest& what, Now now);

  void on_timer(const TimerKey& key, Now now);
  void on_image(const metadata::ImageHandle& before, Now now);

  // Regular expressions are matched against all topics by a worker, as a pure function (topic_patterns.h).
  std::optional<PatternJob> take_pattern_job();
  void on_patterns_resolved(PatternResult result, Now now);

  // Records of the types 3 to 8 and 16 from the log; `type` is the number in front of the key.
  void replay(std::int16_t type, ByteView key, std::optional<ByteView> value);
  void on_loaded(Now now);

  messages::ConsumerGroupDescribeResponse::DescribedGroup describe(const ConsumerGroup& group) const;

 private:
  using Heartbeat = messages::ConsumerGroupHeartbeatRequest;
  using HeartbeatAnswer = std::expected<messages::ConsumerGroupHeartbeatResponse, Refusal>;
  using Refused = std::optional<Refusal>;
  // A group as a request finds it. A draft is not in the book yet: there was none, or one of the classic kind.
  struct Found {
    ConsumerGroup* group = nullptr;
    std::unique_ptr<ConsumerGroup> draft;
  };
  struct Change {
    bool subscription = false;  // topics or pattern
    bool epoch_due = false;     // what changed is known now, not only after a pattern is resolved
    bool new_pattern = false;   // one that nobody in the group had before
    std::string new_assignor;   // likewise
  };

  // consumer_heartbeat.cc
  Refused check(const Heartbeat& what, std::int16_t version) const;
  HeartbeatAnswer heartbeat(const Caller& caller, const Heartbeat& what, Now now);
  HeartbeatAnswer leave(const Heartbeat& what, Now now);
  std::expected<Found, Refusal> find_or_draft(const Heartbeat& what) const;
  Refused check_size(const ConsumerGroup& group, std::string_view member,
                     const std::optional<wire::Text>& instance_id) const;
  Refused check_member(const ConsumerGroup& group, const Heartbeat& what, const std::optional<Partitions>& owned) const;

  Refusal fenced(const ConsumerGroup& group, std::string_view member, std::string_view instance,
                 std::string_view owner) const;
  void join(ConsumerGroup& group, std::string_view member, const std::optional<wire::Text>& instance_id,
            std::string_view protocol);

  // consumer_members.cc: steps that requests of both protocols share.
  std::string new_member_id();
  // Another process comes with the instance id of a static member: it takes over all that the member had.
  void replace_static(ConsumerGroup& group, std::string_view old_member, std::string_view new_member);
  Change update_member(ConsumerGroup& group, std::string_view member, MemberDetails details);
  Refused check_record(const ConsumerGroup& group, std::string_view member, const MemberDetails& details) const;
  // A new group epoch: the target assignment is to be made anew.
  void begin_epoch(ConsumerGroup& group);
  // The same when the group's topics are not what they were.
  void check_topics(ConsumerGroup& group);
  std::int64_t hash_of_topics(ConsumerGroup& group);
  void write_epoch(ConsumerGroup& group, std::int64_t hash_of_topics);
  Assignor assignor_of(const ConsumerGroup& group, std::string_view newest = {}) const;
  // `newest`: an assignor that nobody wished for before this request; it comes before one with as many wishes.
  void renew_target(ConsumerGroup& group, std::string_view newest, Now now);
  // True when what the member has changed.
  bool reconcile(ConsumerGroup& group, std::string_view member, const Heard& heard, Now now);
  void remove_members(ConsumerGroup& group, const std::set<std::string, std::less<>>& members, Now now);
  void set_timer(TimerKey::Kind kind, const ConsumerGroup& group, std::string_view member, Duration after, Now now);
  void cancel_timer(TimerKey::Kind kind, const ConsumerGroup& group, std::string_view member);

  // consumer_patterns.cc
  Refused check_pattern(const ConsumerGroup& group, const Heartbeat& what) const;
  // When the patterns of a group were looked at last; any of them knows, because all are resolved together.
  struct LastLook {
    std::size_t patterns = 0;
    std::int64_t at_ms = 0;
    Offset image_offset = no_offset;
    bool has_new = false;  // a member brought a new pattern since
  };
  static LastLook last_look(const ConsumerGroup& group);
  // `before` is from before the member said what it says now.
  void refresh_patterns(const ConsumerGroup& group, const LastLook& before, const Caller& caller, Now now);
  Offset newest_topics_at();

  // consumer_classic.cc: requests of the classic protocol, to groups that are there
  void end_empty(const ConsumerGroup& group);
  ErrorCode check_join(const ConsumerGroup& group, std::string_view id, const Caller& caller,
                       const messages::JoinGroupRequest& what) const;
  void give_id(std::string id);
  messages::JoinGroupResponse classic_join(ConsumerGroup& group, const std::string& id, const Caller& caller,
                                           const messages::JoinGroupRequest& what, Now now);
  ErrorCode check_classic(const ConsumerGroup& group, std::string_view id, const std::optional<wire::Text>& instance_id,
                          std::int32_t generation) const;
  // The member was told to join again, and has its rebalance timeout for that.
  void expect_join(const ConsumerGroup& group, std::string_view id, Now now);
  std::expected<std::string, ErrorCode> leaving_member(
      const ConsumerGroup& group, const messages::leave_group_request_parts::MemberIdentity& who) const;

  // consumer_migration.cc
  std::expected<std::unique_ptr<ConsumerGroup>, Refusal> upgraded(const ClassicGroup& group) const;
  // Writes a draft down, and with it the end of the classic group that it was.
  ConsumerGroup& begin(std::unique_ptr<ConsumerGroup> draft, Now now);
  bool may_downgrade(const ConsumerGroup& group, std::size_t leaving, std::size_t leaving_classic) const;
  // False when a member's protocol cannot be read; nothing happened then.
  bool downgrade(ConsumerGroup& group, const std::set<std::string, std::less<>>& leaving, std::int32_t generation,
                 std::optional<std::string_view> rebalance_reason, Now now);

  // consumer_loading.cc: one apply() per kind of record, for what is written now and for what is loaded. No value: the
  // record is a tombstone.
  void apply(const messages::ConsumerGroupMetadataKey& key, const messages::ConsumerGroupMetadataValue* value);
  void apply(const messages::ConsumerGroupPartitionMetadataKey& key,
             const messages::ConsumerGroupPartitionMetadataValue* value);
  void apply(const messages::ConsumerGroupMemberMetadataKey& key,
             const messages::ConsumerGroupMemberMetadataValue* value);
  void apply(const messages::ConsumerGroupTargetAssignmentMetadataKey& key,
             const messages::ConsumerGroupTargetAssignmentMetadataValue* value);
  void apply(const messages::ConsumerGroupTargetAssignmentMemberKey& key,
             const messages::ConsumerGroupTargetAssignmentMemberValue* value);
  void apply(const messages::ConsumerGroupCurrentMemberAssignmentKey& key,
             const messages::ConsumerGroupCurrentMemberAssignmentValue* value);
  void apply(const messages::ConsumerGroupRegularExpressionKey& key,
             const messages::ConsumerGroupRegularExpressionValue* value);
  // The group that a record speaks of. A tombstone makes none: null.
  template <class Value>
  ConsumerGroup* group_of(std::string_view id, const Value* value) {
    return value == nullptr ? find(id) : &find_or_make(id);
  }
  ConsumerGroup* find(std::string_view id) const;
  ConsumerGroup& find_or_make(std::string_view id);
  template <class Key, class Value>
  void replay_as(ByteView key, std::optional<ByteView> value);

  template <class Key, class Value>
  void write(const Key& key, const Value& value) {
    book_.write(state_record(key, value, Value::highest_version));
    apply(key, &value);
  }
  // `Value` is what such a key has when it is no tombstone.
  template <class Value, class Key>
  void erase(const Key& key) {
    book_.write(tombstone(key));
    apply(key, static_cast<const Value*>(nullptr));
  }

  Book& book_;
  ClassicGroups& classic_;
  TopicHashes hashes_;
  ById<std::int64_t> resolving_;       // groups whose patterns a worker has, and since when
  std::deque<PatternJob> to_resolve_;  // those that no worker took yet
  std::deque<std::string> given_ids_;  // to classic members, newest last
  metadata::ImageHandle seen_topics_;  // as they were when newest_topics_at() looked last
  Offset newest_topics_at_ = no_offset;
};

}  // namespace highwater::group
