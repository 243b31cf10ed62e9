#include "broker/engine/replication/replica_manager/log_truncator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/engine/log/storage/reading/batch_lookup.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

// Where the gap before the batch at `base` begins. A bad block must not fence the log: repair follows the truncation.
io::Task<Offset> start_of_gap(LogStore& store, Offset base) {
  Offset low = store.local_start();
  Offset high = base;
  while (low < high) {
    const Offset middle = low + (high - low) / 2;
    const auto batch = co_await find_batch(store, middle, OnBadBlock::leave_to_repair);
    if (batch.has_value() && batch->base_offset == base) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  co_return high;
}

// Only whole batches stay. A leader whose log begins in the middle of a batch may name an end within one.
io::Task<Offset> end_of_whole_batches(LogStore& store, Offset end) {
  if (end <= store.local_start() || end >= store.end()) co_return end;
  ReadLimits limits;
  limits.from = end;
  limits.upper = store.end();
  limits.max_bytes = 1;
  limits.first = ReadLimits::FirstBatch::whole;
  limits.is_checked = true;
  const auto read = co_await store.read(limits);
  if (!read.has_value() || read->slices.empty()) co_return end;
  records::BatchScanner scanner(read->slices.front().view());
  const auto batch = scanner.next();
  if (!batch.has_value() || !batch->has_header()) co_return end;
  const records::BatchView view = batch->view();
  // No checksum covers a base offset, and no later batch confirms that of the last one. The gap before it may be false,
  // so the log must not end in that gap.
  if (view.base_offset() >= end && view.base_offset() == store.end() - 1 - view.last_offset_delta()) {
    const Offset gap = co_await start_of_gap(store, view.base_offset());
    co_return std::min(gap, end);
  }
  co_return std::clamp(view.base_offset(), store.local_start(), end);
}

}  // namespace

LogTruncator::LogTruncator(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogFolders& folders,
                           SetAside& set_aside, SuspectMonitor& suspects)
    : logger_(std::move(logger)),
      partitions_(partitions),
      folders_(folders),
      set_aside_(set_aside),
      suspects_(suspects),
      tasks_(reactor.ready()) {}

void LogTruncator::truncate(const TopicPartition& partition, Offset end, Reply<ErrorCode> reply) {
  if (const auto serving = partitions_.serving(partition); serving.has_value() && (*serving)->is_online()) {
    // A leader refuses a mirror's truncation into what it has compacted, but each replica compacts by itself.
    const Partition& follower = *(*serving)->partition;
    const LogStore& store = follower.store();
    if (!store.settings().mirror.empty() && follower.compacted_to > end && end > store.start())
      return copy_again(partition, store.start(), std::move(reply));
  }
  request(partition, {end}, std::move(reply));
}

void LogTruncator::truncate_leader(const TopicPartition& partition, Offset end, Reply<ErrorCode> reply) {
  if (const auto serving = partitions_.serving(partition); serving.has_value()) {
    Assignment leaderless = (*serving)->assignment;
    leaderless.leader = no_node;
    (*serving)->partition->assign(leaderless);
  }
  begin(partition, {end}, std::move(reply));
}

void LogTruncator::restart(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply) {
  Cut wanted{
      .end = std::min<Offset>(start, 0), .restart = RemoteHistory{start, start}, .reason = SetAside::Reason::deleted};
  if (const auto serving = partitions_.serving(partition); serving.has_value() && (*serving)->is_online()) {
    const LogStore& store = (*serving)->partition->store();
    wanted.copies_again = store.settings().cleanup_compact && std::max(start, store.start()) < store.end();
  }
  if (wanted.copies_again) wanted.reason = SetAside::Reason::outdated;
  request(partition, std::move(wanted), std::move(reply));
}

LogTruncator::Cut LogTruncator::cut_to_copy_again(Offset start) {
  return {.end = 0, .restart = RemoteHistory{start, start}, .copies_again = true, .reason = SetAside::Reason::outdated};
}

void LogTruncator::copy_again(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply) {
  request(partition, cut_to_copy_again(start), std::move(reply));
}

void LogTruncator::repeat_copy(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply) {
  begin(partition, cut_to_copy_again(start), std::move(reply));
}

void LogTruncator::restart(const TopicPartition& partition, RemoteHistory history, Reply<ErrorCode> reply) {
  Cut wanted{.reason = SetAside::Reason::deleted};
  bool are_uploaded = false;
  if (const auto serving = partitions_.serving(partition); serving.has_value() && (*serving)->is_online()) {
    const LogStore& store = (*serving)->partition->store();
    const Offset last = (*serving)->partition->high_watermark() - 1;
    // Two logs that have the same epoch at an offset are equal up to there.
    const auto epoch = store.admission().epochs().epoch_at(last);
    const bool agrees = last < history.end && epoch.has_value() && epoch == history.epochs.epoch_at(last);
    if (!agrees && last >= history.log_start) wanted.reason = SetAside::Reason::diverged;
    are_uploaded = agrees && store.local_start() >= history.log_start;
  }
  wanted.restart = std::move(history);
  if (are_uploaded) return begin(partition, std::move(wanted), std::move(reply));
  request(partition, std::move(wanted), std::move(reply));
}

// The copy comes before begin_truncation(), which lowers the high watermark and so forgets what was committed.
void LogTruncator::request(const TopicPartition& id, Cut wanted, Reply<ErrorCode> reply) {
  const auto serving = partitions_.serving(id);
  if (serving.has_value() && set_aside_.is_needed(*(*serving)->partition, wanted.end)) {
    tasks_.spawn(set_aside_first(id, (*serving)->partition->leader_epoch(), std::move(wanted), std::move(reply)));
  } else {
    begin(id, std::move(wanted), std::move(reply));
  }
}

io::Task<void> LogTruncator::set_aside_first(TopicPartition id, Epoch leader_epoch, Cut wanted,
                                             Reply<ErrorCode> reply) {
  const bool is_secured = co_await set_aside_.secure(id, leader_epoch, wanted.end, wanted.reason);
  if (is_secured) {
    begin(id, std::move(wanted), std::move(reply));
  } else {
    reply.complete(ErrorCode::kafka_storage_error);
  }
}

void LogTruncator::begin(const TopicPartition& id, Cut wanted, Reply<ErrorCode> reply) {
  using LeaderHas = Partition::LeaderHas;
  const auto serving = partitions_.serving(id);
  ErrorCode error = serving.has_value() ? ErrorCode::none : serving.error();
  if (error == ErrorCode::none) {
    Partition& partition = *(*serving)->partition;
    if (wanted.restart.has_value()) wanted.end = std::min(partition.store().start(), wanted.restart->log_start);
    error = partition.begin_truncation(wanted.end,
                                       wanted.restart.has_value() ? LeaderHas::nothing_left : LeaderHas::other_records);
  }
  if (error != ErrorCode::none) {
    reply.complete(error);
    return;
  }
  tasks_.spawn(run(id, std::move(wanted), std::move(reply)));
}

// Before anything is dropped: a partial copy must not lead, also after a crash.
io::Task<bool> LogTruncator::mark_suspect(HostedPartition& hosted) {
  const Partition::Identity& identity = hosted.partition->identity();
  const std::string reason = "its compacted log is being copied again";
  const bool is_marked = co_await folders_.mark_suspect(identity.path, reason);
  if (!is_marked || hosted.state != HostedPartition::State::open) co_return false;
  hosted.future.reset();  // a move would take the old segments along
  suspects_.on_marked(hosted, reason);
  logger_.warn(
      "{}-{} is copied again from broker {}, which may have removed tombstones or transaction markers after offset {} "
      "(delete.retention.ms). This replica does not lead until it is back in sync",
      identity.topic, identity.id.index, hosted.partition->followed_leader(), hosted.partition->store().end() - 1);
  co_return true;
}

io::Task<bool> LogTruncator::cut(Partition& partition, Cut wanted) {
  if (!wanted.restart.has_value()) {
    auto shortened = co_await partition.store().truncate_to(wanted.end);
    co_return shortened.has_value();
  }
  const Offset end = wanted.restart->end;
  auto restarted = co_await partition.store().restart_at(std::move(*wanted.restart));
  if (restarted.has_value()) partition.begin_at(end);
  co_return restarted.has_value();
}

io::Task<void> LogTruncator::run(TopicPartition id, Cut wanted, Reply<ErrorCode> reply) {
  HostedPartition& hosted = partitions_.at(id);
  hosted.users.begin();
  Partition& partition = *hosted.partition;
  co_await partition.start_checkpointed();
  if (!wanted.restart.has_value()) {
    const Offset whole = co_await end_of_whole_batches(partition.store(), wanted.end);
    if (whole < wanted.end) {
      partition.end_truncation();
      static_cast<void>(partition.begin_truncation(whole));
      wanted.end = whole;
    }
  }
  const Partition::Identity& identity = partition.identity();
  const LogDirs::LogEnd cut_log{{identity.directory, identity.topic, id.index}, wanted.end};
  bool is_marked = true;
  if (wanted.copies_again) is_marked = co_await mark_suspect(hosted);
  Result<void> lowered;
  if (is_marked) lowered = co_await folders_.log_dirs().lower_ends(cut_log);
  ErrorCode error = ErrorCode::kafka_storage_error;
  if (!is_marked) {
    logger_.error(
        "{} is not copied again from the leader yet, because the file that marks the log as suspect (possibly missing "
        "records) cannot be written",
        identity.path);
  } else if (lowered.has_value()) {
    if (partition.compacted_to.has_value()) partition.compacted_to = std::min(*partition.compacted_to, wanted.end);
    const bool done = co_await cut(partition, std::move(wanted));
    if (done) error = ErrorCode::none;
  } else {
    logger_.error("A log is not truncated, because its checkpoints cannot be written: {}", lowered.error().text);
  }
  partition.end_truncation();
  // A replica that is moving or being removed gets its assignment when that has finished.
  if (hosted.state == HostedPartition::State::open && !partitions_.is_stopping()) partition.assign(hosted.assignment);
  hosted.users.end();
  reply.complete(error);
}

}  // namespace highwater::engine
