// The deletions of a TieredPartition.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/remote/tiering/tiered_partition.h"
#include "foundation/base/try.h"

namespace highwater::engine {

namespace {

using tiering::SegmentState;

constexpr std::size_t segments_per_deletion = 64;
constexpr Duration follower_wait = Duration::from_seconds(5);

Result<bool> as_progress(const Result<void>& done) {
  HW_TRY(done);
  return true;
}

log::RetentionLimits total_retention(const LogStore& store) {
  const configs::TopicSettings& settings = store.settings();
  if (!settings.cleanup_delete) return {};
  return {.age_ms = settings.retention_ms, .size_bytes = settings.retention_bytes};
}

}  // namespace

tiering::Due TieredPartition::find_due(const Leading& leader, std::size_t max, tiering::Count count) const {
  return due_for_deletion(leader.index, leader.log, total_retention(leader.partition.store()),
                          shared_.reactor.expiry_now(), max, count);
}

Offset TieredPartition::retained_start(const Leading& leader) const {
  const LogStore& store = leader.partition.store();
  const log::RetentionLimits limits = total_retention(store);
  std::uint64_t unuploaded = 0;
  if (limits.size_bytes >= 0) {
    const Offset uploaded = upload_position(leader.index, leader.log);
    const LogStore::Backlog backlog = store.backlog_from(uploaded);
    unuploaded = backlog.closed_bytes + backlog.active_bytes;
    if (const Offset base = store.segment_base_of(uploaded); base < uploaded)
      unuploaded -= std::min(unuploaded, store.bytes_of_segment(base));
  }
  return tiering::retained_start(leader.index, leader.log, limits, unuploaded, shared_.reactor.expiry_now());
}

// Followers get some time to adopt the start. If one that has not becomes leader, it finds the deletions in the index.
TieredPartition::Step TieredPartition::raise_start() {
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
  if (!leader.has_value()) co_return false;
  tiering::Due due = find_due(*leader, segments_per_deletion, tiering::Count::first);
  if (due.first.empty()) co_return false;
  const Result<void> deleted = co_await delete_segments(std::move(due.first));
  co_return as_progress(deleted);
}

// A request may take effect up to one more time-out after its caller has given up.
std::vector<Uuid> TieredPartition::due_abandoned() {
  std::vector<Uuid> ids = abandoned_.due(index(), shared_.reactor.now(), shared_.settings.store.call_timeout * 2);
  if (uploaded_.has_value()) std::erase(ids, uploaded_->id);
  return ids;
}

// Without the barrier, a leader that has been replaced could delete its successor's upload.
TieredPartition::Step TieredPartition::settle_abandoned() {
  if (!leading().has_value()) co_return false;
  std::vector<Uuid> ids = due_abandoned();
  if (ids.empty()) co_return false;
  Result<void> done = co_await shared_.barrier.wait();
  const std::optional<Leading> leader = leading();
  if (!done.has_value()) co_return std::unexpected(done.error());
  if (!leader.has_value()) co_return false;
  std::vector<Uuid> unneeded;
  std::vector<tiering::RemoteSegment> needed;
  for (const Uuid& id : ids) {
    const tiering::RemoteSegment* segment = leader->index.find(id);
    if (segment == nullptr || segment->state != SegmentState::copy_started) continue;
    if (is_only_copy(*segment, leader->index, leader->log)) {
      needed.push_back(*segment);
    } else if (unneeded.size() < segments_per_deletion) {
      unneeded.push_back(id);
    }
  }
  is_giving_up_ = true;
  done = co_await delete_segments(std::move(unneeded));
  is_giving_up_ = false;
  for (tiering::RemoteSegment& segment : needed) {
    const Result<void> recovered = co_await recover_copy(std::move(segment));
    if (!recovered.has_value()) done = recovered;
  }
  co_return as_progress(done);
}

// The manifest is written last, so a segment that has one is complete.
io::Task<Result<void>> TieredPartition::recover_copy(tiering::RemoteSegment segment) {
  const RemoteSegmentKey key = key_of(segment);
  const auto epochs = co_await shared_.storage.read_index(key, RemoteIndex::leader_epochs);
  if (!epochs.has_value()) co_return failure(epochs.error().text);
  shared_.logger.warn("{} is the only copy of offsets of {}; the lost record of its upload is written again",
                      shared_.storage.object_name(key, SegmentObject::log), label_);
  ++shared_.counters.restored_segments;
  auto written = co_await record(update_of(segment, SegmentState::copy_finished));
  co_return written;
}

// The segments are chosen before the first barrier, so none of them was uploaded after tiering was enabled again.
io::Task<Result<void>> TieredPartition::delete_all() {
  if (!is_loaded()) co_return Result<void>();
  std::vector<Uuid> ids = due_abandoned();
  for (const tiering::RemoteSegment* segment : index().unfinished())
    if (segment->state == SegmentState::delete_started) ids.push_back(segment->id);
  for (const tiering::RemoteSegment* segment : index().finished()) ids.push_back(segment->id);
  const bool is_deleted = role_.kind == TieringRole::Kind::deleted;
  Result<void> done;
  for (auto at = ids.begin(); at != ids.end() && done.has_value();) {
    const auto first = std::exchange(at, at + std::min<std::ptrdiff_t>(ids.end() - at, segments_per_deletion));
    done = co_await delete_segments(std::vector(first, at));
  }
  if (!done.has_value() || !is_deleted || !index().empty()) co_return done;
  if (!ids.empty()) co_await delete_unrecorded();
  is_collected_ = is_loaded() && index().empty();
  if (is_collected_) metadata_.note_collected(name_.id);
  co_return done;
}

// The folder has the deleted topic's id in its name, so nothing else can need its objects. The credentials need not
// allow listing, hence this is tried once.
io::Task<void> TieredPartition::delete_unrecorded() {
  const WorkSlots::Slot slot = co_await shared_.deletions.take();
  io::ObjectResult<> done;
  std::string after;
  do {
    auto page = co_await shared_.storage.list(partition_folder(name_.topic, name_.id), after);
    if (!page.has_value()) {
      done = std::unexpected(page.error());
      break;
    }
    for (const RemoteSegmentKey& key : page->segments)
      if (done.has_value() && key.partition == name_.id) done = co_await shared_.storage.remove(key);
    after = page->next;
  } while (done.has_value() && !after.empty());
  if (!done.has_value())
    shared_.logger.warn("The deleted partition {} was not searched for unrecorded objects: {}", label_,
                        done.error().text);
}

// A segment whose objects cannot be removed does not hold up the others, unless the store is unavailable.
io::Task<Result<void>> TieredPartition::delete_segments(std::vector<Uuid> ids) {
  const WorkSlots::Slot slot = co_await shared_.deletions.take();
  // Local retention may rely on the segments soon after tiering is enabled again, so no wait follows the barrier.
  Result<void> done;
  if (role_.kind == TieringRole::Kind::disabling) done = co_await shared_.barrier.wait();
  if (!done.has_value()) co_return done;
  std::vector<tiering::RemoteSegment> segments;
  std::vector<tiering::SegmentChange> changes;
  for (const Uuid& id : ids)
    if (const tiering::RemoteSegment* segment = index().find(id)) {
      segments.push_back(*segment);
      if (segment->state != SegmentState::delete_started)
        changes.emplace_back(update_of(*segment, SegmentState::delete_started));
    }
  if (!changes.empty()) done = co_await shared_.metadata.write(name_, std::move(changes));
  if (!done.has_value()) co_return done;

  changes.clear();
  for (const tiering::RemoteSegment& segment : segments) {
    const RemoteSegmentKey key = key_of(segment);
    ++stats_.delete_requests;
    ++shared_.counters.delete_requests;
    const auto removed = co_await shared_.storage.remove(key);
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
  if (changes.empty()) co_return done;
  if (role_.kind == TieringRole::Kind::deleted) shared_.counters.collected_segments += changes.size();
  const Result<void> written = co_await shared_.metadata.write(name_, std::move(changes));
  co_return written.has_value() ? done : written;
}

}  // namespace highwater::engine
