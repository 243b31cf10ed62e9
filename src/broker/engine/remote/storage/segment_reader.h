// Reads pieces and indexes of remote segments through two caches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/engine/remote/storage/manifest.h"
#include "broker/engine/remote/storage/object_cache.h"
#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/engine/remote/storage/segment_objects.h"

namespace highwater::engine {

struct RemotePiece {
  Slice bytes;                   // from the wanted position to the end of its piece; empty at the end of the file
  std::size_t pinned_bytes = 0;  // the memory that `bytes` keeps alive
};

class SegmentReader {
 public:
  // `objects` outlives this.
  SegmentReader(const SegmentObjects& objects, std::size_t cores);

  io::Task<io::ObjectResult<RemotePiece>> read_piece(RemoteSegmentKey segment, std::uint64_t position);
  io::Task<io::ObjectResult<Slice>> read_index(RemoteSegmentKey segment, RemoteIndex index);
  io::Task<io::ObjectResult<bool>> is_unchecked(RemoteSegmentKey segment, RemoteIndex index);
  io::Task<io::ObjectResult<>> check_key(RemoteSegmentKey segment);
  io::Task<io::ObjectResult<>> check(RemoteSegmentKey segment, std::uint64_t file_bytes);
  io::Task<io::ObjectResult<>> check_content(RemoteSegmentKey segment, std::uint64_t file_bytes, Offset last_offset);
  void forget(const RemoteSegmentKey& segment);
  RemoteStorageStats stats() const;

 private:
  using Opened = std::shared_ptr<const OpenedManifest>;

  io::Future<ObjectCache::Outcome> open(const RemoteSegmentKey& segment);
  ObjectCache::Source piece_source(const Opened& opened, std::uint64_t piece);
  std::unexpected<io::ObjectError> fail(const RemoteSegmentKey& segment, io::ObjectError error);

  // Sets `key` to the one that was read last.
  io::Task<io::ObjectResult<Slice>> download_manifest(const RemoteSegmentKey& segment, std::string& key);
  io::Task<ObjectCache::Outcome> load_manifest(RemoteSegmentKey segment);
  io::Task<ObjectCache::Outcome> load_piece(Opened opened, std::uint64_t piece);
  io::Task<ObjectCache::Outcome> load_index(Opened opened, RemoteIndex index);
  io::Task<io::ObjectResult<Slice>> download(const std::string& key, StoredRange range, std::uint64_t object_bytes);
  io::Task<ObjectCache::Outcome> decode(const std::string& key, io::ObjectStore::Computation work);

  const SegmentObjects& objects_;
  std::uint64_t bytes_downloaded_ = 0;
  ObjectCache pieces_;
  ObjectCache indexes_;  // and manifests
};

}  // namespace highwater::engine
