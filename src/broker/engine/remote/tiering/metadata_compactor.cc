#include "broker/engine/remote/tiering/metadata_compactor.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "common/machines/metadata/fsync_feature.h"

namespace highwater::engine {

namespace {

constexpr Offset compacted_records_min = 2000;
constexpr std::size_t segments_per_copy = 128;  // a reader applies a batch in one turn (rule L1)
constexpr int compaction_passes_max = 8;
constexpr std::int64_t compaction_retry_period = 120;  // in task intervals

std::unexpected<Failure> no_longer_led() { return failure("its leader or its replicas have changed"); }

}  // namespace

MetadataCompactor::MetadataCompactor(TieringShared& shared) : shared_(shared), tasks_(shared.reactor.ready()) {
  tasks_.spawn(run());
}

// Older releases of Apache Kafka stop reading at a duplicate. A replica that is out of sync could learn the new log
// start without the copies.
std::optional<MetadataCompactor::Target> MetadataCompactor::find_target(std::int32_t index) const {
  const metadata::TopicImage* topic = shared_.metadata.usable_topic();
  const metadata::PartitionImage* partition = topic != nullptr ? topic->find_partition(index) : nullptr;
  if (partition == nullptr || partition->leader != shared_.barrier.broker ||
      partition->isr.size() < partition->replicas.size())
    return std::nullopt;
  const std::string feature(metadata::fsync_feature);
  for (const auto& [id, broker] : shared_.barrier.image->brokers())
    if (!broker.features.contains(feature)) return std::nullopt;
  return Target{{topic->id, index}, partition->leader_epoch};
}

io::Task<void> MetadataCompactor::run() {
  for (;;) {
    co_await shared_.reactor.sleep_until(shared_.reactor.now() + shared_.settings.task_interval);
    const std::set<std::int32_t> led = shared_.metadata.watched();
    std::erase_if(schedules_, [&led](const auto& entry) { return !led.contains(entry.first.index); });
    for (const std::int32_t index : led) {
      const Offset end = shared_.metadata.state_at(index).position(tiering::MetadataPartition::Cursor::tail);
      const std::optional<Target> target = end >= compacted_records_min ? find_target(index) : std::nullopt;
      if (!target.has_value()) continue;
      Schedule& schedule = schedules_[target->id];
      if (end < schedule.next_end || shared_.reactor.now() < schedule.next_attempt) continue;
      const Result<Offset> next_end = co_await compact(*target, end);
      if (next_end.has_value()) {
        schedule = {.next_end = *next_end};
        continue;
      }
      schedule.next_attempt = shared_.reactor.now() + shared_.settings.task_interval * compaction_retry_period;
      if (find_target(index) == target && !std::exchange(schedule.has_failed, true))
        shared_.logger.warn("{}-{} could not be compacted, so it keeps the records of deleted segments for now: {}",
                            tiering::metadata_topic, index, next_end.error().text);
    }
  }
}

io::Task<Result<Offset>> MetadataCompactor::compact(Target target, Offset cut) {
  const OffsetResult start = co_await shared_.metadata.offsets().earliest(
      shared_.barrier.broker, std::string(tiering::metadata_topic), target.id.index);
  if (start.error != ErrorCode::none) co_return failure(std::string(api::error_name(start.error)));
  if (cut - start.offset < compacted_records_min) co_return start.offset + compacted_records_min;
  tiering::MetadataCompaction compaction(start.offset, cut, *this);
  Result<void> done = co_await read_to(target, cut, compaction);
  if (!done.has_value()) co_return std::unexpected(done.error());
  const Offset needed = compaction.needed_records();
  const Offset growth = std::max(needed, compacted_records_min);
  if (cut - start.offset < 2 * needed) co_return cut + growth;
  done = co_await copy_needed(target, compaction);
  if (done.has_value()) done = co_await remove_below(target, cut);
  if (!done.has_value()) co_return std::unexpected(done.error());
  shared_.logger.info("{}-{} now begins at offset {}: compaction replaced {} records with about {}",
                      tiering::metadata_topic, target.id.index, cut, cut - start.offset, needed);
  co_return compaction.position() + growth;
}

io::Task<Result<void>> MetadataCompactor::read_to(Target target, Offset end, tiering::MetadataCompaction& compaction) {
  using Client = RemoteMetadataClient;
  while (compaction.position() < end) {
    const Offset position = compaction.position();
    std::vector<Client::Position> positions{{target.id.index, target.leader_epoch, position}};
    const std::vector<Client::Fetched> fetched = co_await shared_.metadata.client().fetch(
        shared_.barrier.broker, target.id.topic_id, std::move(positions), Client::Poll::immediate);
    if (fetched.front().error != ErrorCode::none)
      co_return failure(std::string(api::error_name(fetched.front().error)));
    auto applied = compaction.apply(fetched.front().batches.view());
    if (!applied.has_value()) co_return applied;
    if (compaction.position() == position) co_return failure(fmt::format("it has no records at offset {}", position));
  }
  co_return Result<void>();
}

io::Task<Result<Offset>> MetadataCompactor::append(Target target, std::vector<tiering::MetadataRecord> records) {
  if (find_target(target.id.index) != target) co_return no_longer_led();
  RemoteMetadataClient::Append append{.topic = target.id.topic_id, .partition = target.id.index};
  for (const tiering::MetadataRecord& record : records)
    append.values.push_back(encode_record(record.partition, record.change));
  const auto end = co_await shared_.metadata.client().append(shared_.barrier.broker, std::move(append));
  if (!end.has_value()) co_return failure(std::string(api::error_name(end.error())));
  co_return *end;
}

io::Task<Result<void>> MetadataCompactor::copy_needed(Target target, tiering::MetadataCompaction& compaction) {
  for (int pass = 0; pass < compaction_passes_max; ++pass) {
    bool has_written = false;
    for (compaction.begin_pass(); !compaction.has_passed();) {
      co_await shared_.reactor.sleep_until(shared_.reactor.now());
      std::vector<tiering::MetadataRecord> records = compaction.next_records(segments_per_copy);
      if (records.empty()) continue;
      has_written = true;
      const Result<Offset> end = co_await append(target, std::move(records));
      if (!end.has_value()) co_return std::unexpected(end.error());
      auto read = co_await read_to(target, *end, compaction);
      if (!read.has_value()) co_return read;
    }
    if (!has_written && compaction.has_same_marker()) co_return Result<void>();
  }
  co_return failure("its records changed while they were being copied");
}

// Readers get a task interval to learn that the new start is no loss.
io::Task<Result<void>> MetadataCompactor::remove_below(Target target, Offset cut) {
  std::vector<tiering::MetadataRecord> records;
  for (tiering::SegmentChange& change : tiering::superseding_records(cut))
    records.push_back({{std::string(tiering::claims_topic), tiering::claims_partition}, std::move(change)});
  const Result<Offset> end = co_await append(target, std::move(records));
  if (!end.has_value()) co_return std::unexpected(end.error());
  co_await shared_.reactor.sleep_until(shared_.reactor.now() + shared_.settings.task_interval);
  if (find_target(target.id.index) != target) co_return no_longer_led();
  std::vector<DeleteQuery> queries{{target.id, cut, shared_.reactor.now()}};
  using Results = std::vector<DeleteResult>;
  auto raising = shared_.cores.call<Results>(shared_.self, shared_.self, [&](Reply<Results> reply) {
    shared_.replicas.delete_records(std::move(queries), std::move(reply));
  });
  const Results results = co_await std::move(raising);
  const ErrorCode error = results.front().error;
  if (error == ErrorCode::none || error == ErrorCode::request_timed_out) co_return Result<void>();
  co_return failure(fmt::format("its log start offset cannot be raised: {}", api::error_name(error)));
}

}  // namespace highwater::engine
