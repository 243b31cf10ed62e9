#include "broker/engine/remote/storage/remote_storage.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/remote/storage/chunk_codec.h"
#include "broker/engine/remote/storage/saved_state.h"
#include "broker/engine/remote/storage/segment_objects.h"
#include "broker/engine/remote/storage/segment_reader.h"
#include "broker/engine/remote/storage/segment_uploader.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

namespace {

// Whether the segment's record points into the folder of another topic, whose owner is now the segment's topic.
io::Task<io::ObjectResult<bool>> is_taken_over(const SegmentObjects& objects, RemoteSegmentKey segment) {
  const CustomMetadata fields = decode_custom_metadata(segment.custom_metadata).value_or(CustomMetadata{});
  const auto original = parse_object_key(fields.object_key.value_or("").append(object_suffix(SegmentObject::log)));
  if (!original || original->partition.topic_id == segment.partition.topic_id) co_return false;
  std::string key =
      fields.object_prefix.value_or(objects.settings.key_prefix) + owner_key(original->partition.topic_id);
  const auto owner = co_await read_whole_object(*objects.store, std::move(key));
  if (!owner) co_return std::unexpected(owner.error());
  co_return *owner == segment.partition.topic_id.to_text();
}

// An original that returns after all must not delete what a restored topic has taken over.
io::Task<io::ObjectResult<>> require_own_folder(const SegmentObjects& objects, Uuid topic_id) {
  const std::string key = objects.settings.key_prefix + owner_key(topic_id);
  const auto owner = co_await read_whole_object(*objects.store, key);
  if (!owner) co_return std::unexpected(owner.error());
  if (!owner->has_value()) co_return io::ObjectResult<>();
  co_return objects.error(io::ObjectError::Kind::refused, key,
                          "a restored cluster has taken over this topic's objects, so this cluster does not delete "
                          "them. If that cluster is gone, remove this object to allow deletions again");
}

// The answer may have been damaged in transit.
bool is_doubtful(const io::ObjectResult<>& checked) {
  return !checked && (is_lost(checked.error()) || checked.error().cause == io::ObjectError::Cause::no_key);
}

}  // namespace

struct RemoteStorage::Body {
  Body(SegmentObjects shared, std::size_t cores)
      : objects(std::move(shared)),
        uploader(objects, objects.settings.upload_bytes_per_second.transform([cores](std::int64_t rate) {
          return std::max<std::int64_t>(1, rate / static_cast<std::int64_t>(cores));
        })),
        reader(objects, cores) {}

  SegmentObjects objects;
  SegmentUploader uploader;
  SegmentReader reader;
};

RemoteStorage::RemoteStorage(io::Reactor& reactor, const RemoteStorageDeps& deps,
                             const configs::ObjectFormatSettings& settings, std::size_t cores)
    : body_(
          std::make_unique<Body>(SegmentObjects{reactor, deps.open_store(reactor), deps.key_pairs, settings}, cores)) {
  HW_CHECK(settings.active_key_pair.empty() || (deps.key_pairs && deps.key_pairs->contains(settings.active_key_pair)));
}

RemoteStorage::~RemoteStorage() = default;

io::Task<io::ObjectResult<UploadedSegment>> RemoteStorage::upload(SegmentUpload upload) {
  return body_->uploader.upload(std::move(upload));
}

io::Task<io::ObjectResult<>> RemoteStorage::remove(RemoteSegmentKey segment, Upload upload) {
  const SegmentObjects& objects = body_->objects;
  forget(segment);
  const auto is_own = co_await require_own_folder(objects, segment.partition.topic_id);
  if (!is_own) co_return is_own;
  const auto owns_original = co_await is_taken_over(objects, segment);
  if (!owns_original) co_return std::unexpected(owns_original.error());
  for (const SegmentObject object : {SegmentObject::log, SegmentObject::indexes, SegmentObject::manifest}) {
    const std::string key = objects.key(segment, object);
    const std::string recorded = objects.recorded_key(segment, object);
    auto removal = upload == Upload::finished ? objects.store->remove_finished(key) : objects.store->remove(key);
    auto removed = co_await std::move(removal);
    // The recorded prefix differs after key.prefix was changed. A record cannot have another object removed.
    if (removed && recorded != key &&
        (*owns_original || recorded.ends_with(main_path(segment).append(object_suffix(object)))))
      removed = co_await objects.store->remove(recorded);
    if (!removed) co_return removed;
  }
  co_return io::ObjectResult<>();
}

io::Task<io::ObjectResult<std::vector<Slice>>> RemoteStorage::read(RemoteSegmentKey segment, std::uint64_t position,
                                                                   std::size_t size) {
  std::vector<Slice> slices;
  while (size > 0) {
    auto piece = co_await body_->reader.read_piece(segment, position);
    if (!piece) co_return std::unexpected(piece.error());
    if (piece->bytes.empty()) break;
    const Slice part = piece->bytes.part(0, std::min(size, piece->bytes.size()));
    const bool pins_much = piece->pinned_bytes - part.size() > plain_piece_bytes;
    slices.push_back(pins_much ? Slice::copy_of(part.view()) : part);
    position += part.size();
    size -= part.size();
  }
  co_return slices;
}

io::Task<io::ObjectResult<Slice>> RemoteStorage::read_index(RemoteSegmentKey segment, RemoteIndex index) {
  return body_->reader.read_index(std::move(segment), index);
}

io::Task<io::ObjectResult<bool>> RemoteStorage::is_unchecked(RemoteSegmentKey segment, RemoteIndex index) {
  return body_->reader.is_unchecked(std::move(segment), index);
}

io::Task<io::ObjectResult<>> RemoteStorage::check_key(RemoteSegmentKey segment) {
  auto checked = co_await body_->reader.check_key(segment);
  if (is_doubtful(checked)) checked = co_await body_->reader.check_key(segment);
  co_return checked;
}

io::Task<io::ObjectResult<>> RemoteStorage::check(RemoteSegmentKey segment, std::uint64_t file_bytes) {
  auto checked = co_await body_->reader.check(segment, file_bytes);
  if (is_doubtful(checked)) checked = co_await body_->reader.check(segment, file_bytes);
  co_return checked;
}

io::Task<io::ObjectResult<>> RemoteStorage::check_content(RemoteSegmentKey segment, std::uint64_t file_bytes,
                                                          Offset last_offset) {
  SegmentReader& reader = body_->reader;
  auto checked = co_await reader.check_content(segment, file_bytes, last_offset);
  if (is_doubtful(checked)) checked = co_await reader.check_content(segment, file_bytes, last_offset);
  co_return checked;
}

void RemoteStorage::forget(const RemoteSegmentKey& segment) { body_->reader.forget(segment); }

std::string RemoteStorage::object_name(const RemoteSegmentKey& segment, SegmentObject object) const {
  return body_->objects.store->name_of(body_->objects.recorded_key(segment, object));
}

io::Task<io::ObjectResult<SegmentListing>> RemoteStorage::list(std::string folder, std::string after) {
  return list_under(body_->objects.settings.key_prefix, std::move(folder), std::move(after));
}

// Azure cannot begin a listing at a key, so the prefix is extended by the digits that both offsets share.
io::Task<io::ObjectResult<SegmentListing>> RemoteStorage::list_between(std::string folder, Offset first, Offset last,
                                                                       std::string after) {
  const std::string low = fmt::format("{:020}", first);
  const std::string high = fmt::format("{:020}", std::max(first, last));
  if (after.empty()) after = body_->objects.settings.key_prefix + folder + low;
  folder.append(low.begin(), std::ranges::mismatch(low, high).in1);
  return list(std::move(folder), std::move(after));
}

io::Task<io::ObjectResult<SegmentListing>> RemoteStorage::list_beside(RemoteSegmentKey segment, std::string after) {
  const CustomMetadata fields = decode_custom_metadata(segment.custom_metadata).value_or(CustomMetadata{});
  std::string prefix = fields.object_prefix.value_or(body_->objects.settings.key_prefix);
  std::string folder = recorded_folder(segment);
  folder.erase(0, prefix.size());
  return list_under(std::move(prefix), std::move(folder), std::move(after));
}

std::string RemoteStorage::recorded_folder(const RemoteSegmentKey& segment) const {
  const std::string key = body_->objects.recorded_key(segment, SegmentObject::log);
  return key.substr(0, key.rfind('/') + 1);
}

io::Task<io::ObjectResult<SegmentListing>> RemoteStorage::list_under(std::string prefix, std::string folder,
                                                                     std::string after) {
  auto page = co_await body_->objects.store->list(prefix + folder, std::move(after));
  if (!page) co_return std::unexpected(page.error());
  SegmentListing listing;
  for (std::size_t i = 0; i < page->keys.size(); ++i) {
    const std::string_view key = page->keys[i];
    auto segment = key.starts_with(prefix) ? parse_object_key(key.substr(prefix.size())) : std::nullopt;
    if (!segment) continue;
    if (listing.segments.empty() || listing.segments.back() != *segment) {
      listing.segments.push_back(std::move(*segment));
      listing.objects.push_back(0);
      listing.sizes.emplace_back();
      listing.archived.push_back(0);
    }
    for (const SegmentObject object : {SegmentObject::log, SegmentObject::indexes, SegmentObject::manifest}) {
      if (!key.ends_with(object_suffix(object))) continue;
      const auto bit = static_cast<SegmentObjectSet>(1U << std::to_underlying(object));
      listing.objects.back() |= bit;
      if (page->archived.contains(page->keys[i])) listing.archived.back() |= bit;
      listing.sizes.back()[std::to_underlying(object)] = page->sizes[i];
    }
  }
  if (!page->is_complete && !page->keys.empty()) listing.next = page->keys.back();
  co_return listing;
}

bool RemoteStorage::is_listable(const RemoteSegmentKey& segment) const {
  return body_->objects.recorded_key(segment, SegmentObject::log) == body_->objects.key(segment, SegmentObject::log);
}

RemoteStorage::Sizes RemoteStorage::judge_sizes(const RemoteSegmentKey& segment, std::uint64_t file_bytes,
                                                const SegmentObjectSizes& sizes) const {
  const configs::ObjectFormatSettings& settings = body_->objects.settings;
  const auto judge = [](bool fits) { return fits ? Sizes::expected : Sizes::unexpected; };
  const CustomMetadata fields = decode_custom_metadata(segment.custom_metadata).value_or(CustomMetadata{});
  if (fields.remote_size.has_value() && is_listable(segment))
    return judge(std::cmp_equal(sizes[0] + sizes[1] + sizes[2], *fields.remote_size));
  if (file_bytes > 0 && std::ranges::count(sizes, 0U) > 0) return Sizes::unexpected;
  if (settings.compresses) return Sizes::unpredictable;
  const auto chunk_bytes = static_cast<std::uint64_t>(settings.chunk_bytes);
  const std::uint64_t chunks = settings.active_key_pair.empty() ? 0 : (file_bytes + chunk_bytes - 1) / chunk_bytes;
  return judge(sizes[std::to_underlying(SegmentObject::log)] == file_bytes + chunks * ChunkFormat::encryption_overhead);
}

io::Task<io::ObjectResult<>> RemoteStorage::probe() {
  // No topic's name begins so, which keeps the listing short.
  const auto listing = co_await list("(probe)", "");
  if (!listing) co_return std::unexpected(listing.error());
  co_return io::ObjectResult<>();
}

io::Future<io::ObjectResult<Slice>> RemoteStorage::compute(io::ObjectStore::Computation work) {
  return body_->objects.store->compute(std::move(work));
}

io::ObjectStore& RemoteStorage::store() { return *body_->objects.store; }

RemoteStorageStats RemoteStorage::stats() const {
  RemoteStorageStats stats = body_->reader.stats();
  stats.bytes_uploaded = body_->uploader.bytes_uploaded();
  return stats;
}

}  // namespace highwater::engine
