#include "broker/recovery/bucket/stored_segments.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>

#include "broker/engine/log/storage/segments/segment_index.h"
#include "broker/engine/remote/storage/saved_state.h"
#include "common/machines/configs/restore_keys.h"
#include "common/protocol/records/batch_view.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {
namespace {

constexpr std::size_t legacy_header_bytes = 26;  // of magic 0 and 1
constexpr std::size_t legacy_checksum_at = 12;

std::unexpected<io::ObjectError> damaged_object(const std::string& name, std::string_view cause) {
  return std::unexpected(
      io::ObjectError{io::ObjectError::Kind::damaged, fmt::format("{}: the object is damaged: {}", name, cause)});
}

// Manifests of earlier releases have none. The end is that of the last batch, which falls short of the segment's if
// compaction had removed records behind it.
io::Task<io::ObjectResult<Manifest::Description>> derive_description(RemoteStorage& storage, RemoteSegmentKey key,
                                                                     std::uint64_t file_bytes, WallTime now) {
  const auto last = co_await find_stored_batch(storage, key, file_bytes, INT64_MAX);
  if (!last) co_return std::unexpected(last.error());
  const auto time_index = co_await storage.read_index(key, RemoteIndex::time);
  if (!time_index) co_return std::unexpected(time_index.error());
  const auto text = co_await storage.read_index(key, RemoteIndex::leader_epochs);
  if (!text) co_return std::unexpected(text.error());
  storage.forget(key);
  TimeIndex times(key.start_offset);
  const auto epochs = log::EpochCache::from_checkpoint_text(as_text(text->view()));
  if (!epochs || !times.decode(time_index->view()))
    co_return damaged_object(storage.object_name(key, SegmentObject::indexes), "an index cannot be read");
  Manifest::Description description{
      last->has_value() ? (*last)->last_offset : key.start_offset, times.last().timestamp, {}};
  // The record had the time of the file then. Without a time, retention would delete the segment at once.
  if (description.max_timestamp_ms < 0) description.max_timestamp_ms = now.ms;
  for (const log::EpochEntry& entry : epochs->entries())
    description.epochs.emplace_back(entry.epoch, entry.start_offset);
  co_return description;
}

}  // namespace

RemoteSegmentKey key_of(const tiering::NamedPartition& partition, const tiering::RemoteSegment& segment) {
  return {partition.topic, partition.id, segment.base_offset, segment.id, segment.custom_metadata.value_or("")};
}

io::Task<io::ObjectResult<Manifest>> read_manifest(io::ObjectStore& store, std::string key) {
  const auto text = co_await read_whole_object(store, key);
  if (!text) co_return std::unexpected(text.error());
  const std::string name = store.name_of(key);
  if (!text->has_value())
    co_return std::unexpected(io::ObjectError{io::ObjectError::Kind::missing, name + " is missing"});
  auto manifest = parse_manifest(**text);
  if (!manifest) co_return damaged_object(name, manifest.error().text);
  co_return std::move(*manifest);
}

io::Task<Result<Slice>> read_stored_index(RemoteStorage& storage, RemoteSegmentKey key, RemoteIndex index) {
  auto bytes = co_await storage.read_index(std::move(key), index);
  if (bytes) co_return std::move(*bytes);
  co_return failure(bytes.error().text + (is_lost(bytes.error())
                                              ? "; restore the object, or move its segment's objects out of the bucket"
                                              : ""));
}

std::unexpected<Failure> damaged_indexes(const RemoteStorage& storage, const RemoteSegmentKey& key,
                                         std::string_view cause) {
  return failure(fmt::format("{} is damaged: {}", storage.object_name(key, SegmentObject::indexes), cause));
}

io::Task<io::ObjectResult<DescribedSegment>> describe_segment(RemoteStorage& storage, StoredPlace place,
                                                              RemoteSegmentKey key) {
  Manifest::Original location{place.prefix, main_path(key)};
  const std::string manifest_key = place.prefix + location.path + std::string(object_suffix(SegmentObject::manifest));
  auto manifest = co_await read_manifest(storage.store(), manifest_key);
  if (!manifest) co_return std::unexpected(manifest.error());
  DescribedSegment described;
  tiering::RemoteSegment& segment = described.segment;
  if (manifest->original.has_value()) location = *manifest->original;
  if (manifest->original.has_value() || place.prefix != place.own_prefix) {
    key.custom_metadata = encode_custom_metadata({std::nullopt, location.prefix, location.path});
    segment.custom_metadata = key.custom_metadata;
  }
  if (!manifest->description.has_value()) {
    auto derived = co_await derive_description(storage, key, manifest->file_bytes, place.now);
    if (!derived) co_return std::unexpected(derived.error());
    manifest->description = std::move(*derived);
  }
  described.log_bytes = manifest->stored_position(manifest->chunk_count());
  described.indexes_bytes = manifest->indexes_bytes();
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
    co_return damaged_object(storage.store().name_of(manifest_key), "its offsets or leader epochs are invalid");
  co_return described;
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

io::Task<io::ObjectResult<std::optional<BatchIdentity>>> find_stored_batch(RemoteStorage& storage, RemoteSegmentKey key,
                                                                           std::uint64_t file_bytes, Offset offset) {
  const auto stored = co_await storage.read_index(key, RemoteIndex::offset);
  if (!stored) co_return std::unexpected(stored.error());
  OffsetIndex index(key.start_offset);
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

// Compaction may have removed the offset from one replica.
bool are_rival_batches(const BatchIdentity& one, const BatchIdentity& other, Offset offset) {
  return std::max(one.base_offset, other.base_offset) <= offset &&
         offset <= std::min(one.last_offset, other.last_offset) && one.leader_epoch == other.leader_epoch &&
         one != other;
}

std::vector<std::pair<std::size_t, std::size_t>> find_overlaps(std::span<const tiering::RemoteSegment> segments,
                                                               std::size_t trusted) {
  std::vector<std::size_t> order(segments.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {}, [segments](std::size_t index) { return std::pair(segments[index].base_offset, index); });
  std::vector<std::pair<std::size_t, std::size_t>> overlaps;
  std::optional<std::size_t> furthest;
  for (const std::size_t index : order) {
    const bool overlaps_it = furthest.has_value() && segments[index].base_offset <= segments[*furthest].last_offset;
    if (overlaps_it && std::max(index, *furthest) >= trusted) overlaps.emplace_back(*furthest, index);
    if (!overlaps_it || segments[index].last_offset > segments[*furthest].last_offset) furthest = index;
  }
  return overlaps;
}

io::Task<Result<bool>> have_other_records(RemoteStorage& storage, const tiering::NamedPartition& partition,
                                          const tiering::RemoteSegment& one, const tiering::RemoteSegment& other) {
  const Offset offset = std::min(one.last_offset, other.last_offset);
  std::vector<BatchIdentity> batches;
  const std::array both{&one, &other};
  for (const tiering::RemoteSegment* segment : both) {
    const auto size = static_cast<std::uint64_t>(segment->size_bytes);
    const auto batch = co_await find_stored_batch(storage, key_of(partition, *segment), size, offset);
    if (!batch && !is_lost(batch.error())) co_return failure(batch.error().text);
    if (batch && batch->has_value()) batches.push_back(**batch);
  }
  co_return batches.size() == 2 && are_rival_batches(batches[0], batches[1], offset);
}

}  // namespace highwater::engine
