// The deletions of a TieredPartition.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/remote/storage/saved_state.h"
#include "broker/engine/remote/storage/saved_versions.h"
#include "broker/engine/remote/tiering/tiered_partition.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

using tiering::Need;
using tiering::SegmentState;
using Upload = RemoteStorage::Upload;

constexpr std::size_t segments_per_deletion = 64;
constexpr Duration follower_wait = Duration::from_seconds(5);

log::RetentionLimits total_retention(const LogStore& store) {
  const configs::TopicSettings& settings = store.settings();
  if (!settings.cleanup_delete) return {};
  return {.age_ms = settings.retention_ms, .size_bytes = settings.retention_bytes};
}

}  // namespace

tiering::Due TieredPartition::find_due(const Leading& leader, std::size_t max, tiering::Count count) const {
  tiering::LeaderLog log = leader.log;
  log.start = std::min(log.start, saved_start_);
  return due_for_deletion(leader.index, log, total_retention(leader.partition.store()), shared_.reactor.expiry_now(),
                          max, count);
}

// Of offsets at a leader's log start that the metadata says are deleted.
std::optional<Offset> TieredPartition::deleted_gap_end() const {
  const std::optional<Leading> leader = leading();
  if (!leader.has_value()) return std::nullopt;
  const Offset end = start_behind_deleted(leader->index, leader->log);
  return end > leader->log.start ? std::optional(end) : std::nullopt;
}

Offset TieredPartition::retained_start(const Leading& leader) const {
  if (findings_.foreign_segments > 0 && deleted_gap_end().has_value()) return leader.log.start;
  const LogStore& store = leader.partition.store();
  const log::RetentionLimits limits = total_retention(store);
  std::uint64_t unuploaded = 0;
  if (limits.size_bytes >= 0) {
    const Offset uploaded = upload_position(leader.index, leader.log);
    const SegmentView::Backlog backlog = store.segments().backlog_from(uploaded);
    unuploaded = backlog.closed_bytes + backlog.active_bytes;
    if (const Offset base = store.segment_base_of(uploaded); base < uploaded)
      unuploaded -= std::min(unuploaded, store.segments().bytes_of(base));
  }
  return tiering::retained_start(leader.index, leader.log, limits, unuploaded, shared_.reactor.expiry_now());
}

// Followers get some time to adopt the start. If one that has not becomes leader, it finds the deletions in the index.
// It passes those offsets only if the store has no segment for them.
TieredPartition::Step TieredPartition::raise_start() {
  if (findings_.foreign_segments == 0 && deleted_gap_end().has_value()) {
    const Result<void> marked = co_await shared_.claims.require_marker();
    if (!marked.has_value()) co_return std::unexpected(marked.error());
    const Result<Folder> folder = co_await list_folder();
    if (!folder.has_value()) co_return std::unexpected(folder.error());
  }
  const std::optional<Leading> leader = leading();
  const Offset start = leader.has_value() ? retained_start(*leader) : no_offset;
  if (!leader.has_value() || start <= leader->log.start) co_return false;
  std::vector<DeleteQuery> queries{
      {name_.id, start, shared_.reactor.now() + follower_wait, DeleteReason::remote_retention}};
  using Results = std::vector<DeleteResult>;
  auto raising = shared_.cores.call<Results>(shared_.self, shared_.self, [&](Reply<Results> reply) {
    shared_.replicas.delete_records(std::move(queries), std::move(reply));
  });
  const Results results = co_await std::move(raising);
  const ErrorCode error = results.front().error;
  if (error == ErrorCode::none || error == ErrorCode::request_timed_out) co_return true;
  if (error == ErrorCode::not_leader_or_follower) co_return false;
  co_return failure(fmt::format("its log start offset cannot be raised to {}: {}", start, api::error_name(error)));
}

TieredPartition::Step TieredPartition::delete_due() {
  const std::optional<Leading> leader = leading();
  if (!leader.has_value() || !may_begin_deletion()) co_return false;
  std::vector<Uuid> ids = find_due(*leader, segments_per_deletion, tiering::Count::first).first;
  for (; ids.size() < segments_per_deletion && !replaced_.empty(); replaced_.pop_back()) {
    const tiering::RemoteSegment* segment = leader->index.find(replaced_.back());
    if (segment != nullptr && segment->state == SegmentState::copy_finished &&
        need_of(*segment, leader->index, leader->log) == Need::replaced)
      ids.push_back(segment->id);
  }
  auto deleted = co_await delete_segments(std::move(ids));
  co_return deleted;
}

// A request may take effect up to one more time-out after its caller has given up.
std::vector<Uuid> TieredPartition::due_abandoned() {
  std::vector<Uuid> ids = abandoned_.due(index(), shared_.reactor.now(), shared_.settings.store.call_timeout * 2);
  if (uploaded_.has_value()) std::erase(ids, uploaded_->id);
  return ids;
}

// The due ones that are, or are not, the only copy of some offsets.
std::vector<Uuid> TieredPartition::abandoned_with(Need need) {
  const std::optional<Leading> leader = leading();
  if (!leader.has_value()) return {};
  std::vector<Uuid> ids = due_abandoned();
  std::erase_if(ids, [&](const Uuid& id) {
    return is_only_copy(*leader->index.find(id), leader->index, leader->log) != (need == Need::only_copy);
  });
  return ids;
}

TieredPartition::Step TieredPartition::settle_abandoned() {
  Result<bool> done = co_await give_up_abandoned();
  for (const Uuid& id : abandoned_with(Need::only_copy)) {
    const tiering::RemoteSegment* segment = index().find(id);
    if (segment == nullptr) continue;
    const Result<void> recovered = co_await recover_copy(*segment);
    if (!recovered.has_value()) done = std::unexpected(recovered.error());
    if (done.has_value()) done = true;
  }
  co_return done;
}

// Without the barrier, a leader that has been replaced could delete its successor's upload. Without the fence, a late
// record could finish a copy, and a replica could rely on it, before the record of its deletion arrives.
TieredPartition::Step TieredPartition::give_up_abandoned() {
  if (!may_begin_deletion() || abandoned_with(Need::none).empty()) co_return false;
  Result<void> done = co_await shared_.barrier.wait();
  if (done.has_value()) done = co_await fence(abandoned_with(Need::none), tiering::Standing::given_up);
  if (!done.has_value()) co_return std::unexpected(done.error());
  std::vector<Uuid> ids = abandoned_with(Need::none);
  std::erase_if(ids, [this](const Uuid& id) { return !index().find(id)->may_vanish(); });
  ids.resize(std::min(ids.size(), segments_per_deletion));
  auto deleted = co_await delete_segments(std::move(ids));
  co_return deleted;
}

// The manifest is written last, so a segment that has one is complete.
io::Task<Result<void>> TieredPartition::recover_copy(tiering::RemoteSegment segment) {
  const RemoteSegmentKey key = key_of(segment);
  const auto epochs = co_await shared_.storage.read_index(key, RemoteIndex::leader_epochs);
  if (!epochs.has_value()) co_return failure(epochs.error().text);
  shared_.logger.warn(
      "{} is the only copy of some records of {}; the lost metadata record of its upload is written again",
      shared_.storage.object_name(key, SegmentObject::log), label_);
  ++shared_.counters.restored_segments;
  auto written = co_await record(update_of(segment, SegmentState::copy_finished));
  co_return written;
}

std::vector<Uuid> TieredPartition::all_due() {
  std::vector<Uuid> ids = due_abandoned();
  for (const tiering::RemoteSegment* segment : index().finished()) ids.push_back(segment->id);
  if (role_.kind == TieringRole::Kind::finishing) {
    ids.clear();
    for (const tiering::SegmentIndex::Segments* segments : {&index().finished(), &index().unfinished()})
      for (const tiering::RemoteSegment* segment : *segments)
        if (segment->standing == tiering::Standing::disabled && segment->state != SegmentState::delete_started)
          ids.push_back(segment->id);
  }
  for (const tiering::RemoteSegment* segment : index().unfinished())
    if (segment->state == SegmentState::delete_started) ids.push_back(segment->id);
  return ids;
}

// A barrier ends this task if the role has changed. The first one spares segments that were uploaded after tiering was
// enabled again. The second one shows that the fences precede any enabling, so every replica will read them in time.
io::Task<Result<void>> TieredPartition::fence_disabled(std::vector<Uuid> ids) {
  Result<void> done = co_await shared_.barrier.wait();
  if (HW_PLANTED("late_deletion_unfenced")) co_return done;
  if (done.has_value()) done = co_await fence(std::move(ids), tiering::Standing::disabled);
  if (done.has_value()) done = co_await shared_.barrier.wait();
  co_return done;
}

io::Task<Result<void>> TieredPartition::delete_all() {
  if (!is_loaded()) co_return Result<void>();
  const std::vector<Uuid> ids = all_due();
  const bool is_deleted = role_.kind == TieringRole::Kind::deleted;
  if (!is_deleted && !ids.empty()) {
    auto fenced = co_await fence_disabled(ids);
    if (!fenced.has_value()) co_return fenced;
  }
  bool is_refused = false;
  for (auto at = ids.begin(); at != ids.end() && !is_refused;) {
    const auto first = std::exchange(at, at + std::min<std::ptrdiff_t>(ids.end() - at, segments_per_deletion));
    const Result<bool> deleted = co_await delete_segments(std::vector(first, at));
    if (!deleted.has_value()) co_return std::unexpected(deleted.error());
    is_refused = !*deleted;
  }
  if (is_refused && !is_deleted)
    co_return failure("the store has segments of a second writer, such as a copy of this cluster");
  if (role_.kind == TieringRole::Kind::finishing) {
    is_collected_ = is_loaded() && all_due().empty();
    if (is_collected_) metadata_.note_disabled(name_.id);
  }
  if (!is_deleted || (!is_refused && !index().empty())) co_return Result<void>();
  if (!is_refused && !ids.empty()) co_await delete_leftovers();
  // After a refusal the records stay, so the next start of the broker tries again.
  is_collected_ = is_loaded() && (is_refused || index().empty());
  if (is_collected_) metadata_.note_collected(name_.id);
  co_return Result<void>();
}

// Objects that were written after their segment had been given up. This is tried once.
io::Task<void> TieredPartition::delete_leftovers() {
  const WorkSlots::Slot slot = co_await shared_.deletions.take();
  const Result<Folder> folder = co_await list_folder();
  std::string problem = folder.has_value() ? "" : folder.error().text;
  for (std::size_t i = 0; problem.empty() && findings_.foreign_segments == 0 && i < folder->leftovers.size(); ++i) {
    const auto removed = co_await shared_.storage.remove(folder->leftovers[i]);
    if (!removed.has_value()) problem = removed.error().text;
  }
  if (!problem.empty())
    shared_.logger.warn("The deleted partition {} may have left objects of failed uploads: {}", label_, problem);
}

// A leader has other work meanwhile, and is polled again.
TieredPartition::Step TieredPartition::holds_claim() {
  const bool leads = role_.kind == TieringRole::Kind::leader;
  const Result<Instant> from = co_await shared_.claims.claim();
  if (!from.has_value()) co_return std::unexpected(from.error());
  if (leads && shared_.reactor.now() < *from) co_return false;
  co_await shared_.reactor.sleep_until(*from);
  const Result<void> looked = co_await shared_.claims.look();
  if (!looked.has_value()) co_return std::unexpected(looked.error());
  if (!leads && shared_.claims.has_finding()) co_return failure(shared_.claims.problem());
  co_return !shared_.claims.has_finding();
}

// A copy of this cluster has the same records of older segments, and may need their objects.
TieredPartition::Step TieredPartition::may_delete() {
  Result<bool> may = co_await holds_claim();
  if (may.value_or(false)) {
    const Result<Folder> folder = co_await list_folder(Listing::recent);
    if (!folder.has_value()) may = std::unexpected(folder.error());
  }
  if (may.has_value()) co_return *may&& findings_.foreign_segments == 0;
  ++stats_.delete_errors;
  ++shared_.counters.delete_errors;
  co_return may;
}

void TieredPartition::note_locked(const std::string& text) {
  if (std::exchange(locked_until_, shared_.reactor.now() + shared_.settings.task_interval * audit_period) == Instant())
    shared_.logger.warn("Objects of {} are deleted only when the store's retention policy allows it: {}", label_, text);
}

// False if there is nothing to delete, or a second writer. A segment whose objects cannot be removed does not hold up
// the others, unless the store is unavailable.
TieredPartition::Step TieredPartition::delete_segments(std::vector<Uuid> ids) {
  if (ids.empty()) co_return false;
  const WorkSlots::Slot slot = co_await shared_.deletions.take();
  Result<bool> done = co_await may_delete();
  if (!done.value_or(false)) co_return done;
  // Otherwise a restore would bring the topic back.
  if (role_.kind != TieringRole::Kind::leader && !has_removed_settings_) {
    std::string key = shared_.settings.format.key_prefix + saved_partition_key(name_.id);
    const auto removed = co_await remove_saved_object(shared_.storage.store(), std::move(key));
    if (!removed.has_value()) co_return failure(removed.error().text);
    has_removed_settings_ = true;
  }
  std::vector<tiering::RemoteSegment> segments;
  std::vector<tiering::SegmentChange> changes;
  for (const Uuid& id : ids)
    if (const tiering::RemoteSegment* segment = index().find(id)) {
      segments.push_back(*segment);
      if (segment->state != SegmentState::delete_started)
        changes.emplace_back(update_of(*segment, SegmentState::delete_started));
    }
  Result<void> written;
  if (!changes.empty()) written = co_await shared_.metadata.write(name_, std::move(changes));
  if (!written.has_value()) co_return std::unexpected(written.error());

  changes.clear();
  std::string locked;
  for (const tiering::RemoteSegment& segment : segments) {
    const RemoteSegmentKey key = key_of(segment);
    ++stats_.delete_requests;
    ++shared_.counters.delete_requests;
    const auto upload = index().was_discarded(segment.id) ? Upload::unknown : Upload::finished;
    const auto removed = co_await shared_.storage.remove(key, upload);
    if (!removed.has_value() && removed.error().cause == io::ObjectError::Cause::locked &&
        role_.kind == TieringRole::Kind::leader) {
      locked = removed.error().text;
      continue;
    }
    if (!removed.has_value()) {
      ++stats_.delete_errors;
      ++shared_.counters.delete_errors;
      done = failure(removed.error().text);
      if (removed.error().kind == io::ObjectError::Kind::unavailable) break;
      continue;
    }
    shared_.logger.info("Deleted {}", shared_.storage.object_name(key, SegmentObject::log));
    changes.emplace_back(update_of(segment, SegmentState::delete_finished));
  }
  if (changes.empty() && !locked.empty()) note_locked(locked);
  if (changes.empty()) co_return done;
  if (role_.kind == TieringRole::Kind::deleted) shared_.counters.collected_segments += changes.size();
  written = co_await shared_.metadata.write(name_, std::move(changes));
  if (!written.has_value()) co_return std::unexpected(written.error());
  co_return done;
}

}  // namespace highwater::engine
