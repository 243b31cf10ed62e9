#include "broker/engine/log/storage/opening/log_loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/opening/producer_rebuild.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/time_index_note.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

using io::IoError;

namespace {

constexpr std::size_t epoch_file_bytes_max = std::size_t{64} << 20;
constexpr std::size_t time_index_note_bytes_max = 128;
constexpr int bad_block_reads = 8;

struct BadBlock {
  std::uint64_t position = 0;
  Offset first_lost = 0;
};

// The first block of the segment that cannot be read, unless the error is transient.
io::Task<std::optional<BadBlock>> find_bad_block(io::Reactor& reactor, Segment& segment) {
  std::optional<std::uint64_t> position;
  {
    auto file = co_await segment.log.use();
    if (!file.has_value()) co_return std::nullopt;
    const auto size = co_await (*file)->size();
    if (!size.has_value()) co_return std::nullopt;
    for (std::uint64_t at = 0; at < *size && !position.has_value(); at += SegmentScanner::window_bytes) {
      const std::size_t length = std::min<std::uint64_t>(SegmentScanner::window_bytes, *size - at);
      const auto read = co_await read_around_errors(**file, at, length);
      if (!read.has_value()) co_return std::nullopt;
      position = read->first_unreadable;
    }
    for (int i = 0; i < bad_block_reads && position.has_value(); ++i) {
      const auto again = co_await (*file)->read(*position, 1);
      if (again.has_value()) co_return std::nullopt;
    }
  }
  if (!position.has_value()) co_return std::nullopt;
  BadBlock block{*position, segment.base};
  SegmentScanner scanner(reactor, segment.log, 0, block.position);
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    block.first_lost = facts.last_offset + 1;
    return true;
  };
  (void)co_await scanner.check(offsets_within(segment.base, INT64_MAX - 1), visit);
  co_return block;
}

}  // namespace

// A running broker writes the index of a segment only when it rolls. An empty segment may have no snapshot.
bool has_closing_files(std::span<const io::DirectoryEntry> folder, Offset base, Offset end) {
  const auto has_file = [folder](Offset offset, std::string_view kind) {
    return std::ranges::find(folder, offset_file_name(offset, kind), &io::DirectoryEntry::name) != folder.end();
  };
  return has_file(base, suffix::index) && (end == base || has_file(end, suffix::snapshot));
}

LogLoader::LogLoader(Deps deps, OpenPlan plan)
    : state_(deps.state),
      committer_(deps.committer),
      roller_(deps.roller),
      reader_(deps.reader),
      times_(deps.times),
      truncation_(deps.truncation),
      retired_(deps.retired),
      replacer_(deps.replacer),
      extents_(deps.extents),
      evidence_{.plan = plan,
                .syncs_each_write = state_.settings.durability == configs::Durability::fsync,
                .is_compacted = plan.was_compacted || state_.settings.cleanup_compact,
                .is_tiered = state_.is_tiered()} {}

OpenFailure LogLoader::broken(const std::string& path, IoError error) {
  const bool passes = error == IoError::no_space || error == IoError::too_many_files;
  return {{fmt::format("{}: {}", path, io::io_error_text(error))},
          passes ? OpenFailure::Cause::no_room : OpenFailure::Cause::doubt};
}

OpenFailure LogLoader::broken(const Segment& segment, IoError error) {
  OpenFailure failure = broken(segment.log.path(), error);
  failure.segment = segment.base;
  return failure;
}

OpenFailure LogLoader::broken_in_any_segment(IoError error) const {
  OpenFailure failure = broken(state_.directory, error);
  failure.is_in_any_segment = true;
  return failure;
}

// Each segment is split at most once, and one batch at most is cut.
io::Task<Loaded<OpenReport>> LogLoader::open() {
  const OpenPlan given = plan();
  Loaded<OpenReport> report = co_await load();
  while (must_reload() && report.has_value()) {
    Loaded<void> done;
    if (is_overlong()) done = co_await split();
    if (!done.has_value()) {
      report = std::unexpected(std::move(done.error()));
      break;
    }
    state_.segments.clear();
    report_.recovered_segments = 0;
    evidence_.plan = given;
    // The batch that was cut has confirmed the offset of the one before it.
    if (cut_end_.has_value()) evidence_.plan.high_watermark = *std::exchange(cut_end_, std::nullopt);
    report = co_await load();
  }
  if (!report.has_value() && report.error().cause == OpenFailure::Cause::doubt && recovery::finds_losses(given)) {
    OpenFailure failure = co_await refuse_bad_block(std::move(report.error()));
    report = std::unexpected(std::move(failure));
  }
  roller_.on_opened(given.recovery_point);
  if (!report.has_value()) state_.status = LogStatus::fenced;
  state_.set_ready();
  co_return report;
}

// A bad block damages one log, which a peer can repair. As doubt it would fail the directory at every start.
io::Task<OpenFailure> LogLoader::refuse_bad_block(OpenFailure failure) {
  for (std::size_t i = state_.segments.size(); i-- > 0;) {
    Segment& segment = *state_.segments[i];
    if (!failure.is_in_any_segment && failure.segment != segment.base) continue;
    const auto block = co_await find_bad_block(state_.reactor, segment);
    if (!block.has_value()) continue;
    evidence_.segment = recovery::SegmentEvidence{.base = segment.base,
                                                  .valid_bytes = block->position,
                                                  .end = block->first_lost,
                                                  .fault = recovery::BatchFault::unreadable};
    const recovery::Verdict verdict = recovery::decide(evidence_);
    auto done = co_await carry_out(verdict, &segment);
    HW_CHECK(!done.has_value());
    co_return std::move(done.error());
  }
  co_return failure;
}

bool LogLoader::is_listed(std::string_view name) const {
  return std::ranges::binary_search(folder_, name, {}, &io::DirectoryEntry::name);
}

bool LogLoader::uses_closing_files() const {
  const bool is_bare = state_.loaded.is_bare && state_.segments.front()->written <= bare_log_bytes_max;
  return plan().was_closed_cleanly && !(is_bare && plan().finds_losses);
}

io::Task<Loaded<OpenReport>> LogLoader::load() {
  OpenFiles& files = state_.shared.files;
  auto listed = co_await files.list(state_.directory);
  if (!listed.has_value() && listed.error() == IoError::not_found) {
    auto made = co_await make_directory();
    if (!made.has_value()) co_return std::unexpected(broken(state_.directory, made.error()));
    listed = std::vector<io::DirectoryEntry>{};
  }
  if (!listed.has_value()) co_return std::unexpected(broken(state_.directory, listed.error()));
  if (std::ranges::find(*listed, time_index_note_name, &io::DirectoryEntry::name) != listed->end()) {
    const auto note =
        co_await files.read_file(join_path(state_.directory, time_index_note_name), time_index_note_bytes_max);
    if (note.has_value()) time_index_note_ = as_text(note->view());
  }
  is_folder_changed_ = false;
  HW_CO_TRY(co_await clean_up(*listed));

  if (is_folder_changed_) listed = co_await files.list(state_.directory);
  if (!listed.has_value()) co_return std::unexpected(broken(state_.directory, listed.error()));
  folder_ = std::move(*listed);
  if (!is_listed(extents_name)) extents_.note_no_file();
  std::vector<Offset> bases;
  state_.loaded.is_bare = !is_listed(epoch_checkpoint_name);
  for (const io::DirectoryEntry& entry : folder_) {
    const auto name = parse_offset_file_name(entry.name);
    if (name.has_value() && (name->suffix != suffix::log || name->offset != 0)) state_.loaded.is_bare = false;
    if (name.has_value() && name->suffix == suffix::log && !entry.is_directory) bases.push_back(name->offset);
    if (entry.name == suspect_marker_name) report_.has_suspect_marker = true;
    if (entry.name == local_start_name) state_.has_local_start_file = true;
  }
  if (state_.has_local_start_file) {
    HW_CO_TRY(co_await load_local_start(bases));
  }
  if (bases.empty()) {
    HW_CO_TRY(co_await make_new());
    co_return report_;
  }
  auto opened = co_await open_segments(std::move(bases));
  if (opened.has_value()) opened = co_await find_overlong();
  if (!opened.has_value()) co_return std::unexpected(opened.error());
  if (is_overlong()) co_return report_;
  HW_CO_TRY(co_await load_start());
  const Offset log_start = state_.start();

  Loaded<Offset> end = plan().log_start;
  if (uses_closing_files()) {
    end = co_await load_cleanly();
  } else if (plan().was_closed_cleanly) {
    end = co_await load_bare();
  } else {
    end = co_await recover();
    if (end.has_value() && !must_reload()) end = co_await drop_empty_segments(*end);
  }
  if (!end.has_value()) co_return std::unexpected(end.error());
  if (must_reload()) co_return report_;
  if (state_.segments.back()->log.is_write_protected()) {
    HW_CO_TRY(co_await make_writable(*state_.segments.back()));
  }
  if (*end < std::max(log_start, state_.local_floor)) {
    end = co_await restart_above_end(log_start, *end);
    if (!end.has_value()) co_return std::unexpected(end.error());
    co_return report_;
  }
  if (uses_closing_files()) {
    log::EpochCache known = state_.admission.epochs();
    state_.admission = log::Admission(log_start, *end);
    state_.admission.mutable_epochs() = std::move(known);
    auto producers = co_await truncation_.rebuild_producers(&folder_);
    if (!producers.has_value()) co_return std::unexpected(broken_in_any_segment(producers.error()));
  } else if (state_.admission.advance_start(log_start)) {
    state_.has_unsaved_epochs = true;
  }
  // The crash may have come before a segment was sealed, and the next recovery will not read that segment again.
  const bool has_sealed = report_.recovered_segments > 1;
  if (has_sealed) state_.has_unsaved_epochs = true;
  co_await fit_epochs(log_start, *end);
  if (has_sealed) {
    const auto saved = co_await save_epochs(state_);
    if (!saved.has_value()) co_return std::unexpected(broken(state_.directory, saved.error()));
  }
  committer_.reset(*end);
  if (has_closing_files(folder_, state_.segments.back()->base, *end)) state_.loaded.closed_end = *end;
  state_.files_begin = state_.segments.front()->base;
  state_.tail.written_up_to(*end);
  co_return report_;
}

// The segments that held the start are gone from the disk; Kafka begins anew where the log is said to start.
io::Task<Loaded<Offset>> LogLoader::restart_above_end(Offset log_start, Offset end) {
  RemoteHistory history{log_start, std::max(log_start, state_.local_floor)};
  if (local_start_.has_value()) history.epochs = local_start_->epochs;
  state_.logger.warn("The log {} ends at {}, below its start offset {}; resetting it to the start offset",
                     state_.directory, end, history.end);
  state_.set_ready();
  auto restarted = co_await truncation_.restart_at(std::move(history));
  if (!restarted.has_value())
    co_return std::unexpected(OpenFailure{{fmt::format("{} cannot be reset to its start offset", state_.directory)}});
  co_return state_.end();
}

io::Task<Loaded<void>> LogLoader::load_start() {
  state_.admission = log::Admission(state_.segments.front()->base, state_.segments.front()->base);
  auto loaded = co_await load_epochs();
  if (!loaded.has_value()) co_return loaded;
  log::EpochCache epochs = state_.admission.epochs();
  const Offset first = state_.segments.front()->base;
  recovery::StartEvidence start{.first_segment = first};
  if (state_.has_epochs_file && epochs.earliest().has_value())
    start.first_epoch_start = epochs.earliest()->start_offset;
  // On a full disk, 1.0.0 deletes segments and leaves the epochs as they are.
  const auto deleted = deleted_logs_.lower_bound(start.first_epoch_start.value_or(first));
  if (!plan().was_closed_cleanly && !local_start_.has_value() && !state_.is_tiered() &&
      deleted != deleted_logs_.end() && *deleted < first) {
    start.first_epoch_start = first;
    epochs_are_new_ = true;
  }
  if (local_start_.has_value()) start.tiered = {local_start_->log_start, local_start_->local_start};
  for (const std::string& orphan : first_orphans_) start.orphans.push_back(parse_offset_file_name(orphan)->offset);
  evidence_.start = std::move(start);
  const recovery::Verdict verdict = recovery::decide(evidence_);
  if (std::max(verdict.checkpointed_start, first) != std::max(plan().log_start, first))
    state_.logger.warn("{} starts at offset {}, although {} says {}; that entry is damaged or outdated",
                       state_.directory, std::max(verdict.checkpointed_start, first), log_start_checkpoint_name,
                       plan().log_start);
  loaded = co_await carry_out(verdict, nullptr);
  if (!loaded.has_value()) co_return loaded;
  evidence_.plan.log_start = verdict.local_start;
  const Offset local_start = std::max(verdict.local_start, state_.segments.front()->base);
  const Offset log_start = state_.is_tiered() ? verdict.log_start : local_start;
  state_.local_floor = log_start < local_start ? local_start : 0;
  state_.admission = log::Admission(log_start, log_start);
  state_.admission.mutable_epochs() = std::move(epochs);
  co_return loaded;
}

io::Task<Loaded<void>> LogLoader::create_first_segment(Offset base) {
  const std::string path = join_path(state_.directory, offset_file_name(base, suffix::log));
  auto created = co_await state_.shared.files.replace_file(path, Slice());
  if (!created.has_value()) co_return std::unexpected(broken(path, created.error()));
  std::vector<Offset> bases{base};
  for (const auto& segment : state_.segments) bases.push_back(segment->base);
  state_.segments.clear();
  co_return co_await open_segments(std::move(bases));
}

io::Task<Loaded<void>> LogLoader::remove_orphans() {
  for (const std::string& orphan : std::exchange(first_orphans_, {})) {
    HW_CO_TRY(co_await remove(join_path(state_.directory, orphan)));
  }
  co_return Loaded<void>{};
}

io::Task<void> LogLoader::fit_epochs(Offset start, Offset end) {
  log::EpochCache& known = state_.admission.mutable_epochs();
  // Ours have a checksum, and no batch could bring them back.
  if (local_start_.has_value() && start < local_start_->local_start && !local_start_->epochs.entries().empty()) {
    known = join_epochs(local_start_->epochs, local_start_->local_start, known);
    state_.has_unsaved_epochs = true;
  }
  const bool beyond = known.truncate_from_end(end);
  if (plan().was_closed_cleanly && !state_.has_unsaved_epochs) state_.loaded.epochs = known;
  const bool below = known.truncate_from_start(start);
  if (beyond || below) state_.has_unsaved_epochs = true;
  if (local_start_.has_value() && !state_.is_tiered() && local_start_->log_start < local_start_->local_start) {
    state_.logger.info("{} starts at its local log start offset {}, because remote storage was disabled",
                       state_.directory, start);
    (void)co_await save_local_start(state_);
  }
  if (!epochs_are_new_) co_return;
  // Should it not be written, the log knows it at the next start too.
  auto saved = co_await save_epochs(state_);
  static_cast<void>(saved);
}

// A log whose name a power cut takes away was never there, whatever was synced inside.
io::Task<io::IoStatus> LogLoader::make_directory() {
  OpenFiles& files = state_.shared.files;
  HW_CO_TRY(co_await files.file_system().make_directories(state_.directory));
  const std::size_t slash = state_.directory.rfind('/');
  std::string parent = slash == 0 || slash == std::string::npos ? "/" : state_.directory.substr(0, slash);
  if (slash == std::string::npos) parent = ".";
  co_return co_await files.sync_directory(std::move(parent));
}

io::Task<Loaded<void>> LogLoader::make_new() {
  evidence_.start = recovery::StartEvidence{};
  const recovery::Verdict verdict = recovery::decide(evidence_);
  HW_CO_TRY(co_await carry_out(verdict, nullptr));
  const Offset start = verdict.local_start;
  state_.admission = log::Admission(start, start);
  committer_.reset(start);
  roller_.add_segment(start);
  state_.files_begin = start;
  auto begun = co_await roller_.begin_segment(*state_.segments.back());
  if (!begun.has_value()) co_return std::unexpected(broken(state_.directory, begun.error()));
  co_return Loaded<void>{};
}

io::Task<Loaded<void>> LogLoader::remove(std::string path) {
  is_folder_changed_ = true;
  auto removed = co_await state_.shared.files.file_system().remove(path);
  if (removed.has_value() || removed.error() == IoError::not_found) co_return Loaded<void>{};
  co_return std::unexpected(broken(path, removed.error()));
}

io::Task<Loaded<void>> LogLoader::sync_folder() {
  const auto synced = co_await state_.shared.files.sync_directory(state_.directory);
  if (!synced.has_value()) co_return std::unexpected(broken(state_.directory, synced.error()));
  co_return Loaded<void>{};
}

io::Task<Loaded<ValidPrefix>> LogLoader::check(Segment& segment, std::uint64_t position, BatchRules rules,
                                               SegmentScanner::Visitor visit) {
  SegmentScanner scanner(state_.reactor, segment.log, position, segment.written);
  const auto valid = co_await scanner.check(std::move(rules), std::move(visit));
  if (!valid.has_value()) co_return std::unexpected(broken(segment, valid.error()));
  co_return *valid;
}

io::Task<Loaded<void>> LogLoader::open_segments(std::vector<Offset> bases) {
  std::ranges::sort(bases);
  for (const Offset base : bases) {
    roller_.add_segment(base);
    Segment& segment = *state_.segments.back();
    const auto size = co_await size_of(segment.log);
    if (!size.has_value()) co_return std::unexpected(broken(segment, size.error()));
    segment.on_disk = true;
    segment.size = segment.written = segment.synced = *size;
    segment.largest_is_counted = false;
  }
  for (std::size_t i = 0; i + 1 < state_.segments.size(); ++i) {
    state_.segments[i]->sealed = true;
    state_.segments[i]->forget_indexes();
    if (recovery::finds_losses(plan())) state_.segments[i]->origin = Segment::Origin::unchecked;
  }
  co_return Loaded<void>{};
}

// Replicas find with it where they part, and the log knows all of it but epochs without a record: a file that is
// damaged or gone is made anew. (Apache Kafka takes the whole directory away, and an empty file for one without
// epochs.)
io::Task<Loaded<void>> LogLoader::load_epochs() {
  const std::string path = join_path(state_.directory, epoch_checkpoint_name);
  auto text = co_await state_.shared.files.read_file(path, epoch_file_bytes_max);
  const bool is_missing = !text.has_value() && text.error() == IoError::not_found;
  const bool is_too_long = !text.has_value() && text.error() == IoError::other;
  if (!text.has_value() && !is_missing && !is_too_long) co_return std::unexpected(broken(path, text.error()));
  Result<log::EpochCache> epochs = failure("it is missing");
  if (is_too_long) epochs = failure(fmt::format("it is longer than {} bytes, or is not a file", epoch_file_bytes_max));
  if (text.has_value()) epochs = log::EpochCache::from_checkpoint_text(as_text(text->view()));
  if (epochs.has_value()) {
    state_.admission.mutable_epochs() = std::move(*epochs);
    state_.has_epochs_file = true;
    co_return Loaded<void>{};
  }
  state_.has_unsaved_epochs = true;
  // A log that was killed before its first segment was sealed never had one, and recovery reads all of it. Of an empty
  // log there is nothing to tell.
  const bool is_read_whole = state_.segments.size() == 1 || plan().recovery_point < state_.segments[1]->base;
  const bool is_young = is_missing && !uses_closing_files() && is_read_whole;
  if (is_young || state_.segments.front()->size == 0) co_return Loaded<void>{};
  state_.logger.warn("{} cannot be used: {}; rebuilding it from the log", path, epochs.error().text);
  epochs_are_new_ = true;
  for (std::size_t i = 0; i < state_.segments.size(); ++i) {
    HW_CO_TRY(co_await read_epochs(i));
  }
  co_return Loaded<void>{};
}

// Epochs only rise: a segment that begins in the epoch in which the next one begins is not read to its end. What is
// behind a damaged batch does not count.
io::Task<Loaded<void>> LogLoader::read_epochs(std::size_t number) {
  Segment& segment = *state_.segments[number];
  auto first = co_await first_batch(segment, 0, segment.base);
  if (!first.has_value()) co_return std::unexpected(first.error());
  log::EpochCache& epochs = state_.admission.mutable_epochs();
  const auto note = [&epochs](const log::BatchFacts& batch) {
    if (batch.magic == records::current_magic && batch.leader_epoch >= 0 &&
        (!epochs.latest().has_value() || batch.leader_epoch > epochs.latest()->epoch))
      epochs.assign(batch.leader_epoch, batch.base_offset);
  };
  if (!first->has_value()) co_return Loaded<void>{};
  note(**first);
  if (number + 1 < state_.segments.size()) {
    Segment& next = *state_.segments[number + 1];
    auto follower = co_await first_batch(next, 0, next.base);
    if (!follower.has_value()) co_return std::unexpected(follower.error());
    if (follower->has_value() && (*follower)->leader_epoch == (*first)->leader_epoch) co_return Loaded<void>{};
  }
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    note(facts);
    return true;
  };
  HW_CO_TRY(co_await check(segment, 0, offsets_within(segment.base, index_limit(segment.base)), visit));
  co_return Loaded<void>{};
}

// Of that many segments from the first on.
io::Task<Loaded<void>> LogLoader::load_aborted(std::size_t segments) {
  for (std::size_t i = 0; i < segments; ++i) {
    Segment& segment = *state_.segments[i];
    if (!is_listed(offset_file_name(segment.base, suffix::txn_index))) continue;
    const std::string path = segment.path(suffix::txn_index);
    auto content = co_await state_.shared.files.read_file(path, txn_index_bytes_max);
    if (!content.has_value() && content.error() == IoError::not_found) continue;
    if (!content.has_value()) co_return std::unexpected(broken(path, content.error()));
    segment.aborted_on_disk = true;
    const bool good = segment.aborted.decode(content->view());
    if (good && std::ranges::none_of(segment.aborted.entries(),
                                     [&segment](const AbortedTxn& txn) { return txn.last_offset < segment.base; }))
      continue;
    state_.logger.warn("{} is an invalid transaction index; rebuilding it", path);
    HW_CO_TRY(co_await rebuild_aborted(i));
  }
  co_return Loaded<void>{};
}

// Also below the recovery point, where nothing of the log itself changes.
io::Task<Loaded<void>> LogLoader::rebuild_aborted(std::size_t number) {
  auto& segments = state_.segments;
  Segment& segment = *segments[number];
  segment.aborted.clear();
  log::Admission scratch(std::min(state_.admission.log_start(), segment.base), segment.base);
  ProducerRebuild::Deps deps{state_.reactor, state_.shared.files, state_.logger};
  ProducerRebuild rebuild(deps, state_.directory, state_.shared.producer_expiration_ms);
  auto producers = co_await rebuild.run(scratch, segments, segment.base);
  if (!producers.has_value()) co_return std::unexpected(broken_in_any_segment(producers.error()));
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    note_aborted(segment, scratch.apply(facts));
    return true;
  };
  HW_CO_TRY(co_await check(segment, 0, framing_only(), visit));
  const std::string path = segment.path(suffix::txn_index);
  auto saved = co_await state_.shared.files.replace_file(path, Slice::copy_of(segment.aborted.encode()));
  if (!saved.has_value()) co_return std::unexpected(broken(path, saved.error()));
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
