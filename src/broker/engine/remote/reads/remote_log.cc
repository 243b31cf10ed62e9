#include "broker/engine/remote/reads/remote_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/reading/batch_search.h"
#include "broker/engine/log/storage/segments/segment_index.h"
#include "broker/machines/log/batch_facts.h"

namespace highwater::engine {
namespace {

using Kind = RemoteFault::Kind;

constexpr std::size_t time_search_bytes = std::size_t{256} << 10;
// Entries that are tried before a segment is read from its beginning.
constexpr int index_entries_max = 4;

std::unexpected<RemoteFault> outdated_fault() { return std::unexpected(RemoteFault{Kind::outdated}); }

std::unexpected<RemoteFault> no_segment(const Partition& partition, const tiering::SegmentIndex& index, Offset offset) {
  if (offset < index.deleted_end()) return std::unexpected(RemoteFault{Kind::not_ready});
  return std::unexpected(RemoteFault{
      Kind::unavailable,
      fmt::format("__remote_log_metadata lists no segment with offset {}, although the log starts at {} and its local "
                  "part at {}",
                  offset, partition.store().start(), partition.store().local_start()),
      true});
}

// Drops the batches from `end` on.
void end_range_at(RemoteRange& range, Offset end) {
  if (range.end < end) return;
  std::erase_if(range.run.batches, [end](const BatchRun::Batch& batch) { return batch.last_offset >= end; });
  range.end = end;
  range.end_position.reset();
}

}  // namespace

LogVersion LogVersion::of(const Partition& partition) {
  return {partition.leader_epoch(), partition.store().admission().epochs().latest()};
}

// None of these makes a consumer reset its position.
ErrorCode RemoteFault::code() const {
  if (kind == Kind::damaged) return ErrorCode::corrupt_message;
  return kind == Kind::unavailable ? ErrorCode::kafka_storage_error : ErrorCode::replica_not_available;
}

RemoteLog::RemoteLog(io::Reactor& reactor, Logger logger, const HostedPartitions& partitions,
                     const tiering::IndexSource& indexes, IndexCatchUp catch_up, RemoteStorage& storage)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      indexes_(indexes),
      catch_up_(std::move(catch_up)),
      storage_(storage) {}

Result<RemoteLog::Replica, RemoteFault> RemoteLog::find_replica(const RangeRequest& request) const {
  const auto serving = partitions_.serving(request.partition);
  if (!serving.has_value() || !(*serving)->is_online()) return outdated_fault();
  Partition& partition = *(*serving)->partition;
  if (LogVersion::of(partition) != request.version) return outdated_fault();
  const tiering::SegmentIndex* const index = indexes_.find_index(request.partition);
  if (index == nullptr || partition.store().tiered().lacks_remote_epochs())
    return std::unexpected(RemoteFault{Kind::not_ready});
  return Replica{partition, *index, {partition.store().admission().epochs(), partition.store().end()}};
}

Result<RemoteLog::Source, RemoteFault> RemoteLog::find_source(const Replica& replica, Offset offset) {
  const LogStore& store = replica.partition.store();
  if (offset < store.start()) return outdated_fault();
  const auto located = replica.index.find(offset, replica.history);
  if (!located.has_value()) return no_segment(replica.partition, replica.index, offset);
  const tiering::RemoteSegment& segment = *located->segment;
  const Partition::Identity& identity = replica.partition.identity();
  // Only the segment limits a batch: max.message.bytes may have been higher when it was written.
  return Source{{identity.topic, identity.id, segment.base_offset, segment.id, segment.custom_metadata.value_or("")},
                segment,
                located->end,
                static_cast<std::size_t>(segment.size_bytes)};
}

RemoteLog::Status RemoteLog::check_covered(const Replica& replica, Offset from, Offset end) {
  if (from >= end) return {};
  if (from < replica.partition.store().start()) return outdated_fault();
  const Offset covered = replica.index.covered_end(from, replica.history);
  if (covered < end) return no_segment(replica.partition, replica.index, covered);
  return {};
}

// Retention may delete a segment while it is read.
RemoteFault RemoteLog::fault_of(const Source& source, RemoteFault fault) const {
  const tiering::SegmentIndex* const index = indexes_.find_index(source.key.partition);
  const tiering::RemoteSegment* const now = index != nullptr ? index->find(source.segment.id) : nullptr;
  if (now == nullptr || now->state != tiering::SegmentState::copy_finished) return {Kind::outdated};
  if (fault.kind == Kind::damaged) storage_.forget(source.key);
  return fault;
}

RemoteFault RemoteLog::fault_of(const Source& source, const io::ObjectError& error) const {
  return fault_of(source, RemoteFault{error.kind == io::ObjectError::Kind::damaged ? Kind::damaged : Kind::unavailable,
                                      error.text});
}

RemoteFault RemoteLog::damaged(const Source& source, SegmentObject object, std::string_view cause) const {
  return fault_of(source, RemoteFault{Kind::damaged, fmt::format("{} is damaged: {}",
                                                                 storage_.object_name(source.key, object), cause)});
}

// A restore records segments that the index does not have yet. Damage may have been in the transfer or in the cache.
io::Task<Result<RemoteRange, RemoteFault>> RemoteLog::read(RangeRequest request) {
  auto range = co_await read_once(request);
  if (!range.has_value() && range.error().is_unlisted) {
    const bool is_current = co_await catch_up_(request.partition);
    if (!is_current) co_return std::unexpected(RemoteFault{Kind::not_ready});
    range = co_await read_once(request);
  }
  if (!range.has_value() && range.error().kind == Kind::damaged) range = co_await read_once(request);
  co_return range;
}

io::Task<Result<RemoteRange, RemoteFault>> RemoteLog::read_once(const RangeRequest& request) {
  const auto replica = find_replica(request);
  if (!replica.has_value()) co_return std::unexpected(replica.error());
  const bool is_committed = request.isolation == Isolation::read_committed;
  // The outcome of later transactions is not known yet.
  const Offset visible_end = is_committed ? replica->partition.last_stable_offset() : replica->history.log_end;
  if (request.from >= visible_end) co_return outdated_fault();
  const auto source = find_source(*replica, request.from);
  if (!source.has_value()) co_return std::unexpected(source.error());
  auto range = co_await read_batches(*source, request);
  if (!range.has_value()) co_return range;
  end_range_at(*range, visible_end);
  if (!is_committed || !range->run.has_transactions) co_return range;
  const Status added = co_await add_aborted(*source, request, *range);
  if (!added.has_value()) co_return std::unexpected(added.error());
  range->memory += range->aborted.capacity() * sizeof(AbortedTxn);
  co_return range;
}

// The offset index has no checksum. A read begins at a batch before the wanted one, which shows whether it is right.
io::Task<Result<RemoteRange, RemoteFault>> RemoteLog::read_batches(const Source& source, const RangeRequest& request) {
  using Start = BatchCollector::Start;
  const tiering::RemoteSegment& segment = source.segment;
  const auto size = static_cast<std::uint64_t>(segment.size_bytes);
  BatchCollector::Rules rules{.base = segment.base_offset,
                              .limit = segment.last_offset + 1,
                              .epoch_max = segment.epochs.back().epoch,
                              .batch_bytes_max = source.batch_bytes_max,
                              .from = request.from};
  const bool knows_position = request.position.has_value() && request.position->segment == segment.id;
  OffsetIndex index(segment.base_offset);
  bool is_index_sound = true;
  if (!knows_position && request.from > segment.base_offset && size > request.bytes) {
    const auto bytes = co_await storage_.read_index(source.key, RemoteIndex::offset);
    if (!bytes.has_value()) co_return std::unexpected(fault_of(source, bytes.error()));
    is_index_sound = index.decode(bytes->view(), size);
    if (!is_index_sound) index.clear();
  }
  OffsetPosition entry = index.lookup(request.from - 1);
  for (int tried = 1;; ++tried) {
    rules.position = knows_position ? request.position->position : entry.position;
    rules.start = entry.position != 0 ? Start::index_entry : Start::first_byte;
    if (knows_position) rules.start = Start::next_batch;
    BatchCollector collector(rules);
    const auto is_at_end = co_await collect(source, collector, rules.position, request.bytes);
    if (!is_at_end.has_value()) co_return std::unexpected(is_at_end.error());
    const auto damage = collector.damage();
    if (damage.has_value() && damage->blames_index) {
      is_index_sound = false;
      entry = tried < index_entries_max ? index.lookup(entry.offset - 1) : OffsetPosition{};
      continue;
    }
    if (damage.has_value() && !collector.has_batches())
      co_return std::unexpected(
          damaged(source, SegmentObject::log,
                  fmt::format("at position {} of the segment, {}", damage->position, damage->cause)));
    if (!is_index_sound && std::exchange(last_bad_index_, segment.id) != segment.id) {
      logger_.warn("The offset index in {} does not match its segment; reading without it",
                   storage_.object_name(source.key, SegmentObject::indexes));
      storage_.forget(source.key);
    }
    RemoteRange range;
    range.run = collector.take();
    range.end = *is_at_end && !damage.has_value() ? rules.limit : range.run.batches.back().last_offset + 1;
    range.end_position = SegmentPosition{segment.id, collector.first_position() + range.run.bytes()};
    if (!range.run.slices.empty())
      range.memory = std::min<std::uint64_t>(std::max(range.run.bytes(), request.bytes) + hidden_bytes_max, 2 * size) +
                     range.run.batches.capacity() * sizeof(BatchRun::Batch);
    end_range_at(range, source.end);
    co_return range;
  }
}

// Feeds the collector until it has a batch or finds damage. True if the segment's end was reached.
io::Task<Result<bool, RemoteFault>> RemoteLog::collect(const Source& source, BatchCollector& collector,
                                                       std::uint64_t position, std::size_t bytes) {
  constexpr std::size_t read_bytes_max = std::size_t{8} << 20;
  const auto size = static_cast<std::uint64_t>(source.segment.size_bytes);
  while (position < size && !collector.has_batches() && !collector.damage().has_value()) {
    const std::size_t wanted = std::max(bytes, std::min(collector.missing_bytes(), read_bytes_max));
    auto slices = co_await storage_.read(source.key, position, std::min<std::uint64_t>(wanted, size - position));
    if (!slices.has_value()) co_return std::unexpected(fault_of(source, slices.error()));
    const std::uint64_t before = position;
    for (Slice& slice : *slices) {
      position += slice.size();
      collector.feed(std::move(slice));
      co_await reactor_.sleep_until(reactor_.now());  // rule L1
    }
    if (position == before)
      co_return std::unexpected(
          damaged(source, SegmentObject::log, fmt::format("the segment has {} bytes instead of {}", position, size)));
  }
  if (position >= size) collector.finish();
  co_return position >= size;
}

io::Task<Result<RemoteLog::TimeSearch, RemoteFault>> RemoteLog::find_by_time(TopicPartition partition,
                                                                             std::int64_t timestamp, Offset from) {
  auto searched = co_await find_by_time_once(partition, timestamp, from);
  if (searched.has_value() || !searched.error().is_unlisted) co_return searched;
  const bool is_current = co_await catch_up_(partition);
  if (!is_current) co_return std::unexpected(RemoteFault{Kind::not_ready});
  searched = co_await find_by_time_once(partition, timestamp, from);
  co_return searched;
}

io::Task<Result<RemoteLog::TimeSearch, RemoteFault>> RemoteLog::find_by_time_once(TopicPartition partition,
                                                                                  std::int64_t timestamp, Offset from) {
  const auto serving = partitions_.serving(partition);
  if (!serving.has_value()) co_return outdated_fault();
  RangeRequest request{partition, LogVersion::of(*(*serving)->partition), from};
  request.bytes = time_search_bytes;
  for (;;) {
    const auto replica = find_replica(request);
    if (!replica.has_value()) co_return std::unexpected(replica.error());
    const LogStore& store = replica->partition.store();
    request.from = std::max(request.from, store.start());
    const auto next = replica->index.first_by_time(timestamp, request.from, replica->history);
    const Offset begin = next.has_value() ? std::max(next->begin, request.from) : store.local_start();
    const Status covered = check_covered(*replica, request.from, std::min(begin, store.local_start()));
    if (!covered.has_value()) co_return std::unexpected(covered.error());
    if (begin >= store.local_start()) co_return TimeSearch{std::nullopt, store.local_start()};
    request.from = begin;
    const auto source = find_source(*replica, begin);
    if (!source.has_value()) co_return std::unexpected(source.error());
    auto searched = co_await search_segment(*source, request, timestamp);
    if (!searched.has_value() && searched.error().kind == Kind::damaged)
      searched = co_await search_segment(*source, request, timestamp);
    if (!searched.has_value() || searched->found.has_value()) co_return searched;
    request.from = searched->end;
  }
}

io::Task<Result<RemoteLog::TimeSearch, RemoteFault>> RemoteLog::search_segment(const Source& source,
                                                                               RangeRequest request,
                                                                               std::int64_t timestamp) {
  const Offset from = request.from;
  const auto index_bytes = co_await storage_.read_index(source.key, RemoteIndex::time);
  if (!index_bytes.has_value()) co_return std::unexpected(fault_of(source, index_bytes.error()));
  if (TimeIndex index(source.segment.base_offset); index.decode(index_bytes->view())) {
    const Offset near = index.safely_before(timestamp);
    if (near <= source.segment.last_offset) request.from = std::max(from, near);
  }
  while (request.from < source.end) {
    const auto range = co_await read_batches(source, request);
    if (!range.has_value()) co_return std::unexpected(range.error());
    const LogRead read = range->run.cut({.from = request.from, .upper = range->end, .max_bytes = SIZE_MAX});
    for (const Slice& slice : read.slices) {
      records::BatchScanner scanner(slice.view());
      while (const auto batch = scanner.next()) {
        if (log::facts_of(*batch).max_timestamp < timestamp) continue;
        const auto found = co_await search_batch(reactor_, nullptr, *batch, slice, timestamp, from);
        if (found.has_value()) co_return TimeSearch{found};
      }
    }
    request.from = range->end;
    request.position = range->end_position;
  }
  co_return TimeSearch{std::nullopt, source.end};
}

}  // namespace highwater::engine
