// Segments in an object store, in the format of Aiven's plug-in (docs/dev/formats/tiered-storage.md). One per core. It
// knows nothing of __remote_log_metadata. Every call ends in bounded time, and its task may be destroyed at any point,
// but must not be resumed after this is destroyed. Errors name the object.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/object_keys.h"
#include "common/foundation/base/slice.h"
#include "common/io/file.h"
#include "common/io/object_store.h"
#include "common/io/task.h"
#include "common/machines/configs/tiering_settings.h"

namespace highwater::engine {

class KeyPairs;

// What the program or the simulator supplies.
struct RemoteStorageDeps {
  io::ObjectStoreFactory open_store;
  std::shared_ptr<const KeyPairs> key_pairs;  // null without encryption
  // Of the log directories, by path, where the file system tells it.
  std::map<std::string, std::int64_t> directories_created_ns = {};
};

struct SegmentUpload {
  RemoteSegmentKey segment;  // without custom metadata
  Offset end_offset = 0;     // inclusive
  io::File* log = nullptr;   // open until the task has ended or is destroyed
  std::uint64_t log_bytes = 0;
  // The content of Kafka's files.
  Slice offset_index;
  Slice time_index;
  Slice producer_snapshot;
  Slice leader_epochs;
  std::optional<Slice> transaction_index;
  // For the manifest, so that the segment can be recorded again. Without epochs, it does not describe the segment.
  std::int64_t max_timestamp_ms = -1;
  std::vector<std::pair<Epoch, Offset>> epochs = {};
  Slice log_content = {};  // if `log` is null
};

struct UploadedSegment {
  std::string custom_metadata;  // empty: the record's field is null
  std::uint64_t stored_bytes = 0;
};

// Has the bit 1 << SegmentObject for each object.
using SegmentObjectSet = std::uint8_t;
inline constexpr SegmentObjectSet all_segment_objects = 7;
// By SegmentObject; 0 for one that is not listed.
using SegmentObjectSizes = std::array<std::uint64_t, 3>;

struct SegmentListing {
  std::vector<RemoteSegmentKey> segments;  // those with at least one object; one may recur on the next page
  std::vector<SegmentObjectSet> objects;   // for each of them, those on this page
  std::vector<SegmentObjectSizes> sizes;   // likewise
  std::vector<SegmentObjectSet> archived;  // likewise, those whose storage class cannot be read
  std::string next;                        // the `after` of the next page; empty on the last
};

struct RemoteStorageStats {
  std::uint64_t cached_bytes = 0;   // chunks, indexes and manifests
  std::uint64_t loading_bytes = 0;  // reserved for requests under way
  std::uint64_t cache_hits = 0;
  std::uint64_t cache_misses = 0;
  std::uint64_t bytes_downloaded = 0;
  std::uint64_t bytes_uploaded = 0;
};

// Whether a check has found a fault of the object, and not of the request.
inline bool is_lost(const io::ObjectError& error) {
  return error.kind == io::ObjectError::Kind::missing || error.kind == io::ObjectError::Kind::damaged;
}

// Whether the object may be sound, but cannot be read until an operator restores it or supplies its key.
inline bool is_inaccessible(const io::ObjectError& error) {
  return error.cause == io::ObjectError::Cause::archived || error.cause == io::ObjectError::Cause::no_key;
}

class RemoteStorage {
 public:
  // Sends nothing. The budgets of `settings` are divided by `cores`.
  RemoteStorage(io::Reactor& reactor, const RemoteStorageDeps& deps, const configs::ObjectFormatSettings& settings,
                std::size_t cores);
  ~RemoteStorage();
  RemoteStorage(const RemoteStorage&) = delete;
  RemoteStorage& operator=(const RemoteStorage&) = delete;

  // Writes `log`, `indexes` and `rsm-manifest`. Checks the framing, checksum and offsets of every batch as it goes, so
  // a damaged segment never becomes an object: `source_error`. Holds one chunk and one S3 part in memory; the caller
  // limits the uploads under way. After a failure, call remove().
  io::Task<io::ObjectResult<UploadedSegment>> upload(SegmentUpload upload);
  // Succeeds if the objects do not exist. Those of a restored topic's original stay unless it has taken them over;
  // then the original is refused.
  // Unless the upload has finished, it also looks for unfinished parts.
  enum class Upload : std::uint8_t { unknown, finished };
  io::Task<io::ObjectResult<>> remove(RemoteSegmentKey segment, Upload upload = Upload::unknown);

  // `size` bytes of the segment file from `position` on, fewer only at its end. Usually one or two slices, which are
  // cut without regard to batches. They keep at most 2 MiB more alive than they show. What follows is prefetched. Only
  // encryption protects these bytes: check the batches, and call forget() if they are damaged.
  io::Task<io::ObjectResult<std::vector<Slice>>> read(RemoteSegmentKey segment, std::uint64_t position,
                                                      std::size_t size);
  // The whole file; checked if Highwater wrote it or it is encrypted. Empty if the segment has no transaction index,
  // which takes only the manifest.
  io::Task<io::ObjectResult<Slice>> read_index(RemoteSegmentKey segment, RemoteIndex index);
  // Whether the index has entries, and neither a checksum nor encryption protects them. It takes only the manifest.
  io::Task<io::ObjectResult<bool>> is_unchecked(RemoteSegmentKey segment, RemoteIndex index);
  // Whether the store has the three objects now, with the sizes that follow from a segment file of `file_bytes`. Reads
  // the manifest and the last byte of the others, past the caches, and decrypts the data key. A lost or inaccessible
  // object was seen twice.
  io::Task<io::ObjectResult<>> check(RemoteSegmentKey segment, std::uint64_t file_bytes);
  // The same, but reads all of them, 8 MiB at a time, and checks their decoding, the batches and the checksums.
  io::Task<io::ObjectResult<>> check_content(RemoteSegmentKey segment, std::uint64_t file_bytes, Offset last_offset);
  // Only the manifest and its data key, in one request.
  io::Task<io::ObjectResult<>> check_key(RemoteSegmentKey segment);
  // Drops all that is cached of the segment.
  void forget(const RemoteSegmentKey& segment);
  // For messages, such as s3://bucket/orders-ID/0/00000000000000000000-ID.log.
  std::string object_name(const RemoteSegmentKey& segment, SegmentObject object) const;

  // A page of the segments under the configured prefix and `folder`, which is empty or a partition_folder(). Other
  // objects are skipped. Begin with an empty `after`.
  io::Task<io::ObjectResult<SegmentListing>> list(std::string folder, std::string after);
  // The same for the segments of a partition's folder that begin at offsets from `first` to `last`, and perhaps later
  // ones. The requests do not depend on what lies before them.
  io::Task<io::ObjectResult<SegmentListing>> list_between(std::string folder, Offset first, Offset last,
                                                          std::string after);
  // The same in the folder to which a segment's record points, under the prefix that it names.
  io::Task<io::ObjectResult<SegmentListing>> list_beside(RemoteSegmentKey segment, std::string after);
  // False if the segment's record places its objects elsewhere, so that list() does not show them.
  bool is_listable(const RemoteSegmentKey& segment) const;
  // Compares listed sizes with the segment's record and the present settings. Only check() shows that one is wrong.
  enum class Sizes : std::uint8_t { expected, unexpected, unpredictable };
  Sizes judge_sizes(const RemoteSegmentKey& segment, std::uint64_t file_bytes, const SegmentObjectSizes& sizes) const;
  // With its prefix.
  std::string recorded_folder(const RemoteSegmentKey& segment) const;
  // Whether the store answers and accepts the credentials. Writes nothing.
  io::Task<io::ObjectResult<>> probe();

  // See io::ObjectStore::compute.
  io::Future<io::ObjectResult<Slice>> compute(io::ObjectStore::Computation work);
  RemoteStorageStats stats() const;
  // For the objects that belong to no segment.
  io::ObjectStore& store();

 private:
  struct Body;
  io::Task<io::ObjectResult<SegmentListing>> list_under(std::string prefix, std::string folder, std::string after);

  std::unique_ptr<Body> body_;
};

}  // namespace highwater::engine
