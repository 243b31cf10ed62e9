// The state of one share group (KIP-932) and its records. Members share partitions, so an assignment takes effect at
// once and nothing is revoked. What they have consumed is kept by the share coordinator; the group only tracks which
// partitions have state there. Kafka: ShareGroup.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/assigned_group.h"
#include "broker/machines/group/partitions.h"

namespace highwater::group {

struct ShareMember {
  struct Details {
    std::optional<std::string> rack_id;
    std::string client_id;
    std::string client_host;
    std::vector<std::string> topics;  // ascending

    std::size_t heap_bytes() const { return heap_bytes_of(rack_id, client_id, client_host, topics); }
    bool operator==(const Details&) const = default;
  };
  struct Current {
    std::int32_t epoch = 0;
    std::int32_t previous_epoch = -1;
    Partitions assigned;

    std::size_t heap_bytes() const { return heap_bytes_of(assigned); }
    bool operator==(const Current&) const = default;
  };
  GroupValue<Details> details;
  GroupValue<Current> current;
};

// ShareGroupStatePartitionMetadata. Only initialized partitions are assigned.
struct ShareStateIndex {
  Partitions initializing;
  Partitions initialized;
  std::map<Uuid, std::string> deleting;
  std::map<Uuid, std::string> names;  // of the topics in the first two

  bool has(const Uuid& topic) const { return names.contains(topic) || deleting.contains(topic); }
  void forget(const Uuid& topic);
  std::size_t heap_bytes() const { return heap_bytes_of(initializing, initialized, deleting, names); }
};

class ShareGroup final : public Group {
 public:
  static constexpr Type kind = Type::share;
  static constexpr std::int16_t epoch_record = 11;
  static bool is_record(std::int16_t type) { return type >= 10 && type <= 15; }
  static bool is_member_record(std::int16_t type);

  using Group::Group;

  Type type() const override { return kind; }
  std::string_view state_name() const override { return is_empty() ? "Empty" : "Stable"; }
  std::string_view protocol_type() const override { return "share"; }
  bool is_empty() const override { return members_.empty(); }
  std::size_t member_count() const override { return members_.size(); }
  // A share group has no committed offsets.
  ErrorCode check_commit(const Committer& /*who*/) const override { return ErrorCode::group_id_not_found; }
  ErrorCode check_fetch(std::string_view /*member_id*/, std::int32_t /*epoch*/) const override {
    return ErrorCode::none;
  }
  ErrorCode check_offset_delete() const override { return ErrorCode::group_id_not_found; }
  ErrorCode check_delete() const override { return is_empty() ? ErrorCode::none : ErrorCode::non_empty_group; }
  bool is_subscribed_to(std::string_view topic) const override { return topics_.contains(topic); }
  std::optional<std::int64_t> idle_since(std::int64_t /*committed*/, std::string_view /*topic*/) const override {
    return std::nullopt;
  }
  void add_tombstones(std::vector<StateRecord>& records) const override;
  Violation invariant_violation(const Timers& timers) const override;
  Violation preserved_violation() const override;

  const GroupEpochs& epochs() const { return epochs_; }
  std::int64_t metadata_hash() const { return metadata_hash_; }
  const ById<ShareMember>& members() const { return members_; }
  const ShareMember* find(std::string_view member) const;
  const Partitions* target_of(std::string_view member) const;
  // Subscribed topics with their numbers of subscribers.
  const ById<std::size_t>& topics() const { return topics_; }
  const ShareStateIndex& state() const { return state_; }

  // Returns false if the value cannot be decoded.
  bool apply(const GroupRecordKey& key, std::optional<ByteView> value);

  // The metadata offset at which the subscribed topics were last compared with the state index and the assignment.
  // Reset by each record that may change the result.
  Offset reviewed_at = no_offset;
  // After a failed initialization.
  Instant retry_at;
  Duration retry_pause;

 private:
  void set_details(std::string_view member, ShareMember::Details details);

  GroupEpochs epochs_;  // Preserved: each member's epoch <= the assignment epoch <= the group epoch.
  std::int64_t metadata_hash_ = 0;
  // Invariant: each has a session timer. Preserved: one that is at the assignment epoch has nothing beyond its target.
  ById<ShareMember> members_;
  // Preserved: only of members. Their partitions are initialized, unless the topic was deleted.
  ById<GroupValue<Partitions>> targets_;
  ById<std::size_t> topics_;           // Invariant: it equals a count over `members_`.
  GroupValue<ShareStateIndex> state_;  // Preserved: a topic that is being deleted has no other entry.
};

namespace share_records {

StateRecord epoch(std::string_view group, std::int32_t epoch, std::int64_t metadata_hash);
StateRecord assignment_epoch(std::string_view group, std::int32_t epoch, WallTime now);
StateRecord state(std::string_view group, const ShareStateIndex& index);
StateRecord details(std::string_view group, std::string_view member, const ShareMember::Details& details);
StateRecord target(std::string_view group, std::string_view member, const Partitions& partitions);
StateRecord current(std::string_view group, std::string_view member, const ShareMember::Current& current);
// In the order that Kafka's loader requires.
std::vector<StateRecord> member_tombstones(std::string_view group, std::string_view member);

}  // namespace share_records

}  // namespace highwater::group
