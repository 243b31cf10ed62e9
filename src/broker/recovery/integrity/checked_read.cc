#include "broker/recovery/integrity/checked_read.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/reading/log_send.h"
#include "broker/engine/replication/partition/log_use.h"
#include "broker/recovery/integrity/segment_access.h"
#include "broker/recovery/integrity/segment_scan.h"

namespace highwater::engine {

namespace {

constexpr std::size_t nearby_window_bytes = std::size_t{16} << 10;
constexpr std::uint64_t index_distance_max = std::uint64_t{1} << 20;  // an index may be sparse or damaged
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

// About what the read will take from the file. Its first batch begins no later than at the next index entry.
ByteSpan span_of(const Segment& segment, const ReadLimits& limits) {
  const std::uint32_t indexed = segment.offsets.lookup(limits.from).position;
  const auto following = segment.offsets.first_at_position(indexed + 1);
  const std::uint64_t first =
      std::min(following.has_value() ? following->position : segment.written, indexed + index_distance_max);
  const std::uint64_t end = std::min(first + limits.max_bytes + nearby_window_bytes, segment.written);
  return {std::min<std::uint64_t>(indexed, end), end};
}

// Of a read that has both a checked copy and its pages, keeps one. The check may have shortened the copy.
void prefer_file(LogRead& read) {
  if (read.slices.empty() || read.file.length == 0) return;
  if (read.bytes < sent_from_file_min) {
    read.file = {};
    return;
  }
  read.file.length = read.bytes;
  read.slices.clear();
}

}  // namespace

BatchRules batch_rules_of(const HostedPartition& hosted, const Segment& segment) {
  Partition& partition = *hosted.partition;
  BatchRules rules{.base = segment.base, .limit = SegmentAccess(partition.store()).limit_of(segment)};
  rules.is_compacted = partition.store().settings().cleanup_compact || partition.compacted_to.has_value();
  rules.log_start = partition.store().local_start();
  if (segment.extent == Segment::Extent::unknown && segment.sealed)
    rules.gaps = rules.is_compacted ? Gaps::not_at_end : Gaps::none;
  // The epoch cache has no checksum either. Only another replica can tell which of the two is wrong.
  if (hosted.assignment.replicas.size() < 2) return rules;
  rules.epochs = partition.store().admission().epochs();
  if (partition.leader_epoch() != no_epoch) rules.epoch_max = partition.leader_epoch();
  return rules;
}

io::Task<void> check_origin(HostedPartition& hosted, Offset base) {
  const SegmentAccess access(hosted.partition->store());
  Segment* const segment = access.find(base);
  if (segment == nullptr || segment->origin != Segment::Origin::unchecked || !segment->sealed) co_return;
  const LogUse use(hosted);
  const Segment::Pin pin(*segment);
  (void)co_await access.load_indexes(*segment);
}

// Records with a valid checksum are served if their epoch cannot be corrected.
BatchRules CheckedRead::rules_for(const Segment& segment) const {
  BatchRules rules = batch_rules_of(hosted_, segment);
  if (has_no_good_copy(segment.base)) {
    rules.epochs.clear();
    rules.epoch_max = INT32_MAX;
  }
  return rules;
}

bool CheckedRead::may_skip_check(Offset from, NodeId reader) const {
  const Integrity& integrity = partition_.integrity;
  const auto sent = integrity.sent_unchecked.find(reader);
  const bool is_repeated = sent != integrity.sent_unchecked.end() && sent->second == from;
  return integrity.damaged.empty() && !is_repeated;
}

bool CheckedRead::is_in_files(Offset offset) const {
  const LogStore& store = partition_.store();
  return store.ready() && offset >= store.local_start() && offset < store.written_end();
}

std::optional<ErrorCode> CheckedRead::refusal_at(Offset from) const {
  if (partition_.integrity.is_being_replaced) return ErrorCode::kafka_storage_error;
  const Segment& segment = SegmentAccess(partition_.store()).holding(from);
  if (segment.extent == Segment::Extent::changed) return refuse(segment.base).error();
  return std::nullopt;
}

std::optional<LogRead> CheckedRead::find_checked(const ReadLimits& limits, Isolation isolation) {
  if (!limits.may_stay_in_file || !is_in_files(limits.from)) return std::nullopt;
  LogStore& store = partition_.store();
  const Segment& segment = SegmentAccess(store).holding(limits.from);
  const TxnIndexCheck* transactions = isolation == Isolation::read_committed ? &store.txn_index_check() : nullptr;
  std::optional<LogRead> found = files_.checked.find(segment.log, limits, rules_for(segment), transactions);
  if (found.has_value()) store.expect_readers();
  return found;
}

io::Task<void> CheckedRead::load(ReadLimits limits) {
  LogStore& store = partition_.store();
  const SegmentAccess access(store);
  Segment& segment = access.holding(limits.from);
  const bool may_not_fit =
      limits.first == ReadLimits::FirstBatch::within_limit && limits.max_bytes < nearby_window_bytes;
  if (!is_in_files(limits.from) || segment.written < sent_from_file_min || may_not_fit) co_return;
  const Segment::Pin pin(segment);
  const auto indexed = co_await access.load_indexes(segment);
  if (!indexed.has_value()) co_return;
  const auto file = co_await segment.log.use();
  if (!file.has_value() || !segment.indexes_loaded()) co_return;
  auto loading = files_.disk.load(store, segment, span_of(segment, limits));
  co_await std::move(loading);
}

io::Task<Result<LogRead, ErrorCode>> CheckedRead::read(ReadLimits limits, NodeId reader, Isolation isolation) {
  LogStore& store = partition_.store();
  if (auto in_memory = store.try_read(limits)) co_return std::move(*in_memory);
  if (const auto error = refusal_at(limits.from)) co_return std::unexpected(*error);
  co_await load(limits);
  if (const auto error = refusal_at(limits.from)) co_return std::unexpected(*error);
  limits.is_checked = true;
  limits.may_stay_in_file = limits.may_stay_in_file && may_skip_check(limits.from, reader);
  limits.must_copy =
      isolation == Isolation::read_committed && store.txn_index_check().checked_until(limits.from) != INT64_MAX;
  const Segment& segment = SegmentAccess(store).holding(limits.from);
  limits.is_repeated = segment.fetched.contains(limits.from, reactor_.now());
  if (limits.is_repeated) files_.disk.note_second_reader(segment.log);
  // Of the readers that have waited for the same bytes, the second checks them for all the others.
  if (auto shared = find_checked(limits, isolation)) co_return std::move(*shared);
  auto found = co_await store.read(limits);
  if (found.has_value()) {
    auto checked = co_await check(std::move(*found), limits, isolation);
    if (checked.has_value()) prefer_file(*checked);
    co_return checked;
  }
  if (found.error() == StoreError::out_of_range) co_return std::unexpected(ErrorCode::offset_out_of_range);
  if (found.error() != StoreError::unreadable) co_return std::unexpected(ErrorCode::kafka_storage_error);
  const auto damaged = co_await find_damage(limits.from, limits.upper - 1);
  co_return damaged.has_value() ? refuse(*damaged) : std::unexpected(ErrorCode::kafka_storage_error);
}

io::Task<Result<LogRead, ErrorCode>> CheckedRead::check(LogRead found, ReadLimits limits, Isolation isolation) {
  const bool did_not_fit = found.bytes == 0 && limits.first == ReadLimits::FirstBatch::within_limit;
  if (did_not_fit || (found.bytes != 0 && found.slices.size() != 1)) co_return found;
  // Unless the read begins exactly at its offset, a wrong base offset or length may have hidden or moved a batch.
  const Offset first = found.bytes == 0 ? limits.upper - 1 : records::load_be<std::int64_t>(found.slices[0].data());
  if (found.bytes == 0 || first != limits.from) {
    const auto damaged = co_await find_damage(limits.from, std::max(first, limits.from));
    if (damaged.has_value()) co_return refuse(*damaged);
    if (found.bytes == 0) co_return found;
  }
  Segment& segment = SegmentAccess(partition_.store()).holding(std::max(first, limits.from));
  BatchRules rules = rules_for(segment);
  rules.base = std::min(rules.base, first);  // retention may have removed its segment meanwhile
  const SoundPrefix sound = sound_prefix(found.slices[0].view(), rules);
  files_.counters.checked_bytes += sound.bytes;
  if (sound.bytes == 0) co_return refuse(segment.base);
  if (sound.has_fault) partitions_.report_suspect(partition_.identity().id, segment.base);
  found.slices[0] = found.slices[0].part(0, sound.bytes);
  found.bytes = sound.bytes;
  found.next_offset = sound.next_offset;
  segment.fetched.note(limits.from, found.next_offset, reactor_.now());
  if (found.next_offset >= rules.limit) files_.disk.note_end(segment.log, partition_.store().disk());
  if (found.pages != nullptr && !sound.has_fault && partition_.integrity.damaged.empty())
    files_.checked.add(segment.log, found, std::max(std::min(first, limits.from), segment.base), rules);
  if (isolation != Isolation::read_committed || !sound.has_transactions) co_return found;
  auto confirmed = co_await keep_confirmed_transactions(std::move(found), limits.from);
  co_return confirmed;
}

// The response names the aborted transactions from the fetch offset on, so a gap before the first batch is checked too.
io::Task<Result<LogRead, ErrorCode>> CheckedRead::keep_confirmed_transactions(LogRead found, Offset from) {
  const SegmentAccess access(partition_.store());
  const std::uint64_t replacements = access.replacements();
  const Slice batches = found.slices[0];
  const auto first = records::load_be<std::int64_t>(batches.data());
  const Instant deadline = reactor_.now() + txn_check_wait;
  TxnIndexCheck::Checked checked{std::min(from, first)};
  for (Offset before = no_offset; checked.until <= first && checked.until != before;) {
    before = checked.until;
    checked = co_await partition_.store().txn_index_check().check(before, deadline);
  }
  // The indexes may have forgotten transactions that these bytes still hold.
  if (replacements != access.replacements()) co_return std::unexpected(ErrorCode::kafka_storage_error);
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
  const SegmentAccess access(partition_.store());
  for (Segment* segment = &access.holding(from); segment != nullptr && segment->base <= until;) {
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
    segment = access.after(base);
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
