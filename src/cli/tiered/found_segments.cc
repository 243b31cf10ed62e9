#include "cli/tiered/found_segments.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/recovery/bucket/stored_segments.h"
#include "common/foundation/base/try.h"

namespace highwater::tools::tiered {
namespace {

using engine::SegmentObject;

using Described = io::ObjectResult<engine::DescribedSegment>;

io::Task<Result<void>> describe_unless_lost(Bucket& bucket, const std::string& prefix, const ListedSegment& listed,
                                            Described& described) {
  const engine::StoredPlace place{prefix, bucket.prefix(), bucket.now()};
  described = co_await engine::describe_segment(bucket.storage(), place, listed.key);
  if (!described && !engine::is_lost(described.error())) co_return failure(described.error().text);
  co_return Result<void>();
}

io::Task<Result<void>> compare_overlap(Bucket& bucket, const tiering::NamedPartition& partition,
                                       std::span<const tiering::RemoteSegment> segments,
                                       std::pair<std::size_t, std::size_t> pair, Conflicts& conflicts) {
  const auto differ =
      co_await engine::have_other_records(bucket.storage(), partition, segments[pair.first], segments[pair.second]);
  if (!differ) co_return std::unexpected(differ.error());
  if (*differ) conflicts.push_back(pair);
  co_return Result<void>();
}

}  // namespace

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
  FoundSegments found{.is_listed = !listed.empty()};
  for (std::size_t i = 0; i < finished.size(); ++i) {
    const engine::RemoteSegmentKey& key = finished[i]->key;
    Described& one = described[i];
    std::optional<std::string> loss;
    if (one.has_value()) {
      const Bucket::Location location = bucket.location_of(key_of({key.topic, key.partition}, one->segment));
      HW_ASSIGN(const ObjectSizes actual, bucket.sizes_at(location));
      loss = find_wrong_size(bucket, location, actual, {one->log_bytes, one->indexes_bytes});
    } else {
      loss = one.error().text;
    }
    if (loss.has_value()) {
      found.unusable.push_back({key.start_offset, std::move(*loss)});
    } else {
      found.usable.push_back(std::move(one->segment));
      found.has_transactions = found.has_transactions || one->has_transactions;
    }
  }
  return found;
}

Result<FoundSegments> describe_partition(Bucket& bucket, const std::string& prefix,
                                         const tiering::NamedPartition& name) {
  HW_ASSIGN(const auto listed, bucket.segments(prefix, engine::partition_folder(name.topic, name.id)));
  HW_ASSIGN(FoundSegments found, describe_segments(bucket, prefix, listed));
  HW_ASSIGN(const Conflicts conflicts, find_conflicts(bucket, name, found.usable, 0));
  if (conflicts.empty()) return found;
  return failure(fmt::format(
      "{} and {} have different records at the same offsets, so two clusters have written under this prefix. Move the "
      "segments of one of them out of the store",
      bucket.storage().object_name(key_of(name, found.usable[conflicts.front().first]), SegmentObject::log),
      bucket.storage().object_name(key_of(name, found.usable[conflicts.front().second]), SegmentObject::log)));
}

Result<Conflicts> find_conflicts(Bucket& bucket, const tiering::NamedPartition& partition,
                                 std::span<const tiering::RemoteSegment> segments, std::size_t trusted) {
  const Conflicts overlaps = engine::find_overlaps(segments, trusted);
  Conflicts conflicts;
  HW_TRY(bucket.for_each(overlaps.size(), "Comparing overlapping segments", [&](std::size_t i) {
    return compare_overlap(bucket, partition, segments, overlaps[i], conflicts);
  }));
  std::ranges::sort(conflicts);
  return conflicts;
}

}  // namespace highwater::tools::tiered
