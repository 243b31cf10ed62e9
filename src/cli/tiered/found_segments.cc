#include "cli/tiered/found_segments.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "broker/engine/log/storage/segment_index.h"
#include "broker/engine/remote/storage/saved_state.h"
#include "common/foundation/base/try.h"
#include "common/machines/configs/restore_keys.h"
#include "common/protocol/records/batch_view.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::tools::tiered {
namespace {

using engine::RemoteIndex;
using engine::SegmentObject;

constexpr std::size_t legacy_header_bytes = 26;  // of magic 0 and 1
constexpr std::size_t legacy_checksum_at = 12;

std::unexpected<io::ObjectError> damaged_object(const std::string& name, std::string_view cause) {
  return std::unexpected(
      io::ObjectError{io::ObjectError::Kind::damaged, fmt::format("{}: the object is damaged: {}", name, cause)});
}

// Manifests of earlier releases have none. The end is that of the last batch, which falls short of the segment's if
// compaction had removed records behind it.
io::Task<io::ObjectResult<engine::Manifest::Description>> derive_description(Bucket& bucket,
                                                                             engine::RemoteSegmentKey key,
                                                                             std::uint64_t file_bytes) {
  engine::RemoteStorage& storage = bucket.storage();
  const auto last = co_await find_batch(bucket, key, file_bytes, INT64_MAX);
  if (!last) co_return std::unexpected(last.error());
  const auto time_index = co_await storage.read_index(key, RemoteIndex::time);
  if (!time_index) co_return std::unexpected(time_index.error());
  const auto text = co_await storage.read_index(key, RemoteIndex::leader_epochs);
  if (!text) co_return std::unexpected(text.error());
  storage.forget(key);
  engine::TimeIndex times(key.start_offset);
  const auto epochs = log::EpochCache::from_checkpoint_text(as_text(text->view()));
  if (!epochs || !times.decode(time_index->view()))
    co_return damaged_object(storage.object_name(key, SegmentObject::indexes), "an index cannot be read");
  engine::Manifest::Description description{
      last->has_value() ? (*last)->last_offset : key.start_offset, times.last().timestamp, {}};
  // The record had the time of the file then. Without a time, retention would delete the segment at once.
  if (description.max_timestamp_ms < 0) description.max_timestamp_ms = bucket.now().ms;
  for (const log::EpochEntry& entry : epochs->entries())
    description.epochs.emplace_back(entry.epoch, entry.start_offset);
  co_return description;
}

struct Described {
  tiering::RemoteSegment segment;
  StatedSizes sizes;
  bool has_transactions = false;
  std::optional<std::string> loss;
};

io::Task<io::ObjectResult<>> describe(Bucket& bucket, std::string prefix, engine::RemoteSegmentKey key,
                                      Described& described) {
  Bucket::Location location{prefix, engine::main_path(key)};
  const std::string manifest_key = prefix + location.path + std::string(object_suffix(SegmentObject::manifest));
  auto manifest = co_await read_manifest(bucket, manifest_key);
  if (!manifest) co_return std::unexpected(manifest.error());
  tiering::RemoteSegment& segment = described.segment;
  if (manifest->original.has_value()) location = *manifest->original;
  if (manifest->original.has_value() || prefix != bucket.prefix()) {
    key.custom_metadata = engine::encode_custom_metadata({std::nullopt, location.prefix, location.path});
    segment.custom_metadata = key.custom_metadata;
  }
  if (!manifest->description.has_value()) {
    auto derived = co_await derive_description(bucket, key, manifest->file_bytes);
    if (!derived) co_return std::unexpected(derived.error());
    manifest->description = std::move(*derived);
  }
  described.sizes = sizes_in(*manifest);
  segment.id = key.id;
  segment.base_offset = key.start_offset;
  segment.last_offset = manifest->description->end_offset;
  segment.max_timestamp_ms = manifest->description->max_timestamp_ms;
  segment.size_bytes = static_cast<std::int32_t>(manifest->file_bytes);
  segment.state = tiering::SegmentState::copy_finished;
  segment.is_txn_index_empty = !manifest->index(RemoteIndex::transaction).has_value();
  described.has_transactions = manifest->has_transactions || !segment.is_txn_index_empty;
  log::EpochCache epochs;
  for (const auto& [epoch, offset] : manifest->description->epochs)
    if (epoch >= 0 && offset <= segment.last_offset) epochs.assign(epoch, std::max(offset, segment.base_offset));
  segment.epochs.assign(epochs.entries().begin(), epochs.entries().end());
  if (segment.epochs.empty() || segment.last_offset < segment.base_offset ||
      segment.last_offset >= configs::restored_number_max / 2)
    co_return damaged_object(bucket.store().name_of(manifest_key), "its offsets or leader epochs are impossible");
  co_return io::ObjectResult<>();
}

io::Task<Result<void>> describe_unless_lost(Bucket& bucket, const std::string& prefix, const ListedSegment& listed,
                                            Described& described) {
  const auto done = co_await describe(bucket, prefix, listed.key, described);
  if (!done && !engine::is_lost(done.error())) co_return failure(done.error().text);
  if (!done) described.loss = done.error().text;
  co_return Result<void>();
}

io::Task<Result<void>> compare_overlap(Bucket& bucket, const tiering::NamedPartition& partition,
                                       std::span<const tiering::RemoteSegment> segments,
                                       std::pair<std::size_t, std::size_t> pair, Conflicts& conflicts) {
  const Offset offset = std::min(segments[pair.first].last_offset, segments[pair.second].last_offset);
  std::vector<BatchIdentity> batches;
  const std::array both{pair.first, pair.second};
  for (const std::size_t index : both) {
    const tiering::RemoteSegment& segment = segments[index];
    const auto size = static_cast<std::uint64_t>(segment.size_bytes);
    const auto batch = co_await find_batch(bucket, key_of(partition, segment), size, offset);
    if (!batch && !engine::is_lost(batch.error())) co_return failure(batch.error().text);
    // Compaction may have removed the offset from one replica.
    if (batch && batch->has_value() && (*batch)->base_offset <= offset && offset <= (*batch)->last_offset)
      batches.push_back(**batch);
  }
  if (batches.size() == 2 && batches[0].leader_epoch == batches[1].leader_epoch && batches[0] != batches[1])
    conflicts.push_back(pair);
  co_return Result<void>();
}

}  // namespace

io::Task<io::ObjectResult<engine::Manifest>> read_manifest(Bucket& bucket, std::string key) {
  const auto text = co_await engine::read_whole_object(bucket.store(), key);
  if (!text) co_return std::unexpected(text.error());
  const std::string name = bucket.store().name_of(key);
  if (!text->has_value())
    co_return std::unexpected(io::ObjectError{io::ObjectError::Kind::missing, name + " is missing"});
  auto manifest = engine::parse_manifest(**text);
  if (!manifest) co_return damaged_object(name, manifest.error().text);
  co_return std::move(*manifest);
}

StatedSizes sizes_in(const engine::Manifest& manifest) {
  return {manifest.stored_position(manifest.chunk_count()), manifest.indexes_bytes()};
}

std::optional<std::string> find_wrong_size(Bucket& bucket, const Bucket::Location& location, const ObjectSizes& actual,
                                           const StatedSizes& stated) {
  for (const auto& [object, size] :
       {std::pair(SegmentObject::log, stated.log), std::pair(SegmentObject::indexes, stated.indexes)}) {
    if (actual.of(object) == size) continue;
    const std::string name =
        bucket.store().name_of(location.prefix + location.path + std::string(object_suffix(object)));
    if (!actual.of(object).has_value()) return name + " is missing";
    return fmt::format("{} has {} bytes instead of {}", name, *actual.of(object), size);
  }
  return std::nullopt;
}

Result<FoundSegments> describe_segments(Bucket& bucket, const std::string& prefix,
                                        std::span<const ListedSegment> listed) {
  std::vector<const ListedSegment*> finished;
  for (const ListedSegment& one : listed)
    if (one.sizes.of(SegmentObject::manifest).has_value()) finished.push_back(&one);
  std::vector<Described> described(finished.size());
  HW_TRY(bucket.for_each(finished.size(), "Reading manifests", [&](std::size_t i) {
    return describe_unless_lost(bucket, prefix, *finished[i], described[i]);
  }));
  FoundSegments found;
  for (std::size_t i = 0; i < finished.size(); ++i) {
    const engine::RemoteSegmentKey& key = finished[i]->key;
    Described& one = described[i];
    if (!one.loss.has_value()) {
      const Bucket::Location location = bucket.location_of(key_of({key.topic, key.partition}, one.segment));
      HW_ASSIGN(const ObjectSizes actual, bucket.sizes_at(location));
      one.loss = find_wrong_size(bucket, location, actual, one.sizes);
    }
    if (one.loss.has_value()) {
      found.unusable.push_back({key.start_offset, std::move(*one.loss)});
    } else {
      found.usable.push_back(std::move(one.segment));
      found.has_transactions = found.has_transactions || one.has_transactions;
    }
  }
  return found;
}

std::optional<BatchIdentity> identify_batch(ByteView bytes) {
  if (bytes.size() < legacy_header_bytes) return std::nullopt;
  const auto first = records::load_be<Offset>(bytes.data());
  if (first < 0 || first > INT64_MAX / 2) return std::nullopt;
  if (bytes[records::header::magic] < records::current_magic)
    return BatchIdentity{first, first, no_epoch, records::load_be<std::uint32_t>(&bytes[legacy_checksum_at])};
  if (bytes.size() < records::batch_header_size) return std::nullopt;
  return BatchIdentity{first, first + records::load_be<std::int32_t>(&bytes[records::header::last_offset_delta]),
                       records::load_be<Epoch>(&bytes[records::header::leader_epoch]),
                       records::load_be<std::uint32_t>(&bytes[records::header::crc])};
}

io::Task<io::ObjectResult<std::optional<BatchIdentity>>> find_batch(Bucket& bucket, engine::RemoteSegmentKey key,
                                                                    std::uint64_t file_bytes, Offset offset) {
  engine::RemoteStorage& storage = bucket.storage();
  const auto stored = co_await storage.read_index(key, RemoteIndex::offset);
  if (!stored) co_return std::unexpected(stored.error());
  engine::OffsetIndex index(key.start_offset);
  if (!index.decode(stored->view(), file_bytes)) index.clear();
  std::uint64_t position = (offset > index.last().offset ? index.last() : index.lookup(offset - 1)).position;
  std::optional<BatchIdentity> found;
  while (position < file_bytes && (!found.has_value() || found->last_offset < offset)) {
    const auto slices = co_await storage.read(key, position, records::batch_header_size);
    if (!slices) co_return std::unexpected(slices.error());
    std::vector<std::uint8_t> header;
    for (const Slice& slice : *slices) header.insert(header.end(), slice.view().begin(), slice.view().end());
    const std::optional<BatchIdentity> batch = identify_batch(header);
    const std::uint64_t size =
        batch.has_value() ? records::load_be<std::uint32_t>(&header[records::header::length]) + records::log_overhead
                          : 0;
    if (size < legacy_header_bytes || size > file_bytes - position ||
        (found.has_value() && batch->base_offset <= found->last_offset))
      co_return damaged_object(storage.object_name(key, SegmentObject::log),
                               fmt::format("no batch begins at position {} of the segment", position));
    found = batch;
    position += size;
  }
  co_return found;
}

Result<Conflicts> find_conflicts(Bucket& bucket, const tiering::NamedPartition& partition,
                                 std::span<const tiering::RemoteSegment> segments, std::size_t trusted) {
  std::vector<std::size_t> order(segments.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {}, [segments](std::size_t index) { return std::pair(segments[index].base_offset, index); });
  Conflicts overlaps;
  std::optional<std::size_t> furthest;
  for (const std::size_t index : order) {
    const bool overlaps_it = furthest.has_value() && segments[index].base_offset <= segments[*furthest].last_offset;
    if (overlaps_it && std::max(index, *furthest) >= trusted) overlaps.emplace_back(*furthest, index);
    if (!overlaps_it || segments[index].last_offset > segments[*furthest].last_offset) furthest = index;
  }
  Conflicts conflicts;
  HW_TRY(bucket.for_each(overlaps.size(), "Comparing overlapping segments", [&](std::size_t i) {
    return compare_overlap(bucket, partition, segments, overlaps[i], conflicts);
  }));
  std::ranges::sort(conflicts);
  return conflicts;
}

}  // namespace highwater::tools::tiered
