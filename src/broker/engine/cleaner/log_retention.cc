#include "broker/engine/cleaner/log_retention.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

constexpr std::size_t segments_per_slice = 200;  // between yields (rule L1)
constexpr std::size_t logs_per_checkpoint = 64;
constexpr Duration full_disk_interval = Duration::from_seconds(3);
constexpr Duration reclaim_pause_min = Duration::from_ms(2500);  // so that a late wake-up skips no interval
constexpr Duration reclaim_pause_max = Duration::from_seconds(30);
constexpr Duration eviction_interval = Duration::from_seconds(1);

// The end of the last segment that goes because it has a remote copy, or no_offset.
Offset relied_end(const std::vector<LogStore::Deletable>& segments) {
  Offset end = no_offset;
  for (const LogStore::Deletable& segment : segments)
    if (segment.keeps_start && segment.why != log::Fate::below_start && segment.why != log::Fate::awaits_upload)
      end = segment.end;
  return end;
}

bool is_online_in(const HostedPartition& hosted, std::size_t directory) {
  return hosted.is_online() && hosted.partition->identity().directory == directory;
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
      eviction_(reactor, partitions),
      tasks_(reactor.ready()) {
  for (std::size_t directory = 0; directory < log_dirs.count(); ++directory) tasks_.spawn(run(directory));
}

io::Task<void> LogRetention::run(std::size_t directory) {
  const auto has_reserve = [](const auto& disk) { return disk.second.budget != nullptr; };
  const auto needs_space = [](const auto& disk) { return is_reclaiming(disk.second); };
  const auto is_short = [](const auto& disk) {
    return disk.second.budget != nullptr && disk.second.budget->shortage() > 0;
  };
  Instant next = reactor_.now() + options_.initial_delay;
  Instant next_reclaim = next;
  const Instant first = std::min(next, reactor_.now() + eviction_interval);  // by then the disks have their budgets
  co_await reactor_.sleep_until(first);
  for (;;) {
    const Instant began = reactor_.now();
    const bool is_due = began >= next;
    if (is_due || (began >= next_reclaim && std::ranges::any_of(disks_, needs_space))) {
      const Logs logs = is_due ? Logs::all : Logs::on_full_disks;
      co_await check(directory, logs);
      if (is_due) next = reactor_.now() + options_.check_interval;
      // A shortage may last, so these checks take at most a fifth of the time.
      next_reclaim = began + std::clamp((reactor_.now() - began) * 5, reclaim_pause_min, reclaim_pause_max);
    }
    if (guard() != nullptr && std::ranges::any_of(disks_, is_short)) co_await evict();
    const Duration pause = guard() != nullptr ? eviction_interval : full_disk_interval;
    const bool wakes_early = std::ranges::any_of(disks_, has_reserve) && reactor_.now() + pause < next;
    auto woken = wakes_early ? reactor_.next_tick(pause) : reactor_.sleep_until(next);
    co_await std::move(woken);
  }
}

io::Task<void> LogRetention::evict() {
  if (std::exchange(is_evicting_, true)) co_return;
  const std::map<TopicPartition, Offset> ends = co_await eviction_.choose();
  is_evicting_ = false;
  for (const auto& [id, end] : ends)
    if (deleting_.insert(id).second) tasks_.spawn(delete_confirmed(id, end, end));
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> LogRetention::check(std::size_t directory, Logs logs) {
  const HostedPartitions::Map& all = partitions_.all();
  std::vector<Due> due;
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end();) {
    const TopicPartition id = at->first;
    const LogStore* store = is_online_in(at->second, directory) ? &at->second.partition->store() : nullptr;
    if (store != nullptr && (logs == Logs::all || is_reclaiming(store->disk())) && !deleting_.contains(id)) {
      visited += store->segments().count();
      Due one = co_await find_due(id);
      if (const Offset end = relied_end(one.segments); end != no_offset && guard() != nullptr) {
        if (deleting_.insert(id).second) tasks_.spawn(delete_confirmed(id, end));
      } else if (!one.segments.empty()) {
        due.push_back(std::move(one));
      }
    }
    if (due.size() == logs_per_checkpoint) {
      co_await delete_in(directory, std::move(due));
      due = std::vector<Due>();
    }
    if (visited >= segments_per_slice) {
      co_await reactor_.sleep_until(reactor_.now());
      visited = 0;
    }
    at = all.upper_bound(id);
  }
  if (!due.empty()) co_await delete_in(directory, std::move(due));
}

// Meanwhile a log may have passed to another directory's task, or to an eviction.
io::Task<void> LogRetention::delete_in(std::size_t directory, std::vector<Due> due) {
  std::erase_if(due, [this, directory](const Due& one) {
    const HostedPartition* const hosted = partitions_.find(one.id);
    return hosted == nullptr || !is_online_in(*hosted, directory) || !deleting_.insert(one.id).second;
  });
  std::vector<TopicPartition> taken(due.size());
  std::ranges::transform(due, taken.begin(), &Due::id);
  co_await delete_segments(std::move(due));
  for (const TopicPartition& id : taken) deleting_.erase(id);
}

io::Task<LogRetention::Due> LogRetention::find_due(TopicPartition id, Offset evicted_end) {
  Due due{id, {}};
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  if (hosted == nullptr || !hosted->is_online() || cleaner_.is_compacting(id)) co_return due;
  // Its retention may be outdated (docs/dev/decisions/0028-one-recovery-plan.md).
  const Partition::EndCheck check = hosted->partition->end_check();
  if (check == Partition::EndCheck::resuming || check == Partition::EndCheck::blocked) co_return due;
  hosted->users.begin();
  Partition& partition = *hosted->partition;
  if (evicted_end != no_offset) {
    due.segments = evictable_segments(partition, evicted_end);
  } else {
    // The leader decides where a tiered log starts.
    if (partition.leads())
      due.segments = co_await partition.store().tiered().find_expired_uploads(partition.high_watermark());
    if (due.segments.empty()) due.segments = co_await partition.store().find_deletable(partition.high_watermark());
  }
  hosted->users.end();
  co_return due;
}

RemoteGuard* LogRetention::guard() const {
  return partitions_.remote_copies() != nullptr ? partitions_.remote_copies()->guard() : nullptr;
}

// The guard looks at a limited number of segments, so it is asked again as long as it gets further.
io::Task<void> LogRetention::delete_confirmed(TopicPartition id, Offset end, Offset evicted_end) {
  for (Offset before = no_offset; guard() != nullptr;) {
    const Offset confirmed = co_await guard()->confirm_copies(id, end);
    Due one = co_await find_due(id, evicted_end);
    end = relied_end(one.segments);
    if (end > confirmed)
      std::erase_if(one.segments, [confirmed](const LogStore::Deletable& segment) {
        return segment.why != log::Fate::below_start && segment.end > confirmed;
      });
    if (one.segments.empty()) {
      if (evicted_end != no_offset && end != no_offset) eviction_.pass_over(id);
      break;
    }
    std::vector<Due> due;
    due.push_back(std::move(one));
    co_await delete_segments(std::move(due));
    if (end <= confirmed || confirmed <= std::exchange(before, confirmed)) break;
  }
  deleting_.erase(id);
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
    logger_.warn("Cannot checkpoint the log start offsets; deleting the oldest segment files first: {}",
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
