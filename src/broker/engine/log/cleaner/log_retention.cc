#include "broker/engine/log/cleaner/log_retention.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/disk_budget.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

constexpr std::size_t segments_per_slice = 200;  // between yields (rule L1)
constexpr std::size_t logs_per_checkpoint = 64;
constexpr Duration full_disk_interval = Duration::from_seconds(3);

// The end of the last segment that goes because it has a remote copy, or no_offset.
Offset relied_end(const std::vector<LogStore::Leaving>& segments) {
  Offset end = no_offset;
  for (const LogStore::Leaving& segment : segments)
    if (segment.keeps_start && (segment.why == log::Fate::too_large || segment.why == log::Fate::too_old))
      end = segment.end;
  return end;
}

}  // namespace

LogRetention::LogRetention(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
                           const LogCleaner& cleaner, const DiskActivities& disks, Options options)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      log_dirs_(log_dirs),
      cleaner_(cleaner),
      disks_(disks),
      options_(options),
      tasks_(reactor.ready()) {
  tasks_.spawn(run());
}

io::Task<void> LogRetention::run() {
  const auto has_reserve = [](const auto& disk) { return disk.second.budget != nullptr; };
  const auto needs_space = [](const auto& disk) { return is_reclaiming(disk.second); };
  Instant next = reactor_.now() + options_.initial_delay;
  for (;;) {
    co_await reactor_.sleep_until(next);
    co_await check(Logs::all);
    next = reactor_.now() + options_.check_interval;
    while (std::ranges::any_of(disks_, has_reserve) && reactor_.now() + full_disk_interval < next) {
      co_await reactor_.sleep_until(reactor_.now() + full_disk_interval);
      if (std::ranges::any_of(disks_, needs_space)) co_await check(Logs::on_full_disks);
    }
  }
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> LogRetention::check(Logs logs) {
  const HostedPartitions::Map& all = partitions_.all();
  std::vector<Due> due;
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end();) {
    const TopicPartition id = at->first;
    const LogStore* store = at->second.is_online() ? &at->second.partition->store() : nullptr;
    if (store != nullptr && (logs == Logs::all || is_reclaiming(store->disk())) && !confirming_.contains(id)) {
      visited += store->segment_count();
      Due one = co_await find_due(id);
      if (const Offset end = relied_end(one.segments); end != no_offset && guard() != nullptr) {
        confirming_.insert(id);
        tasks_.spawn(delete_confirmed(id, end));
      } else if (!one.segments.empty()) {
        due.push_back(std::move(one));
      }
    }
    if (due.size() == logs_per_checkpoint) {
      co_await delete_segments(std::move(due));
      due = std::vector<Due>();
    }
    if (visited >= segments_per_slice) {
      co_await reactor_.sleep_until(reactor_.now());
      visited = 0;
    }
    at = all.upper_bound(id);
  }
  if (!due.empty()) co_await delete_segments(std::move(due));
}

io::Task<LogRetention::Due> LogRetention::find_due(TopicPartition id) {
  Due due{id, {}};
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  if (hosted == nullptr || !hosted->is_online() || cleaner_.is_compacting(id)) co_return due;
  hosted->users.begin();
  Partition& partition = *hosted->partition;
  due.segments = co_await partition.store().find_leaving(partition.high_watermark());
  hosted->users.end();
  co_return due;
}

RemoteGuard* LogRetention::guard() const {
  return partitions_.remote_copies() != nullptr ? partitions_.remote_copies()->guard() : nullptr;
}

// The guard looks at a limited number of segments, so it is asked again as long as it gets further.
io::Task<void> LogRetention::delete_confirmed(TopicPartition id, Offset end) {
  for (Offset before = no_offset; guard() != nullptr;) {
    const Offset confirmed = co_await guard()->confirm_copies(id, end);
    Due one = co_await find_due(id);
    end = relied_end(one.segments);
    if (end > confirmed)
      std::erase_if(one.segments, [confirmed](const LogStore::Leaving& segment) {
        return segment.why != log::Fate::below_start && segment.end > confirmed;
      });
    if (one.segments.empty()) break;
    std::vector<Due> due;
    due.push_back(std::move(one));
    co_await delete_segments(std::move(due));
    if (end <= confirmed || confirmed <= std::exchange(before, confirmed)) break;
  }
  confirming_.erase(id);
}

io::Task<void> LogRetention::delete_segments(std::vector<Due> due) {
  for (Due& one : due) {
    HostedPartition* hosted = partitions_.serving(one.id).value_or(nullptr);
    if (hosted != nullptr && hosted->is_online()) {
      hosted->users.begin();
    } else {
      one.segments.clear();
    }
  }
  std::erase_if(due, [](const Due& one) { return one.segments.empty(); });
  co_await roll_active_segments(due);
  const auto checkpointed = co_await checkpoint_starts(due);
  if (!checkpointed.has_value())
    logger_.warn("The starts of logs cannot be written down, their oldest files go first: {}",
                 checkpointed.error().text);
  for (Due& one : due) {
    HostedPartition& hosted = partitions_.at(one.id);
    LogStore& store = hosted.partition->store();
    if (!one.segments.empty()) {
      const Offset start = one.segments.back().end;
      bool is_durable = checkpointed.has_value() || start <= store.start() || one.segments.back().keeps_start;
      if (!is_durable) is_durable = co_await store.drop_files_below(start);
      if (is_durable) is_durable = co_await hosted.partition->delete_segments(std::move(one.segments));
      if (is_durable) co_await store.remove_below_start();
    }
    hosted.users.end();
  }
}

// A log always has a segment to write to. When every segment is due, a new one is begun first; if that fails, the last
// segment stays. It also stays until it is uploaded.
io::Task<void> LogRetention::roll_active_segments(std::vector<Due>& due) {
  for (Due& one : due) {
    LogStore& store = partitions_.at(one.id).partition->store();
    if (one.segments.back().base != store.segment_base_of(store.end())) {
      if (one.segments.back().why == log::Fate::awaits_upload) one.segments.pop_back();
      continue;
    }
    const bool rolled = co_await store.roll_at(one.segments.back().end);
    if (!rolled || one.segments.back().why == log::Fate::awaits_upload) one.segments.pop_back();
  }
}

io::Task<Result<void>> LogRetention::checkpoint_starts(const std::vector<Due>& due) {
  std::vector<LogPosition> starts;
  for (const Due& one : due) {
    const Partition& partition = *partitions_.at(one.id).partition;
    if (one.segments.empty() || one.segments.back().keeps_start) continue;
    if (one.segments.back().end <= partition.store().start()) continue;
    starts.push_back(position_of(partition));
    starts.back().log_start = one.segments.back().end;
  }
  if (starts.empty() || HW_PLANTED("retention_forgets_start")) co_return Result<void>{};
  auto checkpointed = co_await log_dirs_.raise_log_starts(std::move(starts));
  co_return checkpointed;
}

}  // namespace highwater::engine
