// Learns from the objects of a segment what its record in `__remote_log_metadata` was, and compares segments. The
// arguments of a call outlive its task.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/manifest.h"
#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

RemoteSegmentKey key_of(const tiering::NamedPartition& partition, const tiering::RemoteSegment& segment);

// `key` has its prefix.
io::Task<io::ObjectResult<Manifest>> read_manifest(io::ObjectStore& store, std::string key);
// The failure has a remedy if the object is lost.
io::Task<Result<Slice>> read_stored_index(RemoteStorage& storage, RemoteSegmentKey key, RemoteIndex index);
std::unexpected<Failure> damaged_indexes(const RemoteStorage& storage, const RemoteSegmentKey& key,
                                         std::string_view cause);

struct StoredPlace {
  std::string prefix;      // under which the segment was listed
  std::string own_prefix;  // of the storage
  WallTime now;
};
struct DescribedSegment {
  // Its custom metadata locates `log` and `indexes`, unless those are in the own folder under the own prefix.
  tiering::RemoteSegment segment;
  std::uint64_t log_bytes = 0;  // the sizes that those two must have
  std::uint64_t indexes_bytes = 0;
  bool has_transactions = false;  // as far as the manifest tells
};
// Reads the manifest, and the indexes and the last batch of a segment that its manifest does not describe.
io::Task<io::ObjectResult<DescribedSegment>> describe_segment(RemoteStorage& storage, StoredPlace place,
                                                              RemoteSegmentKey key);

struct BatchIdentity {
  Offset base_offset = 0;
  Offset last_offset = 0;
  Epoch leader_epoch = no_epoch;
  std::uint32_t checksum = 0;

  bool operator==(const BatchIdentity&) const = default;
};
// Nothing unless `bytes` begins with the header of a batch.
std::optional<BatchIdentity> identify_batch(ByteView bytes);
// The first batch that ends at or above `offset`, or else the last one. Nothing if the segment has none.
io::Task<io::ObjectResult<std::optional<BatchIdentity>>> find_stored_batch(RemoteStorage& storage, RemoteSegmentKey key,
                                                                           std::uint64_t file_bytes, Offset offset);
// Whether both have `offset` in one leader epoch and differ, so that two clusters have written them.
bool are_rival_batches(const BatchIdentity& one, const BatchIdentity& other, Offset offset);

// Pairs each segment with an earlier one that it overlaps, unless both are among the first `trusted`.
std::vector<std::pair<std::size_t, std::size_t>> find_overlaps(std::span<const tiering::RemoteSegment> segments,
                                                               std::size_t trusted);
// Compares one batch of two overlapping segments.
io::Task<Result<bool>> have_other_records(RemoteStorage& storage, const tiering::NamedPartition& partition,
                                          const tiering::RemoteSegment& one, const tiering::RemoteSegment& other);

}  // namespace highwater::engine
