// Reads the offsets of consumer, streams and share groups on the source, and commits them on the target as
// mirror/inventory/group_plan.h decides. Between the two they wait for their cut. All calls block.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "mirror/connector/state.h"
#include "mirror/inventory/group_plan.h"

namespace highwater::connect::offset_mirror {

using mirroring::CopiedRanges;

class GroupCopier {
 public:
  using Offsets = std::map<std::string, mirroring::GroupOffsets>;

  // All but `config` outlive the object. `state` has the checksums of what the groups were given.
  GroupCopier(const Config& config, mirroring::Clusters& clusters, MirrorState& state,
              const mirroring::Inventory& inventory)
      : clusters_(&clusters), filter_(config, "groups"), state_(&state), inventory_(&inventory) {}

  // Reads some groups. Once all have had their turn, it returns those that differ from the target, and the next call
  // begins again. `earlier_ends` are the source's.
  TaskResult<std::optional<Offsets>> read(const mirroring::TopicScope& scope, const kafka::Offsets& earlier_ends);
  bool has_read() const { return has_read_; }
  // When the last complete reading began, by the wall clock.
  std::optional<std::int64_t> read_ms() const { return read_ms_; }
  // The next read() begins again, and also returns the groups that have not moved on the source.
  void start_over();

  // They replace those that are not committed yet.
  void offer(Offsets offsets);
  void withdraw_offers() { offered_.clear(); }
  bool has_offers() const { return !offered_.empty(); }
  // Commits some of the offered groups.
  void commit(const CopiedRanges& ranges);

  // For a promotion of these partitions, after a read(). Returns why it must be refused: a consumer can still move on
  // the source. Other groups with members there get a remark.
  TaskResult<std::optional<std::string>> find_readers(const CopiedRanges& ranges);
  // Moves the groups that had to be clamped, without the source.
  void catch_up(const CopiedRanges& ranges);
  // Moves back the copied groups that are beyond the final ends, because the target has lost records. They would skip
  // new ones. Needs no source.
  void limit_to(const CopiedRanges& ranges);

  // Nothing before the first read() is complete. `waiting` is why offsets are not offered, if that is known; it is
  // shown for groups that were copied before only if `overdue` has it too.
  std::optional<mirroring::Items> items(const std::string& waiting, const std::string& overdue) const;
  // Of the first group that could not be read or committed.
  std::optional<TaskError> failure() const;
  // As listed last: those that read the mirror's topics, and the names of those that read only others.
  std::vector<kafka::GroupName> related() const;
  std::set<std::string> unrelated() const;

 private:
  struct Group {
    kafka::GroupName name;
    bool is_listed = true;  // by the source; otherwise the target still has offsets from it
    bool is_excluded = false;
    std::optional<mirroring::GroupOffsets> offsets;  // on the source, of mirrored topics
    mirroring::TopicNames topics;                    // of the mirror, in which it has offsets
    mirroring::TopicNames other_topics;              // in which it has offsets too
    mirroring::TopicNames moved;                     // while this task has watched
    bool is_unrelated = false;
    bool was_given = false;                          // offsets of a mirrored topic, as of the last reading
    std::optional<mirroring::GroupOffsets> applied;  // what the target has, unless its consumers have moved on since
    std::optional<mirroring::Item> outcome;
    std::optional<TaskError> read_failure, write_failure;
    std::optional<mirroring::GroupOffsets> limit;  // the target is known not to be beyond these
    std::string remark;                            // at a promotion
  };

  TaskResult<> list_groups();
  TaskResult<> add_unlisted(std::map<std::string, Group>& known);
  Group& add_group(const kafka::GroupName& name, std::map<std::string, Group>& known);
  void read_group(Group& group, const mirroring::TopicScope& scope, const kafka::Offsets& earlier_ends);
  bool is_further_on_target(const Group& group, const mirroring::TopicScope& scope);
  void move_back(Group& group);
  bool differs(const Group& group) const;
  bool was_given(const Group& group, const std::function<bool(const std::string& topic)>& counts) const;
  void apply(Group& group, const mirroring::GroupOffsets& offsets, const CopiedRanges& ranges);
  kafka::Result<mirroring::Item> write(const Group& group, const mirroring::GroupOffsets& offsets,
                                       const CopiedRanges& ranges);

  mirroring::Clusters* clusters_;
  mirroring::NameFilter filter_;
  MirrorState* state_;
  const mirroring::Inventory* inventory_;
  std::map<std::string, Group> groups_;
  std::deque<std::string> due_;  // in this pass
  Offsets offered_;
  bool has_read_ = false;
  std::optional<std::int64_t> read_ms_;
  std::int64_t listed_ms_ = 0;
  bool may_be_hidden_ = false;  // all groups of the source
  std::optional<TaskError> limit_failure_;
};

}  // namespace highwater::connect::offset_mirror
