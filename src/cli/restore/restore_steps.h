// Copies a topic from its backups and the bucket into a running cluster (docs/dev/formats/backup.md#restoring-a-topic).
//
//   read all copies ─► compare with the topic, if it exists ─► create or lock it ─► append
//                   ─► set the log starts ─► commit the groups' offsets ─► unlock
//
// Nothing is written before the first two have passed, and every step can be repeated.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/restore/original_topic.h"
#include "cli/tiered/commands.h"

namespace highwater::tools::topic_restore {

struct TopicOptions : tiered::CreationOptions {
  std::string topic;
  std::string target;
  std::optional<Uuid> topic_id = {};
  std::set<std::int32_t> partitions = {};  // empty: all
  std::int64_t until_ms = INT64_MAX;
  bool skips_active_groups = false;
};

struct PartitionReport {
  std::int32_t index = 0;
  std::string result;
  Offset start = 0;  // the copies have the offsets [start, end)
  Offset end = 0;
  std::int64_t records = 0;
  std::vector<std::string> notes;
};

struct TopicReport {
  std::vector<PartitionReport> partitions;
  std::vector<std::string> notes;
  std::optional<std::string> refusal;  // why nothing was written
  bool is_written = false;
};

Result<TopicReport> restore_topic(const Sources& sources, const TopicOptions& options);

}  // namespace highwater::tools::topic_restore
