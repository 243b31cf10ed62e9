#include "broker/engine/log/storage/retention/retired_segments.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

void RetiredSegments::add(std::unique_ptr<Segment> segment, std::vector<std::string>& paths) {
  for (const std::string_view kind :
       {suffix::log, suffix::index, suffix::time_index, suffix::txn_index, suffix::snapshot})
    paths.push_back(segment->path(kind));
  release_unused();
  segments_.push_back(std::move(segment));
}

void RetiredSegments::release_unused() {
  std::erase_if(segments_, [](const auto& old) { return old->readers == 0 && !old->log.in_use(); });
}

io::Task<void> RetiredSegments::remove_files(std::vector<std::string> paths) {
  io::FileSystem& files = state_.shared.files.file_system();
  for (std::string& path : paths) {
    const auto removed = co_await files.remove(path);
    note_removal(path, removed);
  }
}

void RetiredSegments::note_removal(const std::string& path, const IoStatus& removed) {
  if (!removed.has_value() && removed.error() != IoError::not_found)
    state_.logger.warn("Removing {} failed: {}", path, io::io_error_text(removed.error()));
}

io::Task<void> RetiredSegments::remove_later(std::vector<std::string> paths) {
  co_await wait_before_deleting(state_.reactor, state_.disk, Duration::from_ms(state_.settings.file_delete_delay_ms));
  const auto is_log = [](const std::string& path) { return path.ends_with(name_of_deleted(std::string(suffix::log))); };
  const auto logs = std::ranges::partition(paths, std::not_fn(is_log));
  std::vector<std::string> others(paths.begin(), logs.begin());
  co_await remove_files(std::move(others));
  release_unused();
  paths.erase(paths.begin(), logs.begin());
  if (!paths.empty()) co_await remove_logs(std::move(paths));
  // A file that was being read keeps its space until it is closed.
  while (!segments_.empty()) {
    co_await state_.reactor.sleep_until(state_.reactor.now() + Duration::from_seconds(1));
    release_unused();
  }
}

io::Task<void> RetiredSegments::remove_logs(std::vector<std::string> paths) {
  const auto sizes = co_await state_.shared.files.file_system().sizes(paths);
  std::uint64_t bytes = 0;
  for (const auto& size : sizes) bytes += size.value_or(0);
  LeavingFiles::Batch batch(state_.shared.leaving, state_.disk, bytes);
  for (std::size_t i = 0; i < paths.size(); ++i) {
    co_await batch.wait_for_turn(sizes[i].value_or(0));
    release_unused();
    co_await remove_log(paths[i]);
    state_.logger.info("Deleted log {}.", paths[i]);
  }
}

// While a removed segment is still being read, files only lose their names: shrinking one could take bytes from the
// reader.
io::Task<void> RetiredSegments::remove_log(std::string path) {
  io::IoStatus removed;
  if (segments_.empty()) {
    removed = co_await state_.shared.leaving.remove(state_.disk, path);
  } else {
    removed = co_await state_.shared.files.file_system().remove(path);
  }
  note_removal(path, removed);
}

std::string name_of_deleted(const std::string& path) { return path + std::string(suffix::deleted); }

}  // namespace highwater::engine
