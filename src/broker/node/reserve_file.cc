#include "broker/node/reserve_file.h"

#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::node {

std::string reserve_path(const std::string& directory) { return directory + "/highwater-reserve"; }

io::Task<io::IoResult<std::uint64_t>> size_of_file(io::FileSystem& files, std::string path) {
  const auto file = co_await files.open(std::move(path), io::OpenMode::read);
  if (!file && file.error() == io::IoError::not_found) co_return std::uint64_t{0};
  if (!file) co_return std::unexpected(file.error());
  auto size = co_await (*file)->size();
  co_return size;
}

io::Task<io::IoStatus> grow_reserve(io::Reactor& reactor, VolumeCalls calls, std::string directory,
                                    std::uint64_t bytes) {
  const std::string path = reserve_path(directory);
  HW_CO_TRY(co_await calls.allocate_file(reactor.files(), path, bytes));
  const auto file = co_await reactor.files().open(path, io::OpenMode::read_write);
  if (!file) co_return std::unexpected(file.error());
  auto synced = co_await (*file)->sync(io::SyncKind::data_and_metadata);
  if (synced) synced = co_await reactor.files().sync_directory(std::move(directory));
  co_return synced;
}

// A journaling file system reuses the blocks only after the sync.
io::Task<io::IoStatus> shrink_reserve(io::FileSystem& files, std::string directory, std::uint64_t bytes) {
  const auto file = co_await files.open(reserve_path(directory), io::OpenMode::read_write);
  if (!file) co_return std::unexpected(file.error());
  auto done = co_await (*file)->truncate(bytes);
  if (done) done = co_await (*file)->sync(io::SyncKind::data_and_metadata);
  co_return done;
}

// After a failure, the write that finds no space reports it.
io::Task<void> release_reserve_if_needed(io::FileSystem& files, std::string directory) {
  const auto size = co_await size_of_file(files, reserve_path(directory));
  if (size.value_or(0) == 0) co_return;
  const auto space = co_await files.space(directory);
  if (!space || space->usable_bytes >= *size) co_return;
  // Removing alone would free the blocks only when the file is closed, which happens in the background.
  (void)co_await shrink_reserve(files, directory, 0);
  (void)co_await files.remove(reserve_path(directory));
}

}  // namespace highwater::node
