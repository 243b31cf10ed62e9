#include "broker/engine/remote/copies/epoch_restorer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/retention/tiered_log.h"

namespace highwater::engine {

namespace {

constexpr Duration check_interval = Duration::from_seconds(2);
constexpr std::size_t logs_per_slice = 1000;  // between yields (rule L1)
constexpr std::size_t overlapping_segments_max = 64;

// The first offset whose epoch is known, or would be.
log::EpochEntry first_known(const LogStore& store) {
  const log::EpochEntry first = store.admission().epochs().earliest().value_or(log::EpochEntry{INT32_MAX, INT64_MAX});
  return {first.epoch, std::min(first.start_offset, store.local_start())};
}

// A segment with the record before `known`, or null. One that also has `known` is certainly of this log. Others count
// only if they agree, because an unclean election may have left segments of another history.
Result<const tiering::RemoteSegment*> find_predecessor(const tiering::SegmentIndex& index, log::EpochEntry known) {
  const Offset before = known.start_offset - 1;
  const tiering::RemoteSegment* found = index.find_in_epoch(known.epoch, known.start_offset);
  if (found != nullptr && found->epochs.front().start_offset <= before) return found;
  found = nullptr;
  Epoch found_epoch = no_epoch;
  auto at = index.finished().lower_bound(before);
  for (std::size_t seen = 0; at != index.finished().end() && seen < overlapping_segments_max; ++at, ++seen) {
    const auto next = std::ranges::upper_bound((*at)->epochs, before, {}, &log::EpochEntry::start_offset);
    if (next == (*at)->epochs.begin() || std::prev(next)->epoch > known.epoch) continue;
    if (found != nullptr && std::prev(next)->epoch != found_epoch)
      return failure(fmt::format("remote segments of two diverging logs contain offset {}", before));
    found = *at;
    found_epoch = std::prev(next)->epoch;
  }
  return found;
}

}  // namespace

EpochRestorer::EpochRestorer(Cores& cores, CoreIndex self, Logger logger, ReplicaManager& host,
                             RemoteSegments& segments)
    : cores_(cores),
      self_(self),
      reactor_(cores.reactor(self)),
      logger_(std::move(logger)),
      host_(host),
      segments_(segments),
      tasks_(reactor_.ready()) {
  tasks_.spawn(run());
}

HostedPartition* EpochRestorer::find_lacking(const TopicPartition& id) {
  HostedPartition* const hosted = host_.hosted().serving(id).value_or(nullptr);
  const bool lacks =
      hosted != nullptr && hosted->is_online() && hosted->partition->store().tiered().lacks_remote_epochs();
  return lacks && hosted->partition->store().ready() ? hosted : nullptr;
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> EpochRestorer::run() {
  const HostedPartitions::Map& all = host_.hosted().all();
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + check_interval);
    const std::set<TopicPartition> logged = std::exchange(failed_, {});
    std::size_t visited = 0;
    for (auto at = all.begin(); at != all.end();) {
      const TopicPartition id = at->first;
      const bool is_lacking = at->second.settings.remote_storage && find_lacking(id) != nullptr;
      if (!is_lacking && ++visited % logs_per_slice != 0) {
        ++at;
        continue;
      }
      const std::string topic = at->second.assignment.topic;
      const auto restored = co_await restore(id);
      if (!restored.has_value()) failed_.insert(id);
      if (!restored.has_value() && !logged.contains(id))
        logger_.error("{}-{} has lost the leader epochs of its remote records, and cannot read them for now: {}", topic,
                      id.index, restored.error().text);
      co_await reactor_.sleep_until(reactor_.now());
      at = all.upper_bound(id);
    }
  }
}

io::Task<Result<void>> EpochRestorer::restore(TopicPartition id) {
  HostedPartition* hosted = find_lacking(id);
  const tiering::SegmentIndex* const index = segments_.find_index(id);
  if (hosted == nullptr || index == nullptr) co_return Result<void>{};
  const log::EpochEntry known = first_known(hosted->partition->store());
  const Epoch leader_epoch = hosted->partition->leader_epoch();
  const auto segment = find_predecessor(*index, known);
  if (!segment.has_value()) co_return std::unexpected(segment.error());
  if (*segment == nullptr) {
    const auto older = index->finished().lower_bound(hosted->partition->store().start());
    if (older != index->finished().end() && (*older)->last_offset < known.start_offset)
      co_return failure(fmt::format("__remote_log_metadata lists no segment with offset {}", known.start_offset - 1));
    if (hosted->partition->leads()) (void)co_await start_at(*hosted->partition, known.start_offset);
    co_return Result<void>{};
  }
  auto epochs = co_await segments_.read_epochs(id, **segment);
  if (!epochs.has_value()) co_return std::unexpected(std::move(epochs.error()));
  hosted = find_lacking(id);
  if (hosted == nullptr || hosted->partition->leader_epoch() != leader_epoch) co_return Result<void>{};
  if (first_known(hosted->partition->store()) != known) co_return Result<void>{};
  logger_.warn("Restored the leader epochs of {} below offset {} from remote storage",
               hosted->partition->identity().path, known.start_offset);
  hosted->partition->store().tiered().restore_epochs(std::move(*epochs), known.start_offset);
  co_return Result<void>{};
}

// The checkpoint was outdated: there are no such records. Kafka: RemoteLogManager.findLogStartOffset.
io::Future<std::vector<DeleteResult>> EpochRestorer::start_at(const Partition& leader, Offset start) {
  logger_.warn(
      "{} starts at offset {}, not {}: neither its local segments nor remote storage have the records in between",
      leader.identity().path, start, leader.store().start());
  const DeleteQuery query{leader.identity().id, start, reactor_.now(), DeleteReason::remote_retention};
  return cores_.call<std::vector<DeleteResult>>(
      self_, self_, [&](Reply<std::vector<DeleteResult>> reply) { host_.delete_records({query}, std::move(reply)); });
}

}  // namespace highwater::engine
