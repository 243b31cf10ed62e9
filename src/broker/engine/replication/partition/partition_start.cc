// Advancing the log start offset and the local start.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/replication/partition/partition.h"

namespace highwater::engine {

// Partition.deleteRecordsOnLeader.
Result<Offset, ErrorCode> Partition::start_without(Offset before) const {
  const ErrorCode error = check_leader(no_epoch);
  if (error != ErrorCode::none) return std::unexpected(error);
  const configs::TopicSettings& settings = store_.settings();
  // A mirror takes the log start offset of its source.
  if (settings.cleanup_compact && !settings.cleanup_delete && settings.mirror.empty())
    return std::unexpected(ErrorCode::policy_violation);
  if (before == before_high_watermark) before = high_watermark_;
  if (before < 0 || before > high_watermark_) return std::unexpected(ErrorCode::offset_out_of_range);
  return std::max(before, store_.start());
}

ErrorCode Partition::move_start(Offset start, DeleteReason reason) {
  const ErrorCode error = check_leader(no_epoch);
  if (error != ErrorCode::none) return error;
  const std::string_view text = reason == DeleteReason::request ? "client delete records request" : "segment deletion";
  return advance_start(start, text) ? ErrorCode::none : ErrorCode::kafka_storage_error;
}

// The line of UnifiedLog.maybeIncrementLogStartOffset, which scripts look for.
bool Partition::advance_start(Offset start, std::string_view reason) {
  if (start <= store_.start()) return true;
  if (!store_.move_start(start).has_value()) return false;
  segment_logger().info("Incremented log start offset to {} due to {}", start, reason);
  events_.on_change(*this);
  // DeleteRecords waits for the leader to hear of it, and a fetch session repeats the old start of an idle partition.
  if (following_.leader != no_node && follows(following_.leader, leader_epoch_)) events_.on_following(*this);
  return true;
}

Logger Partition::segment_logger() const {
  const std::string directory = identity_.path.substr(0, identity_.path.rfind('/'));
  return logger_.named("org.apache.kafka.storage.internals.log.UnifiedLog",
                       fmt::format("[UnifiedLog partition={}, dir={}] ", name_, directory));
}

io::Task<bool> Partition::delete_segments(std::vector<LogStore::Deletable> segments) {
  const Offset end = segments.back().end;
  bool has_moved = false;
  if (!segments.back().keeps_start) {
    has_moved = advance_start(end, "segment deletion");
  } else if (end <= high_watermark_) {  // a truncation may have begun
    TieredLog& tiered = store_.tiered();
    has_moved = co_await tiered.drop_local(end);
  }
  if (!has_moved) co_return false;
  Logger told = segment_logger();
  co_await store_.log_deletions(std::move(segments), std::move(told));
  co_return true;
}

}  // namespace highwater::engine
