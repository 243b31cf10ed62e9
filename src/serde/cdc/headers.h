// The headers that accompany change events in Kafka; see docs/dev/formats/connectors.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::cdc {

// On the delete and on the create that an update of the key becomes: the other event's key.
inline constexpr std::string_view new_key_header = "__debezium.newkey";
inline constexpr std::string_view old_key_header = "__debezium.oldkey";

// On a truncate event that the table's rows follow, and on an event after the last of them. Both have the same string,
// which begins with a letter and differs for each such truncate event.
inline constexpr std::string_view reread_begin_header = "__highwater.reread.begin";
inline constexpr std::string_view reread_end_header = "__highwater.reread.end";

// On a truncate event in a topic with several partitions: where each partition ended before it. The worker adds it.
inline constexpr std::string_view partition_ends_header = "__highwater.partition.ends";

// On the records that a repair causes: "read" on rows, and "delete:" with the sink's name on deletes and tombstones.
inline constexpr std::string_view repair_header = "__highwater.repair";

// "u" or "d" on a row without a key that ExtractNewRecordState has made of an update or a delete. Within a sink, also
// "t" on a truncate event that it drops.
inline constexpr std::string_view operation_header = "__highwater.op";

// By the text of repair_header. A repair's delete says nothing about the rows of other copies, which skip it.
bool is_for_other_sink(std::string_view repair, std::string_view connector);

struct PartitionEnds {
  std::string topic_id;  // empty if the topic did not exist
  std::vector<std::int64_t> offsets;
};
// From the text of partition_ends_header.
std::optional<PartitionEnds> parse_partition_ends(std::string_view text);

// Where a truncate event was read.
struct TruncatePlace {
  std::string_view topic_id;
  std::int32_t partition_count = 1;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};
// For each partition, the offset below which the event removes rows. Nothing if that is unknown, as with several
// partitions and without the header: the copy then has a gap.
std::optional<std::vector<std::int64_t>> truncate_boundary(const std::optional<PartitionEnds>& ends,
                                                           const TruncatePlace& place);

}  // namespace highwater::cdc
