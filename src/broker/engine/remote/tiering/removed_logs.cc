#include "broker/engine/remote/tiering/removed_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "broker/engine/remote/tiering/tierable.h"
#include "common/foundation/base/backoff.h"

namespace highwater::engine {

namespace {

constexpr Duration first_removal_pause = Duration::from_ms(20);
constexpr Duration undecided_tolerance = Duration::from_seconds(60);
constexpr std::int64_t kept_period = 10;  // in task intervals

}  // namespace

// A finding must be seen twice: retention may have deleted the segment after the leader had told its log start.
io::Task<void> RemovedLogs::run(RemovedLog log, std::function<void()> release) {
  const Instant began = shared_.reactor.now();
  std::optional<std::list<RemovedLog>::iterator> reported;
  bool was_found = false;
  for (std::int32_t attempts = 1;; attempts = std::min(attempts + 1, 64)) {
    const Result<std::string> problem = co_await find_last_copy(log);
    if (problem.has_value() && problem->empty()) {
      release();
      break;
    }
    const bool is_certain = std::exchange(was_found, problem.has_value()) && problem.has_value();
    if (!reported.has_value() && (is_certain || shared_.reactor.now() - began >= undecided_tolerance)) {
      reported = kept_.insert(kept_.end(), log);
      ++shared_.counters.kept_folders;
      shared_.logger.error("{} is not deleted, because it may have the last copy of records of {}-{}: {}", log.path,
                           log.topic, log.id.index, problem.has_value() ? *problem : problem.error().text);
    }
    const Duration interval = shared_.settings.task_interval;
    const Duration pause =
        is_certain ? interval * kept_period
                   : exponential_backoff(first_removal_pause, std::max(interval, first_removal_pause), attempts);
    co_await shared_.reactor.sleep_until(shared_.reactor.now() + pause);
    const auto listed = co_await shared_.reactor.files().list(log.path);
    if (!listed.has_value() && listed.error() == io::IoError::not_found) break;
  }
  if (!reported.has_value()) co_return;
  kept_.erase(*reported);
  --shared_.counters.kept_folders;
}

RemovedLogs::Verdict RemovedLogs::find_last_copy(const RemovedLog& log) {
  const metadata::ImageHandle& image = shared_.barrier.image;
  if (!is_tiered_in(*image, log.id.topic_id)) co_return "";
  const metadata::PartitionImage* partition = image->find_topic(log.id.topic_id)->find_partition(log.id.index);
  const NodeId leader = partition != nullptr ? partition->leader : no_node;
  if (leader == no_node) co_return failure("the partition has no leader");
  OffsetResult start = co_await shared_.metadata.offsets().earliest(leader, log.topic, log.id.index);
  const OffsetResult local = co_await shared_.metadata.offsets().earliest_local(leader, log.topic, log.id.index);
  if (start.error == ErrorCode::none) start.error = local.error;
  if (start.error != ErrorCode::none || local.offset < 0)
    co_return failure(
        fmt::format("broker {} did not return its local log start offset: {}", leader, api::error_name(start.error)));
  const Offset from = std::max(log.local_start, start.offset);
  const Offset end = std::min(log.end, local.offset);
  if (from >= end) co_return "";

  shared_.metadata.track(log.id);
  const auto untrack = [id = log.id](RemoteMetadataTopic* topic) { topic->untrack(id); };
  const std::unique_ptr<RemoteMetadataTopic, decltype(untrack)> tracked(&shared_.metadata, untrack);
  auto problem = co_await check_range(log, from, end);
  if (!problem.has_value() || !problem->empty()) co_return problem;
  const Result<void> looked = co_await shared_.claims.look();
  if (!looked.has_value()) co_return std::unexpected(looked.error());
  co_return shared_.claims.has_finding() ? shared_.claims.problem() : "";
}

RemovedLogs::Verdict RemovedLogs::check_range(const RemovedLog& log, Offset from, Offset end) {
  const Result<void> loaded = co_await shared_.metadata.load(log.id);
  if (!loaded.has_value()) co_return std::unexpected(loaded.error());
  for (Offset at = from; at < end;) {
    const WorkSlots::Slot slot = co_await shared_.checks.take();
    const tiering::SegmentIndex* index = shared_.metadata.find_index(log.id);
    if (index == nullptr) co_return failure("its metadata is being loaded again");
    const std::optional<tiering::Located> located = index->find(at, {log.epochs, log.end});
    // What was never committed may differ from the leader's log.
    if (!located.has_value() && at >= log.high_watermark) break;
    if (!located.has_value()) co_return fmt::format("{} lists no segment with offset {}", tiering::metadata_topic, at);
    const tiering::RemoteSegment& segment = *located->segment;
    const RemoteSegmentKey key{log.topic, log.id, segment.base_offset, segment.id,
                               segment.custom_metadata.value_or("")};
    if (segment.may_vanish())
      co_return fmt::format(
          "{} is not a reliable copy (its upload did not finish, or tiering was disabled with deletion), so the "
          "cluster may delete it at any time",
          shared_.storage.object_name(key, SegmentObject::log));
    at = located->end;
    const auto size = static_cast<std::uint64_t>(segment.size_bytes);
    const auto checked = co_await shared_.storage.check_content(key, size, segment.last_offset);
    if (checked.has_value()) continue;
    if (is_lost(checked.error())) co_return checked.error().text;
    co_return failure(checked.error().text);
  }
  co_return "";
}

}  // namespace highwater::engine
