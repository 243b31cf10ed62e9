#include "broker/engine/replication/replica_manager/partition_reader.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/partition/log_use.h"
#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/checked_read.h"
#include "broker/machines/log/mirror_batches.h"
#include "broker/recovery/integrity/epoch_check.h"
#include "broker/recovery/integrity/refused_read.h"
#include "common/foundation/base/check.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {
namespace {

// The default of replica.lag.time.max.ms. A follower that is not throttled needs far less to join the ISR.
constexpr Duration joining_time_max = Duration::from_seconds(30);
// For a batch whose size is not known yet.
constexpr std::size_t first_batch_guess_max = 1 << 20;
// Of a reservation under which a fetch that has records may begin a further disk read.
constexpr Duration reservation_age_max = Duration::from_seconds(1);
// With this many reads that have outlasted their reservations, a directory gets no further ones. Fewer may be bad
// blocks.
constexpr std::size_t expired_reads_max = 8;

class DiskReadEntry {
 public:
  DiskReadEntry(PartitionReader::DiskReads& reads, const PartitionReader::DiskReads::value_type& read)
      : reads_(reads), entry_(reads.insert(read)) {}
  ~DiskReadEntry() { reads_.erase(entry_); }
  DiskReadEntry(const DiskReadEntry&) = delete;
  DiskReadEntry& operator=(const DiskReadEntry&) = delete;

 private:
  PartitionReader::DiskReads& reads_;
  PartitionReader::DiskReads::iterator entry_;
};

// If the batches are nothing but a mirror's empty ones, and the log goes on: the offset behind them. On such a
// response, kafka-go returns to the start of the partition.
std::optional<Offset> end_of_lone_gap(const Partition& partition, const std::vector<Slice>& batches) {
  Offset last = no_offset;
  for (const Slice& slice : batches) {
    records::BatchScanner scanner(slice.view());
    while (const auto batch = scanner.next()) {
      if (!batch->has_header() || !log::is_mirrored_gap(batch->view())) return std::nullopt;
      last = batch->view().last_offset();
    }
    if (scanner.end() != records::ScanEnd::clean) return std::nullopt;
  }
  return last >= 0 && last < partition.store().end() - 1 ? std::optional(last + 1) : std::nullopt;
}

}  // namespace

SeenPartition SeenPartition::of(Partition& partition, NodeId replica) {
  return {.id = partition.identity().id,
          .partition = &partition,
          .leader_epoch = partition.leader_epoch(),
          .last_stable_offset = partition.last_stable_offset(),
          .active_segment = partition.store().segment_base_of(partition.store().end()),
          .visible_bytes = partition.visible_bytes(replica),
          .has_open_transaction = partition.last_stable_offset() < partition.high_watermark()};
}

replica::Update pending_update(const Partition& partition, NodeId follower) {
  if (follower < 0 || !partition.leads()) return replica::Update::none;
  return replica::update_for(*partition.leader(), follower, partition.store().start(),
                             partition.store().settings().min_insync_replicas);
}

PartitionReader::PartitionReader(const Deps& deps, CoreRead& read)
    : deps_(deps), read_(read), bytes_left_(read.options.max_bytes), memory_left_(read.options.memory_bytes) {
  read.outcomes.clear();
  read.outcomes.resize(read.parts.size());
  read.seen.assign(read.parts.size(), SeenPartition());
  read.update = replica::Update::none;
  read.is_stopping = deps.partitions.is_stopping();
}

bool PartitionReader::advance() {
  while (next_ < read_.parts.size()) {
    const Step step = read_partition();
    if (step == Step::needs_disk) return false;
    move_on(step);
  }
  return true;
}

io::Task<void> PartitionReader::finish(PartitionReader reader) {
  do {
    const Step step = co_await reader.read_from_disk();
    reader.move_on(step);
  } while (!reader.advance());
}

void PartitionReader::move_on(Step step) {
  HW_CHECK(step != Step::needs_disk);
  if (step == Step::retry) {
    outcome() = {};
    return;
  }
  outcome().part = read_.parts[next_];
  attempts_ = {};
  ++next_;
}

ReadPart PartitionReader::current_part() const {
  ReadPart part = read_.parts[next_];
  if (attempts_.skipped_to != no_offset) {
    part.offset = attempts_.skipped_to;
    part.last_fetched_epoch = no_epoch;
  }
  return part;
}

std::size_t PartitionReader::allowed_bytes() const { return std::min(read_.parts[next_].max_bytes, bytes_left_); }

PartitionReader::Step PartitionReader::read_partition() {
  const ReadOptions& options = read_.options;
  const ReadPart part = current_part();
  const auto serving = deps_.partitions.serving(part.partition);
  if (!serving.has_value()) return fail(serving.error());
  HostedPartition& hosted = **serving;
  // One partition per request, which bounds the response.
  if (options.replica == repairing_replica && is_refused(hosted) && read_.parts.size() == 1) {
    disk_ = {DiskRead::Purpose::refused_log, &hosted};
    return Step::needs_disk;
  }
  Partition& partition = *hosted.partition;
  const Partition::ReadBounds bounds = partition.prepare_read(part, options, outcome());
  if (options.replica >= 0 && outcome().diverging.has_value()) {
    if (!attempts_.is_divergence_checked) {
      disk_ = {DiskRead::Purpose::divergence, &hosted};
      return Step::needs_disk;
    }
    if (attempts_.later_divergence.has_value()) outcome().diverging = attempts_.later_divergence;
  }
  if (!bounds.readable) return Step::done;

  // Before the records are read, so that an append during a disk read counts as a change.
  SeenPartition& seen = read_.seen[next_] = SeenPartition::of(partition, options.replica);
  // Not the local start, which may pass the offset during a disk read.
  if (partition.store().is_tiered() && part.offset < seen.active_segment) seen.remote_loads = partition.remote_loads();
  if (outcome().has_offset_update)
    read_.update = std::max({read_.update, pending_update(partition, options.replica), replica::Update::deferrable});
  if (is_throttled(partition)) return Step::done;

  if (part.offset >= bounds.upper) {
    outcome().next_offset = part.offset;
    return Step::done;
  }
  if (options.memory_bytes == 0) {
    outcome().readable = outcome().needs_bytes = std::clamp<std::size_t>(part.max_bytes, 1, first_batch_guess_max);
    return Step::done;
  }
  const ReadLimits limits{
      .from = part.offset,
      .upper = bounds.upper,
      .max_bytes = std::min(allowed_bytes(), memory_left_),
      .first = has_first_batch_ ? ReadLimits::FirstBatch::within_limit : ReadLimits::FirstBatch::whole,
      .may_stay_in_file = options.may_stay_in_file,
      .memory_bytes = memory_left_};
  // Nothing would fit, so the disk is spared.
  if (has_first_batch_ && limits.max_bytes == 0)
    return take(partition, {.slices = {}, .file = {}, .next_offset = limits.from}, limits.upper);
  return read_records(hosted, limits);
}

PartitionReader::Step PartitionReader::read_records(HostedPartition& hosted, ReadLimits limits) {
  Partition& partition = *hosted.partition;
  const ReadOptions& options = read_.options;
  const bool is_remote = limits.from < partition.store().local_start();
  std::optional<LogRead> in_tail = is_remote ? std::nullopt : partition.store().try_read(limits);
  replica::ReadFacts facts{.is_below_local_start = is_remote, .is_in_tail = in_tail.has_value()};
  if (!is_remote && !in_tail.has_value())
    facts = CheckedRead(deps_.reactor, deps_.partitions, hosted).facts(limits, options.replica, options.isolation);

  const replica::ReadSource source = replica::choose_source(facts);
  if (source == replica::ReadSource::tail) return take_local(partition, std::move(*in_tail), limits.upper);
  if (source != replica::ReadSource::remote) {
    if (read_.reserved_at != Instant::never()) {
      // The fetch then waits as if the partition were empty.
      if (is_disk_stalled(partition)) return Step::done;
      if (has_first_batch_ && deps_.reactor.now() - read_.reserved_at > reservation_age_max)
        return take(partition, {.next_offset = limits.from}, limits.upper);
    }
    disk_ = {DiskRead::Purpose::records, &hosted, limits, source};
    return Step::needs_disk;
  }
  RemoteReader* const remote = deps_.partitions.remote_reader();
  if (remote == nullptr) return fail(ErrorCode::kafka_storage_error);
  auto read = remote->try_read(partition, limits, options.isolation);
  if (!read.has_value()) return fail(read.error());
  if (read->state == RemoteRead::State::local) {
    limits.from = partition.store().local_start();
    return read_records(hosted, limits);
  }
  outcome().awaits_remote = read->state == RemoteRead::State::loading;
  if (outcome().awaits_remote) return Step::done;
  outcome().aborted = std::move(read->aborted);
  return take(partition, std::move(read->found), limits.upper);
}

io::Task<PartitionReader::Step> PartitionReader::read_from_disk() {
  HW_CHECK(disk_.hosted != nullptr);
  HostedPartition& hosted = *disk_.hosted;
  const LogUse use(hosted);
  const ReadOptions& options = read_.options;
  const ReadPart part = current_part();
  if (disk_.purpose == DiskRead::Purpose::refused_log) {
    ReadOutcome refused = co_await read_refused_log(deps_.reactor, hosted, part);
    outcome() = std::move(refused);
    co_return Step::done;
  }
  Partition& partition = *hosted.partition;
  if (disk_.purpose == DiskRead::Purpose::divergence) {
    const CheckedDivergence divergence = co_await check_divergence(partition, part, *outcome().diverging);
    if (divergence.has_corrected_epochs)
      deps_.logger.warn("The leader epochs of {} disagreed with its batches and with broker {}; they were rebuilt",
                        partition.identity().path, options.replica);
    attempts_.is_divergence_checked = true;
    attempts_.later_divergence = divergence.later;
    co_return Step::retry;
  }
  const std::uint64_t version = partition.store().segments().version();
  const DiskReadEntry entry(deps_.disk_reads, disk_read_of(partition));
  CheckedRead checked(deps_.reactor, deps_.partitions, hosted);
  auto found = co_await checked.read(disk_.source, disk_.limits, options.isolation);
  co_return take_from_disk(std::move(found), version);
}

// `version` is that of the log before the read.
PartitionReader::Step PartitionReader::take_from_disk(Result<LogRead, ErrorCode> found, std::uint64_t version) {
  const Partition& partition = *disk_.hosted->partition;
  const LogStore& store = partition.store();
  // Local retention has removed the segment meanwhile, and its aborted transactions with it.
  if (disk_.limits.from < store.local_start() && store.start() < store.local_start()) return Step::retry;
  if (found.has_value()) return take_local(partition, std::move(*found), disk_.limits.upper);
  // A truncation or a compaction that interrupts a read is no disk error.
  if (store.segments().version() != version) return Step::retry;
  // A leader that was replaced meanwhile may be truncating its log.
  const ErrorCode error = partition.check_reader(read_.parts[next_].current_leader_epoch, read_.options);
  return fail(error != ErrorCode::none ? error : found.error());
}

PartitionReader::Step PartitionReader::take_local(const Partition& partition, LogRead found, Offset upper) {
  if (read_.options.isolation == Isolation::read_committed)
    partition.add_aborted(current_part().offset, found.next_offset, outcome());
  return take(partition, std::move(found), upper);
}

PartitionReader::Step PartitionReader::take(const Partition& partition, LogRead found, Offset upper) {
  if (read_.options.replica == no_node) {
    const std::optional<Offset> gap_end = end_of_lone_gap(partition, found.slices);
    if (gap_end.has_value() && *gap_end > current_part().offset) {
      attempts_.skipped_to = *gap_end;
      return Step::retry;
    }
  }
  ReadOutcome& result = outcome();
  // If a limit or the end of a segment stopped the read, there is at least what the client's limits allow.
  result.readable =
      found.next_offset < upper ? std::max({found.bytes, found.needs_bytes, allowed_bytes()}) : found.bytes;
  result.needs_bytes = found.needs_bytes;
  result.records = std::move(found.slices);
  result.file = std::move(found.file);
  result.next_offset = found.next_offset;
  has_first_batch_ = has_first_batch_ || found.bytes != 0 || found.needs_bytes != 0;
  bytes_left_ -= std::min(bytes_left_, found.bytes);
  memory_left_ -= std::min(memory_left_, found.bytes);
  return Step::done;
}

PartitionReader::Step PartitionReader::fail(ErrorCode error) {
  outcome() = {};
  outcome().error = error;
  return Step::done;
}

PartitionReader::DiskReads::value_type PartitionReader::disk_read_of(const Partition& partition) const {
  return {partition.identity().directory, read_.options.replica >= 0, read_.reserved_at};
}

bool PartitionReader::is_disk_stalled(const Partition& partition) const {
  const auto [directory, is_follower, reserved_at] = disk_read_of(partition);
  auto oldest = deps_.disk_reads.lower_bound({directory, is_follower, Instant{}});
  for (std::size_t count = 0; count < expired_reads_max; ++count, ++oldest) {
    if (oldest == deps_.disk_reads.end()) return false;
    const auto& [its_directory, for_follower, since] = *oldest;
    if (its_directory != directory || for_follower != is_follower || since == Instant::never() ||
        deps_.reactor.now() - since < reservation_life)
      return false;
  }
  return true;
}

// A throttled follower gets no records for the partition and fetches again.
bool PartitionReader::is_throttled(const Partition& partition) const {
  const ReadOptions& options = read_.options;
  if (options.is_window_full) return true;
  if (options.replica < 0 || !deps_.throttle.covers(partition.identity().id)) return false;
  const replica::Leader& leader = *partition.leader();
  if (leader.in_sync().may_have(options.replica)) return false;
  // The high watermark also waits for a follower that has just caught up, so throttling it would stall the writes.
  const replica::Follower* const follower = leader.find_follower(options.replica);
  const Instant now = deps_.reactor.now();
  if (follower != nullptr && follower->is_caught_up(partition.store().end(), now, joining_time_max)) return false;
  return deps_.throttle.is_exceeded(now);
}

}  // namespace highwater::engine
