#include "broker/engine/log/storage/retention/log_start.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/epoch_checkpoint.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/retention/local_start_file.h"
#include "broker/engine/log/storage/retention/retired_segments.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"

namespace highwater::engine {

using io::IoError;

Result<void, StoreError> LogStart::move_start(Offset offset) {
  if (state_.fenced()) return std::unexpected(StoreError::fenced);
  if (offset < state_.start() || offset > state_.end()) return std::unexpected(StoreError::out_of_range);
  const bool had_remote_records = state_.start() < state_.local_start();
  const bool have_epochs_changed = state_.admission.advance_start(offset);
  // Tiering was disabled, which no checkpoint has preceded. It may be enabled again before the next one.
  if (had_remote_records && !state_.is_tiered()) state_.tasks.spawn(record_local_start(state_));
  if (!have_epochs_changed) return {};
  state_.has_unsaved_epochs = true;
  state_.tasks.spawn(record_start(state_));
  return {};
}

// Without room for the start's checkpoint the names of the files say where the log begins. Readers of them may get
// an error until the start has moved.
io::Task<bool> LogStart::drop_files_below(Offset offset) {
  if (state_.is_replacing) co_return false;
  io::FileSystem& files = state_.shared.files.file_system();
  if (state_.has_epochs_file && state_.start() == state_.local_start() &&
      state_.segment_at(offset) != state_.segments.front().get()) {
    // After a crash, their first offset would show these segments as lost. A start makes them anew from the batches.
    const auto removed = co_await remove_epochs_file(state_);
    if (state_.is_replacing || (!removed.has_value() && removed.error() != IoError::not_found)) co_return false;
  }
  const Offset begins = state_.segment_at(offset)->base;
  for (const Segment* at = state_.segments.front().get(); at != nullptr && at->base < begins;) {
    if (!at->sealed) co_return false;
    const Offset base = at->base;
    std::string path = at->log.path();
    auto gone = co_await files.rename(path, name_of_deleted(path));
    if (!gone.has_value()) gone = co_await files.remove(std::move(path));
    if (!gone.has_value() && gone.error() != IoError::not_found) co_return false;
    at = state_.segment_after(base);
  }
  auto named = co_await state_.shared.files.sync_directory(state_.directory);
  if (named.has_value()) state_.files_begin = std::max(state_.files_begin, begins);
  // Only a start within a segment needs more than names.
  co_return named.has_value() && begins == offset;
}

io::Task<void> LogStart::remove_below_start() {
  if (state_.is_replacing || std::exchange(state_.is_removing, true)) co_return;  // the next look finds the same
  // A check that began at a later segment has left out the transactions that were open there, and are now remote.
  if (state_.start() < state_.local_start() && state_.has_segments_below_start() &&
      txn_index_check_.checked_until(state_.txn_check_offset()) < state_.segment_base_of(state_.local_start()))
    txn_index_check_.distrust_below(0);
  std::vector<std::string> paths;
  while (state_.has_segments_below_start()) {
    retired_.add(std::move(state_.segments.front()), paths);
    state_.segments.erase(state_.segments.begin());
  }
  const Offset begins = state_.segments.front()->base;
  state_.tail.forget_below(begins);
  io::FileSystem& files = state_.shared.files.file_system();
  std::vector<std::string> leaving;
  for (std::string& path : paths) {
    std::string later = name_of_deleted(path);
    auto moved = co_await files.rename(path, later);
    leaving.push_back(std::move(later));
    // A full disk may have no room for another name either.
    if (!moved.has_value() && moved.error() != IoError::not_found) leaving.push_back(std::move(path));
  }
  if (!leaving.empty()) {
    // Until this is durable a power cut brings the files back, and the checkpoint must go on naming the start.
    auto named = co_await state_.shared.files.sync_directory(state_.directory);
    if (named.has_value()) state_.files_begin = std::max(state_.files_begin, begins);
    state_.tasks.spawn(retired_.remove_later(std::move(leaving)));
  }
  state_.is_removing = false;
}

io::Task<Result<void, StoreError>> LogStart::advance_start(Offset offset) {
  auto moved = move_start(offset);
  if (!moved.has_value()) co_return moved;
  auto epochs = co_await write_epochs();
  if (!epochs.has_value()) co_return epochs;
  co_await remove_below_start();
  co_return Result<void, StoreError>{};
}

io::Task<Result<void, StoreError>> LogStart::write_epochs() {
  auto saved = co_await save_epochs(state_);
  if (saved.has_value()) co_return Result<void, StoreError>{};
  if (saved.error() == io::IoError::no_space || saved.error() == io::IoError::too_many_files)
    co_return std::unexpected(StoreError::rolled_back);
  failures_.fence(
      fmt::format("writing the leader epochs of {} failed: {}", state_.directory, io::io_error_text(saved.error())));
  co_return std::unexpected(StoreError::fenced);
}

}  // namespace highwater::engine
