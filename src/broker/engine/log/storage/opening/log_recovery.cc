// Recovery of a log that was not closed cleanly: what the recovery point does not cover is read batch by batch. Each
// segment gets a verdict before any of its files changes.
#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/opening/producer_rebuild.h"
#include "broker/engine/log/storage/opening/torn_write.h"
#include "broker/engine/log/storage/segments/index_files.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "broker/engine/log/storage/segments/truncate_segment.h"
#include "broker/machines/log/offset_jump.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

using io::IoError;
using recovery::BatchFault;

void LogLoader::note_aborted(Segment& segment, const log::Admission::Applied& applied) {
  if (!applied.completed.has_value() || applied.completed->outcome != log::TxnOutcome::abort) return;
  const log::CompletedTxn& txn = *applied.completed;
  segment.aborted.append({txn.producer_id, txn.first_offset, txn.last_offset, txn.last_stable_offset});
}

io::Task<Loaded<Offset>> LogLoader::recover() {
  auto& segments = state_.segments;
  std::size_t from = segments.size() - 1;
  while (from > 0 && segments[from]->base > plan().recovery_point) --from;
  // Of the others they are made anew; what a crash left of their files counts for nothing.
  HW_CO_TRY(co_await load_aborted(from));
  log::EpochCache epochs = state_.admission.epochs();
  epochs.truncate_from_end(segments[from]->base);
  state_.admission = log::Admission(std::min(state_.admission.log_start(), segments[from]->base), segments[from]->base);
  state_.admission.mutable_epochs() = std::move(epochs);
  ProducerRebuild::Deps deps{state_.reactor, state_.shared.files, state_.logger};
  ProducerRebuild rebuild({deps.reactor, deps.files, deps.logger, &folder_}, state_.directory,
                          state_.shared.producer_expiration_ms);
  auto producers = co_await rebuild.run(state_.admission, segments, segments[from]->base);
  if (!producers.has_value()) co_return std::unexpected(broken_in_any_segment(producers.error()));
  co_await find_shortened();
  bool trusts_snapshots = false;
  for (std::size_t i = from; i < segments.size(); ++i) {
    Segment& segment = *segments[i];
    state_.logger.info("Recovering segment {}", segment.log.path());
    // A gap in a compacted log may be damage, and its repair brings back batches but not their producers. The snapshots
    // behind the gap have them. All are used, since one may name an open transaction whose marker was compacted away.
    if (evidence_.is_compacted && evidence_.syncs_each_write && state_.end() < segment.base) trusts_snapshots = true;
    if (trusts_snapshots) {
      log::Admission at_base(state_.admission.log_start(), segment.base);
      ProducerRebuild from_snapshot(deps, state_.directory, state_.shared.producer_expiration_ms);
      producers = co_await from_snapshot.run(at_base, segments, segment.base);
      if (!producers.has_value()) co_return std::unexpected(broken_in_any_segment(producers.error()));
      state_.admission.mutable_producers().take_producers(std::move(at_base.mutable_producers()));
    }
    start_snapshot_.reset();
    if (i > from) start_snapshot_ = state_.admission.producers().entries();
    auto found = co_await scan_segment(segment);
    if (!found.has_value()) co_return std::unexpected(found.error());
    if (is_overlong()) co_return state_.end();
    evidence_.segment = *found;
    const recovery::Verdict verdict = recovery::decide(evidence_);
    HW_CO_TRY(co_await carry_out(verdict, &segment));
    if (must_reload()) co_return state_.end();
    // Not before the first is read: it is the one that can be damaged below the recovery point.
    auto removed = co_await rebuild.remove_useless();
    if (!removed.has_value()) co_return std::unexpected(broken(state_.directory, removed.error()));
    ++report_.recovered_segments;
  }
  // A killed process may have named its files without syncing the names.
  HW_CO_TRY(co_await sync_folder());
  co_return state_.admission.log_end();
}

// The clean stop has synced the segment, so nothing is written and nothing may be torn.
io::Task<Loaded<Offset>> LogLoader::load_bare() {
  Segment& segment = *state_.segments.front();
  state_.admission = log::Admission(segment.base, segment.base);
  auto found = co_await scan_segment(segment);
  if (!found.has_value()) co_return std::unexpected(found.error());
  if (is_overlong()) co_return state_.end();
  evidence_.segment = *found;
  const recovery::Verdict verdict = recovery::decide(evidence_);
  HW_CO_TRY(co_await carry_out(verdict, &segment));
  co_return state_.end();
}

io::Task<Loaded<recovery::SegmentEvidence>> LogLoader::scan_segment(Segment& segment) {
  const std::uint64_t file_size = segment.written;
  segment.reset();
  segment.indexes_are_loaded(Segment::Eviction::never);
  recovery::SegmentEvidence found{.base = segment.base, .is_shorter_than_recorded = shortened_.contains(segment.base)};
  if (const Segment* next = state_.segment_after(segment.base)) found.next_base = next->base;
  found.has_records_after = std::ranges::any_of(
      state_.segments, [&segment](const auto& other) { return other->base > segment.base && other->written > 0; });
  // The cleaner does not wait for the checkpoint, so in a closed segment the recovery point may lie in any gap.
  const Offset gaps_end = evidence_.is_compacted ? found.next_base.value_or(segment.base) : segment.base;
  const log::FlushedLog flushed{plan().recovery_point, evidence_.is_compacted};
  const auto apply = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
    const Offset expected = std::max({state_.end(), segment.base, plan().log_start});
    if (facts.last_offset >= gaps_end && log::jumps_over(flushed, facts, expected)) return false;
    found.last_batch = {state_.end(), facts.base_offset, found.valid_bytes, !batch.is_current()};
    found.valid_bytes += batch.bytes.size();
    segment.note(facts, state_.segment_rules());
    const log::Admission::Applied applied = state_.admission.apply(facts);
    if (applied.epochs_changed) state_.has_unsaved_epochs = true;
    note_aborted(segment, applied);
    return true;
  };
  const BatchRules rules = offsets_within(state_.end(), index_limit(segment.base));
  HW_CO_ASSIGN(const ValidPrefix valid, co_await check(segment, 0, rules, apply));
  found.fault = valid.bytes < file_size && !valid.fault.has_value() ? BatchFault::too_high : valid.cause;
  found.end = state_.end();
  if (found.fault != BatchFault::none && evidence_.is_compacted && !found.next_base.has_value()) {
    auto pieces = co_await plan_pieces(segment, INT64_MAX);
    if (!pieces.has_value()) co_return std::unexpected(pieces.error());
    pieces_ = std::move(*pieces);
  }
  if (found.valid_bytes == file_size || is_overlong()) co_return found;
  if (found.fault == BatchFault::none) found.fault = BatchFault::incomplete;
  if (!recovery::finds_losses(plan())) co_return found;
  const auto is_torn = co_await may_be_torn(segment, found);
  if (!is_torn.has_value()) co_return std::unexpected(is_torn.error());
  found.may_be_torn = *is_torn;
  co_return found;
}

io::Task<Loaded<bool>> LogLoader::may_be_torn(Segment& segment, recovery::SegmentEvidence found) {
  const std::uint64_t position = found.valid_bytes;
  const std::size_t length = std::min<std::uint64_t>(InvalidRest::bytes_max, segment.written - position);
  const auto memory = co_await segment.log.reserve_buffer(length);
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(broken(segment, file.error()));
  auto bytes = co_await (*file)->read(position, length);
  if (!bytes.has_value()) co_return std::unexpected(broken(segment, bytes.error()));
  co_return may_be_torn_write({bytes->view(), position, found.certain_end()});
}

// After a killed process, what was read may be in the page cache only.
io::Task<Loaded<void>> LogLoader::persist(Segment& segment) {
  if (start_snapshot_.has_value()) {
    const std::string path = segment.path(suffix::snapshot);
    auto saved = co_await write_producer_snapshot(state_.shared.files, path, std::move(*start_snapshot_));
    start_snapshot_.reset();
    if (saved.has_value()) saved = co_await state_.shared.files.sync_directory(state_.directory);
    if (!saved.has_value()) co_return std::unexpected(broken(path, saved.error()));
  }
  Loaded<void> done;
  if (is_listed(offset_file_name(segment.base, suffix::txn_index)))
    done = co_await remove(segment.path(suffix::txn_index));
  segment.finish_times();
  if (done.has_value()) done = co_await write_again(segment);
  if (!done.has_value()) co_return done;
  segment.synced = 0;
  auto synced = co_await committer_.sync_segment(segment);
  // A cut to nothing must be durable too: the next writes may only go to the journal.
  if (segment.written == 0) {
    auto file = co_await segment.log.use();
    if (!file.has_value()) co_return std::unexpected(broken(segment, file.error()));
    synced = co_await (*file)->sync(io::SyncKind::data);
  }
  if (!synced.has_value()) co_return std::unexpected(broken(segment, synced.error()));
  if (!segment.sealed) co_return done;
  auto indexed = co_await write_indexes(state_, segment);
  if (!indexed.has_value()) co_return std::unexpected(broken(segment, indexed.error()));
  // Only now: other logs that are loaded meanwhile may push them out.
  segment.indexes_are_loaded(Segment::Eviction::allowed);
  co_return done;
}

// After a failed sync the kernel calls pages clean that the disk never got, and goes on showing them: what was read
// here proves nothing, and no later sync would write it. So what the recovery point does not cover is written anew.
io::Task<Loaded<void>> LogLoader::write_again(Segment& segment) {
  if (state_.end() <= plan().recovery_point) co_return Loaded<void>{};
  if (segment.log.is_write_protected()) {
    co_return co_await make_writable(segment);
  }
  std::uint64_t position = 0;
  if (segment.base < plan().recovery_point) position = segment.offsets.lookup(plan().recovery_point).position;
  const auto memory = co_await segment.log.reserve_buffer(std::min(copied_bytes_max, segment.written - position));
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(broken(segment, file.error()));
  const auto wrote = co_await copy_range(**file, position, segment.written, **file, position);
  if (!wrote.has_value()) co_return std::unexpected(broken(segment, wrote.error()));
  co_return Loaded<void>{};
}

// Replaces the file by a copy, so that a backup with a link to it stays as it is.
io::Task<Loaded<void>> LogLoader::make_writable(Segment& segment) {
  const auto memory = co_await segment.log.reserve_buffer(std::min(copied_bytes_max, segment.written));
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(broken(segment, file.error()));
  const auto copied = co_await truncate_segment(state_.reactor, segment.log, *file, segment.written);
  if (!copied.has_value()) co_return std::unexpected(broken(segment, copied.error()));
  co_return Loaded<void>{};
}

// Removes the later segments too.
io::Task<Loaded<void>> LogLoader::cut_at(Segment& segment, std::uint64_t position) {
  auto& segments = state_.segments;
  report_.truncated_bytes += segment.written - position;
  {
    auto file = co_await segment.log.use();
    if (!file.has_value()) co_return std::unexpected(broken(segment, file.error()));
    auto cut = co_await truncate_segment(state_.reactor, segment.log, *file, position);
    if (!cut.has_value()) co_return std::unexpected(broken(segment, cut.error()));
  }
  segment.written = position;
  segment.sealed = false;
  std::vector<std::string> paths;
  while (segments.back().get() != &segment) {
    report_.truncated_bytes += segments.back()->written;
    retired_.add(std::move(segments.back()), paths);
    segments.pop_back();
  }
  for (std::string& path : paths) {
    HW_CO_TRY(co_await remove(std::move(path)));
  }
  HW_CO_TRY(co_await sync_folder());
  co_return Loaded<void>{};
}

// Segments that were begun when space ran out or the node died. In a compacted log the last one stands for the end
// instead: what was before it may be gone.
io::Task<Loaded<Offset>> LogLoader::drop_empty_segments(Offset end) {
  auto& segments = state_.segments;
  std::size_t active = segments.size() - 1;
  while (active > 0 && segments[active]->written == 0 && segments[active]->base > end) --active;
  if (active + 1 == segments.size()) co_return end;
  if (evidence_.is_compacted) {
    log::EpochCache epochs = state_.admission.epochs();
    end = segments.back()->base;
    state_.admission = log::Admission(state_.admission.log_start(), end);
    state_.admission.mutable_epochs() = std::move(epochs);
    auto producers = co_await truncation_.rebuild_producers();
    if (!producers.has_value()) co_return std::unexpected(broken_in_any_segment(producers.error()));
    co_return end;
  }
  // Others may have pushed its indexes out since they were made, and must not do so from now on.
  auto loaded = co_await reader_.load_indexes(*segments[active]);
  if (!loaded.has_value()) co_return std::unexpected(broken(*segments[active], loaded.error()));
  segments[active]->indexes_are_loaded(Segment::Eviction::never);
  HW_CO_TRY(co_await cut_at(*segments[active], segments[active]->written));
  co_return end;
}

}  // namespace highwater::engine
