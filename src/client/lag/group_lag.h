// How far a group is behind (docs/tools/lag.md). Pure; read_lag.h collects the facts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/client.h"
#include "common/protocol/api/unread.h"

namespace highwater::client::lag {

using admin::Partition;
using api::unread::Basis;
using api::unread::GroupKind;

// Of the oldest unread record.
struct Age {
  enum class State : std::uint8_t {
    not_read,  // nothing is unread, nobody asked, or the budget was spent
    known,
    only_markers,  // the unread offsets hold no record, only transaction markers
    no_timestamp,
    denied,  // the caller lacks READ on the topic
    failed,
  };
  State state = State::not_read;
  std::int64_t ms = 0;  // by the record's timestamp and this machine's clock; never negative

  std::optional<std::int64_t> known_ms() const { return state == State::known ? std::optional(ms) : std::nullopt; }
};

struct Owner {
  std::string member_id;
  std::string client_id;
  std::string host;
  std::optional<std::string> instance_id = {};
  std::string name = {};  // from name_members()
};

// Gives each member a short name that no other has: its instance id or client id. Members that share that also get the
// start of their member id's unique part, which their own logs have.
void name_members(std::vector<Owner>& members);

struct PartitionLag {
  // From the coordinator.
  bool is_stored = false;                 // it has an entry, which in a share group may lack the offset
  std::optional<Offset> offset;           // committed, or a share partition's start offset
  std::vector<Owner> owners;              // more than one only in a share group
  std::optional<std::int64_t> share_lag;  // lower than the distance to the end, if later records are acknowledged

  // From the leader. `end` is the high watermark.
  bool exists = false;  // in the metadata that the caller may see
  std::optional<Offset> start;
  std::optional<Offset> end;
  std::optional<admin::Error> log_error;  // why one of them is missing

  // From count_unread(). Both count offsets, so they include markers and what compaction has removed.
  Basis basis = Basis::unavailable;
  std::optional<std::int64_t> lag;     // as Apache Kafka's tools have it: needs an offset, and may be negative
  std::optional<std::int64_t> unread;  // what is left to read

  Age age;

  // Whether Apache Kafka's tools list it.
  bool is_stored_or_assigned() const { return is_stored || !owners.empty(); }
  // Only if `unread` is above 0.
  Offset first_unread() const { return basis == Basis::committed ? offset.value_or(0) : start.value_or(0); }
};

void count_unread(PartitionLag& partition, GroupKind kind);

struct GroupLag {
  GroupKind kind = GroupKind::subscribed;
  std::string state;
  std::vector<Owner> members;  // sorted by name
  // In both cases the assignment is unknown, so topics in which the group has no offset are missing.
  std::optional<admin::Error> members_error;
  bool is_rebalancing = false;
  // Every partition of each topic in which the group has an offset or an assignment.
  std::map<Partition, PartitionLag> partitions;
};

struct Total {
  std::int64_t unread = 0;
  bool is_complete = true;  // otherwise `unread` is a lower bound
  // The sum of Apache Kafka's figure over the partitions with an offset; nothing if there is none, or one is unknown.
  std::optional<std::int64_t> committed_lag;
  std::optional<Partition> oldest;  // has the oldest unread record of those whose age is known
  std::int64_t age_ms = 0;          // of that record
  bool has_all_ages = true;         // otherwise `age_ms` is a lower bound
};

Total total_of(const GroupLag& group);
std::map<std::string, Total> totals_by_topic(const GroupLag& group);

struct MemberLag {
  Owner member;
  std::vector<Partition> partitions;
  Total total;
};

// In the order of `members`. Those of a share group share partitions, so their totals overlap.
std::vector<MemberLag> totals_by_member(const GroupLag& group);

struct ResetScope {
  admin::Partitions covered;
  std::vector<Partition> left_out;  // the group has no offset in them
};

enum class Reset : std::uint8_t { to_position, by_shift };

// Of a reset of the whole group. A stopped group has no assignment, so it covers the partitions of its topics that
// have no offset, unless its consumers choose their partitions.
ResetScope scope_of_reset(const GroupLag& group, Reset reset);

}  // namespace highwater::client::lag
