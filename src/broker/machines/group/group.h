// What every kind of group is to offsets, lists and deletion. The kinds are ClassicGroup (members assign partitions
// among themselves), ConsumerGroup (the coordinator does, KIP-848), ShareGroup and StreamsGroup.
// Kafka: org.apache.kafka.coordinator.group.Group.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/coordination/machine.h"
#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/counted_state.h"
#include "common/foundation/base/invariants.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"
#include "common/protocol/api/error_code.h"

namespace highwater::group {

using api::ErrorCode;
using coordination::decode_key;
using coordination::decode_value;
using coordination::encoded_key;
using coordination::encoded_value;
using coordination::record_type;
using coordination::state_record;
using coordination::tombstone;

// Who commits offsets, as the request says it.
struct Committer {
  std::string_view member_id;
  std::optional<std::string_view> instance_id;
  std::int32_t generation_or_epoch = -1;
  bool is_transactional = false;
  std::int16_t version = 0;

  // A transactional producer that does not say which member it works for.
  bool names_nobody() const {
    return is_transactional && generation_or_epoch == -1 && member_id.empty() && !instance_id;
  }
};

struct CommitTopic {
  std::string_view name;
  Uuid id;
};

class Timers;

class Group : public CountedObject<StateKind::groups> {
 public:
  enum class Type : std::uint8_t { classic, consumer, share, streams };

  explicit Group(std::string id) : id_(std::move(id)) {}
  virtual ~Group() = default;
  Group(const Group&) = delete;
  Group& operator=(const Group&) = delete;

  const std::string& id() const { return id_; }
  virtual Type type() const = 0;
  std::string_view type_name() const { return type() == Type::classic ? "classic" : protocol_type(); }
  // "Stable", "Empty", "PreparingRebalance", "Assigning", ...
  virtual std::string_view state_name() const = 0;
  // "consumer" for groups of consumers; empty for a classic group that only keeps offsets.
  virtual std::string_view protocol_type() const = 0;
  virtual bool is_empty() const = 0;
  virtual std::size_t member_count() const = 0;
  // Somebody was given a member id to join with, and has not come yet.
  virtual bool has_pending_members() const { return false; }

  // What offset requests hear. none: go on.
  virtual ErrorCode check_commit(const Committer& who) const = 0;
  // The same for one partition of the request. A member whose epoch is older than the group's may still commit what it
  // had by then (KIP-1251); one partition that it may not refuses the whole request.
  virtual ErrorCode check_partition_commit(const Committer& who, const CommitTopic& topic,
                                           std::int32_t partition) const {
    static_cast<void>(who);
    static_cast<void>(topic);
    static_cast<void>(partition);
    return ErrorCode::none;
  }
  // Only asked where the request names a member or an epoch.
  virtual ErrorCode check_fetch(std::string_view member_id, std::int32_t member_epoch) const = 0;
  virtual ErrorCode check_offset_delete() const = 0;
  virtual ErrorCode check_delete() const = 0;
  // Whether a member subscribes to the topic: OffsetDelete refuses offsets of such a topic.
  virtual bool is_subscribed_to(std::string_view topic) const = 0;
  // An offset may go once this time lies longer ago than offsets.retention.minutes; `commit_timestamp` is when the
  // offset was committed. Nothing: offsets of this group do not expire now. Kafka: OffsetExpirationCondition.
  virtual std::optional<std::int64_t> idle_since(std::int64_t commit_timestamp, std::string_view topic) const = 0;
  // The tombstones that end the group.
  virtual void add_tombstones(std::vector<coordination::StateRecord>& records) const = 0;

  // Each kind states its invariants beside its fields (invariants.cc). Those marked "Invariant" hold whatever the log
  // contained. Those marked "Preserved" may be false of a group that was loaded, or converted from the assignment of a
  // classic leader, but no event makes them false.
  virtual Violation invariant_violation(const Timers& timers) const = 0;
  virtual Violation preserved_violation() const = 0;

  // For consumer and streams groups, whose records have no field for the time at which they became empty. A departure
  // begins an epoch, so a load takes the time from the timestamp of the epoch's record.
  void note_departure(WallTime time) { last_departure_ms_ = time.ms; }

 protected:
  // Unlike in Apache Kafka, the offsets of an empty group are not idle for longer than it has been empty.
  std::int64_t commit_or_departure(std::int64_t commit_timestamp) const {
    return is_empty() && last_departure_ms_ > commit_timestamp ? last_departure_ms_ : commit_timestamp;
  }

 private:
  std::int64_t last_departure_ms_ = -1;
  GroupText id_;
};

}  // namespace highwater::group
