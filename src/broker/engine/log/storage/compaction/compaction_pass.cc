#include "broker/engine/log/storage/compaction/compaction_pass.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/compaction/log_replace.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/write_steps.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/engine/log/storage/reading/log_read.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"
#include "common/io/on_worker.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

namespace {

// Smaller windows cost more turns of the loop for the same work.
constexpr std::size_t scan_window_bytes = std::size_t{1} << 20;
// So much is synced at a time: more would keep the syncs of others waiting.
constexpr std::uint64_t sync_bytes = std::uint64_t{1} << 20;
// Direct writes leave only the device's cache to flush.
constexpr std::uint64_t direct_sync_bytes = std::uint64_t{8} << 20;
constexpr std::size_t steps_per_write_max = 4;
// How long a pass waits for the check of transactions before it asks its guide again.
constexpr Duration check_step = Duration::from_ms(100);

std::vector<log::CompletedTxn> as_txns(const std::vector<AbortedTxn>& aborted) {
  std::vector<log::CompletedTxn> txns;
  txns.reserve(aborted.size());
  for (const AbortedTxn& txn : aborted)
    txns.push_back(
        {txn.producer_id, txn.first_offset, txn.last_offset, log::TxnOutcome::abort, txn.last_stable_offset});
  return txns;
}

}  // namespace

// What the worker has in hand. Between two of its turns it is the pass's.
struct CompactionPass::Work {
  struct Batch {
    records::RawBatch raw;
    log::RecordSieve::Producers producers = log::RecordSieve::Producers::go_on;
  };

  log::SieveTerms terms;
  log::NewestOffsets::Limits limits;
  std::uint64_t keys_max = 0;
  std::uint64_t seed = 0;
  std::optional<log::RecordSieve> sieve;
  Offset log_start = 0;
  Offset first_unapplied = INT64_MAX;  // the first batch in the clean part whose tombstones no pass has applied

  Slice window;
  std::vector<Batch> batches;
  Offset next_offset = 0;  // the least that the next batch of the segment may have
  Offset segment_end = 0;
  bool is_full = false;
  std::optional<std::pair<std::size_t, Failure>> trouble;  // where in the window, and what
  std::vector<log::BatchFacts> kept;
  bool is_changed = false;  // the window: sizes alone do not tell
  // What stays of the window goes into `steps` when a new file is being written. Until the first change it waits in
  // `pieces`, since a segment without changes is not written at all.
  bool has_file = false;
  WriteSteps steps;
  std::vector<Slice> pieces;

  void begin() { sieve.emplace(terms, log::NewestOffsets(limits, keys_max, seed)); }
  void end() { sieve.reset(); }

  // No checksum covers a base offset. With a wrong one, a pass would keep the wrong record of a key.
  bool is_in_order(const records::RawBatch& raw) {
    const Offset last = raw.has_header() ? raw.view().last_offset() : raw.first_field();
    if (raw.first_field() < next_offset || last < next_offset || last >= segment_end) {
      trouble.emplace(raw.position, Failure{"its offsets are out of order"});
      return false;
    }
    next_offset = last + 1;
    return true;
  }

  void note_keys() {
    for (const Batch& batch : batches) {
      if (!is_in_order(batch.raw)) return;
      const auto room = sieve->note_keys(batch.raw);
      if (!room.has_value()) {
        trouble.emplace(batch.raw.position, room.error());
        return;
      }
      is_full = *room == log::RecordSieve::Room::none;
      if (is_full) return;
    }
  }

  // The pass that applies a tombstone also sets its delete horizon. One that gets it only now, in the clean part, shows
  // that the checkpoint is ahead of the segments, as after a restore. With a horizon it would go before its values.
  bool is_unapplied(const records::RawBatch& raw, const log::RecordSieve::Sifted& sifted) const {
    if (sifted.kind != log::RecordSieve::Sifted::Kind::changed || !raw.is_current()) return false;
    const records::BatchView batch = raw.view();
    return batch.last_offset() >= log_start && batch.last_offset() < terms.first_dirty && !batch.is_control() &&
           !batch.has_delete_horizon() && records::BatchView(sifted.bytes).has_delete_horizon();
  }

  // Unchanged batches that lie side by side stay as one piece.
  void sift() {
    is_changed = false;
    std::size_t run_start = 0;
    std::size_t run_end = 0;
    const auto end_run = [&] {
      if (run_end != run_start) keep(window.part(run_start, run_end - run_start));
      run_start = run_end = 0;
    };
    for (const Batch& batch : batches) {
      if (!is_in_order(batch.raw)) return;
      auto sifted = sieve->sift(batch.raw, batch.producers);
      if (!sifted.has_value()) {
        trouble.emplace(batch.raw.position, sifted.error());
        return;
      }
      if (is_unapplied(batch.raw, *sifted)) {
        first_unapplied = std::min(first_unapplied, std::max(batch.raw.first_field(), log_start));
        *sifted = {.kind = log::RecordSieve::Sifted::Kind::unchanged};
      }
      is_changed = is_changed || sifted->kind != log::RecordSieve::Sifted::Kind::unchanged;
      switch (sifted->kind) {
        case log::RecordSieve::Sifted::Kind::gone:
          break;
        case log::RecordSieve::Sifted::Kind::unchanged:
          if (run_end != batch.raw.position) end_run();
          if (run_end == run_start) run_start = batch.raw.position;
          run_end = batch.raw.position + batch.raw.bytes.size();
          kept.push_back(log::facts_of(batch.raw));
          break;
        case log::RecordSieve::Sifted::Kind::changed:
          end_run();
          has_file ? steps.add(sifted->bytes) : pieces.push_back(Slice::copy_of(sifted->bytes));
          kept.push_back(log::facts_of({sifted->bytes, 0, records::current_magic}));
          break;
      }
    }
    end_run();
  }

  void keep(Slice run) { has_file ? steps.add(run.view()) : pieces.push_back(std::move(run)); }

  void gather() {
    for (const Slice& piece : pieces) steps.add(piece.view());
    pieces.clear();
  }
};

// The segment in the making. As long as all of the only old one stays, nothing is written.
struct CompactionPass::Output {
  std::unique_ptr<Segment> segment;
  std::unique_ptr<io::File> file;
  Segment* same = nullptr;    // as it is so far
  Offset end = 0;             // one past its last batch
  std::uint64_t written = 0;  // bytes in the file; segment->size also counts those that are still in Work::steps
  std::uint64_t unsynced = 0;
  bool is_direct = false;
  std::optional<io::Future<IoStatus>> writing;  // goes on while the next window is read and sifted
  WallTime modified;                            // when the last of the old files was
};

CompactionPass::CompactionPass(Deps deps, CompactionGuide& guide, const Terms& terms)
    : state_(deps.state),
      reader_(deps.reader),
      times_(deps.times),
      replacer_(deps.replacer),
      txn_index_check_(deps.txn_index_check),
      failures_(deps.failures),
      reactor_(state_.reactor),
      guide_(guide),
      pacer_(reactor_, state_.disk),
      terms_(terms),
      cuts_(state_.cuts),
      work_(std::make_shared<Work>()) {}

bool CompactionPass::stop(End why, std::string trouble) {
  report_.end = why;
  report_.trouble = std::move(trouble);
  return false;
}

// Of a log that was cut meanwhile nothing can be told.
bool CompactionPass::failed(const std::string& what, IoError error) {
  if (cuts_ != state_.cuts || !state_.ready()) return stop(End::cut_short);
  if (error == IoError::no_space || error == IoError::too_many_files) return stop(End::no_room);
  failures_.fence(fmt::format("compacting {} failed: {}", what, io::io_error_text(error)));
  return stop(End::fenced);
}

// A block that cannot be read is damage, which is repaired.
bool CompactionPass::read_failed(const Segment& segment, IoError error) {
  if (error != IoError::media || cuts_ != state_.cuts || !state_.ready()) return failed(segment.log.path(), error);
  return stop(End::unreadable, fmt::format("{} cannot be read: {}", segment.log.path(), io::io_error_text(error)));
}

// What was appended during the pass counts too, or a slow pass would never notice that it falls behind.
double CompactionPass::urgency() const {
  std::uint64_t dirty_bytes = terms_.dirty.dirty_bytes;
  for (auto at = state_.segments.rbegin(); at != state_.segments.rend() && (*at)->base >= terms_.dirty.end; ++at)
    dirty_bytes += (*at)->size;
  return log::compaction_urgency(terms_.dirty.clean_bytes, dirty_bytes);
}

io::Task<bool> CompactionPass::go_on(std::uint64_t bytes) {
  co_await pacer_.pause(urgency());
  const bool may = co_await guide_.after(bytes);
  if (may && state_.ready() && cuts_ == state_.cuts) co_return true;
  co_return stop(End::cut_short);
}

Segment* CompactionPass::find(Offset base) {
  Segment* segment = state_.segment_at(base);
  return segment->base == base ? segment : nullptr;
}

void CompactionPass::expect_aborted(Offset from, Offset end) {
  work_->sieve->expect_aborted(as_txns(state_.aborted_between(from, end)));
}

io::Task<CompactionPass::Report> CompactionPass::run() {
  work_->terms = {terms_.dirty.begin, terms_.dirty.end, state_.settings.delete_retention_ms, reactor_.wall_now(),
                  reactor_.expiry_now()};
  report_.record_bytes_max = state_.settings.max_decompressed_message_bytes;
  work_->terms.record_bytes_max = std::min(static_cast<std::size_t>(report_.record_bytes_max), terms_.record_bytes_max);
  work_->log_start = state_.start();
  work_->limits = terms_.table;
  work_->keys_max = static_cast<std::uint64_t>(terms_.dirty.end - terms_.dirty.begin);
  work_->seed = reactor_.random().next();
  co_await io::on_worker(reactor_, work_, &Work::begin);
  bool goes_on = co_await note_keys();
  if (goes_on) {
    log::RecordSieve& sieve = *work_->sieve;
    sieve.end_keys();
    Segments segments;
    Offset end = terms_.dirty.end;
    for (const auto& segment : state_.segments) {
      if (segment->base >= sieve.known_end()) {
        end = std::min(end, segment->base);
        break;
      }
      segments.push_back({.base = segment->base, .size_bytes = segment->size});
    }
    const auto bytes_max = static_cast<std::uint64_t>(state_.settings.segment_bytes);
    std::size_t first = 0;
    for (const std::size_t count : log::group_segments(segments, end, bytes_max)) {
      const std::size_t past = first + count;
      const Offset group_end = past == segments.size() ? end : segments[past].base;
      goes_on = co_await compact_group(std::span(segments).subspan(first, count), group_end);
      if (!goes_on) break;
      first = past;
    }
    report_.cleaned_to = std::min(sieve.known_end(), work_->first_unapplied);
    report_.records = sieve.counts();
    report_.utilization = sieve.keys().utilization();
  }
  co_await io::on_worker(reactor_, work_, &Work::end);  // large memory goes where it came from
  if (goes_on && cuts_ == state_.cuts) report_.end = End::done;
  co_return std::move(report_);
}

// -- the keys of the dirty part ---------------------------------------------------------------------------------------

io::Task<bool> CompactionPass::note_keys() {
  expect_aborted(terms_.dirty.begin, terms_.dirty.end);
  for (Segment* at = state_.segment_at(terms_.dirty.begin); at != nullptr && at->base < terms_.dirty.end;) {
    const Segment* next = state_.segment_after(at->base);
    const Offset end = next == nullptr ? terms_.dirty.end : next->base;
    work_->next_offset = at->base;
    work_->segment_end = next == nullptr ? INT64_MAX : next->base;
    const bool goes_on = co_await note_keys_of(*at);
    if (!goes_on) co_return false;
    if (work_->is_full) break;
    work_->sieve->cover(end);
    at = state_.segment_at(end);
  }
  co_return true;
}

void CompactionPass::take_window(const SegmentScanner& scanner, const std::vector<records::RawBatch>& batches) {
  work_->window = scanner.window();
  work_->batches.clear();
  const log::ProducerTable& producers = state_.admission.producers();
  for (const records::RawBatch& raw : batches) {
    Work::Batch batch{raw};
    if (raw.has_header() && raw.view().has_producer_id()) {
      const records::BatchView view = raw.view();
      const std::optional<log::ProducerEntry> last = producers.find(view.producer_id());
      const bool ends_here =
          last.has_value() && (last->has_batches() ? view.last_offset() == last->last_offset()
                                                   : view.is_control() && view.producer_epoch() == last->epoch);
      if (ends_here) batch.producers = log::RecordSieve::Producers::end_here;
    }
    work_->batches.push_back(batch);
  }
}

// With a wrong transaction index, aborted records would overwrite committed ones, or committed ones be removed. Any
// earlier entry whose marker is gone would do that, so the check begins with the log.
io::Task<bool> CompactionPass::check_transactions() {
  for (const Work::Batch& batch : work_->batches) {
    if (!batch.raw.has_header() || !batch.raw.view().is_transactional()) continue;
    const Offset base = batch.raw.first_field();
    if (base < 0 || base >= state_.written_end()) break;  // the worker reports it
    const auto checked_end = [&] { return txn_index_check_.checked_until(state_.first_segment_base()); };
    while (checked_end() <= base) {
      const auto checked = co_await txn_index_check_.check(checked_end(), reactor_.now() + check_step);
      if (checked.damaged_segment != no_offset)
        co_return stop(End::unreadable,
                       fmt::format("{} cannot be read, so the transactions at offset {} cannot be checked",
                                   offset_file_name(checked.damaged_segment, suffix::log), base));
      const bool goes_on = co_await go_on(0);
      if (!goes_on) co_return false;
    }
  }
  co_return cuts_ == state_.cuts || stop(End::cut_short);
}

namespace {

std::vector<records::RawBatch> batches_of(SegmentScanner& scanner) {
  std::vector<records::RawBatch> batches;
  while (const auto batch = scanner.next()) batches.push_back(*batch);
  return batches;
}

std::uint64_t bytes_of(const std::vector<records::RawBatch>& batches) {
  if (batches.empty()) return 0;
  return batches.back().position + batches.back().bytes.size() - batches.front().position;
}

}  // namespace

// After the last window. What the worker found in one is told with its place in the file.
bool CompactionPass::ended_well(Segment& segment, const SegmentScanner& scanner) {
  if (cuts_ != state_.cuts) return stop(End::cut_short);
  std::string trouble;
  if (work_->trouble.has_value()) {
    const std::uint64_t window_start = scanner.batch_position() - work_->batches.back().raw.position;
    trouble = fmt::format("{}: the batch at byte {} cannot be compacted: {}", segment.log.path(),
                          window_start + work_->trouble->first, work_->trouble->second.text);
    if (work_->trouble->second.cause == Failure::Cause::invalid_value) return stop(End::over_limit, std::move(trouble));
  } else if (scanner.end() != records::ScanEnd::clean) {
    trouble = fmt::format("{} has no complete batch at byte {}", segment.log.path(), scanner.position());
  }
  return trouble.empty() || stop(End::damaged, std::move(trouble));
}

io::Task<bool> CompactionPass::note_keys_of(Segment& segment) {
  const Segment::Pin pin(segment);
  auto loaded = co_await reader_.load_indexes(segment);
  if (!loaded.has_value()) co_return read_failed(segment, loaded.error());
  const auto start = co_await reader_.look_up(segment, terms_.dirty.begin);
  if (!start.has_value()) co_return read_failed(segment, start.error());
  pacer_.begin_reading(segment.log.if_open(), segment.written);
  SegmentScanner scanner(reactor_, segment.log, start->position, segment.written, scan_window_bytes,
                         SegmentScanner::Reader::worker);
  while (!work_->trouble.has_value() && !work_->is_full) {
    auto more = co_await scanner.load();
    if (!more.has_value()) co_return read_failed(segment, more.error());
    if (!*more) break;
    const std::vector<records::RawBatch> batches = batches_of(scanner);
    const std::uint64_t bytes = bytes_of(batches);
    pacer_.note_read(bytes);
    take_window(scanner, batches);
    const bool is_checked = co_await check_transactions();
    if (!is_checked) co_return false;
    co_await io::on_worker(reactor_, work_, &Work::note_keys);
    report_.bytes_of_keys += bytes;
    const bool goes_on = co_await go_on(bytes);
    if (!goes_on) co_return false;
  }
  co_return work_->is_full || ended_well(segment, scanner);
}

// -- what stays -------------------------------------------------------------------------------------------------------

io::Task<bool> CompactionPass::compact_group(std::span<const log::ClosedSegment> group, Offset end) {
  const Offset base = group.front().base;
  Output output;
  output.segment = std::make_unique<Segment>(Segment::Deps{state_.shared.files, state_.shared.indexes},
                                             state_.directory, base, reactor_.wall_now());
  output.segment->indexes_are_loaded(Segment::Eviction::never);
  output.end = base;
  if (group.size() == 1) output.same = find(base);
  bool goes_on = output.same != nullptr;
  if (!goes_on) goes_on = co_await open(output);
  if (goes_on) goes_on = co_await sift_all(group, end, output);
  if (goes_on && output.same != nullptr) co_return true;
  if (goes_on) goes_on = co_await finish(output);
  if (!goes_on) {
    if (output.writing.has_value()) (void)co_await std::move(*output.writing);
    output.file.reset();
    co_await replacer_.remove_cleaned(base);
    co_return false;
  }
  SegmentReplacer::Replacement fresh;
  for (const log::ClosedSegment& old : group) fresh.old.push_back(old.base);
  fresh.segment = std::move(output.segment);
  fresh.file = std::move(output.file);
  fresh.covered_end = output.end;
  fresh.cuts = cuts_;
  const bool replaced = co_await replacer_.replace_segments(std::move(fresh));
  if (!replaced) co_return stop(state_.fenced() ? End::fenced : End::cut_short);
  co_return true;
}

io::Task<bool> CompactionPass::open(Output& output) {
  std::string path = output.segment->path(suffix::log).append(suffix::cleaned);
  auto file = co_await state_.shared.files.open(path, io::OpenMode::create_truncate);
  if (!file.has_value()) co_return failed(path, file.error());
  output.file = std::move(*file);
  // Nobody has asked for the new segment yet: it should not displace from the page cache what consumers read.
  output.is_direct = output.file->begin_direct_writes();
  work_->steps = {};
  co_return true;
}

io::Task<bool> CompactionPass::sift_all(std::span<const log::ClosedSegment> group, Offset end, Output& output) {
  for (std::size_t i = 0; i < group.size(); ++i) {
    Segment* segment = find(group[i].base);
    if (segment == nullptr) co_return stop(End::cut_short);
    const Offset segment_end = i + 1 == group.size() ? end : group[i + 1].base;
    const bool goes_on = co_await sift_segment(*segment, segment_end, output);
    if (!goes_on) co_return false;
  }
  co_return true;
}

io::Task<bool> CompactionPass::sift_segment(Segment& segment, Offset end, Output& output) {
  const Segment::Pin pin(segment);
  auto modified = co_await times_.modified_at(segment);
  if (!modified.has_value()) co_return failed(segment.log.path(), modified.error());
  output.modified = *modified;
  expect_aborted(segment.base, end);
  const Segment* next = state_.segment_after(segment.base);
  work_->next_offset = segment.base;
  work_->segment_end = next == nullptr ? INT64_MAX : next->base;
  pacer_.begin_reading(segment.log.if_open(), segment.written);
  SegmentScanner scanner(reactor_, segment.log, 0, segment.written, scan_window_bytes, SegmentScanner::Reader::worker);
  for (;;) {
    auto more = co_await scanner.load();
    if (!more.has_value()) co_return read_failed(segment, more.error());
    if (!*more) break;
    const std::vector<records::RawBatch> batches = batches_of(scanner);
    const std::uint64_t bytes = bytes_of(batches);
    pacer_.note_read(bytes);
    take_window(scanner, batches);
    const bool is_checked = co_await check_transactions();
    if (!is_checked) co_return false;
    work_->has_file = output.same == nullptr;
    co_await io::on_worker(reactor_, work_, &Work::sift);
    report_.bytes_read += bytes;
    if (work_->trouble.has_value()) break;
    bool goes_on = true;
    if (output.same != nullptr && work_->is_changed) goes_on = co_await copy_same(output);
    if (goes_on) goes_on = co_await write(output);
    if (goes_on) goes_on = co_await go_on(bytes);
    if (!goes_on) co_return false;
  }
  if (!ended_well(segment, scanner)) co_return false;
  // The new segment would hide the loss.
  const bool ends_early = work_->next_offset < work_->segment_end && work_->segment_end > state_.start();
  if (segment.extent == Segment::Extent::changed || (segment.extent == Segment::Extent::unknown && ends_early))
    co_return stop(End::damaged, fmt::format("batches are missing from {}", segment.log.path()));
  co_return true;
}

// What stays of the window.
io::Task<bool> CompactionPass::write(Output& output) {
  Segment& segment = *output.segment;
  for (const log::BatchFacts& batch : work_->kept) {
    segment.note(batch, state_.segment_rules());
    output.end = batch.last_offset + 1;
  }
  work_->kept.clear();
  for (const log::CompletedTxn& txn : work_->sieve->take_kept_aborted())
    segment.aborted.append({txn.producer_id, txn.first_offset, txn.last_offset, txn.last_stable_offset});
  if (output.same != nullptr) {
    work_->pieces.clear();
    co_return true;
  }
  const bool goes_on = co_await write_full_steps(output);
  co_return goes_on;
}

io::Task<bool> CompactionPass::write_full_steps(Output& output) {
  std::vector<Slice> steps = work_->steps.take_full();
  const std::size_t per_write = pacer_.prefers_small_writes() ? 1 : steps_per_write_max;
  std::vector<Slice> slices;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    slices.push_back(std::move(steps[i]));
    if (slices.size() < per_write && i + 1 < steps.size()) continue;
    const bool goes_on = co_await start_write(output, slices);
    slices.clear();
    if (!goes_on) co_return false;
  }
  co_return true;
}

io::Task<bool> CompactionPass::start_write(Output& output, std::vector<Slice> slices) {
  bool goes_on = co_await end_write(output);
  if (!goes_on) co_return false;
  std::uint64_t bytes = 0;
  for (const Slice& slice : slices) bytes += slice.size();
  output.writing.emplace(output.file->write(output.written, std::move(slices)));
  output.written += bytes;
  output.unsynced += bytes;
  report_.bytes_written += bytes;
  pacer_.note_written(bytes);
  goes_on = co_await go_on(bytes);
  co_return goes_on;
}

io::Task<bool> CompactionPass::end_write(Output& output) {
  if (!output.writing.has_value()) co_return true;
  auto wrote = co_await std::move(*output.writing);
  output.writing.reset();
  const bool may_wait = output.is_direct && !pacer_.prefers_small_writes();
  if (wrote.has_value() && output.unsynced >= (may_wait ? direct_sync_bytes : sync_bytes)) {
    output.unsynced = 0;
    wrote = co_await output.file->sync(io::SyncKind::data);
  }
  co_return wrote.has_value() || failed(output.segment->path(suffix::log), wrote.error());
}

// The segment changes after all: copies the unchanged part before this window into the new file, then the window.
io::Task<bool> CompactionPass::copy_same(Output& output) {
  Segment& old = *std::exchange(output.same, nullptr);
  std::vector<Slice> this_window = std::exchange(work_->pieces, {});
  bool goes_on = co_await open(output);
  for (std::uint64_t position = 0; goes_on && position < output.segment->size;) {
    const auto length = std::min<std::uint64_t>(SegmentScanner::window_bytes, output.segment->size - position);
    auto bytes = co_await reader_.read_bytes(old, position, static_cast<std::size_t>(length));
    if (!bytes.has_value()) co_return read_failed(old, bytes.error());
    if (bytes->size() != length && cuts_ != state_.cuts) co_return stop(End::cut_short);
    if (bytes->size() != length)
      co_return stop(End::damaged, fmt::format("{} ends at byte {}", old.log.path(), position + bytes->size()));
    work_->pieces.push_back(std::move(*bytes));
    co_await io::on_worker(reactor_, work_, &Work::gather);
    goes_on = co_await write_full_steps(output);
    position += length;
  }
  work_->pieces = std::move(this_window);
  co_await io::on_worker(reactor_, work_, &Work::gather);
  co_return goes_on;
}

io::Task<bool> CompactionPass::finish(Output& output) {
  Segment& segment = *output.segment;
  bool goes_on = co_await end_write(output);
  output.file->end_direct_writes();  // the rest is no multiple of direct_unit
  std::vector<Slice> rest = {work_->steps.take_rest()};
  if (goes_on && !rest.front().empty()) goes_on = co_await start_write(output, std::move(rest));
  if (goes_on) goes_on = co_await end_write(output);
  if (!goes_on) co_return false;
  segment.finish_times();
  OpenFiles& files = state_.shared.files;
  const auto cleaned = [&segment](std::string_view kind) { return segment.path(kind).append(suffix::cleaned); };
  // Retention uses this time where records have no timestamps. If it cannot be set, the file is kept longer, no more.
  (void)co_await output.file->set_modified(output.modified);
  auto saved = co_await output.file->sync(io::SyncKind::data_and_metadata);
  if (saved.has_value())
    saved = co_await files.write_file(cleaned(suffix::index), Slice::copy_of(segment.offsets.encode(0)));
  if (saved.has_value())
    saved = co_await files.write_file(cleaned(suffix::time_index), Slice::copy_of(segment.times.encode(0)));
  if (saved.has_value() && segment.has_aborted_file())
    saved = co_await files.write_file(cleaned(suffix::txn_index), Slice::copy_of(segment.aborted.encode()));
  if (!saved.has_value()) co_return failed(cleaned(suffix::log), saved.error());
  segment.written = segment.synced = segment.size;
  segment.on_disk = segment.sealed = true;
  co_return true;
}

}  // namespace highwater::engine
