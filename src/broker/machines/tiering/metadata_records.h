// The records of `__remote_log_metadata` and its partitioner (docs/dev/formats/tiered-storage.md). Kafka:
// RemoteLogMetadataSerde, RemoteLogMetadataTopicPartitioner.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/machines/tiering/remote_segment.h"
#include "broker/machines/tiering/segment_index.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"

namespace highwater::tiering {

inline constexpr std::string_view metadata_topic = "__remote_log_metadata";

using SegmentChange = std::variant<RemoteSegment, SegmentUpdate>;

struct MetadataRecord {
  NamedPartition partition;
  SegmentChange change;

  bool operator==(const MetadataRecord&) const = default;
};

// The record's value; its key is null.
std::vector<std::uint8_t> encode_record(const NamedPartition& partition, const SegmentChange& change);
// Nothing for the two types that no broker writes. Epochs without records are left out.
Result<std::optional<MetadataRecord>> decode_record(ByteView value);

// Which of the topic's `count` partitions has the records of `partition`.
std::int32_t metadata_partition_of(const TopicPartition& partition, std::int32_t count);

}  // namespace highwater::tiering
