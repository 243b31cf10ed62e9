// Copies the offsets of consumer, streams and share groups. An offset is clamped to the copy, and is not committed
// while the group has members on the target. A group follows the source backwards only from offsets that the mirror
// gave it. All calls block.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "mirror/clusters/groups.h"
#include "mirror/connector/state.h"
#include "mirror/connector/sync_status.h"

namespace highwater::connect::offset_mirror {

struct CopiedRange {
  std::int64_t start = 0, end = 0;
};
using CopiedRanges = std::map<kafka::Partition, CopiedRange>;

class GroupCopier {
 public:
  struct Copies {
    std::function<bool(const kafka::Partition&)> is_mirrored;
    // Called after offsets were read: the partitions whose source is still the log that was copied.
    std::function<CopiedRanges()> confirm;
  };

  // `clusters` and `checksums`, which are durable, outlive the object.
  GroupCopier(const Config& config, mirroring::Clusters& clusters, Copies copies,
              std::map<std::string, GroupChecksums>& checksums)
      : clusters_(&clusters), filter_(config, "groups"), copies_(std::move(copies)), checksums_(&checksums) {}

  // Copies some groups. Returns true when all have had their turn; the next call begins again.
  TaskResult<bool> step();
  // The next step() begins again, and also compares the groups that have not moved on the source.
  void start_over();
  // Moves the groups that the last pass had to clamp, without the source.
  void catch_up(const CopiedRanges& ranges);
  // Moves back the copied groups that are beyond the final ends, because the target has lost records. They would skip
  // new ones. Needs no source.
  void limit_to(const CopiedRanges& ranges);

  const SyncStatus& status() const { return status_; }
  // Of the last pass: the first group that could not be read or committed.
  const std::optional<TaskError>& failure() const { return failure_; }
  // The topics of which the last pass had an offset, but no confirmed range.
  const std::set<std::string>& left_out() const { return left_out_; }

 private:
  struct Group {
    bool is_share = false;
    mirroring::GroupOffsets offsets;    // on the source, of mirrored topics
    mirroring::GroupOffsets committed;  // what the target has, unless its consumers have moved on since
    bool is_copied = false;
  };

  TaskResult<> list_groups();
  kafka::Result<mirroring::GroupOffsets> read(const std::string& name, const Group& group);
  void commit(const std::string& name, Group& group, const CopiedRanges& ranges);
  void apply(const std::string& name, Group& group, const mirroring::GroupOffsets& clamped);
  kafka::Result<mirroring::GroupOutcome> commit_share_offsets(const std::string& name,
                                                              const mirroring::GroupOffsets& offsets);
  void skip(const std::string& name, mirroring::Side side, const kafka::Error& error);

  mirroring::Clusters* clusters_;
  mirroring::NameFilter filter_;
  Copies copies_;
  std::map<std::string, GroupChecksums>* checksums_;
  std::map<std::string, Group> groups_;
  std::deque<std::string> due_;  // in this pass
  SyncStatus status_;
  std::optional<TaskError> failure_;
  std::set<std::string> left_out_;
};

}  // namespace highwater::connect::offset_mirror
