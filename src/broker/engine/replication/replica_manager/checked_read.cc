#include "broker/engine/replication/replica_manager/checked_read.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/reading/log_send.h"
#include "broker/recovery/integrity/segment_checks.h"
#include "broker/recovery/integrity/segment_scan.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

namespace {

constexpr std::size_t nearby_window_bytes = std::size_t{16} << 10;
// After that the reader gets an error that it retries, and the check goes on.
constexpr Duration txn_check_wait = Duration::from_seconds(2);

// Ends a scan once a batch at or after `from` is confirmed by its successor.
class UntilOffset final : public ScanObserver {
 public:
  explicit UntilOffset(Offset from) : from_(from) {}
  void on_sound_batch(const log::BatchFacts& batch, std::uint64_t /*position*/) override {
    is_reached_ = is_reached_ || batch.last_offset >= from_;
  }
  io::Task<bool> after_window(std::uint64_t /*bytes*/) override { co_return !is_reached_; }

 private:
  Offset from_;
  bool is_reached_ = false;
};

bool is_cached(const Segment& segment, const ReadLimits& limits) {
  io::File* const file = segment.log.if_open();
  if (file == nullptr || !segment.indexes_loaded()) return false;
  const std::uint64_t position = std::min<std::uint64_t>(segment.offsets.lookup(limits.from).position, segment.written);
  const io::Cached cached =
      file->cached(position, std::min<std::uint64_t>(limits.max_bytes, segment.written - position));
  return cached == io::Cached::all || cached == io::Cached::unknown;
}

}  // namespace

// Records with a valid checksum are served if their epoch cannot be corrected.
BatchRules CheckedRead::rules_for(const Segment& segment) const {
  BatchRules rules = batch_rules_of(hosted_, segment);
  if (has_no_good_copy(segment.base)) {
    rules.epochs.clear();
    rules.epoch_max = INT32_MAX;
  }
  return rules;
}

replica::ReadFacts CheckedRead::facts(const ReadLimits& limits, NodeId reader, Isolation isolation) const {
  const LogStore& store = partition_.store();
  const Segment& segment = store.segments().holding(limits.from);
  const auto sent = partition_.integrity.sent_unchecked.find(reader);
  replica::ReadFacts facts;
  facts.is_repeated = sent != partition_.integrity.sent_unchecked.end() && sent->second == limits.from;
  facts.is_small = std::min<std::uint64_t>(limits.max_bytes, segment.written) < sent_from_file_min;
  // Asking the cache takes a system call.
  facts.has_own_pages = !facts.is_small && has_own_pages(segment, reactor_.wall_now()) && is_cached(segment, limits);
  facts.must_inspect =
      !partition_.integrity.damaged.empty() ||
      (isolation == Isolation::read_committed && store.txn_index_check().checked_until(limits.from) != INT64_MAX);
  return facts;
}

std::optional<ErrorCode> CheckedRead::refusal_at(Offset from) const {
  if (partition_.integrity.is_being_replaced) return ErrorCode::kafka_storage_error;
  const Segment& segment = partition_.store().segments().holding(from);
  if (segment.extent == Segment::Extent::changed) return refuse(segment.base).error();
  return std::nullopt;
}

bool CheckedRead::may_use_run(Offset from, std::uint64_t version) const {
  const LogStore& store = partition_.store();
  return store.ready() && store.segments().version() == version && !store.segments().is_replacing() &&
         from >= store.local_start() && from < store.written_end() && !partition_.integrity.is_being_replaced &&
         store.segments().holding(from).extent != Segment::Extent::changed;
}

// A part of the file, or a copy if the caller needs the bytes. Nothing if they must be checked on the loop.
io::Task<std::optional<LogRead>> CheckedRead::read_run(ReadLimits limits, Isolation isolation) {
  LogStore& store = partition_.store();
  const std::uint64_t version = store.segments().version();
  const Segment& segment = store.segments().holding(limits.from);
  if (!may_use_run(limits.from, version)) co_return std::nullopt;
  const Segment::Pin pin(segment);
  const auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::nullopt;
  const auto indexed = co_await store.load_indexes(segment);
  if (!indexed.has_value() || !may_use_run(limits.from, version)) co_return std::nullopt;
  segment.log.note_disk_read();
  const CheckedRun run = co_await store.take_checked_run(segment, limits, rules_for(segment));
  if (run.batches.bytes == 0 || !may_use_run(limits.from, version)) co_return std::nullopt;
  // As in check(), only a read that begins exactly at its offset is sure to have left nothing out.
  if (run.first_offset != limits.from) {
    const auto damaged = co_await find_damage(limits.from, std::max(run.first_offset, limits.from));
    if (damaged.has_value() || !may_use_run(limits.from, version)) co_return std::nullopt;
  }
  LogRead found{.slices = {}, .file = {}, .bytes = run.batches.bytes, .next_offset = run.batches.next_offset};
  const Offset confirmed = store.txn_index_check().checked_until(std::min(limits.from, run.first_offset));
  if (isolation == Isolation::read_committed && run.batches.has_transactions && confirmed < found.next_offset)
    co_return std::nullopt;
  if (limits.may_stay_in_file && found.bytes >= sent_from_file_min)
    found.file = (*file)->cached_part(run.position, found.bytes).value_or(FilePart{});
  if (found.file.length != 0) co_return found;
  if (found.bytes > limits.memory_bytes)
    co_return LogRead{.slices = {}, .file = {}, .next_offset = limits.from, .needs_bytes = found.bytes};
  const auto copy = (*file)->try_read(run.position, found.bytes).value_or(std::nullopt);
  if (!copy.has_value() || copy->size() != found.bytes) co_return std::nullopt;
  found.slices.push_back(*copy);
  co_return found;
}

io::Task<Result<LogRead, ErrorCode>> CheckedRead::read(replica::ReadSource source, ReadLimits limits,
                                                       Isolation isolation) {
  HW_CHECK(source != replica::ReadSource::remote && source != replica::ReadSource::tail);
  LogStore& store = partition_.store();
  if (const auto error = refusal_at(limits.from)) co_return std::unexpected(*error);
  limits.is_checked = true;
  limits.must_copy = source != replica::ReadSource::own_pages;
  if (source == replica::ReadSource::checked_run) {
    auto run = co_await read_run(limits, isolation);
    if (run.has_value()) co_return std::move(*run);
  }
  if (const auto error = refusal_at(limits.from)) co_return std::unexpected(*error);
  auto found = co_await store.read(limits);
  if (found.has_value()) {
    auto checked = co_await check(std::move(*found), limits, isolation);
    co_return checked;
  }
  if (found.error() == StoreError::out_of_range) co_return std::unexpected(ErrorCode::offset_out_of_range);
  if (found.error() != StoreError::unreadable) co_return std::unexpected(ErrorCode::kafka_storage_error);
  const auto damaged = co_await find_damage(limits.from, limits.upper - 1);
  co_return damaged.has_value() ? refuse(*damaged) : std::unexpected(ErrorCode::kafka_storage_error);
}

io::Task<Result<LogRead, ErrorCode>> CheckedRead::check(LogRead found, ReadLimits limits, Isolation isolation) {
  const bool did_not_fit = found.bytes == 0 && limits.first == ReadLimits::FirstBatch::within_limit;
  if (did_not_fit || found.needs_bytes != 0 || (found.bytes != 0 && found.slices.size() != 1)) co_return found;
  // Unless the read begins exactly at its offset, a wrong base offset or length may have hidden or moved a batch.
  const Offset first = found.bytes == 0 ? limits.upper - 1 : records::load_be<std::int64_t>(found.slices[0].data());
  if (found.bytes == 0 || first != limits.from) {
    const auto damaged = co_await find_damage(limits.from, std::max(first, limits.from));
    if (damaged.has_value()) co_return refuse(*damaged);
    if (found.bytes == 0) co_return found;
  }
  const Segment& segment = partition_.store().segments().holding(std::max(first, limits.from));
  BatchRules rules = rules_for(segment);
  rules.base = std::min(rules.base, first);  // retention may have removed its segment meanwhile
  const SoundPrefix sound = sound_prefix(found.slices[0].view(), rules);
  partition_.store().count_checked_bytes(sound.bytes);
  if (sound.bytes == 0) co_return refuse(segment.base);
  if (sound.has_fault) partitions_.report_suspect(partition_.identity().id, segment.base);
  found.slices[0] = found.slices[0].part(0, sound.bytes);
  found.bytes = sound.bytes;
  found.next_offset = sound.next_offset;
  if (isolation != Isolation::read_committed || !sound.has_transactions) co_return found;
  auto confirmed = co_await keep_confirmed_transactions(std::move(found), limits.from);
  co_return confirmed;
}

// The response names the aborted transactions from the fetch offset on, so a gap before the first batch is checked too.
io::Task<Result<LogRead, ErrorCode>> CheckedRead::keep_confirmed_transactions(LogRead found, Offset from) {
  const SegmentView segments = partition_.store().segments();
  const std::uint64_t replacements = segments.replacements();
  const Slice batches = found.slices[0];
  const auto first = records::load_be<std::int64_t>(batches.data());
  const Instant deadline = reactor_.now() + txn_check_wait;
  TxnIndexCheck::Checked checked{std::min(from, first)};
  for (Offset before = no_offset; checked.until <= first && checked.until != before;) {
    before = checked.until;
    checked = co_await partition_.store().check_txn_index(before, deadline);
  }
  // The indexes may have forgotten transactions that these bytes still hold.
  if (replacements != segments.replacements()) co_return std::unexpected(ErrorCode::kafka_storage_error);
  if (checked.until >= found.next_offset) co_return found;
  found.bytes = 0;
  records::BatchScanner scanner(batches.view());
  while (const auto batch = scanner.next()) {
    const log::BatchFacts facts = log::facts_of(*batch);
    if (facts.base_offset >= checked.until && facts.scope == log::BatchScope::transactional) break;
    found.bytes = scanner.position();
    found.next_offset = facts.last_offset + 1;
  }
  found.slices[0] = batches.part(0, found.bytes);
  if (found.bytes != 0) co_return found;
  co_return checked.damaged_segment != no_offset ? refuse(checked.damaged_segment)
                                                 : std::unexpected(ErrorCode::kafka_storage_error);
}

io::Task<std::optional<Offset>> CheckedRead::find_damage(Offset from, Offset until) {
  const SegmentView segments = partition_.store().segments();
  for (const Segment* segment = &segments.holding(from); segment != nullptr && segment->base <= until;) {
    const Offset base = segment->base;
    if (segment->extent == Segment::Extent::changed) co_return base;
    const Segment::Pin pin(*segment);
    const BatchRules rules = rules_for(*segment);
    const ScanExtent extent{segment->offsets.lookup(from).position, segment->written, nearby_window_bytes};
    UntilOffset observer(from);
    const auto report = co_await scan_segment(reactor_, segment->log, extent, rules, observer);
    if (!report.has_value()) co_return base;
    for (const DamagedRange& range : report->damage)
      if (range.past > from && range.first <= until) co_return base;
    if (report->next_offset > std::max(from, base)) break;
    segment = segments.after(base);
  }
  co_return std::nullopt;
}

bool CheckedRead::has_no_good_copy(Offset segment) const {
  const auto known = partition_.integrity.damaged.find(segment);
  return known != partition_.integrity.damaged.end() && known->second == Integrity::Damage::no_good_copy;
}

std::unexpected<ErrorCode> CheckedRead::refuse(Offset segment) const {
  partitions_.report_suspect(partition_.identity().id, segment);
  return std::unexpected(has_no_good_copy(segment) ? ErrorCode::corrupt_message : ErrorCode::kafka_storage_error);
}

}  // namespace highwater::engine
