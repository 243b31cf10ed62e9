// Loads a log that was closed cleanly, and checks the indexes and epochs of its active segment against the batches.
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/segments/foreign_segment.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/time_index_note.h"
#include "broker/machines/log/offset_jump.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

namespace {

// Whether a batch of the segment jumps over the recovery point.
io::Task<io::IoResult<bool>> has_jump(io::Reactor& reactor, Segment& segment, log::FlushedLog flushed) {
  SegmentScanner scanner(reactor, segment.log, 0, segment.written);
  Offset end = segment.base;
  bool jumps = false;
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    if (facts.base_offset < end || facts.last_offset < facts.base_offset || facts.last_offset == INT64_MAX) return true;
    jumps = log::jumps_over(flushed, facts, std::exchange(end, facts.last_offset + 1));
    return !jumps && end < flushed.recovery_point;
  };
  if (end < flushed.recovery_point) HW_CO_TRY(co_await scanner.check(framing_only(), visit));
  co_return jumps;
}

// Whether a batch that begins in [from, to) has a timestamp above `largest`.
io::Task<io::IoResult<bool>> has_later_time(io::Reactor& reactor, Segment& segment, std::uint64_t from,
                                            std::uint64_t to, std::int64_t largest) {
  if (from >= to) co_return false;
  SegmentScanner scanner(reactor, segment.log, from, to);
  const auto is_earlier = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
    return facts.max_timestamp <= largest || !is_sound_within(batch, segment.base, INT64_MAX);
  };
  HW_CO_ASSIGN(const ValidPrefix earlier, co_await scanner.check(framing_only(), is_earlier));
  co_return earlier.bytes < to && !earlier.fault.has_value();
}

bool contradicts(const log::BatchFacts& batch, const log::Admission& log) {
  return batch.magic == records::current_magic && batch.leader_epoch >= 0 && batch.last_offset >= log.log_start() &&
         log.epochs().epoch_at(batch.last_offset) != batch.leader_epoch;
}

// Neither the epoch of a batch nor the epoch cache has a checksum. The last two batches together outvote the cache.
io::Task<bool> outvotes_epochs(io::Reactor& reactor, Segment& segment, const log::Admission& log) {
  SegmentScanner scanner(reactor, segment.log, 0, segment.written, SegmentScanner::window_bytes,
                         SegmentScanner::Reader::checker);
  std::size_t votes = 0;
  const auto count = [&](const records::RawBatch& batch) {
    const bool is_vote = is_sound_within(batch, segment.base, INT64_MAX) && contradicts(log::facts_of(batch), log);
    votes = is_vote ? votes + 1 : 0;
    return true;
  };
  (void)co_await scanner.for_each(count);
  co_return votes >= 2 && scanner.position() == segment.written;
}

}  // namespace

io::Task<Loaded<Offset>> LogLoader::load_cleanly() {
  HW_CO_TRY(co_await load_aborted(state_.segments.size()));
  Segment& active = *state_.segments.back();
  active.forget_indexes();
  auto loaded = co_await reader_.load_indexes(active);
  if (loaded.has_value()) {
    auto fits = co_await indexes_fit(active);
    if (!fits.has_value()) co_return std::unexpected(fits.error());
    if (!*fits) loaded = co_await reader_.rebuild_indexes(active);
  }
  if (!loaded.has_value()) co_return std::unexpected(broken(active, loaded.error()));
  if (!active.are_indexes_saved() && recovery::finds_losses(plan())) {
    HW_CO_TRY(co_await refuse_foreign(active));
  }
  active.largest = active.times.last();
  recovery::SegmentEvidence found{.base = active.base, .end = active.base};
  HW_CO_TRY(co_await read_to_end(active, found));
  active.largest_is_counted = true;
  const Offset end = found.end;
  if (found.fault == recovery::BatchFault::none && end > plan().recovery_point) {  // unusual after a clean stop
    const log::FlushedLog flushed{plan().recovery_point, evidence_.is_compacted};
    auto jumps = co_await has_jump(state_.reactor, active, flushed);
    if (!jumps.has_value()) co_return std::unexpected(broken(active, jumps.error()));
    found.skips_recovery_point = *jumps;
  }
  evidence_.segment = found;
  const recovery::Verdict verdict = recovery::decide(evidence_);
  HW_CO_TRY(co_await carry_out(verdict, &active));
  if (end - 1 - active.base > log::relative_offset_max) {
    auto pieces = co_await plan_pieces(active, INT64_MAX);
    if (!pieces.has_value()) co_return std::unexpected(pieces.error());
    pieces_ = std::move(*pieces);
  }
  co_return end;
}

// New records would follow those of the other partition, so the log stays closed.
io::Task<Loaded<void>> LogLoader::refuse_foreign(Segment& active) {
  OpenFiles& files = state_.shared.files;
  auto times = co_await files.read_file(active.path(suffix::time_index), index_file_bytes_max);
  SegmentWitnesses witnesses{state_.directory, {}, times.value_or(Slice()), evidence_.is_compacted};
  const bool is_foreign = co_await is_foreign_segment(state_.reactor, files, active, std::move(witnesses));
  if (!is_foreign) co_return Loaded<void>{};
  evidence_.segment =
      recovery::SegmentEvidence{.base = active.base, .end = active.base, .fault = recovery::BatchFault::incomplete};
  const recovery::Verdict verdict = recovery::decide(evidence_);
  auto done = co_await carry_out(verdict, &active);
  if (!done.has_value()) done.error().text = foreign_segment_text(active);
  co_return done;
}

// Entries that rise say nothing of what is in the log: there must be a batch where the last one points, and one that
// holds the largest timestamp. An old Kafka names a later offset than the batch's own when it appended several at once.
io::Task<Loaded<bool>> LogLoader::indexes_fit(Segment& segment) {
  const OffsetPosition last = segment.offsets.last();
  if (last.position != 0) {
    auto batch = co_await first_batch(segment, last.position, segment.base);
    if (!batch.has_value()) co_return std::unexpected(batch.error());
    if (!batch->has_value() || (*batch)->last_offset > last.offset) co_return false;
  }
  const TimestampOffset newest = segment.times.last();
  const std::uint64_t position = segment.offsets.lookup(newest.offset).position;
  // New entries would hide that the time index is cut short. With timestamps in order, there is nothing to read.
  const std::uint64_t past = time_index_note_ == time_index_note_text(segment) ? position : last.position;
  const auto is_short = co_await has_later_time(state_.reactor, segment, position, past, newest.timestamp);
  if (!is_short.has_value()) co_return std::unexpected(broken(segment, is_short.error()));
  if (*is_short || segment.times.size() == 0) co_return !*is_short;
  auto batch = co_await first_batch(segment, position, newest.offset);
  if (!batch.has_value()) co_return std::unexpected(batch.error());
  if (!batch->has_value()) co_return false;
  // Of a wrapper of magic 1 only the last offset is known, and an old Kafka names the inner one.
  const bool begins_there = (*batch)->magic < records::current_magic || (*batch)->base_offset <= newest.offset;
  co_return begins_there && (*batch)->max_timestamp == newest.timestamp;
}

// The first batch from `position` on that does not end below `offset`; nothing when what is there is none.
io::Task<Loaded<std::optional<log::BatchFacts>>> LogLoader::first_batch(Segment& segment, std::uint64_t position,
                                                                        Offset offset) {
  std::optional<log::BatchFacts> found;
  const auto visit = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
    if (!is_sound_within(batch, segment.base, index_limit(segment.base))) return false;
    if (facts.last_offset >= offset) found = facts;
    return !found.has_value();
  };
  HW_CO_TRY(co_await check(segment, position, framing_only(), visit));
  co_return found;
}

// The active segment of a cleanly closed log: its end, and what its last batches add to the index.
io::Task<Loaded<void>> LogLoader::read_to_end(Segment& segment, recovery::SegmentEvidence& found) {
  const OffsetPosition last = segment.offsets.last();
  segment.size = last.position;
  segment.resume_index();
  bool doubts_epochs = false;
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    segment.note(facts, state_.segment_rules());
    doubts_epochs = contradicts(facts, state_.admission);
    return true;
  };
  HW_CO_ASSIGN(const ValidPrefix whole, co_await check(segment, last.position, framing_only(found.end), visit));
  found.end = whole.end;
  found.valid_bytes = whole.bytes;
  if (whole.fault.has_value()) {
    found.fault = recovery::BatchFault::incomplete;
    co_return Loaded<void>{};
  }
  // A leader with an outdated cache would tell its followers to drop committed records.
  bool is_outvoted = false;
  if (doubts_epochs && recovery::finds_losses(plan()))
    is_outvoted = co_await outvotes_epochs(state_.reactor, segment, state_.admission);
  if (is_outvoted) {
    state_.logger.warn("{} disagrees with the last batches of the log; rebuilding it from the log",
                       join_path(state_.directory, epoch_checkpoint_name));
    state_.admission.mutable_epochs() = log::EpochCache();
    state_.has_unsaved_epochs = true;
    epochs_are_new_ = true;
    for (std::size_t i = 0; i < state_.segments.size(); ++i) {
      HW_CO_TRY(co_await read_epochs(i));
    }
  }
  const auto note_first = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    segment.first_timestamp = facts.max_timestamp;
    return false;
  };
  if (last.position != 0) HW_CO_TRY(co_await check(segment, 0, framing_only(), note_first));
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
