#include "broker/recovery/bucket/stored_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

#include "broker/engine/remote/storage/saved_versions.h"

namespace highwater::engine {

namespace {

constexpr std::size_t manifests_at_once = 8;

// A restored topic has only the manifests of its original's segments.
bool has_its_objects(const DescribedSegment& described, const StoredLog::Listed& listed) {
  return described.segment.custom_metadata.has_value() ||
         (listed.objects == all_segment_objects &&
          listed.sizes[std::to_underlying(SegmentObject::log)] == described.log_bytes &&
          listed.sizes[std::to_underlying(SegmentObject::indexes)] == described.indexes_bytes);
}

}  // namespace

io::Task<Result<StoredLog::Listing>> StoredLog::list(Offset from) {
  const std::string folder = partition_folder(name_.topic, name_.id);
  Listing listing;
  std::string after = from > 0 ? fmt::format("{}{}{:020}", prefix_, folder, from) : "";
  do {
    auto page = co_await storage_.list(folder, after);
    if (!page.has_value()) co_return failure(page.error().text);
    for (std::size_t i = 0; i < page->segments.size(); ++i) {
      if (page->segments[i].partition != name_.id) continue;
      Listed& listed = listing[page->segments[i].id];
      listed.key = std::move(page->segments[i]);
      listed.objects |= page->objects[i];
      for (std::size_t j = 0; j < listed.sizes.size(); ++j)
        listed.sizes[j] = std::max(listed.sizes[j], page->sizes[i][j]);
    }
    if (listing.size() > segments_max)
      co_return failure(
          fmt::format("{} has more than {} segments", storage_.store().name_of(prefix_ + folder), segments_max));
    after = std::move(page->next);
  } while (!after.empty());
  std::erase_if(listing, [](const auto& entry) {
    return (entry.second.objects >> std::to_underlying(SegmentObject::manifest) & 1) == 0;
  });
  co_return listing;
}

io::Task<void> StoredLog::describe_some(Describing& work) {
  while (work.next != work.end && work.found.has_value()) {
    const Listed& listed = (work.next++)->second;
    const StoredPlace place{prefix_, prefix_, reactor_.wall_now()};
    auto described = co_await describe_segment(storage_, place, listed.key);
    if (!described && !is_lost(described.error())) work.found = failure(described.error().text);
    if (work.found.has_value() && described && has_its_objects(*described, listed))
      work.found->push_back(std::move(described->segment));
  }
}

io::Task<Result<std::vector<tiering::RemoteSegment>>> StoredLog::describe(const Listing& listing) {
  Describing work{listing.begin(), listing.end()};
  io::TaskGroup running(reactor_.ready());
  for (std::size_t i = 0; i < manifests_at_once; ++i) running.spawn(describe_some(work));
  co_await running.drained();
  if (work.found.has_value())
    std::ranges::sort(*work.found, {}, [](const auto& segment) { return std::pair(segment.last_offset, segment.id); });
  co_return std::move(work.found);
}

io::Task<Result<SavedPartition>> StoredLog::read_saved() {
  const auto object = co_await read_saved_object(storage_.store(), prefix_ + saved_partition_key(name_.id));
  if (!object && !is_lost(object.error())) co_return failure(object.error().text);
  co_return parse_saved_partition(object && object->has_value() ? (*object)->text : "").value_or(SavedPartition());
}

io::Task<Result<restore::Copy>> StoredLog::read_copy(std::span<const tiering::RemoteSegment> segments) {
  const auto saved = co_await read_saved();
  if (!saved) co_return std::unexpected(saved.error());
  auto copy = co_await read_bucket_copy(storage_, name_, segments, *saved);
  co_return copy;
}

io::Task<Result<Offset>> StoredLog::find_end(Offset from) {
  auto listing = co_await list(from);
  if (!listing) co_return std::unexpected(listing.error());
  Offset last_base = 0;
  for (const auto& [id, listed] : *listing) last_base = std::max(last_base, listed.key.start_offset);
  std::erase_if(*listing, [last_base](const auto& entry) { return entry.second.key.start_offset < last_base; });
  const auto last = co_await describe(*listing);
  if (!last) co_return std::unexpected(last.error());
  const auto saved = co_await read_saved();
  if (!saved) co_return std::unexpected(saved.error());
  co_return std::max({last_base, saved->uploaded_end, last->empty() ? 0 : last->back().last_offset + 1});
}

io::Task<Result<restore::Copy>> read_bucket_copy(RemoteStorage& storage, const tiering::NamedPartition& partition,
                                                 std::span<const tiering::RemoteSegment> segments,
                                                 const SavedPartition& saved) {
  log::EpochCache epochs;
  RemoteSegmentKey newest;
  if (!segments.empty()) {
    newest = key_of(partition, restore::newest_segment(segments));
    const auto text = co_await read_stored_index(storage, newest, RemoteIndex::leader_epochs);
    if (!text) co_return std::unexpected(text.error());
    epochs = log::EpochCache::from_checkpoint_text(as_text(text->view())).value_or(log::EpochCache());
  }
  auto copy = restore::bucket_copy(segments, std::move(epochs), saved.log_start, saved.uploaded_end);
  if (!copy) co_return damaged_indexes(storage, newest, copy.error().text);
  copy->cluster_id = saved.cluster_id;
  copy->topic_id = partition.id.topic_id;
  co_return copy;
}

}  // namespace highwater::engine
