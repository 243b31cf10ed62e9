// The state of one classic group: members, what they can speak, whose requests wait, and the four states. ClassicGroups
// (classic_groups.h) answers requests and sets timers; this class does neither.
// Kafka: org.apache.kafka.coordinator.group.classic.ClassicGroup.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/coordination/machine.h"
#include "broker/machines/group/group.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/time.h"
#include "common/protocol/messages/describe_groups_response.h"

namespace highwater::group {

inline constexpr std::string_view consumer_protocol_type = "consumer";

// An assignor that a member supports, and what the member tells that assignor (consumers send a
// ConsumerProtocolSubscription behind its version).
struct MemberProtocol {
  std::string name;
  std::vector<std::uint8_t> metadata;

  std::size_t heap_bytes() const { return heap_bytes_of(name, metadata); }
  bool operator==(const MemberProtocol&) const = default;
};

struct ClassicMember {
  GroupText id;
  std::optional<GroupText> instance_id;  // of a static member (KIP-345)
  GroupText client_id;
  GroupText client_host;  // as Kafka shows it: "/127.0.0.1"
  std::int32_t rebalance_timeout_ms = 0;
  std::int32_t session_timeout_ms = 0;
  GroupValue<std::vector<MemberProtocol>> protocols;  // in the member's order of preference
  GroupValue<std::vector<std::uint8_t>> assignment;   // what the leader sent for it; empty before that

  // Requests of this member that wait for the others. ClassicGroup counts joins: change `join` by set_join() only.
  std::optional<coordination::RequestId> join;
  std::optional<coordination::RequestId> sync;
  // The member's first join is not answered yet: it does not know its id and cannot send heartbeats.
  bool is_new = false;
  bool owes_sync = false;  // knows the present generation, and has not asked for its assignment yet

  // Empty when the member does not speak the protocol.
  ByteView metadata(std::string_view protocol) const;
  // A member that waits for the others needs no heartbeats.
  bool is_waiting() const { return !is_new && (join || sync); }
};

class ClassicGroup final : public Group {
 public:
  enum class State : std::uint8_t { empty, preparing_rebalance, completing_rebalance, stable };
  using Members = ById<ClassicMember>;

  // What a new group begins with, whether it is new, loaded from the log, or was a consumer group before.
  struct Start {
    State state = State::empty;
    std::int32_t generation = 0;
    std::optional<GroupText> protocol_type;
    std::optional<GroupText> protocol;  // the assignor that the members agreed on
    std::optional<GroupText> leader;
    std::int64_t state_since = -1;  // wall time in ms; -1: an old record does not say it
    bool is_loaded = false;         // from the log of an earlier coordinator
  };
  ClassicGroup(std::string id, Start start);

  Type type() const override { return Type::classic; }
  std::string_view state_name() const override;
  std::string_view protocol_type() const override;
  bool is_empty() const override { return now_.state == State::empty; }
  bool has_pending_members() const override { return !pending_.empty(); }
  std::size_t member_count() const override { return members_.size(); }
  ErrorCode check_commit(const Committer& who) const override;
  ErrorCode check_fetch(std::string_view member_id, std::int32_t member_epoch) const override;
  ErrorCode check_offset_delete() const override;
  ErrorCode check_delete() const override;
  // Consumers whose subscriptions cannot be read count as subscribed to every topic.
  bool is_subscribed_to(std::string_view topic) const override;
  const auto& subscribed_topics() const { return topics_; }
  std::optional<std::int64_t> idle_since(std::int64_t commit_timestamp, std::string_view topic) const override;
  void add_tombstones(std::vector<coordination::StateRecord>& records) const override;
  Violation invariant_violation(const Timers& timers) const override;
  Violation preserved_violation() const override;

  // As DescribeGroups shows it, authorized operations left out.
  messages::DescribeGroupsResponse::DescribedGroup describe() const;
  // The group as `__consumer_offsets` keeps it (GroupMetadataKey, GroupMetadataValue).
  coordination::StateRecord record() const { return record_of(now_.generation); }
  // The same under the generation before (start_generation).
  coordination::StateRecord record_before() const { return record_of(now_.generation - 1); }
  // The same under the next generation that begins a block: whoever loads this rebalances.
  coordination::StateRecord record_to_rebalance(std::int32_t block) const;

  State state() const { return now_.state; }
  State previous_state() const { return previous_; }
  std::int32_t generation() const { return now_.generation; }
  bool uses_consumer_protocol() const { return now_.protocol_type == consumer_protocol_type; }
  // A group without members that only keeps offsets. A group of any other type may take its place (KIP-848).
  bool is_simple() const { return !now_.protocol_type && is_empty() && pending_.empty(); }
  const std::optional<GroupText>& group_protocol_type() const { return now_.protocol_type; }
  const std::optional<GroupText>& protocol() const { return now_.protocol; }
  const std::optional<GroupText>& leader() const { return now_.leader; }
  bool is_leader(std::string_view member) const { return now_.leader == member; }

  const Members& members() const { return members_; }
  Members& members() { return members_; }
  bool has(std::string_view member) const { return members_.contains(member); }
  // Null when there is no such member.
  ClassicMember* find(std::string_view member);
  const std::string* static_member(std::string_view instance_id) const;  // its member id
  std::size_t static_members() const { return static_members_.size(); }
  // Whether a request may speak for this member: none, UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID.
  ErrorCode check_member(std::string_view member, std::optional<std::string_view> instance_id) const;
  // Whether all members would still have a protocol in common if a member with these protocols joined.
  bool supports(std::string_view protocol_type, std::span<const MemberProtocol> protocols) const;

  // The first member becomes the leader, and its protocol type the group's. The caller has checked supports().
  ClassicMember& add(ClassicMember member, std::string_view protocol_type);
  // Returns the member with its requests that waited, which the caller answers. Also forgets a pending id.
  std::optional<ClassicMember> remove(std::string_view member);
  // Another process took over the instance id of a static member. The caller has answered the requests of that member.
  ClassicMember& replace_static(std::string_view instance_id, std::string new_member);
  void update(ClassicMember& member, std::vector<MemberProtocol> protocols, std::int32_t rebalance_timeout_ms,
              std::int32_t session_timeout_ms);
  // Returns the join that waited before, if any; the caller answers it.
  std::optional<coordination::RequestId> set_join(ClassicMember& member,
                                                  std::optional<coordination::RequestId> request);

  // KIP-394: ids that were given out and have not joined yet.
  void add_pending(std::string member) { pending_.insert(std::move(member)); }
  std::size_t pending_members() const { return pending_.size(); }
  bool is_pending(std::string_view member) const { return pending_.contains(member); }

  std::size_t waiting_joins() const { return waiting_joins_; }
  bool all_joined() const { return waiting_joins_ == members_.size() && pending_.empty(); }
  void expect_sync(ClassicMember& member);
  void forget_sync(ClassicMember& member);
  void forget_syncs();
  std::vector<std::string> members_without_sync() const;
  bool all_synced() const { return owed_syncs_ == 0; }
  // The longest of all members.
  Duration rebalance_timeout() const;

  // Keeps the leader if it has joined, else elects a member that has. False when nobody has joined.
  bool elect_joined_leader();
  // The protocol that most members like best, among those that all speak. Needs a member.
  std::string vote() const;
  // Makes the winner of vote() the group's protocol, if there are members, and reads the topics that consumers
  // subscribe to. To be called last when a group is made with its members.
  void choose_protocol();
  // Members hear of a generation before the log does, which has only those with assignments. A coordinator that gave
  // out the same again would take what members of an earlier one ask and answer for its own. So generations come in
  // blocks, and a loaded group begins the next one. The first generation of a block is for the log alone. True: before
  // members hear of the new generation, record_before() has to be written.
  [[nodiscard]] bool start_generation(std::int32_t block, WallTime now);
  void transition(State to, WallTime now);

  // The first rebalance of an empty group waits for more members, in steps, up to the rebalance timeout.
  struct InitialDelay {
    Duration step;
    Duration remaining;
    bool member_added = false;  // since the step began
  };
  std::optional<InitialDelay> initial_delay;  // Invariant: only in preparing_rebalance.

 private:
  coordination::StateRecord record_of(std::int32_t generation) const;
  void count(const ClassicMember& member, int by);
  void read_subscriptions();
  Violation state_violation(const Timers& timers) const;

  // Invariant: an empty group has no members; a stable or completing one has members and a protocol. The join timer is
  // set exactly in preparing_rebalance, which ends as soon as all have joined, unless it began in an empty group.
  // Preserved: if there are members, one of them is the leader, and they have a protocol in common.
  Start now_;
  State previous_ = State::empty;
  // Invariant: joins wait only in preparing_rebalance, and syncs only in completing_rebalance. A member has a session
  // timer unless it is waiting. While one owes a sync, the sync timer is set.
  Members members_;
  // Instance id to member id. Invariant: that member has the instance id. Preserved: every static member is listed.
  ById<GroupText> static_members_;
  GroupTexts pending_;  // Invariant: none is a member, and each has a session timer.
  // Invariant: these three equal a count over `members_`.
  ById<std::size_t> speakers_;  // of each protocol
  std::size_t waiting_joins_ = 0;
  std::size_t owed_syncs_ = 0;
  // None when the members are no consumers, or when a subscription cannot be read.
  std::optional<GroupTexts> topics_;
};

}  // namespace highwater::group
