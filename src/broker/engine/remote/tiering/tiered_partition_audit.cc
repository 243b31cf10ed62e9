// A TieredPartition compares its metadata with a listing of its folder in the store.
#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

#include "broker/engine/remote/tiering/tiered_partition.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

using recovery::Access;

constexpr std::size_t segments_per_slice = 1000;  // between yields (rule L1)
// For each audit. A check takes three requests.
constexpr std::size_t unexpected_checks_max = 8;
constexpr std::size_t unpredictable_checks_max = 2;
constexpr std::size_t damaged_segments_max = 64;
constexpr std::size_t key_checks_max = 8;  // one request each

// Consecutive ones from a random place.
void add_sample(const std::vector<Uuid>& ids, std::size_t max, Random& random, std::vector<Uuid>& sample) {
  if (ids.empty()) return;
  const auto first = static_cast<std::size_t>(random.between(0, std::ssize(ids) - 1));
  for (std::size_t i = 0; i < std::min(max, ids.size()); ++i) sample.push_back(ids[(first + i) % ids.size()]);
}

bool overlaps_neighbour(const tiering::RemoteSegment& segment, const tiering::SegmentIndex::Segments& finished) {
  const auto at = finished.find(&segment);
  return (at != finished.begin() && (*std::prev(at))->last_offset >= segment.base_offset) ||
         (std::next(at) != finished.end() && (*std::next(at))->base_offset <= segment.last_offset);
}

}  // namespace

bool TieredPartition::Folder::add(const SegmentListing& page, std::size_t index) {
  const auto [at, is_new] = segments.try_emplace(page.segments[index].id);
  Listed& listed = at->second;
  listed.objects |= page.objects[index];
  listed.archived |= page.archived[index];
  for (std::size_t i = 0; i < listed.sizes.size(); ++i)
    listed.sizes[i] = std::max(listed.sizes[i], page.sizes[index][i]);
  return is_new;
}

// Every upload is recorded before its first object is written, so the metadata that is read afterwards has all of ours.
// A copy of the cluster uploads where the two have parted, so between two audits the recent offsets are enough.
io::Task<Result<TieredPartition::Folder>> TieredPartition::list_folder(Listing listing) {
  const tiering::SegmentIndex::Segments& finished = index().finished();
  const Offset newest = finished.empty() ? index().deleted_end() : (*finished.rbegin())->base_offset;
  const Offset end = finished.empty() ? newest : (*finished.rbegin())->last_offset + 1;
  const bool is_whole = listing == Listing::whole || !recent_from_.has_value() || findings_.foreign_segments > 0;
  const Offset from = std::min(recent_from_.value_or(0), newest);
  const std::string path = partition_folder(name_.topic, name_.id);
  Folder folder;
  std::vector<RemoteSegmentKey> unknown;
  std::size_t pages = 1;
  for (std::string after;; ++pages) {
    auto request = is_whole ? shared_.storage.list(path, after) : shared_.storage.list_between(path, from, end, after);
    auto page = co_await std::move(request);
    if (!page.has_value()) co_return failure(page.error().text);
    for (std::size_t i = 0; i < page->segments.size(); ++i) {
      const RemoteSegmentKey& key = page->segments[i];
      if (key.partition != name_.id) continue;
      if (folder.add(*page, i) && index().find(key.id) == nullptr) unknown.push_back(key);
    }
    after = std::move(page->next);
    if (after.empty()) break;
  }
  const Result<void> loaded = co_await read_metadata_to_end();
  if (!loaded.has_value()) co_return std::unexpected(loaded.error());
  std::vector<RemoteSegmentKey> foreign;
  const Offset gap_end = deleted_gap_end().value_or(0);
  for (RemoteSegmentKey& key : unknown) {
    if (index().was_discarded(key.id)) {
      folder.leftovers.push_back(std::move(key));
    } else if (folder.segments.at(key.id).objects == all_segment_objects &&
               (is_foreign(key.id, key.start_offset, index()) ||
                (key.start_offset < gap_end && index().find(key.id) == nullptr))) {
      foreign.push_back(std::move(key));
    }
  }
  if (role_.kind != TieringRole::Kind::follower && (is_whole || !foreign.empty()) &&
      !HW_PLANTED("second_writer_ignored"))
    note_foreign(foreign);
  if (is_whole) recent_from_ = pages > 1 ? std::optional(newest) : std::nullopt;
  co_return folder;
}

// Of segments that were restored from another topic, or uploaded under another prefix.
io::Task<Result<void>> TieredPartition::list_other_folders(const std::vector<Uuid>& ids, Folder& folder) {
  std::set<std::string> listed;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (i % segments_per_slice == segments_per_slice - 1) co_await shared_.reactor.sleep_until(shared_.reactor.now());
    const tiering::RemoteSegment* segment = index().find(ids[i]);
    if (segment == nullptr || !segment->custom_metadata.has_value()) continue;
    const RemoteSegmentKey key = key_of(*segment);
    if (shared_.storage.is_listable(key) || !listed.insert(shared_.storage.recorded_folder(key)).second) continue;
    for (std::string after;;) {
      auto page = co_await shared_.storage.list_beside(key, after);
      if (!page.has_value()) co_return failure(page.error().text);
      for (std::size_t j = 0; j < page->segments.size(); ++j) folder.add(*page, j);
      after = std::move(page->next);
      if (after.empty()) break;
    }
  }
  Result<void> loaded;
  if (!listed.empty()) loaded = co_await read_metadata_to_end();
  co_return loaded;
}

void TieredPartition::note_foreign(const std::vector<RemoteSegmentKey>& foreign) {
  const bool is_new = std::exchange(findings_.foreign_segments, foreign.size()) == 0;
  if (foreign.empty() && !is_new)
    shared_.logger.info("{} no longer has remote segments that are missing from __remote_log_metadata", label_);
  if (foreign.empty() || !is_new) return;
  ++shared_.counters.second_writers;
  audit_soon();
  shared_.logger.error(
      "No object of {} is deleted: the store has {} complete segment(s) that are not recorded in {}, such as {}. "
      "Either a second writer, such as a copy of this cluster, uses the same prefix, or that metadata topic has lost "
      "records",
      label_, foreign.size(), tiering::metadata_topic,
      shared_.storage.object_name(foreign.front(), SegmentObject::log));
}

void TieredPartition::audit_soon() {
  next_audit_ = std::min(next_audit_, shared_.reactor.now() + shared_.settings.task_interval * finding_period);
}

io::Task<void> TieredPartition::audit() {
  const Result<void> done = co_await audit_once();
  std::int64_t period = findings_.has_any() ? finding_period : audit_period;
  if (done.has_value()) {
    ++shared_.counters.audits;
    findings_.failed_audits = 0;
  } else if (++findings_.failed_audits < Findings::failures_per_fault) {
    period = 1;
  } else {
    period = finding_period;
    if (findings_.failed_audits == Findings::failures_per_fault)
      shared_.logger.error("The remote segments of {} cannot be compared with the store: {}", label_,
                           done.error().text);
  }
  next_audit_ = shared_.reactor.now() + shared_.settings.task_interval * period;
}

// Only a segment that was finished both before and after the listing must be in it.
io::Task<Result<void>> TieredPartition::audit_once() {
  const WorkSlots::Slot slot = co_await shared_.audits.take();
  std::vector<Uuid> ids;
  for (const tiering::RemoteSegment* segment : index().finished()) ids.push_back(segment->id);
  Result<Folder> folder = co_await list_folder();
  if (!folder.has_value()) co_return std::unexpected(folder.error());
  const Result<void> completed = co_await list_other_folders(ids, *folder);
  if (!completed.has_value()) co_return completed;
  Result<void> checked = co_await check_sizes(ids, *folder);
  if (checked.has_value()) checked = co_await check_keys(ids, *folder);
  Comparison found;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (i % segments_per_slice == segments_per_slice - 1) co_await shared_.reactor.sleep_until(shared_.reactor.now());
    if (!compare(ids[i], folder->segments[ids[i]], found)) co_return Result<void>();
  }
  note_unreadable(found);
  // A failure has left keys unchecked.
  if (checked.has_value() || found.inaccessible > 0) note_inaccessible(found);
  note_missing(found);
  replaced_.clear();
  for (const Uuid& id : found.replaced) {
    const bool is_seen = co_await sees_replacement(id);
    if (!is_seen) {
      findings_.awaits_replacement = true;
      break;
    }
    replaced_.push_back(id);
  }
  start_work();
  auto fenced = co_await upload_again(std::move(found.incomplete), found.example);
  co_return fenced.has_value() ? checked : fenced;
}

// The settings may have been others at an upload, so the manifest decides. All replicas have the same store, so only
// the leader does this.
io::Task<Result<void>> TieredPartition::check_sizes(const std::vector<Uuid>& ids, const Folder& folder) {
  using Sizes = RemoteStorage::Sizes;
  if (role_.kind != TieringRole::Kind::leader) co_return Result<void>();
  std::vector<Uuid> sample;
  std::vector<Uuid> unexpected;
  std::vector<Uuid> unpredictable;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (i % segments_per_slice == segments_per_slice - 1) co_await shared_.reactor.sleep_until(shared_.reactor.now());
    const tiering::RemoteSegment* segment = index().find(ids[i]);
    const auto listed = folder.segments.find(ids[i]);
    if (segment == nullptr || listed == folder.segments.end() || listed->second.objects != all_segment_objects ||
        listed->second.archived != 0 || findings_.damaged.contains(ids[i]))
      continue;
    const auto size = static_cast<std::uint64_t>(segment->size_bytes);
    const Sizes sizes = shared_.storage.judge_sizes(key_of(*segment), size, listed->second.sizes);
    if (sizes != Sizes::expected) (sizes == Sizes::unexpected ? unexpected : unpredictable).push_back(ids[i]);
  }
  for (const auto& entry : findings_.damaged) sample.push_back(entry.first);
  if (sample.size() < damaged_segments_max) {
    add_sample(unexpected, unexpected_checks_max, shared_.reactor.random(), sample);
    add_sample(unpredictable, unpredictable_checks_max, shared_.reactor.random(), sample);
  }
  for (const Uuid& id : sample) {
    io::ObjectResult<> checked;
    if (const tiering::RemoteSegment* segment = index().find(id))
      checked = co_await shared_.storage.check(key_of(*segment), static_cast<std::uint64_t>(segment->size_bytes));
    if (checked.has_value() || is_inaccessible(checked.error())) {
      findings_.damaged.erase(id);
    } else if (is_lost(checked.error())) {
      findings_.damaged[id] = checked.error().text;
    } else {
      co_return failure(checked.error().text);
    }
  }
  co_return Result<void>();
}

// Keys differ between brokers and over time, so it opens the newest manifest, and the oldest of each uploader. Every
// replica does, since it may become the leader.
io::Task<Result<void>> TieredPartition::check_keys(const std::vector<Uuid>& ids, Folder& folder) {
  std::set<NodeId> uploaders;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (i % segments_per_slice == segments_per_slice - 1) co_await shared_.reactor.sleep_until(shared_.reactor.now());
    const std::optional<tiering::LeaderLog> log = replica_log();
    const tiering::RemoteSegment* segment = log.has_value() ? index().find(ids[i]) : nullptr;
    Folder::Listed& listed = folder.segments[ids[i]];
    if (segment == nullptr || segment->last_offset < log->start || listed.objects != all_segment_objects ||
        listed.archived != 0)
      continue;
    const bool is_first = uploaders.size() + 1 < key_checks_max && uploaders.insert(segment->broker).second;
    if (!is_first && i + 1 < ids.size()) continue;
    const auto checked = co_await shared_.storage.check_key(key_of(*segment));
    if (checked.has_value()) continue;
    if (is_inaccessible(checked.error())) {
      listed.refusal = checked.error();
    } else if (!is_lost(checked.error())) {
      co_return failure(checked.error().text);
    } else if (role_.kind == TieringRole::Kind::leader && findings_.damaged.size() < damaged_segments_max) {
      findings_.damaged[ids[i]] = checked.error().text;
    }
  }
  co_return Result<void>();
}

// False if the log is not open.
bool TieredPartition::compare(const Uuid& id, const Folder::Listed& listed, Comparison& found) const {
  using tiering::Need;
  const SegmentObjectSet objects = listed.objects;
  const std::optional<tiering::LeaderLog> log = replica_log();
  if (!log.has_value()) return false;
  const tiering::RemoteSegment* segment = index().find(id);
  if (segment == nullptr || segment->state != tiering::SegmentState::copy_finished) return true;
  found.sees_any = found.sees_any || objects != 0;
  const Need need = need_of(*segment, index(), *log);
  // A segment of which nothing is seen may be in another store, where only its record leads to it.
  if (need == Need::replaced && objects != 0 && role_.kind == TieringRole::Kind::leader) found.replaced.push_back(id);
  if (need == Need::local && segment->standing != tiering::Standing::sound) found.awaits_replacement = true;
  const auto damage = findings_.damaged.find(id);
  const bool is_damaged = damage != findings_.damaged.end();
  if (need == Need::none || need == Need::replaced) return true;
  Access access = listed.archived != 0 ? Access::archived : Access::readable;
  if (listed.refusal.has_value())
    access = listed.refusal->cause == io::ObjectError::Cause::no_key ? Access::no_key : Access::archived;
  if (objects != all_segment_objects || is_damaged) access = Access::damaged;
  const tiering::Located located = *locate(*segment, log->history);
  if (!found.pieces.empty() && found.pieces.back().end == located.begin && found.pieces.back().access == access) {
    found.pieces.back().end = located.end;
  } else {
    found.pieces.push_back({located.begin, located.end, access});
  }
  if (access == Access::readable) return true;
  const RemoteSegmentKey key = key_of(*segment);
  if (access != Access::damaged) {
    if (found.inaccessible++ > 0) return true;
    const auto object = static_cast<SegmentObject>(std::countr_zero(listed.archived));
    found.inaccessible_example = listed.refusal.has_value()
                                     ? listed.refusal->text
                                     : shared_.storage.object_name(key, object) + " is in an archive storage class";
    return true;
  }
  const std::optional<Leading> leader = leading();
  const bool uploads = leader.has_value() && !leader->partition.store().settings().remote_copy_disabled;
  // After the fence, reads prefer the segments that overlap it.
  if (uploads && (segment->last_offset >= log->local_start || overlaps_neighbour(*segment, index().finished())))
    found.incomplete.push_back(id);
  const bool is_missing = need == Need::only_copy || !uploads;
  if (found.example.empty() || (is_missing && found.missing == 0)) {
    if (is_damaged) found.example = damage->second;
    for (const SegmentObject object : {SegmentObject::manifest, SegmentObject::indexes, SegmentObject::log})
      if ((objects >> std::to_underlying(object) & 1) == 0)
        found.example = shared_.storage.object_name(key, object) + " does not exist";
  }
  if (is_missing) ++found.missing;
  if (need == Need::only_copy) ++found.unreadable;
  return true;
}

// Until then, the segment that was replaced may be the better copy.
io::Task<bool> TieredPartition::sees_replacement(Uuid id) {
  for (Offset at = 0;;) {
    const std::optional<tiering::LeaderLog> log = replica_log();
    const tiering::RemoteSegment* replaced = log.has_value() ? index().find(id) : nullptr;
    if (replaced == nullptr) co_return false;
    at = std::max({at, log->start, replaced->epochs.front().start_offset});
    if (at > replaced->last_offset) co_return true;
    const std::optional<tiering::Located> located = index().find(at, log->history);
    if (!located.has_value() || located->segment->standing != tiering::Standing::sound) co_return false;
    at = located->end;
    const auto size = static_cast<std::uint64_t>(located->segment->size_bytes);
    const auto checked = co_await shared_.storage.check(key_of(*located->segment), size);
    if (!checked.has_value()) co_return false;
  }
}

// Offsets without a segment are left to update_leader(), which follows them without delay.
void TieredPartition::note_unreadable(Comparison& found) {
  const std::optional<tiering::LeaderLog> log = replica_log();
  if (!log.has_value()) return;
  findings_.is_unreadable = findings_.is_inaccessible = false;
  found.pieces.push_back({log->local_start, log->history.log_end});
  const recovery::CheckedLog checked{
      .start = log->start, .end = log->history.log_end, .pieces = std::move(found.pieces)};
  for (const recovery::LogPiece& range : find_unreadable(checked)) {
    if (range.access == Access::damaged) findings_.is_unreadable = true;
    if (range.access == Access::archived || range.access == Access::no_key) findings_.is_inaccessible = true;
  }
}

void TieredPartition::note_inaccessible(const Comparison& found) {
  const std::uint64_t before = std::exchange(findings_.inaccessible_segments, found.inaccessible);
  if (found.inaccessible == 0 && before > 0) shared_.logger.info("The remote segments of {} can be read again", label_);
  if (found.inaccessible == 0 || (before > 0 && shared_.reactor.now() < next_reminder_)) return;
  next_reminder_ = shared_.reactor.now() + reminder_interval;
  shared_.logger.error("This broker cannot read at least {} remote segment(s) of {}: {}", found.inaccessible, label_,
                       found.inaccessible_example);
}

void TieredPartition::note_missing(const Comparison& found) {
  const std::uint64_t before = std::exchange(findings_.missing_segments, found.missing);
  findings_.awaits_replacement = found.awaits_replacement;
  findings_.sees_no_segment = found.missing > 0 && !found.sees_any;
  if (found.missing == 0 && before > 0) shared_.logger.info("The store has all remote segments of {} again", label_);
  if (found.missing == 0 || (before > 0 && shared_.reactor.now() < next_reminder_)) return;
  next_reminder_ = shared_.reactor.now() + reminder_interval;
  if (findings_.sees_no_segment && shared_.claims.lacks_marker()) {
    shared_.logger.error(
        "This broker sees none of the remote segments of {}: {}. Either the broker does not use the store to which "
        "they were uploaded, for example because a network share is not mounted, or the store was emptied",
        label_, found.example);
  } else if (findings_.sees_no_segment) {
    shared_.logger.error(
        "This broker sees none of the remote segments of {}: {}. If the cluster was restored from a backup, the topic "
        "or these records were deleted after the backup: restore the objects from the bucket's older versions, or "
        "delete the topic again. Otherwise check that this is the store to which they were uploaded",
        label_, found.example);
  } else {
    shared_.logger.error(
        "The store lacks objects of {} remote segment(s) of {}, and {} of them have no local copy on this broker: {}",
        found.missing, label_, found.unreadable, found.example);
  }
}

}  // namespace highwater::engine
