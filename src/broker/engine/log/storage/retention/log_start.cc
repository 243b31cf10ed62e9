#include "broker/engine/log/storage/retention/log_start.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/retention/tiered_log.h"

namespace highwater::engine {

using io::IoError;

Result<void, StoreError> LogStart::move_start(Offset offset) {
  if (store_.fenced()) return std::unexpected(StoreError::fenced);
  if (offset < store_.start() || offset > store_.end()) return std::unexpected(StoreError::out_of_range);
  const bool had_remote_records = store_.start() < store_.local_start();
  const bool have_epochs_changed = store_.admission().advance_start(offset);
  // Tiering was disabled, which no checkpoint has preceded. It may be enabled again before the next one.
  if (had_remote_records && !store_.is_tiered()) tasks_.spawn(record_local_start());
  if (!have_epochs_changed) return {};
  store_.note_epochs_changed();
  tasks_.spawn(control_.record_start());
  return {};
}

io::Task<void> LogStart::record_local_start() {
  TieredLog tiered(store_);
  if (store_.ready()) (void)co_await tiered.save();
}

bool LogStart::has_segments_below_start() const {
  return segments_.size() > 1 && segments_[1]->base <= store_.local_start() && segments_.front()->sealed;
}

// Without room for the start's checkpoint the names of the files say where the log begins. Readers of them may hear of
// a failure until the start has moved.
io::Task<bool> LogStart::drop_files_below(Offset offset) {
  if (store_.is_replacing()) co_return false;
  io::FileSystem& files = store_.shared().files.file_system();
  if (control_.has_epochs_file() && store_.start() == store_.local_start() &&
      store_.segment_at(offset) != segments_.front().get()) {
    // After a crash, their first offset would show these segments as lost. A start makes them anew from the batches.
    const auto removed = co_await control_.remove_epochs_file();
    if (store_.is_replacing() || (!removed.has_value() && removed.error() != IoError::not_found)) co_return false;
  }
  const Offset begins = store_.segment_at(offset)->base;
  for (const Segment* at = segments_.front().get(); at != nullptr && at->base < begins;) {
    if (!at->sealed) co_return false;
    const Offset base = at->base;
    std::string path = at->log.path();
    auto gone = co_await files.rename(path, name_of_deleted(path));
    if (!gone.has_value()) gone = co_await files.remove(std::move(path));
    if (!gone.has_value() && gone.error() != IoError::not_found) co_return false;
    at = store_.segment_after(base);
  }
  auto named = co_await store_.shared().files.sync_directory(store_.directory());
  if (named.has_value()) files_begin_ = std::max(files_begin_, begins);
  // Only a start within a segment needs more than names.
  co_return named.has_value() && begins == offset;
}

io::Task<void> LogStart::remove_below_start() {
  if (store_.is_replacing() || !begin_removal()) co_return;  // the next look finds the same
  // A check that began at a later segment has left out the transactions that were open there, and are now remote.
  if (store_.start() < store_.local_start() && has_segments_below_start() &&
      store_.txn_index_check().checked_until(TieredLog(store_).txn_check_offset()) <
          store_.segment_base_of(store_.local_start()))
    store_.txn_index_check().distrust_below(0);
  std::vector<std::string> paths;
  while (has_segments_below_start()) {
    control_.retire(std::move(segments_.front()), paths);
    segments_.erase(segments_.begin());
  }
  const Offset begins = segments_.front()->base;
  tail_.forget_below(begins);
  io::FileSystem& files = store_.shared().files.file_system();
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
    auto named = co_await store_.shared().files.sync_directory(store_.directory());
    if (named.has_value()) files_begin_ = std::max(files_begin_, begins);
    tasks_.spawn(retired_.remove_later(std::move(leaving)));
  }
  end_removal();
}

io::Task<Result<void, StoreError>> LogStart::advance_start(Offset offset) {
  auto moved = move_start(offset);
  if (!moved.has_value()) co_return moved;
  auto epochs = co_await store_.write_epochs();
  if (!epochs.has_value()) co_return epochs;
  co_await remove_below_start();
  co_return Result<void, StoreError>{};
}

}  // namespace highwater::engine
