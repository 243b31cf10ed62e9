// What `__remote_log_metadata` says about one segment in remote storage. Kafka: RemoteLogSegmentMetadata.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/machines/log/epochs.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::tiering {

// The numbers are stored. Only a segment whose copy has finished may be read.
enum class SegmentState : std::int8_t { copy_started = 0, copy_finished = 1, delete_started = 2, delete_finished = 3 };

// What fences have said of a segment (fences.h). The numbers are stored, and only rise. A segment that is not sound is
// still read, but a leader that has its records uploads them again.
enum class Standing : std::uint8_t {
  sound = 0,
  incomplete = 1,  // a leader has found an object missing or of the wrong size
  given_up = 2,    // its copy had not finished; its deletion may be recorded at any time
  disabled = 3,    // tiering was disabled with deletion; likewise
};

// Records and object keys have the topic's name as well as its id.
struct NamedPartition {
  std::string topic;
  TopicPartition id;

  bool operator==(const NamedPartition&) const = default;
};

struct RemoteSegment {
  Uuid id;                 // new for each attempt to upload
  Offset base_offset = 0;  // Kafka's startOffset
  Offset last_offset = 0;  // Kafka's endOffset: the next segment's base offset minus 1
  std::int64_t max_timestamp_ms = -1;
  std::int64_t event_timestamp_ms = 0;  // of the last change of state
  std::int32_t size_bytes = 0;          // of the local file
  NodeId broker = no_node;              // that made the last change
  SegmentState state = SegmentState::copy_started;
  bool is_txn_index_empty = false;  // false does not prove that there is one: old records lack the field
  // Not empty; epochs and offsets rise strictly, within [base_offset, last_offset]. The first entry is above
  // base_offset if the log started inside the segment.
  std::vector<log::EpochEntry> epochs;
  std::optional<std::string> custom_metadata;  // bytes that belong to the storage plug-in
  Standing standing = Standing::sound;         // not part of its record

  // No local copy may be removed for it.
  bool may_vanish() const { return standing >= Standing::given_up; }
  bool operator==(const RemoteSegment&) const = default;
};

}  // namespace highwater::tiering
