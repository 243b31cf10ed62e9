#include "broker/engine/log/storage/transactions/txn_index_check.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/compaction/log_replace.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/transactions/txn_outcomes.h"

namespace highwater::engine {

namespace {

constexpr std::size_t checked_ranges_max = 64;
// A check reads at least this much, so that the next fetches need none.
constexpr std::uint64_t scan_bytes_min = std::uint64_t{4} << 20;
// Up to here it goes on until half of what it has read is decided, so that little is read twice.
constexpr std::uint64_t scan_bytes_enough = std::uint64_t{256} << 20;
constexpr Duration poll_pause = Duration::from_ms(1);
constexpr Duration obstacle_time = Duration::from_seconds(1);

}  // namespace

struct TxnIndexCheck::Scan {
  Scan(Offset first, Until goal, std::uint64_t log_version)
      : from(first), until(goal), version(log_version), outcomes(first) {}

  bool has_enough() const {
    const Offset decided = outcomes.decided_end() - from;
    if (until != Until::decided || decided <= 0 || bytes < scan_bytes_min) return false;
    return decided >= (outcomes.end() - from) / 2 || bytes >= scan_bytes_enough;
  }

  Offset from;
  Until until;
  std::uint64_t version;
  TxnOutcomes outcomes;
  Offset checked_from = from;  // 0 if no transaction can have begun earlier than the scan knows
  bool needs_remote = false;   // it is of no use without the transactions that began in remote records
  Offset segment = no_offset;  // being read
  std::uint64_t bytes = 0;
};

Offset TxnIndexCheck::distrusted_end() const { return std::min(distrusted_end_, state_.written_end()); }

// Impossible entries go at once: they would also affect reads of later offsets, which are not checked.
void TxnIndexCheck::distrust_below(Offset end) {
  distrusted_end_ = std::max(distrusted_end_, end);
  checked_.clear();
  obstacle_.reset();
  for (const auto& segment : state_.segments) {
    const Segment* next = state_.segment_after(segment->base);
    segment->aborted.keep_possible(segment->base, next != nullptr ? next->base : state_.end());
  }
}

Offset TxnIndexCheck::checked_until(Offset from) const {
  const auto after = checked_.upper_bound(from);
  const Offset until = after == checked_.begin() ? from : std::max(from, std::prev(after)->second);
  return until >= distrusted_end() ? INT64_MAX : until;
}

void TxnIndexCheck::note_checked(Offset from, Offset until) {
  if (until <= from) return;
  std::erase_if(checked_, [&](const auto& range) {
    if (range.first > until || range.second < from) return false;
    from = std::min(from, range.first);
    until = std::max(until, range.second);
    return true;
  });
  if (checked_.size() == checked_ranges_max) checked_.erase(checked_.begin());
  checked_[from] = until;
}

io::Task<TxnIndexCheck::Checked> TxnIndexCheck::check(Offset from, Instant deadline) {
  io::Reactor& reactor = state_.reactor;
  while (checked_until(from) == from && reactor.now() < deadline) {
    if (obstacle_.has_value() && obstacle_->from == from && reactor.now() < obstacle_->expires)
      co_return Checked{from, obstacle_->segment};
    if (!std::exchange(is_running_, true)) state_.tasks.spawn(run(from));
    co_await reactor.sleep_until(reactor.now() + poll_pause);
  }
  co_return Checked{checked_until(from)};
}

void TxnIndexCheck::check_with(const TxnOutcomes& whole_log) {
  if (!agrees(whole_log)) {
    must_rebuild_ = true;
  } else if (state_.start() >= state_.first_segment_base()) {
    return note_checked(0, whole_log.end());
  }
  // The local batches alone do not show the transactions that began in remote records.
  if (!std::exchange(is_running_, true)) state_.tasks.spawn(run(state_.first_segment_base()));
}

bool TxnIndexCheck::agrees(const TxnOutcomes& outcomes) const {
  std::vector<const TxnIndex*> indexes;
  for (const auto& segment : state_.segments) indexes.push_back(&segment->aborted);
  return outcomes.agrees_with(indexes, state_.first_segment_base());
}

io::Task<void> TxnIndexCheck::run(Offset from) {
  const bool is_remote = from < state_.first_segment_base() && state_.starts_below_first_segment();
  Scan scan(is_remote ? state_.first_segment_base() : from, Until::decided, state_.version());
  scan.needs_remote = is_remote;
  End end = End::enough;
  bool differs = std::exchange(must_rebuild_, false);
  if (!differs) {
    const Offset first = state_.first_segment_base();
    end = co_await read_log(scan);
    // If the scan's segment has become the first, it has left out the transactions that are now remote.
    const Offset new_first = state_.first_segment_base();
    if (new_first != first && from <= new_first && state_.start() < new_first) end = End::log_changed;
    differs = end != End::log_changed && !agrees(scan.outcomes);
    const bool has_read_all = scan.outcomes.end() >= distrusted_end();
    if (end != End::log_changed && !differs)
      note_checked(scan.checked_from, has_read_all ? scan.outcomes.end() : scan.outcomes.decided_end());
  }
  if (differs) {
    scan = Scan(state_.first_segment_base(), Until::distrusted_end, state_.version());
    end = co_await rebuild(scan);
  }
  if (end == End::damaged)
    obstacle_ = Obstacle{checked_until(from), scan.segment, state_.reactor.now() + obstacle_time};
  is_running_ = false;
}

// A transaction whose batches are all remote still needs the entry of its local marker. Only the snapshot at the first
// segment shows it. Without that, the scan says nothing about remote records.
io::Task<void> TxnIndexCheck::add_remote_transactions(Scan& scan) {
  log::ProducerTable producers;
  if (state_.starts_below_first_segment()) {
    const TieredLog::Snapshot snapshot = co_await tiered_.load_first_snapshot(producers);
    if (snapshot != TieredLog::Snapshot::sound) co_return;
  }
  producers.entries().each([&scan](ProducerId id, const log::ProducerEntry& entry) {
    if (entry.has_open_transaction()) scan.outcomes.add_open(id, entry.txn_first_offset);
  });
  scan.checked_from = 0;
}

io::Task<TxnIndexCheck::End> TxnIndexCheck::read_log(Scan& scan) {
  if (scan.from == state_.first_segment_base()) {
    co_await add_remote_transactions(scan);
    if (scan.from != state_.first_segment_base()) co_return End::log_changed;
    if (scan.needs_remote && scan.checked_from != 0) co_return End::damaged;
  }
  while (scan.outcomes.end() < distrusted_end()) {
    if (!state_.ready() || state_.is_replacing || state_.version() != scan.version) co_return End::log_changed;
    const Offset at = scan.outcomes.end();
    const Segment& segment = *state_.segment_at(at);
    scan.segment = segment.base;
    const std::uint64_t position = segment.offsets.lookup(at).position;
    End end = co_await read_segment(scan, segment, position);
    // The offset index may be what is wrong.
    const bool may_be_misled = end == End::damaged && position != 0 && scan.outcomes.end() == at;
    if (may_be_misled && state_.segment_at(at)->base == scan.segment)
      end = co_await read_segment(scan, *state_.segment_at(at), 0);
    if (end != End::end_of_segment) co_return end;
  }
  co_return state_.ready() && state_.version() == scan.version ? End::enough : End::log_changed;
}

// `segment` is not used after the first suspension.
io::Task<TxnIndexCheck::End> TxnIndexCheck::read_segment(Scan& scan, const Segment& segment, std::uint64_t position) {
  const Offset base = segment.base;
  const Offset limit = state_.limit_of(segment);
  const bool may_end_early = segment.extent == Segment::Extent::trusted || limit <= state_.local_start();
  if (segment.extent == Segment::Extent::changed) co_return End::damaged;
  PooledFile file(state_.shared.files, segment.log.path());
  SegmentScanner scanner(state_.reactor, file, position, segment.written);
  for (Offset next = base;;) {
    const auto more = co_await scanner.load();
    const bool is_there = state_.segment_at(base)->base == base;
    if (!state_.ready() || state_.version() != scan.version || !is_there) co_return End::log_changed;
    if (!more.has_value()) co_return more.error() == io::IoError::too_many_files ? End::log_changed : End::damaged;
    if (!*more) {
      if (scanner.end() != records::ScanEnd::clean || (next < limit && !may_end_early)) co_return End::damaged;
      scan.outcomes.cover(std::min(limit, distrusted_end()));
      co_return End::end_of_segment;
    }
    while (const auto batch = scanner.next()) {
      if (!is_sound_within(*batch, next, limit)) co_return End::damaged;
      const log::BatchFacts facts = log::facts_of(*batch);
      const bool is_first = scanner.batch_position() == position;
      if (is_first && position != 0 && facts.base_offset > scan.outcomes.end()) co_return End::damaged;
      if (facts.base_offset >= distrusted_end()) {
        scan.outcomes.cover(distrusted_end());
        co_return End::enough;
      }
      next = facts.last_offset + 1;
      scan.bytes += facts.size_bytes;
      if (next > scan.outcomes.end()) scan.outcomes.add(facts);
    }
    if (scan.has_enough()) co_return End::enough;
  }
}

io::Task<TxnIndexCheck::End> TxnIndexCheck::rebuild(Scan& scan) {
  const End end = co_await read_log(scan);
  if (end != End::enough) co_return end;
  if (scan.checked_from != 0 && scan.from != state_.first_segment_base()) co_return End::log_changed;
  state_.logger.warn("The transaction indexes of {} do not match its transaction markers; rebuilding them",
                     state_.directory);
  const std::vector<AbortedTxn> aborted = scan.outcomes.aborted();
  for (const auto& segment : state_.segments) {
    const auto first = std::ranges::lower_bound(aborted, segment->base, {}, &AbortedTxn::last_offset);
    const auto past = std::ranges::lower_bound(aborted, state_.limit_of(*segment), {}, &AbortedTxn::last_offset);
    segment->aborted.replace_below(scan.outcomes.end(), std::span(first, std::max(first, past)));
    segment->indexes_have_changed();
  }
  ++state_.cuts;  // ends a compaction pass that has the old entries
  note_checked(scan.checked_from, scan.outcomes.end());
  if (!state_.is_removing && !state_.is_replacing) co_await write_files();
  co_return end;
}

// A file that is not written is found to be wrong again after the next start.
io::Task<void> TxnIndexCheck::write_files() {
  replacer_.begin();
  for (Segment* at = state_.segment_after(no_offset); at != nullptr && at->sealed && state_.ready();) {
    const Offset base = at->base;
    if (at->has_aborted_file()) {
      at->aborted_on_disk = true;
      const std::string path = at->path(suffix::txn_index);
      const auto saved = co_await state_.shared.files.replace_file(path, Slice::copy_of(at->aborted.encode()));
      if (!saved.has_value()) state_.logger.warn("Writing {} failed: {}", path, io::io_error_text(saved.error()));
    }
    at = state_.segment_after(base);
  }
  replacer_.end();
}

}  // namespace highwater::engine
