#include "broker/engine/remote/copies/snapshot_restorer.h"

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "broker/engine/replication/partition/log_use.h"
#include "broker/machines/log/producers.h"

namespace highwater::engine {

namespace {

constexpr Duration round_interval = Duration::from_seconds(2);
// A log stays unchecked until a reader or the scrubber needs its transaction indexes, which may take long.
constexpr Duration sound_time = Duration::from_seconds(60);
constexpr std::size_t logs_per_yield = 1000;  // rule L1

// A move to another directory might copy some snapshots before they are corrected, and the first one afterwards.
bool stays_open(const HostedPartition& hosted) {
  return hosted.is_online() && !hosted.future.has_value() && !hosted.users.is_awaited();
}

}  // namespace

SnapshotRestorer::SnapshotRestorer(io::Reactor& reactor, Logger logger, HostedPartitions& partitions,
                                   RemoteSegments& segments)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      segments_(segments),
      tasks_(reactor.ready()) {
  tasks_.spawn(run());
}

// Every log is unchecked after it was opened, and whoever misses the snapshot later makes it so.
HostedPartition* SnapshotRestorer::find_unchecked(const TopicPartition& id) const {
  HostedPartition* const hosted = partitions_.serving(id).value_or(nullptr);
  if (hosted == nullptr || !stays_open(*hosted) || !hosted->partition->store().ready()) return nullptr;
  const TieredLog& tiered = hosted->partition->store().tiered();
  return tiered.starts_below_first_segment() && !tiered.are_remote_aborts_checked() ? hosted : nullptr;
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> SnapshotRestorer::run() {
  const HostedPartitions::Map& all = partitions_.all();
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + round_interval);
    const std::set<TopicPartition> logged = std::exchange(failed_, {});
    std::map<TopicPartition, Instant> sound = std::exchange(sound_until_, {});
    std::size_t visited = 0;
    for (auto at = all.begin(); at != all.end();) {
      const TopicPartition id = at->first;
      bool is_due = at->second.settings.remote_storage && find_unchecked(id) != nullptr;
      if (auto known = sound.extract(id); is_due && !known.empty() && reactor_.now() < known.mapped()) {
        sound_until_.insert(std::move(known));
        is_due = false;
      }
      if (!is_due && ++visited % logs_per_yield != 0) {
        ++at;
        continue;
      }
      const std::string topic = at->second.assignment.topic;
      Result<bool> is_sound = false;
      if (is_due) is_sound = co_await restore(id);
      if (is_sound.value_or(false)) sound_until_[id] = reactor_.now() + sound_time;
      if (!is_sound.has_value()) failed_.insert(id);
      if (!is_sound.has_value() && !logged.contains(id))
        logger_.error(
            "{}-{} has lost the producer snapshot at its local log start offset. Its uploads, and read_committed "
            "consumers of its remote records, wait until it is restored: {}",
            topic, id.index, is_sound.error().text);
      co_await reactor_.sleep_until(reactor_.now());
      at = all.upper_bound(id);
    }
  }
}

io::Task<TieredLog::Snapshot> SnapshotRestorer::load(TopicPartition id) {
  HostedPartition* const hosted = find_unchecked(id);
  if (hosted == nullptr) co_return TieredLog::Snapshot::unknown;
  const LogUse use(*hosted);
  log::ProducerTable producers;
  const TieredLog::Snapshot snapshot = co_await hosted->partition->store().tiered().load_first_snapshot(producers);
  co_return snapshot;
}

io::Task<Result<bool>> SnapshotRestorer::restore(TopicPartition id) {
  TieredLog::Snapshot snapshot = co_await load(id);
  if (snapshot == TieredLog::Snapshot::unconfirmed) {
    // Most empty snapshots are right, so a failure is left for an upload to report.
    const auto compared = co_await segments_.compare_empty_snapshot(id);
    if (compared.has_value()) snapshot = co_await load(id);
  }
  if (snapshot != TieredLog::Snapshot::lost) co_return snapshot == TieredLog::Snapshot::sound;
  const auto find_query = [this, id]() -> std::optional<RemoteCopies::HistoryQuery> {
    const HostedPartition* const unchecked = find_unchecked(id);
    if (unchecked == nullptr || unchecked->partition->store().tiered().lacks_remote_epochs()) return std::nullopt;
    const LogStore& store = unchecked->partition->store();
    const Offset end = store.first_segment_base();
    return RemoteCopies::HistoryQuery{id, store.start(), end,
                                      store.admission().epochs().epoch_at(end - 1).value_or(no_epoch)};
  };
  const auto query = find_query();
  if (!query.has_value() || segments_.find_index(id) == nullptr) co_return false;
  auto history = co_await segments_.read_history(*query);
  const auto now = find_query();
  if (!now.has_value() || now->end != query->end || now->epoch != query->epoch) co_return false;
  if (!history.has_value()) co_return std::unexpected(std::move(history.error()));

  HostedPartition* const hosted = find_unchecked(id);
  const LogUse use(*hosted);
  TieredLog& tiered = hosted->partition->store().tiered();
  std::function<bool()> is_wanted = [this, hosted] { return stays_open(*hosted) && !partitions_.is_stopping(); };
  auto is_restored = co_await tiered.restore_producers(std::move(*history), std::move(is_wanted));
  if (is_restored.value_or(false))
    logger_.warn("Restored the producer snapshot of {} at offset {} from remote storage",
                 hosted->partition->identity().path, query->end);
  co_return is_restored;
}

}  // namespace highwater::engine
