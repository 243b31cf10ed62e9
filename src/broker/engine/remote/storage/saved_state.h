// What the store holds beside the segments, so that a cluster can be restored from it: the settings and log starts of
// tiered topics, the offsets of groups, and who has taken a topic's objects over (docs/dev/formats/tiered-recovery.md).
// Keys are without the configured prefix.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/uuid.h"
#include "common/io/object_store.h"
#include "common/io/task.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::engine {

inline constexpr std::string_view saved_topics_folder = "highwater/topics/";
inline constexpr std::string_view saved_groups_folder = "highwater/groups/";
inline constexpr std::size_t saved_bytes_max = io::ObjectStore::get_bytes_max - 1;

std::string saved_partition_key(const TopicPartition& partition);
// `offsets` is a partition of `__consumer_offsets`.
std::string saved_groups_key(const TopicPartition& offsets);
// The object holds the id of the restored topic that may delete the segments of `original`.
std::string owner_key(const Uuid& original);

// Each partition of a tiered topic has one.
struct SavedPartition {
  std::string cluster_id;
  std::string topic;
  std::int32_t partitions = 0;
  std::int16_t replication_factor = 0;
  // The topic's own, and retention.ms and retention.bytes as they apply: another cluster may have other defaults.
  configs::ConfigMap settings;
  Offset log_start = 0;     // no object at or above it has been deleted
  Offset uploaded_end = 0;  // segments had the offsets from log_start to there
  // Of `__consumer_offsets`, each of whose partitions has an object. 0 if the offsets of groups are not saved.
  Uuid offsets_topic = {};
  std::int32_t offsets_partitions = 0;
  // These two alone are no reason to write it again.
  ProducerId next_producer_id = 0;
  std::int64_t saved_ms = 0;

  bool operator==(const SavedPartition&) const = default;
};

std::string encode_saved_partition(const SavedPartition& partition);
Result<SavedPartition> parse_saved_partition(std::string_view text);

struct SavedOffset {
  std::string group;
  TopicPartition partition;
  Offset offset = 0;
  std::string metadata;

  bool operator==(const SavedOffset&) const = default;
};

struct SavedGroups {
  std::int64_t saved_ms = 0;
  std::vector<SavedOffset> offsets;
};

// The offsets are encoded one by one, so that a coordinator can pause in between.
void append_saved_offset(std::string& entries, const SavedOffset& offset);
std::string encode_saved_groups(std::string_view entries, std::int64_t saved_ms);
Result<SavedGroups> parse_saved_groups(std::string_view text);

// For small objects. `key` has its prefix.
io::Task<io::ObjectResult<>> write_whole_object(io::ObjectStore& store, std::string key, std::string content);
// Nothing if the object does not exist.
io::Task<io::ObjectResult<std::optional<std::string>>> read_whole_object(io::ObjectStore& store, std::string key);

}  // namespace highwater::engine
