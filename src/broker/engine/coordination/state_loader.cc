#include "broker/engine/coordination/state_loader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/partition.h"
#include "common/foundation/base/planted.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::engine {

using api::ErrorCode;

namespace {

constexpr std::size_t records_per_slice = 500;
// Read in pieces that stay in the processor's cache until they are replayed. A larger batch comes whole.
constexpr std::size_t piece_bytes = 256 * 1024;
constexpr Duration read_patience = Duration::from_ms(1000);  // for a watermark that still has to come

// The bytes of one read, in one piece.
Slice join(const std::vector<Slice>& slices) {
  if (slices.size() == 1) return slices.front();
  std::size_t bytes = 0;
  for (const Slice& slice : slices) bytes += slice.size();
  Slice whole = Slice::allocate(bytes);
  auto* to = whole.writable().data();
  for (const Slice& slice : slices) to = std::ranges::copy(slice.view(), to).out;
  return whole;
}

// Replays the batches of one read, a slice of them with each step().
class Replay {
 public:
  Replay(Slice bytes, Offset from, coordination::Machine& machine)
      : bytes_(std::move(bytes)), scanner_(bytes_.view()), next_(from), machine_(machine) {}

  enum class Step : std::uint8_t { more, done, damaged };
  // Replays about as much as one turn of the loop may take (rule L1).
  Step step(LoadReport& report) {
    for (std::size_t left = records_per_slice; left > 0;) {
      const auto batch = scanner_.next();
      if (!batch.has_value()) return Step::done;
      if (!batch->has_header() || !batch->view().crc_ok()) return Step::damaged;
      const records::BatchView view = batch->view();
      const Offset after = view.last_offset() + 1;
      if (view.base_offset() > next_ && HW_PLANTED("compacted_state_refused")) return Step::damaged;
      if (after > next_) {
        const bool skipped = HW_PLANTED("reload_skips_a_batch") && view.base_offset() % 5 == 4;
        if (!skipped && !replay(view)) return Step::damaged;
        next_ = after;
      }
      const auto count = static_cast<std::uint64_t>(std::max(view.record_count(), 1));
      report.records += count;
      report.bytes += batch->bytes.size();
      left -= std::min<std::size_t>(left, count);
    }
    return Step::more;
  }
  Offset next() const { return next_; }

 private:
  bool replay(const records::BatchView& batch) {
    records::RecordReader reader(batch);
    for (;;) {
      const auto record = reader.next();
      if (!record.has_value()) return false;
      if (!record->has_value()) return true;
      if (batch.is_control()) {
        replay_marker(batch, **record);
      } else {
        replay_record(batch, **record);
      }
    }
  }
  void replay_marker(const records::BatchView& batch, const records::Record& record) {
    const auto type = records::control_type(record);
    if (type == records::ControlType::commit)
      machine_.replay_marker(batch.producer_id(), coordination::TransactionEnd::committed);
    if (type == records::ControlType::abort)
      machine_.replay_marker(batch.producer_id(), coordination::TransactionEnd::aborted);
  }
  void replay_record(const records::BatchView& batch, const records::Record& record) {
    if (!record.key.present) return;  // as Kafka: a record without a key says nothing
    coordination::StoredRecord stored;
    stored.offset = record.offset;
    stored.timestamp = record.timestamp;
    stored.key = record.key.bytes;
    if (record.value.present) stored.value = record.value.bytes;
    if (batch.is_transactional()) stored.producer_id = batch.producer_id();
    machine_.replay(stored);
  }

  Slice bytes_;
  records::BatchScanner scanner_;
  Offset next_;
  coordination::Machine& machine_;
};

std::int64_t coordinator_bytes() {
  using enum StateKind;
  return counted_bytes(groups) + counted_bytes(offsets) + counted_bytes(transactions) + counted_bytes(share_partitions);
}

// A node that inherits more state than it can hold keeps serving its other partitions. A small state always loads.
bool lacks_memory(const MemoryGauge& memory, std::int64_t bytes_before) {
  return memory.has_reached(MemoryPressure::exhausted) && coordinator_bytes() - bytes_before > memory.limit() / 1024;
}

}  // namespace

io::Task<Result<LoadReport, ErrorCode>> load_state(Cores& cores, CoreIndex self, ReplicaManager& host, LoadRange range,
                                                   coordination::Machine& machine) {
  io::Reactor& reactor = cores.reactor(self);
  LoadReport report;
  const auto read_bytes = std::min(range.buffer_bytes, static_cast<decltype(range.buffer_bytes)>(piece_bytes));
  const std::int64_t bytes_before = coordinator_bytes();
  Offset next = range.from;
  while (next < range.to) {
    if (lacks_memory(host.memory(), bytes_before)) co_return std::unexpected(ErrorCode::coordinator_load_in_progress);
    std::vector<ReadPart> parts(1);
    parts.front().partition = range.partition;
    parts.front().offset = next;
    parts.front().max_bytes = read_bytes;
    ReadOptions options;
    options.max_bytes = read_bytes;
    options.deadline = reactor.now() + read_patience;
    auto reading = host.read(std::move(parts), options);
    const std::vector<ReadOutcome> outcomes = co_await std::move(reading);
    const ReadOutcome& outcome = outcomes.front();
    if (outcome.error != ErrorCode::none) co_return std::unexpected(outcome.error);
    if (outcome.records.empty()) {
      // Compaction may have left nothing up to the end.
      if (outcome.high_watermark >= range.to) break;
      // A full disk may have taken back what the log was said to hold.
      if (const Partition* log = host.find(range.partition)) range.to = std::min(range.to, log->store().end());
      continue;
    }
    Replay replay(join(outcome.records), next, machine);
    for (;;) {
      const Replay::Step step = replay.step(report);
      if (step == Replay::Step::damaged) co_return std::unexpected(ErrorCode::corrupt_message);
      if (step == Replay::Step::done) break;
      co_await reactor.sleep_until(reactor.now());
    }
    if (replay.next() == next) co_return std::unexpected(ErrorCode::corrupt_message);
    next = replay.next();
  }
  co_return report;
}

}  // namespace highwater::engine
