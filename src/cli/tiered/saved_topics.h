// The topics and the offsets of groups that a prefix of the store holds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/engine/remote/storage/saved_state.h"
#include "cli/tiered/bucket.h"

namespace highwater::tools::tiered {

struct SavedTopic {
  std::string name;  // empty if only a damaged object has it
  Uuid id;
  std::int32_t partitions = 0;  // at least
  std::size_t segments = 0;     // with a manifest
  // False for a restore that was given up before it had written more than manifests.
  bool has_own_objects = false;
  bool is_taken_over = false;
  // That of its first partition that has a sound one. Earlier releases and Apache Kafka save none.
  std::optional<engine::SavedPartition> description = {};
  std::string damage = {};  // of the first one that is not sound
};

// Nothing if the object does not exist.
io::Task<io::ObjectResult<std::optional<engine::SavedPartition>>> read_saved_partition(Bucket& bucket,
                                                                                       std::string prefix,
                                                                                       TopicPartition partition);

// With `names`, other topics may be incomplete or missing.
Result<std::map<Uuid, SavedTopic>> find_saved_topics(Bucket& bucket, const std::string& prefix,
                                                     std::span<const std::string> names);

struct SavedGroupOffsets {
  struct Entry {
    Offset offset = 0;
    std::string metadata;
    std::int64_t saved_ms = 0;
  };
  // By topic id, group and partition.
  std::map<Uuid, std::map<std::string, std::map<std::int32_t, Entry>>> by_topic;
  // By partition of `__consumer_offsets`, for each object that exists: its damage, or nothing.
  std::map<TopicPartition, std::optional<std::string>> objects;
};
Result<SavedGroupOffsets> find_saved_offsets(Bucket& bucket, const std::string& prefix);

}  // namespace highwater::tools::tiered
