// What `highwater tiered restore` does for one topic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cli/tiered/commands.h"
#include "cli/tiered/saved_topics.h"

namespace highwater::tools::tiered {

struct RestoreOptions : CreationOptions {
  std::string prefix;  // the original's
  bool accepts_partial_transactions = false;
  bool takes_over = false;
};

struct RestoredPartition {
  PartitionName name;
  std::string result = {};
  Offset start = 0;
  Offset end = 0;            // the store has the records in [start, end)
  std::size_t segments = 0;  // that this command has recorded
  std::vector<std::string> notes = {};
  std::vector<std::string> plan = {};  // restore::describe()
  bool is_incomplete = false;          // the command fails
};

// By prefix and topic id, then by partition: up to where its segments are read.
using Originals = std::map<std::pair<std::string, Uuid>, std::map<std::int32_t, Offset>>;

struct RestoredPartitions {
  Uuid topic_id;
  std::vector<RestoredPartition> partitions;
  Originals originals;  // whose objects the topic reads
};

// create_topic.cc: creates each topic with a new id, or continues its restore if it is live. Returns an entry for each.
Result<std::vector<Result<RestoredPartitions>>> create_topics(const Command& command, const RestoreOptions& options,
                                                              std::span<const SavedTopic* const> originals,
                                                              const LiveTopics& live);

// rebuild_metadata.cc: records the segments in the folders of tiered topics that `__remote_log_metadata` lacks. Returns
// an entry for each topic.
Result<std::vector<RestoredPartitions>> rebuild_metadata(const Command& command, const RestoreOptions& options,
                                                         const LiveTopics& topics);

// take_over.cc: lets the topic delete the objects of its originals.
void take_over(const Command& command, const RestoreOptions& options, RestoredPartitions& topic);
// Adds where the segment's objects are, unless that is the topic's own folder.
void note_original(Bucket& bucket, const tiering::NamedPartition& partition, const tiering::RemoteSegment& segment,
                   Originals& originals);

}  // namespace highwater::tools::tiered
