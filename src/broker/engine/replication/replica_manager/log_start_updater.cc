#include "broker/engine/replication/replica_manager/log_start_updater.h"

#include <utility>

namespace highwater::engine {

namespace {

constexpr Duration retry_backoff = Duration::from_ms(1000);

}  // namespace

LogStartUpdater::LogStartUpdater(io::Reactor& reactor, HostedPartitions& partitions, LogDirsProxy& log_dirs)
    : reactor_(reactor),
      partitions_(partitions),
      log_dirs_(log_dirs),
      directories_(log_dirs.count()),
      tasks_(reactor.ready()) {}

void LogStartUpdater::move(const Partition& partition) {
  Directory& directory = directories_[partition.identity().directory];
  directory.due.insert(partition.identity().id);
  if (!std::exchange(directory.is_running, true)) tasks_.spawn(run(directory));
}

// Updates that arrive during a write are batched into the next one.
io::Task<void> LogStartUpdater::run(Directory& directory) {
  while (!directory.due.empty()) {
    const std::vector<Move> moves = take_due(directory);
    if (moves.empty()) continue;
    std::vector<LogPosition> starts;
    for (const Move& move : moves) {
      starts.push_back(position_of(*move.hosted->partition));
      starts.back().log_start = move.start;
    }
    Result<void> checkpointed;
    {
      // A truncation waits for it, until the disk counts as stalled.
      const DiskActivity::Operation operation(moves.front().hosted->partition->store().disk(),
                                              DiskActivity::Operation::Kind::sync);
      checkpointed = co_await log_dirs_.raise_log_starts(std::move(starts));
    }
    for (const Move& move : moves) {
      Partition& partition = *move.hosted->partition;
      partition.end_following_start(checkpointed.has_value() ? move.start : no_offset);
      if (!checkpointed.has_value()) directory.due.insert(partition.identity().id);
      move.hosted->users.end();
    }
    // The disk may be full. Meanwhile the follower keeps fetching and reports its old start.
    if (!checkpointed.has_value()) co_await reactor_.sleep_until(reactor_.now() + retry_backoff);
  }
  directory.is_running = false;
}

std::vector<LogStartUpdater::Move> LogStartUpdater::take_due(Directory& directory) {
  std::vector<Move> moves;
  for (const TopicPartition& id : std::exchange(directory.due, {})) {
    const auto serving = partitions_.serving(id);
    if (!serving.has_value()) continue;
    HostedPartition& hosted = **serving;
    const auto start = hosted.partition->begin_following_start();
    if (!start.has_value()) continue;
    hosted.users.begin();
    moves.push_back({&hosted, *start});
  }
  return moves;
}

}  // namespace highwater::engine
