// Learns from the objects of a segment what its record in `__remote_log_metadata` was.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/tiering/remote_segment.h"
#include "cli/tiered/bucket.h"

namespace highwater::tools::tiered {

struct FoundSegments {
  struct Unusable {
    Offset base_offset = 0;
    std::string cause;  // names the object
  };
  // Their custom metadata locates `log` and `indexes`, unless those are in the own folder under the own prefix.
  std::vector<tiering::RemoteSegment> usable;
  std::vector<Unusable> unusable;
  bool is_listed = false;         // it has some object
  bool has_transactions = false;  // as far as the manifests tell
};

// For segments that were listed under `prefix`. Those without a manifest are left out: their upload did not finish.
// Reads each manifest, and the indexes and the last batch of a segment that its manifest does not describe.
Result<FoundSegments> describe_segments(Bucket& bucket, const std::string& prefix,
                                        std::span<const ListedSegment> listed);

// All that the partition has under `prefix`. Fails if two of them conflict.
Result<FoundSegments> describe_partition(Bucket& bucket, const std::string& prefix,
                                         const tiering::NamedPartition& name);

struct StatedSizes {
  std::uint64_t log = 0;
  std::uint64_t indexes = 0;
};
StatedSizes sizes_in(const engine::Manifest& manifest);
// Names an object at `location` that is missing or has another size.
std::optional<std::string> find_wrong_size(Bucket& bucket, const Bucket::Location& location, const ObjectSizes& actual,
                                           const StatedSizes& stated);

// Pairs of segments that have different records at one offset in one leader epoch, so that two clusters have written
// them. Compares one batch where a segment overlaps an earlier one, unless both are among the first `trusted`.
using Conflicts = std::vector<std::pair<std::size_t, std::size_t>>;
Result<Conflicts> find_conflicts(Bucket& bucket, const tiering::NamedPartition& partition,
                                 std::span<const tiering::RemoteSegment> segments, std::size_t trusted);

}  // namespace highwater::tools::tiered
