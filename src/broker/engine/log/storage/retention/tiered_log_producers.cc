// The producer snapshot of a tiered log's first segment: finding that it is lost, and correcting what was derived
// without it.
#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/opening/producer_rebuild.h"
#include "broker/engine/log/storage/reading/log_read.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

constexpr std::size_t replay_bytes = std::size_t{1} << 20;
constexpr Duration roll_pause = Duration::from_ms(1);

std::unexpected<Failure> file_failure(const std::string& path, io::IoError error) {
  return failure(fmt::format("{}: {}", path, io::io_error_text(error)));
}

bool is_removed(const io::IoStatus& removed) {
  return removed.has_value() || removed.error() == io::IoError::not_found;
}

}  // namespace

bool TieredLog::are_remote_aborts_checked() const {
  return txn_index_check_.checked_until(txn_check_offset()) > txn_check_offset();
}

void TieredLog::distrust_remote_aborts() {
  if (are_remote_aborts_checked()) txn_index_check_.distrust_below(state_.end());
}

io::Task<TieredLog::Snapshot> TieredLog::load_snapshot(Offset base, log::ProducerTable& into) {
  const std::string path = join_path(state_.directory, offset_file_name(base, suffix::snapshot));
  log::SnapshotReader reader({}, 0);
  const io::IoStatus content = co_await read_producer_snapshot(state_.shared.files, path, reader);
  if (!content.has_value() && content.error() == io::IoError::too_many_files) co_return Snapshot::unknown;
  const bool is_sound = content.has_value() && reader.finish(base, into).has_value();
  co_return is_sound ? Snapshot::sound : Snapshot::lost;
}

io::Task<TieredLog::Snapshot> TieredLog::load_first_snapshot(log::ProducerTable& into) {
  const Offset first = state_.first_segment_base();
  Snapshot snapshot = co_await load_snapshot(first, into);
  if (first != state_.first_segment_base() || snapshot == Snapshot::unknown) co_return Snapshot::unknown;
  if (snapshot == Snapshot::sound && into.size() != 0) empty_snapshot_ = Snapshot::sound;
  if (snapshot == Snapshot::sound) snapshot = empty_snapshot_;
  if (snapshot != Snapshot::sound) distrust_remote_aborts();
  co_return snapshot;
}

// Before the segment at `first` becomes the first. A removal also works on a full disk, unlike a restoration.
io::Task<bool> TieredLog::pass_on_lost_snapshot(Offset first) {
  if (!starts_below_first_segment()) {
    empty_snapshot_ = Snapshot::sound;
    co_return true;
  }
  log::ProducerTable producers;
  const Snapshot snapshot = co_await load_first_snapshot(producers);
  if (snapshot == Snapshot::sound || snapshot == Snapshot::unknown) co_return snapshot == Snapshot::sound;
  if (snapshot == Snapshot::unconfirmed) {
    // An empty snapshot stays unconfirmed by itself. One with producers would pass for sound.
    log::ProducerTable later;
    const Snapshot next = co_await load_snapshot(first, later);
    if (next == Snapshot::sound && later.size() == 0 && empty_snapshot_ != Snapshot::lost) co_return true;
    if (!is_reclaiming(state_.disk)) co_return false;
  }
  // The flag keeps restore_producers() from writing the file again.
  if (std::exchange(state_.is_removing, true)) co_return false;
  OpenFiles& files = state_.shared.files;
  auto removed =
      co_await files.file_system().remove(join_path(state_.directory, offset_file_name(first, suffix::snapshot)));
  if (is_removed(removed)) removed = co_await files.sync_directory(state_.directory);
  state_.is_removing = false;
  txn_index_check_.distrust_below(state_.end());
  co_return removed.has_value();
}

// The first segment's snapshot is written last, so that after a crash or an interruption all of this is repeated.
io::Task<Result<bool>> TieredLog::restore_producers(RemoteHistory history, std::function<bool()> is_wanted) {
  const Offset first = history.end;
  const std::uint64_t version = state_.version();
  const std::uint64_t cuts = state_.cuts;
  const auto may_go_on = [&] {
    return is_wanted() && state_.ready() && !state_.is_removing && !state_.is_replacing &&
           state_.version() == version && state_.first_segment_base() == first && !state_.has_segments_below_start();
  };
  log::ProducerTable producers;
  const auto loaded = log::load_snapshot(history.producers.view(), first, state_.reactor.expiry_now(),
                                         state_.shared.producer_expiration_ms, producers);
  if (!loaded.has_value()) co_return failure("the remote producer snapshot is invalid");
  Result<void> done = co_await remove_closing_snapshots();
  for (Offset saved = first;;) {
    if (!may_go_on()) co_return false;
    if (!done.has_value()) co_return std::unexpected(done.error());
    const Segment* const next = state_.segment_after(saved);
    const Offset upper = next != nullptr ? next->base : state_.end();
    if (producers.end_offset() < upper) {
      done = co_await replay_some(producers, upper);
    } else if (next == nullptr) {
      break;
    } else if (!next->on_disk || next->start_snapshot != nullptr) {  // the roll has yet to write its own snapshot
      co_await state_.reactor.sleep_until(state_.reactor.now() + roll_pause);
    } else {
      saved = next->base;
      done = co_await save_snapshot(saved, Slice::copy_of(log::encode_snapshot(producers)));
    }
  }
  state_.admission.mutable_producers().take_producers(std::move(producers));
  // The next check corrects the transaction indexes. It sees only the markers that are in the files.
  txn_index_check_.distrust_below(state_.end());
  const auto flushed = co_await committer_.flush();
  if (!flushed.has_value() || !may_go_on()) co_return false;
  done = co_await save_snapshot(first, std::move(history.producers));
  if (!done.has_value()) co_return std::unexpected(done.error());
  if (state_.first_segment_base() == first) empty_snapshot_ = Snapshot::sound;
  if (state_.cuts == cuts || state_.first_segment_base() != first) co_return true;
  // A truncation may have rebuilt the producers before the file was there.
  (void)co_await state_.shared.files.file_system().remove(state_.segments.front()->path(suffix::snapshot));
  distrust_remote_aborts();
  co_return false;
}

// A clean stop leaves one that belongs to no segment.
io::Task<Result<void>> TieredLog::remove_closing_snapshots() {
  OpenFiles& files = state_.shared.files;
  const auto listed = co_await files.list(state_.directory);
  if (!listed.has_value()) co_return file_failure(state_.directory, listed.error());
  for (const io::DirectoryEntry& entry : *listed) {
    const auto name = parse_offset_file_name(entry.name);
    if (!name.has_value() || name->suffix != suffix::snapshot || !state_.ready()) continue;
    if (state_.segment_base_of(name->offset) == name->offset) continue;
    const std::string path = join_path(state_.directory, entry.name);
    const auto removed = co_await files.file_system().remove(path);
    if (!is_removed(removed)) co_return file_failure(path, removed.error());
  }
  const auto synced = co_await files.sync_directory(state_.directory);
  if (!synced.has_value()) co_return file_failure(state_.directory, synced.error());
  co_return Result<void>{};
}

// Does not suspend once it has reached the log's end, so that the caller can catch up with appends.
io::Task<Result<void>> TieredLog::replay_some(log::ProducerTable& producers, Offset upper) {
  const Offset from = producers.end_offset();
  const Segment::Extent extent = state_.segment_at(from)->extent;
  const auto unreadable = [this, from] {
    return failure(fmt::format("{} cannot be read from offset {} on", state_.directory, from));
  };
  const ReadLimits limits{.from = from,
                          .upper = upper,
                          .max_bytes = replay_bytes,
                          .first = ReadLimits::FirstBatch::whole,
                          .is_checked = true};
  const auto read = co_await reader_.read(limits);
  if (!read.has_value() || extent == Segment::Extent::changed) co_return unreadable();
  if (read->bytes == 0) {
    if (extent != Segment::Extent::trusted) co_return unreadable();
    producers.set_end_offset(upper);
  }
  for (const Slice& slice : read->slices) {
    records::BatchScanner scanner(slice.view());
    while (const auto batch = scanner.next()) {
      if (!is_sound_within(*batch, producers.end_offset(), upper)) co_return unreadable();
      producers.apply(log::facts_of(*batch));
    }
  }
  if (producers.end_offset() == from) co_return unreadable();
  if (producers.end_offset() < upper) co_await state_.reactor.sleep_until(state_.reactor.now());  // rule L1
  co_return Result<void>{};
}

// Calls on one path keep their order, so a later removal of the segment wins.
io::Task<Result<void>> TieredLog::save_snapshot(Offset base, Slice content) {
  const std::string path = join_path(state_.directory, offset_file_name(base, suffix::snapshot));
  const auto saved = co_await state_.shared.files.file_system().replace_file(path, std::move(content));
  if (!saved.has_value()) co_return file_failure(path, saved.error());
  co_return Result<void>{};
}

}  // namespace highwater::engine
