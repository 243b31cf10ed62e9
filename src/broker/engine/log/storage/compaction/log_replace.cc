#include "broker/engine/log/storage/compaction/log_replace.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/engine/log/storage/retention/retired_segments.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

namespace {

constexpr Duration readers_pause = Duration::from_ms(1);

std::string with(std::string path, std::string_view ending) {
  path.append(ending);
  return path;
}

std::vector<std::string> paths_of(const Segment& segment) {
  std::vector paths{segment.path(suffix::log), segment.path(suffix::index), segment.path(suffix::time_index)};
  if (segment.has_aborted_file()) paths.push_back(segment.path(suffix::txn_index));
  return paths;
}

}  // namespace

// -- what may be compacted --------------------------------------------------------------------------------------------

// Want of space may take back a segment whose file is not there yet, and open the one before it again.
io::Task<std::optional<SegmentReplacer::Closed>> SegmentReplacer::find_closed(log::CompactionRules rules, Offset from) {
  Closed closed;
  closed.end = state_.segments.front()->base;
  if (!state_.ready()) co_return std::nullopt;
  const std::uint64_t cuts = state_.cuts;
  const std::uint64_t replacements = state_.replacements;
  for (Segment* at = state_.segments.front().get(); at->sealed;) {
    const Segment* next = state_.segment_after(at->base);
    if (next == nullptr || !next->on_disk) break;
    log::ClosedSegment one{.base = at->base, .size_bytes = at->size};
    const Offset end = next->base;
    if (end > from && rules.min_lag_ms > 0) {
      const Segment::Pin pin(*at);
      const auto newest = co_await times_.newest_in(*at);
      if (!newest.has_value()) co_return std::nullopt;
      one.newest_ms = *newest;
    }
    if (end > from && rules.max_lag_ms != INT64_MAX) one.first_ms = co_await times_.first_in(*at);
    closed.segments.push_back(one);
    closed.end = end;
    at = state_.segment_after(one.base);
    if (at == nullptr || cuts != state_.cuts || replacements != state_.replacements) co_return std::nullopt;
  }
  co_return closed;
}

// -- the exchange -----------------------------------------------------------------------------------------------------

// False when the log changed since the old segments were read.
bool SegmentReplacer::may_replace(const Replacement& fresh) const {
  if (!state_.ready() || state_.is_replacing || state_.is_removing || state_.cuts != fresh.cuts) return false;
  return std::ranges::all_of(fresh.old, [this](Offset base) {
    const Segment* segment = state_.segment_at(base);
    return segment->base == base && segment->sealed && segment != state_.segments.back().get();
  });
}

io::Task<bool> SegmentReplacer::replace_segments(Replacement fresh) {
  if (!may_replace(fresh)) {
    co_await remove_cleaned(fresh.old.front());
    co_return false;
  }
  begin();
  auto done = co_await extents_.begin_change(fresh.old.front(), fresh.old.back());
  if (done.has_value()) done = co_await commit_swap(state_.shared.files, paths_of(*fresh.segment));
  // Nothing has changed yet, and a start undoes the rest.
  const bool has_room =
      done.has_value() || (done.error() != IoError::no_space && done.error() != IoError::too_many_files);
  if (!has_room) co_await remove_cleaned(fresh.old.front());
  if (done.has_value()) done = co_await swap_in(fresh);
  if (!done.has_value() && has_room)
    failures_.fence(
        fmt::format("replacing segments of {} failed: {}", state_.directory, io::io_error_text(done.error())));
  if (!state_.fenced()) co_await extents_.end_change();
  end();
  co_return done.has_value();
}

void SegmentReplacer::begin() {
  HW_CHECK(!state_.is_replacing);
  state_.is_replacing = true;
}

void SegmentReplacer::end() {
  retired_.release_unused();
  state_.is_replacing = false;
  state_.wake_idle_waiters();
}

// Also those that were renamed already, first of all: alone they would count as a finished exchange.
io::Task<void> SegmentReplacer::remove_cleaned(Offset base) {
  std::vector<std::string> paths;
  for (const std::string_view ending : {suffix::swap, suffix::cleaned})
    for (const std::string_view kind : {suffix::log, suffix::index, suffix::time_index, suffix::txn_index})
      paths.push_back(with(join_path(state_.directory, offset_file_name(base, kind)), ending));
  co_await retired_.remove_files(std::move(paths));
}

void SegmentReplacer::exchange_segments(std::unique_ptr<Segment> fresh, std::size_t count) {
  const auto first =
      std::ranges::lower_bound(state_.segments, fresh->base, {}, [](const auto& one) { return one->base; });
  const auto past = first + static_cast<std::ptrdiff_t>(count);
  const Offset end = (*past)->base;
  for (auto at = first; at != past; ++at) replaced_.push_back(std::move(*at));
  *first = std::move(fresh);
  state_.segments.erase(first + 1, past);
  state_.tail.forget_below(end);
  ++state_.replacements;
}

io::Task<void> SegmentReplacer::wait_for_replaced_readers() {
  const auto is_read = [](const auto& old) { return old->readers != 0 || old->log.in_use(); };
  while (std::ranges::any_of(replaced_, is_read))
    co_await state_.reactor.sleep_until(state_.reactor.now() + readers_pause);
}

io::Task<IoStatus> SegmentReplacer::swap_in(Replacement& fresh) {
  OpenFiles& files = state_.shared.files;
  auto named = co_await files.sync_directory(state_.directory);
  if (!named.has_value()) co_return named;

  Segment& segment = *fresh.segment;
  const PooledFile::Use held = segment.log.adopt(std::move(fresh.file));
  const Segment::Pin pin(segment);
  exchange_segments(std::move(fresh.segment), fresh.old.size());
  co_await wait_for_replaced_readers();
  HW_CO_TRY(co_await rename_old(fresh.covered_end));
  HW_CO_TRY(co_await complete_swap(files, paths_of(segment)));
  segment.indexes_are_saved();
  segment.aborted_on_disk = segment.has_aborted_file();
  segment.indexes_are_loaded(Segment::Eviction::allowed);
  co_return named;
}

// A start that finishes the exchange removes what begins below `covered_end`, where the last batch of the new segment
// ends, and knows no more of the old ones. Those behind it go one by one, durably, the oldest first: a newer one whose
// tombstone is gone must not leave an older one with the record.
io::Task<IoStatus> SegmentReplacer::rename_old(Offset covered_end) {
  OpenFiles& files = state_.shared.files;
  std::vector<std::string> leaving;
  for (std::size_t i = 0; i < replaced_.size(); ++i) {
    const Segment& old = *replaced_[i];
    const Offset base = old.base;
    std::vector<std::string> paths = paths_of(old);
    if (i != 0) paths.push_back(old.path(suffix::snapshot));  // the new segment begins where the first one did
    for (std::string& path : paths) {
      std::string later = with(path, suffix::deleted);
      auto renamed = co_await files.file_system().rename(std::move(path), later);
      if (renamed.has_value()) leaving.push_back(std::move(later));
      if (!renamed.has_value() && renamed.error() != IoError::not_found) co_return renamed;
    }
    if (base < covered_end) continue;
    auto synced = co_await files.sync_directory(state_.directory);
    if (!synced.has_value()) co_return synced;
  }
  for (auto& old : std::exchange(replaced_, {})) retired_.add_renamed(std::move(old));
  state_.tasks.spawn(retired_.remove_later(std::move(leaving)));
  co_return IoStatus{};
}

}  // namespace highwater::engine
