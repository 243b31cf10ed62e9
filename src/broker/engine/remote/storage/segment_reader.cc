#include "broker/engine/remote/storage/segment_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/remote/storage/chunk_codec.h"
#include "broker/engine/remote/storage/segment_checker.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

struct OpenedManifest {
  Manifest manifest;
  ChunkFormat format;
  std::string log_key;
  std::string indexes_key;

  std::uint64_t piece_bytes() const {
    return format.is_plain() ? plain_piece_bytes : chunks_per_piece(manifest.chunk_bytes) * manifest.chunk_bytes;
  }
  StoredRange index_range(RemoteIndex index) const { return manifest.index(index).value_or(StoredRange{}); }
  StoredRange original_range(std::uint64_t piece) const {
    const std::uint64_t position = piece * piece_bytes();
    return {position, std::min(piece_bytes(), manifest.file_bytes - position)};
  }
  StoredRange stored_range(std::uint64_t piece) const {
    if (format.is_plain()) return original_range(piece);
    const std::uint64_t chunks = chunks_per_piece(manifest.chunk_bytes);
    const std::uint64_t position = manifest.stored_position(piece * chunks);
    return {position, manifest.stored_position(std::min((piece + 1) * chunks, manifest.chunk_count())) - position};
  }
};

namespace {

using Kind = io::ObjectError::Kind;

constexpr std::uint64_t manifest_part = remote_index_count;
constexpr std::uint64_t usual_manifest_bytes = 16 << 10;
constexpr std::uint64_t checked_at_once_bytes = 8 << 20;

std::unexpected<io::ObjectError> damaged(std::string_view cause) {
  return std::unexpected(io::ObjectError{Kind::damaged, fmt::format("the object is damaged: {}", cause)});
}

io::ObjectResult<DataKey> unwrap_data_key(const Manifest::Encryption& encryption, const KeyPairs* key_pairs) {
  if (key_pairs == nullptr || !key_pairs->contains(encryption.key_pair))
    return std::unexpected(io::ObjectError{
        Kind::refused,
        fmt::format("the segment is encrypted with the key pair {}: set encryption.enabled=true and list the pair in "
                    "encryption.key.pairs",
                    printable(encryption.key_pair.substr(0, 200))),
        io::ObjectError::Cause::no_key});
  auto key = key_pairs->unwrap(encryption.key_pair, encryption.wrapped_key);
  if (!key) return std::unexpected(io::ObjectError{Kind::refused, key.error().text, io::ObjectError::Cause::no_key});
  if (key->size() != DataKey::key_bytes) return damaged("its data key is not 256 bits long");
  return DataKey{std::move(*key), encryption.associated_data};
}

io::ObjectResult<Slice> open_manifest(const Slice& text, const KeyPairs* key_pairs, OpenedManifest& opened) {
  auto manifest = parse_manifest(as_text(text.view()));
  if (!manifest) return damaged(manifest.error().text);
  opened.manifest = std::move(*manifest);
  opened.format.is_compressed = opened.manifest.is_compressed;
  if (opened.manifest.encryption) {
    auto key = unwrap_data_key(*opened.manifest.encryption, key_pairs);
    if (!key) return std::unexpected(key.error());
    opened.format.data_key = std::move(*key);
  }
  if (opened.original_range(0).size > io::ObjectStore::get_bytes_max)
    return std::unexpected(
        io::ObjectError{Kind::refused, "compressed or encrypted chunks above 64 MiB cannot be read"});
  return Slice();
}

io::ObjectResult<Slice> decode_piece(const OpenedManifest& opened, std::uint64_t piece, const Slice& stored) {
  const Manifest& manifest = opened.manifest;
  Slice original = Slice::allocate(opened.original_range(piece).size);
  ChunkCodec codec(opened.format);
  std::uint64_t chunk = piece * chunks_per_piece(manifest.chunk_bytes);
  const std::uint64_t base = manifest.stored_position(chunk);
  for (std::size_t at = 0; at < original.size(); at += manifest.chunk_bytes, ++chunk) {
    const std::uint64_t position = manifest.stored_position(chunk);
    const auto decoded = codec.decode(
        stored.view().subspan(position - base, manifest.stored_position(chunk + 1) - position),
        original.writable().subspan(at, std::min<std::size_t>(manifest.chunk_bytes, original.size() - at)));
    if (!decoded) return damaged(fmt::format("the chunk at position {}: {}", position, decoded.error().text));
  }
  return original;
}

io::ObjectResult<Slice> decode_index(const OpenedManifest& opened, RemoteIndex index, const Slice& stored) {
  const std::uint64_t position = opened.index_range(index).position;
  const auto& checksums = opened.manifest.index_checksums;
  if (checksums && crypto::crc32c(stored.view()) != (*checksums)[static_cast<std::size_t>(index)])
    return damaged(fmt::format("the index at position {} does not have the checksum in its manifest", position));
  if (!opened.format.data_key) return stored;
  const ChunkFormat format{.data_key = opened.format.data_key};
  Slice original = Slice::allocate(stored.size() - ChunkFormat::encryption_overhead);
  const auto decoded = ChunkCodec(format).decode(stored.view(), original.writable());
  if (!decoded) return damaged(fmt::format("the index at position {}: {}", position, decoded.error().text));
  return original;
}

// Used on the store's threads, one call at a time.
struct ContentCheck {
  std::shared_ptr<const OpenedManifest> opened;
  SegmentChecker batches;
  std::uint32_t checksum = 0;

  // `stored` has the pieces from `first` to before `end`.
  io::ObjectResult<Slice> add(std::uint64_t first, std::uint64_t end, const Slice& stored) {
    const std::uint64_t base = opened->stored_range(first).position;
    for (std::uint64_t piece = first; piece < end; ++piece) {
      const StoredRange range = opened->stored_range(piece);
      Slice bytes = stored.part(range.position - base, range.size);
      if (!opened->format.is_plain()) {
        HW_ASSIGN(bytes, decode_piece(*opened, piece, bytes));
      }
      if (const Result<void> added = batches.add(bytes.view()); !added) return damaged(added.error().text);
      checksum = crypto::crc32c(bytes.view(), checksum);
    }
    if (opened->original_range(end - 1).end() < opened->manifest.file_bytes) return Slice();
    if (const Result<void> finished = batches.finish(); !finished) return damaged(finished.error().text);
    if (opened->manifest.log_checksum.value_or(checksum) != checksum)
      return damaged("its checksum differs from the checksum in its manifest");
    return Slice();
  }
};

std::uint64_t share(std::int64_t bytes, std::size_t cores) { return static_cast<std::uint64_t>(bytes) / cores; }

}  // namespace

SegmentReader::SegmentReader(const SegmentObjects& objects, std::size_t cores)
    : objects_(objects),
      pieces_(objects.reactor, share(objects.settings.chunk_cache_bytes, cores), objects.settings.chunk_retention),
      indexes_(objects.reactor, share(objects.settings.index_cache_bytes, cores), objects.settings.index_retention) {}

io::Task<io::ObjectResult<RemotePiece>> SegmentReader::read_piece(RemoteSegmentKey segment, std::uint64_t position) {
  const auto found = co_await open(segment);
  if (!found) co_return std::unexpected(found.error());
  const Opened& opened = found->manifest;
  const std::uint64_t file_bytes = opened->manifest.file_bytes;
  if (position >= file_bytes) co_return RemotePiece{};
  const std::uint64_t piece_bytes = opened->piece_bytes();
  const std::uint64_t piece = position / piece_bytes;
  const std::size_t skipped = position % piece_bytes;
  auto pending = pieces_.get({segment.partition, segment.id, piece}, piece_source(opened, piece));
  // A reader that continues arrives at the start of a piece; a lookup seldom does.
  const std::uint64_t ahead = skipped == 0 ? static_cast<std::uint64_t>(objects_.settings.prefetch_bytes) : 0;
  const std::uint64_t end = std::min(file_bytes, (piece + 1) * piece_bytes + ahead);
  for (std::uint64_t next = piece + 1; next * piece_bytes < end; ++next)
    pieces_.prefetch({segment.partition, segment.id, next}, piece_source(opened, next));
  const auto loaded = co_await std::move(pending);
  if (!loaded) co_return fail(segment, loaded.error());
  co_return RemotePiece{loaded->bytes.part(skipped, loaded->bytes.size() - skipped), loaded->bytes.size()};
}

io::Task<io::ObjectResult<Slice>> SegmentReader::read_index(RemoteSegmentKey segment, RemoteIndex index) {
  const auto found = co_await open(segment);
  if (!found) co_return std::unexpected(found.error());
  const Opened& opened = found->manifest;
  const StoredRange range = opened->index_range(index);
  if (range.size == 0) co_return Slice();
  const CacheKey key{segment.partition, segment.id, static_cast<std::uint64_t>(index)};
  ObjectCache::Source source{range.size * (opened->format.data_key ? 2 : 1),
                             [this, opened, index] { return load_index(opened, index); }};
  const auto loaded = co_await indexes_.get(key, std::move(source));
  if (!loaded) co_return fail(segment, loaded.error());
  co_return loaded->bytes;
}

io::Task<io::ObjectResult<bool>> SegmentReader::is_unchecked(RemoteSegmentKey segment, RemoteIndex index) {
  const auto found = co_await open(segment);
  if (!found) co_return std::unexpected(found.error());
  const OpenedManifest& opened = *found->manifest;
  co_return opened.index_range(index).size > 0 && !opened.manifest.index_checksums && !opened.format.data_key;
}

io::Task<io::ObjectResult<>> SegmentReader::check_key(RemoteSegmentKey segment) {
  const auto found = co_await load_manifest(std::move(segment));
  if (!found) co_return std::unexpected(found.error());
  co_return io::ObjectResult<>();
}

io::Task<io::ObjectResult<>> SegmentReader::check(RemoteSegmentKey segment, std::uint64_t file_bytes) {
  std::string key;
  auto text = co_await download_manifest(segment, key);
  if (!text) co_return std::unexpected(text.error());
  const auto opened = std::make_shared<OpenedManifest>();
  const Manifest* const manifest = &opened->manifest;
  io::ObjectStore::Computation work = [text = std::move(*text), key_pairs = objects_.key_pairs, opened,
                                       file_bytes]() -> io::ObjectResult<Slice> {
    HW_TRY(open_manifest(text, key_pairs.get(), *opened));
    const std::uint64_t stated = opened->manifest.file_bytes;
    if (stated != file_bytes)
      return damaged(fmt::format("it describes a segment of {} bytes instead of {}", stated, file_bytes));
    return Slice();
  };
  const auto decoded = co_await decode(key, std::move(work));
  if (!decoded) co_return std::unexpected(decoded.error());
  for (const SegmentObject object : {SegmentObject::log, SegmentObject::indexes}) {
    const std::uint64_t size =
        object == SegmentObject::log ? manifest->stored_position(manifest->chunk_count()) : manifest->indexes_bytes();
    const StoredRange last_byte = size == 0 ? StoredRange{} : StoredRange{size - 1, 1};
    key = objects_.recorded_key(segment, object);
    const auto read = co_await download(key, last_byte, size);
    if (!read) co_return std::unexpected(read.error());
  }
  co_return io::ObjectResult<>();
}

io::Task<io::ObjectResult<>> SegmentReader::check_content(RemoteSegmentKey segment, std::uint64_t file_bytes,
                                                          Offset last_offset) {
  const auto found = co_await load_manifest(segment);
  if (!found) co_return std::unexpected(found.error());
  const Opened& opened = found->manifest;
  const Manifest& manifest = opened->manifest;
  if (manifest.file_bytes != file_bytes)
    co_return objects_.error(
        Kind::damaged, opened->log_key,
        fmt::format("its manifest states {} bytes instead of {}", manifest.file_bytes, file_bytes));
  const auto content =
      std::make_shared<ContentCheck>(ContentCheck{opened, {segment.start_offset, last_offset, file_bytes}});
  const std::uint64_t pieces = (file_bytes + opened->piece_bytes() - 1) / opened->piece_bytes();
  const std::uint64_t step = std::max<std::uint64_t>(checked_at_once_bytes / opened->piece_bytes(), 1);
  for (std::uint64_t first = 0; first < pieces; first += step) {
    const std::uint64_t end = std::min(first + step, pieces);
    const std::uint64_t position = opened->stored_range(first).position;
    const StoredRange range{position, opened->stored_range(end - 1).end() - position};
    auto stored = co_await download(opened->log_key, range, manifest.stored_position(manifest.chunk_count()));
    if (!stored) co_return std::unexpected(stored.error());
    io::ObjectStore::Computation work = [content, first, end, stored = std::move(*stored)] {
      return content->add(first, end, stored);
    };
    const auto added = co_await decode(opened->log_key, std::move(work));
    if (!added) co_return std::unexpected(added.error());
  }
  for (std::size_t i = 0; i < remote_index_count; ++i) {
    const auto index = static_cast<RemoteIndex>(i);
    if (opened->index_range(index).size == 0) continue;
    const auto loaded = co_await load_index(opened, index);
    if (!loaded) co_return std::unexpected(loaded.error());
  }
  co_return io::ObjectResult<>();
}

void SegmentReader::forget(const RemoteSegmentKey& segment) {
  pieces_.forget(segment.partition, segment.id);
  indexes_.forget(segment.partition, segment.id);
}

RemoteStorageStats SegmentReader::stats() const {
  return {.cached_bytes = pieces_.cached_bytes() + indexes_.cached_bytes(),
          .loading_bytes = pieces_.loading_bytes() + indexes_.loading_bytes(),
          .cache_hits = pieces_.hits() + indexes_.hits(),
          .cache_misses = pieces_.misses() + indexes_.misses(),
          .bytes_downloaded = bytes_downloaded_};
}

io::Future<ObjectCache::Outcome> SegmentReader::open(const RemoteSegmentKey& segment) {
  return indexes_.get({segment.partition, segment.id, manifest_part},
                      {usual_manifest_bytes, [this, segment] { return load_manifest(segment); }});
}

ObjectCache::Source SegmentReader::piece_source(const Opened& opened, std::uint64_t piece) {
  const std::uint64_t decoded = opened->format.is_plain() ? 0 : opened->original_range(piece).size;
  return {opened->stored_range(piece).size + decoded, [this, opened, piece] { return load_piece(opened, piece); }};
}

// The cached manifest may be what is wrong.
std::unexpected<io::ObjectError> SegmentReader::fail(const RemoteSegmentKey& segment, io::ObjectError error) {
  if (error.kind == Kind::damaged) indexes_.forget(segment.partition, segment.id);
  return std::unexpected(std::move(error));
}

io::Task<io::ObjectResult<Slice>> SegmentReader::download_manifest(const RemoteSegmentKey& segment, std::string& key) {
  key = objects_.key(segment, SegmentObject::manifest);
  auto text = co_await objects_.store->get(key, 0, manifest_bytes_max);
  const std::string recorded = objects_.recorded_key(segment, SegmentObject::manifest);
  if (!text && text.error().kind == Kind::missing && recorded != key) {
    key = recorded;
    text = co_await objects_.store->get(key, 0, manifest_bytes_max);
  }
  if (text) bytes_downloaded_ += text->size();
  co_return text;
}

io::Task<ObjectCache::Outcome> SegmentReader::load_manifest(RemoteSegmentKey segment) {
  std::string key;
  auto text = co_await download_manifest(segment, key);
  if (!text) co_return std::unexpected(text.error());
  const auto opened = std::make_shared<OpenedManifest>();
  opened->log_key = objects_.recorded_key(segment, SegmentObject::log);
  opened->indexes_key = objects_.recorded_key(segment, SegmentObject::indexes);
  io::ObjectStore::Computation work = [text = std::move(*text), key_pairs = objects_.key_pairs, opened] {
    return open_manifest(text, key_pairs.get(), *opened);
  };
  const auto decoded = co_await decode(key, std::move(work));
  if (!decoded) co_return decoded;
  const Manifest& manifest = opened->manifest;
  const std::size_t secrets =
      manifest.encryption ? manifest.encryption->wrapped_key.size() + 2 * manifest.encryption->associated_data.size()
                          : 0;
  co_return CachedPart{.manifest = opened,
                       .memory_bytes = sizeof(OpenedManifest) + 2 * opened->log_key.size() + secrets +
                                       manifest.chunk_ends.capacity() * sizeof(std::uint64_t)};
}

io::Task<ObjectCache::Outcome> SegmentReader::load_piece(Opened opened, std::uint64_t piece) {
  const std::uint64_t object_bytes = opened->manifest.stored_position(opened->manifest.chunk_count());
  auto stored = co_await download(opened->log_key, opened->stored_range(piece), object_bytes);
  if (!stored) co_return std::unexpected(stored.error());
  if (opened->format.is_plain()) co_return CachedPart{.bytes = *stored, .memory_bytes = stored->size()};
  io::ObjectStore::Computation work = [opened, piece, stored = std::move(*stored)] {
    return decode_piece(*opened, piece, stored);
  };
  co_return co_await decode(opened->log_key, std::move(work));
}

io::Task<ObjectCache::Outcome> SegmentReader::load_index(Opened opened, RemoteIndex index) {
  auto stored = co_await download(opened->indexes_key, opened->index_range(index), opened->manifest.indexes_bytes());
  if (!stored) co_return std::unexpected(stored.error());
  io::ObjectStore::Computation work = [opened, index, stored = std::move(*stored)] {
    return decode_index(*opened, index, stored);
  };
  co_return co_await decode(opened->indexes_key, std::move(work));
}

// At the object's end it asks for one more byte, so that a manifest that states too little is noticed.
io::Task<io::ObjectResult<Slice>> SegmentReader::download(const std::string& key, StoredRange range,
                                                          std::uint64_t object_bytes) {
  if (range.size >= io::ObjectStore::get_bytes_max)
    co_return objects_.error(Kind::refused, key, "a chunk or an index of 64 MiB or more cannot be read");
  const std::size_t wanted = range.size + (range.end() == object_bytes ? 1 : 0);
  auto bytes = co_await objects_.store->get(key, range.position, wanted);
  if (!bytes) co_return bytes;
  bytes_downloaded_ += bytes->size();
  if (bytes->size() != range.size)
    co_return objects_.error(Kind::damaged, key,
                             fmt::format("the object is damaged: it is {} than the {} bytes that its manifest states",
                                         bytes->size() < range.size ? "shorter" : "longer", object_bytes));
  co_return bytes;
}

io::Task<ObjectCache::Outcome> SegmentReader::decode(const std::string& key, io::ObjectStore::Computation work) {
  auto bytes = co_await objects_.store->compute(std::move(work));
  if (!bytes) {
    bytes.error().text = objects_.store->name_of(key) + ": " + bytes.error().text;
    co_return std::unexpected(bytes.error());
  }
  co_return CachedPart{.bytes = *bytes, .memory_bytes = bytes->size()};
}

}  // namespace highwater::engine
