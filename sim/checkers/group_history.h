// What the members of a cluster's groups were told about who owns which partition, and how far each group has read;
// checked as it grows. Pure. What they committed is in registers (registers.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/consumer/group_assignment.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::sim {

class GroupHistory {
 public:
  using Partition = client::GroupPartition;
  using Partitions = client::GroupPartitions;
  using Wrong = std::optional<std::string>;  // a sentence when it cannot be

  // In this run, coordinators delete groups that have neither members nor offsets. The next member then gets a new
  // group, whose generations begin at 1.
  void expect_deletions() { groups_may_end_ = true; }
  // The member is surely in the group until `until`, unless it leaves. If no other member surely is, the group may be a
  // new one, and its former generations are forgotten.
  void belongs(const std::string& group, const std::string& member, Instant now, Instant until);
  void leaves(const std::string& group, const std::string& member) { groups_[group].members.erase(member); }

  // Classic groups: a member was given its partitions in a generation. Nobody else may have them in the same one.
  Wrong assigned(const std::string& group, std::int32_t generation, const std::string& member,
                 const Partitions& partitions);
  // The newest generation of which a member has its assignment.
  std::int32_t generation(const std::string& group) const;

  // Groups of any kind: at `now` the member knows that it owns these, and that nobody may take them away before `until`
  // unless it lets go.
  Wrong confirmed(const std::string& group, const std::string& member, const Partitions& partitions, Instant now,
                  Instant until);
  // The member lets go of what it owned, or was told that it does not own it.
  void released(const std::string& group, const std::string& member, const Partitions& partitions, Instant now);

  // Who commits, and from when to when.
  struct Commit {
    std::string member;
    std::int32_t generation = -1;
    std::int32_t generation_before = -1;  // generation() when the commit was sent
    Instant begin;
    Instant end;
  };
  // The coordinator took it.
  Wrong accepted(const std::string& group, const Partition& partition, const Commit& commit) const;

  // A member begins to read at a committed offset: everything before was read by somebody.
  Wrong begins(const std::string& group, const Partition& partition, Offset offset) const;
  void has_read(const std::string& group, const Partition& partition, Offset next);

  // What a member of any kind reads at present; nothing when it ends.
  void holds(const std::string& group, const std::string& member, Partitions partitions);
  // Why the group cannot be left as it is: somebody's partition is missing, or two have one.
  Wrong unsettled(const std::string& group, const Partitions& all) const;

 private:
  // For certain, as far as the member can know.
  struct Claim {
    Instant from;
    Instant until;
  };
  struct Group {
    std::int32_t generation = -1;
    std::map<std::int32_t, std::map<Partition, std::string>> assigned;  // by generation: who has it
    std::map<Partition, std::map<std::string, Claim>> claims;           // the last one of each member
    std::map<std::string, Instant> members;                             // until when for certain
    std::map<Partition, Offset> read;                                   // everything below was read
    std::map<std::string, Partitions> held;
  };
  std::map<std::string, Group> groups_;
  bool groups_may_end_ = false;
};

}  // namespace highwater::sim
