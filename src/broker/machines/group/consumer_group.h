// The state of one consumer group (KIP-848): three epochs, members with what they have, and what they shall have. Every
// change comes from a record (consumer_records.cc), whether it was just written or read from the log; this class
// answers nobody and sets no timers, ConsumerGroups does (consumer_groups.h).
//
//   group epoch       grows when the subscriptions, the members or the topics change: a new assignment is due
//   assignment epoch  the group epoch that the present target assignment was made for
//   member epoch      the assignment epoch that the member has reached
//
// Kafka: org.apache.kafka.coordinator.group.modern.consumer.ConsumerGroup.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/group.h"
#include "broker/machines/group/partitions.h"
#include "common/foundation/base/counted_hash_map.h"
#include "common/foundation/base/ids.h"

namespace highwater::group {

// Member epochs that mean something else (KIP-848).
inline constexpr std::int32_t joining_epoch = 0;
inline constexpr std::int32_t left_epoch = -1;
inline constexpr std::int32_t static_left_epoch = -2;  // a static member that will come back

using TopicNames = std::vector<std::string>;  // ascending, each once

// The side of a member that still speaks the classic protocol.
struct ClassicSide {
  std::int32_t session_timeout_ms = 0;
  std::vector<MemberProtocol> protocols;

  std::size_t heap_bytes() const { return heap_bytes_of(protocols); }
  bool operator==(const ClassicSide&) const = default;
};

// What a member says about itself (ConsumerGroupMemberMetadataValue).
struct MemberDetails {
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  std::shared_ptr<const TopicNames> topics;  // shared by all members that say the same; never null
  std::string pattern;                       // a regular expression of topics; empty: none
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor;
  std::optional<ClassicSide> classic;

  MemberDetails();
  // The shared topics are counted by themselves.
  std::size_t heap_bytes() const {
    return heap_bytes_of(instance_id, rack_id, client_id, client_host, pattern, assignor, classic);
  }
  bool operator==(const MemberDetails& other) const;
};

enum class MemberState : std::int8_t {
  stable = 0,                 // has all that it shall have
  unrevoked_partitions = 1,   // was asked to give partitions up and has not said that it did
  unreleased_partitions = 2,  // waits for partitions that others have not given up yet
  unknown = 127,              // written by a later version
};

// What a member has (ConsumerGroupCurrentMemberAssignmentValue).
struct CurrentAssignment {
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = -1;
  MemberState state = MemberState::stable;
  OwnedPartitions assigned;
  OwnedPartitions revoking;  // to be given up by the member

  bool is_reconciled_to(std::int32_t assignment_epoch) const {
    return state == MemberState::stable && epoch == assignment_epoch;
  }
  std::size_t heap_bytes() const { return heap_bytes_of(assigned, revoking); }
  bool operator==(const CurrentAssignment&) const = default;
};

struct ConsumerMember {
  GroupValue<MemberDetails> details;
  GroupValue<CurrentAssignment> current;

  bool is_classic() const { return details.classic.has_value(); }
};

// The topics that a regular expression matched, at one image of the metadata (ConsumerGroupRegularExpressionValue).
struct ResolvedPattern {
  TopicNames topics;
  Offset image_offset = 0;
  std::int64_t resolved_at_ms = 0;

  std::size_t heap_bytes() const { return heap_bytes_of(topics); }
  bool operator==(const ResolvedPattern&) const = default;
};

class ConsumerGroup final : public Group {
 public:
  using Members = ById<ConsumerMember>;  // by member id
  using Target = std::shared_ptr<const Partitions>;

  explicit ConsumerGroup(std::string id);

  Type type() const override { return Type::consumer; }
  std::string_view state_name() const override;
  std::string_view protocol_type() const override { return consumer_protocol_type; }
  bool is_empty() const override { return members_.empty(); }
  std::size_t member_count() const override { return members_.size(); }
  ErrorCode check_commit(const Committer& who) const override;
  ErrorCode check_partition_commit(const Committer& who, const CommitTopic& topic,
                                   std::int32_t partition) const override;
  ErrorCode check_fetch(std::string_view member_id, std::int32_t member_epoch) const override;
  ErrorCode check_offset_delete() const override { return ErrorCode::none; }
  ErrorCode check_delete() const override;
  bool is_subscribed_to(std::string_view topic) const override { return topics_.contains(topic); }
  std::optional<std::int64_t> idle_since(std::int64_t commit_timestamp, std::string_view topic) const override;
  void add_tombstones(std::vector<coordination::StateRecord>& records) const override;
  Violation invariant_violation(const Timers& timers) const override;
  Violation preserved_violation() const override;

  std::int32_t epoch() const { return epoch_; }
  std::int64_t metadata_hash() const { return metadata_hash_; }
  std::int32_t assignment_epoch() const { return assignment_epoch_; }
  std::int64_t assigned_at_ms() const { return assigned_at_ms_; }  // 0: unknown

  const Members& members() const { return members_; }
  const ConsumerMember* find(std::string_view member) const;
  const std::string* static_member(std::string_view instance_id) const;  // its member id
  // What the member shall have; null when no assignment was made with it yet.
  Target target_of(std::string_view member) const;
  // Some member has the partition, or has not said yet that it gave it up.
  bool is_owned(const TopicPartition& partition) const { return owners_.contains(partition); }
  // The member waits, and at least one partition that it waits for is still owned.
  bool waits_for_others(std::string_view member) const;

  // Names that members subscribe to and names that their patterns matched, each with the number of such reasons.
  const ById<std::size_t>& topics() const { return topics_; }
  std::size_t pattern_subscribers(std::string_view pattern) const;
  const ById<std::size_t>& patterns() const { return patterns_; }
  const ById<GroupValue<ResolvedPattern>>& resolved_patterns() const { return resolved_; }
  // What most members wish for; nothing when none has a wish. Of equally many wishes `newest` counts more.
  std::optional<std::string> preferred_assignor(std::string_view newest = {}) const;
  bool wishes_for(std::string_view assignor) const { return assignors_.contains(assignor); }

  std::size_t classic_members() const { return classic_members_; }
  // Whether the classic members could still agree on a protocol with one more that speaks these.
  bool supports(std::string_view protocol_type, std::span<const MemberProtocol> protocols) const;

  // As records say it. A member exists once either of its two records was seen.
  void set_epoch(std::int32_t epoch, std::int64_t metadata_hash);
  void set_assignment_epoch(std::int32_t epoch, std::int64_t assigned_at_ms);
  void set_details(std::string_view member, MemberDetails details);
  void set_current(std::string_view member, CurrentAssignment current);
  void remove_member(std::string_view member);
  void set_target(std::string_view member, Partitions partitions);
  void remove_target(std::string_view member);
  void set_pattern(std::string_view pattern, ResolvedPattern resolved);
  void remove_pattern(std::string_view pattern);

  // Kafka 4.0 kept the metadata of topics in a record of its own, which the next change removes.
  bool has_partition_metadata_record = false;
  // The image of the metadata that metadata_hash() is of, and whether the group got other topics since.
  Offset topics_checked_at = no_offset;
  bool has_other_topics = false;

 private:
  struct ByValue {
    bool operator()(const std::shared_ptr<const TopicNames>& left,
                    const std::shared_ptr<const TopicNames>& right) const {
      return *left < *right;
    }
  };

  ConsumerMember& member(std::string_view id);
  void add_details(MemberDetails& details);
  void forget_details(std::string_view id, const MemberDetails& details);
  void add_current(const CurrentAssignment& current);
  void forget_current(const CurrentAssignment& current);
  void add_topics(const TopicNames& names);
  void forget_topics(const TopicNames& names);

  // Preserved: each member's epoch <= assignment_epoch_ <= epoch_.
  std::int32_t epoch_ = 1;
  std::int64_t metadata_hash_ = 0;
  std::int32_t assignment_epoch_ = 1;
  std::int64_t assigned_at_ms_ = 0;
  // Invariant: each has a session timer. One that must revoke partitions has a rebalance timer, unless it is a classic
  // member or has left. Preserved: no partition has two owners, and only such a member has any in `revoking`.
  Members members_;
  ById<Target> targets_;                        // Preserved: only of members, and disjoint.
  ById<GroupValue<ResolvedPattern>> resolved_;  // Preserved: each pattern has a subscriber.

  // Instance id to member id. Invariant: that member has the instance id. Preserved: every static member is listed.
  ById<GroupText> static_members_;
  // So that a heartbeat costs the same in large groups. Invariant: each equals a count over `members_` and `resolved_`.
  CountedMap<StateKind::groups, std::shared_ptr<const TopicNames>, std::size_t, ByValue> subscriptions_;
  ById<std::size_t> topics_;
  ById<std::size_t> patterns_;
  ById<std::size_t> assignors_;
  ById<std::size_t> speakers_;  // of each classic protocol
  std::size_t classic_members_ = 0;
  CountedMap<StateKind::groups, std::int32_t, std::size_t> stable_members_;  // by member epoch
  CountedHashMap<StateKind::groups, TopicPartition, std::uint32_t, TopicPartitionHash> owners_;
};

}  // namespace highwater::group
