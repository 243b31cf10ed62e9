// The uploads of a TieredPartition.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/remote/tiering/segment_upload.h"
#include "broker/engine/remote/tiering/tiered_partition.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/controller/random_id.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// Each failed upload leaves one, and they cannot be deleted while the store is down.
constexpr std::size_t unfinished_max = 1000;

tiering::CopyLag copy_lag_of(LogStore& store) {
  const configs::TopicSettings& settings = store.settings();
  const tiering::CopyLag lag{settings.remote_copy_lag_ms, settings.remote_copy_lag_bytes};
  const tiering::CopyLag local = lag.within(store.tiered().local_retention());
  return settings.cleanup_delete ? local.within({settings.retention_ms, settings.retention_bytes}) : local;
}

}  // namespace

// The upload interval bounds what is lost with the cluster, so no topic may extend it.
void TieredPartition::warn_about_unused_lag(const Leading& leader) {
  const Instant now = shared_.reactor.now();
  if (!shared_.settings.upload_interval.has_value() || now < shared_.next_lag_warning) return;
  if (!copy_lag_of(leader.partition.store()).delays()) return;
  shared_.next_lag_warning = now + Duration::from_seconds(3600);
  shared_.logger.warn(
      "remote.copy.lag.ms and remote.copy.lag.bytes have no effect on {} or any other topic, because "
      "highwater.remote.upload.interval.ms is set",
      name_.topic);
}

std::optional<tiering::CopyTime> TieredPartition::copy_time(const Leading& leader) const {
  LogStore& store = leader.partition.store();
  if (store.settings().remote_copy_disabled) return std::nullopt;
  const std::optional<SegmentView::Span> span = store.segments().closed_at(upload_position(leader.index, leader.log));
  if (!span.has_value() || span->end > leader.partition.last_stable_offset()) return std::nullopt;
  const tiering::CopyLag lag = copy_lag_of(store);
  // Only uploaded segments can make room on a disk.
  if (!lag.delays() || shared_.settings.upload_interval.has_value() || is_reclaiming(store.disk()))
    return tiering::CopyTime::now;
  const SegmentView::Backlog newer = store.segments().backlog_from(span->end);
  tiering::WaitingSegment segment{.newer_bytes = newer.closed_bytes + newer.active_bytes};
  if (waiting_.segment_end == span->end) segment.newest_ms = waiting_.ms;
  return tiering::copy_time(lag, segment, shared_.reactor.wall_now());
}

std::optional<Offset> TieredPartition::next_upload(const Leading& leader) const {
  if (copy_time(leader) != tiering::CopyTime::now) return std::nullopt;
  return upload_position(leader.index, leader.log);
}

// A segment that cannot be read is due, so that its upload reports the damage.
io::Task<void> TieredPartition::read_newest_timestamp() {
  const std::optional<Leading> leader = leading();
  LogStore& store = leader->partition.store();
  const SegmentView::Span span = *store.segments().closed_at(upload_position(leader->index, leader->log));
  io::WaitGroup& users = shared_.replicas.hosted().at(name_.id).users;
  users.begin();
  const auto end_use = [](io::WaitGroup* group) { group->end(); };
  const std::unique_ptr<io::WaitGroup, decltype(end_use)> use(&users);
  TieredLog& tiered = store.tiered();
  const auto newest = co_await tiered.newest_timestamp(span.base);
  waiting_ = {span.end, newest.value_or(INT64_MIN)};
}

TieredPartition::Step TieredPartition::upload_next() {
  const auto find_time = [this] { return leading().and_then([this](const Leading& one) { return copy_time(one); }); };
  const auto find_next = [this] { return leading().and_then([this](const Leading& one) { return next_upload(one); }); };
  if (find_time() == tiering::CopyTime::ask_newest) co_await read_newest_timestamp();
  Result<void> done;
  if (!uploaded_.has_value()) {
    if (!find_next().has_value()) co_return false;
    const WorkSlots::Slot slot = co_await shared_.uploads.take();
    done = co_await shared_.claims.require_marker();
    co_await wait_for_quota();
    const std::optional<Offset> offset = find_next();
    if (!offset.has_value()) co_return false;
    ++stats_.copy_requests;
    ++shared_.counters.copy_requests;
    if (done.has_value()) done = co_await upload(*offset);
  }
  if (done.has_value()) done = co_await finish_upload();
  if (const std::optional<Leading> leader = leading()) update_leader(*leader);
  if (done.has_value()) co_return true;
  ++stats_.copy_errors;
  ++shared_.counters.copy_errors;
  co_return std::unexpected(done.error());
}

io::Task<void> TieredPartition::wait_for_quota() {
  constexpr Duration longest_pause = Duration::from_ms(500);  // the quota may be raised meanwhile
  for (;;) {
    const Instant now = shared_.reactor.now();
    const Duration pause = std::min(shared_.upload_quota.pause(now), longest_pause);
    if (pause == Duration{}) co_return;
    if (now >= shared_.next_quota_notice) {
      shared_.next_quota_notice = now + Duration::from_seconds(600);
      shared_.logger.info("Uploads are throttled by remote.log.manager.copy.max.bytes.per.second");
    }
    shared_.counters.copy_throttle_ms += static_cast<std::uint64_t>(pause.ms());
    co_await shared_.reactor.sleep_until(now + pause);
  }
}

// After a failure the objects are left to settle_abandoned().
io::Task<Result<void>> TieredPartition::upload(Offset offset) {
  const LogStore& store = leading()->partition.store();
  if (!store.admission().epochs().epoch_at(offset).has_value())
    co_return failure(fmt::format("the records at offset {} have no leader epoch, so they cannot be uploaded", offset));
  if (index().unfinished().size() >= unfinished_max)
    co_return failure(fmt::format(
        "uploads are paused until the objects of unfinished uploads are deleted; the limit is {} unfinished segments",
        unfinished_max));
  shared_.upload_quota.record(store.segments().closed_at(offset)->size_bytes, shared_.reactor.now());
  const Result<UploadSource> source = co_await shared_.sources.prepare(name_.id, offset);
  if (!source.has_value()) co_return std::unexpected(source.error());
  tiering::RemoteSegment segment = segment_of(*source);
  segment.id = controller::random_id(shared_.reactor.random());
  segment.broker = shared_.barrier.broker;
  segment.event_timestamp_ms = shared_.reactor.wall_now().ms;
  const Result<void> started = co_await record(segment);
  if (!started.has_value()) co_return started;

  const auto stored = co_await shared_.storage.upload(objects_of(key_of(segment), *source));
  if (!stored.has_value() && !HW_PLANTED("finished_after_failed_upload")) {
    const bool is_local = stored.error().kind == io::ObjectError::Kind::source_error;
    if (is_local) shared_.replicas.hosted().report_suspect(name_.id, segment.base_offset);
    co_return failure(stored.error().text);
  }
  const std::string custom = stored.value_or(UploadedSegment()).custom_metadata;
  if (std::cmp_greater(custom.size(), shared_.settings.custom_metadata_max_bytes))
    co_return failure(fmt::format("custom metadata of {} bytes exceeds remote.log.metadata.custom.metadata.max.bytes",
                                  custom.size()));
  if (!custom.empty()) segment.custom_metadata = custom;
  uploaded_ = std::move(segment);
  co_return Result<void>();
}

io::Task<Result<void>> TieredPartition::finish_upload() {
  const Result<void> written = co_await record(update_of(*uploaded_, tiering::SegmentState::copy_finished));
  if (!written.has_value()) co_return written;
  if (!is_loaded()) co_return failure("its metadata is being loaded again");
  const tiering::RemoteSegment segment = *std::exchange(uploaded_, std::nullopt);
  const RemoteSegmentKey key = key_of(segment);
  const std::string name = shared_.storage.object_name(key, SegmentObject::log);
  const tiering::RemoteSegment* recorded = index().find(segment.id);
  if (recorded != nullptr && recorded->state == tiering::SegmentState::copy_finished) {
    stats_.copy_bytes += static_cast<std::uint64_t>(segment.size_bytes);
    shared_.counters.copy_bytes += static_cast<std::uint64_t>(segment.size_bytes);
    shared_.logger.info("Copied offsets {} to {} of {} to {}", segment.base_offset, segment.last_offset, label_, name);
    co_return Result<void>();
  }
  // Another broker has given the copy up, and may have deleted the objects before they were written.
  const auto removed = co_await shared_.storage.remove(key);
  co_return failure(removed.has_value() ? fmt::format("{} was deleted during its upload", name) : removed.error().text);
}

}  // namespace highwater::engine
