// Compares a partition with its copy, record by record, while both are written, compacted and cut by retention.
//
// A record that only one side has is no difference if the other side's retention has removed it, or its compaction:
// that side then has a later record with the key, or neither side has a value for the key any more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "mirror/cli/record_stream.h"
#include "toolkit/comparison/report.h"

namespace highwater::mirror_cli {

// Read the offsets in this order, so that a running mirror cannot make them contradict each other.
struct PartitionFacts {
  Offset source_start = 0;
  Offset copied_end = 0;  // the copy should have all records below it
  Offset source_end = 0;  // the high watermark

  bool is_final = false;         // promoted or failed over: what the source has beyond `copied_end` is missing
  bool has_own_records = false;  // the copy was written to since
  bool is_compacted = false;     // on either side
  bool is_purged = false;        // by a Kafka Streams application, on the side where that runs
  std::int64_t expired_up_to = INT64_MIN;       // below its start, the copy may lack records up to this timestamp
  std::size_t compacted_keys_max = 10'000'000;  // that only one side has at a time
};

tools::comparison::Part compare_partition(std::string name, const PartitionFacts& facts, RecordStream& source,
                                          RecordStream& copy);

// "offset 5", or "offsets 5 to 9".
std::string offsets_text(Offset first, Offset last);

}  // namespace highwater::mirror_cli
