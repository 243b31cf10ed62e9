#include "broker/engine/log/storage/segments/truncate_segment.h"

#include <string>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

namespace {

constexpr Duration last_reader_pause = Duration::from_ms(1);

io::Task<io::IoStatus> copy_first_bytes(io::FileSystem& files, io::File& from, std::string path, std::uint64_t size) {
  // An attempt that must fail would take the last space from all other logs.
  const auto space = co_await files.space(path.substr(0, path.rfind('/')));
  if (space.has_value() && space->usable_bytes < size) co_return std::unexpected(io::IoError::no_space);
  HW_CO_ASSIGN(const auto copy, co_await files.open(std::move(path), io::OpenMode::create_truncate));
  HW_CO_TRY(co_await copy_range(from, 0, size, *copy, 0));
  co_return co_await copy->sync(io::SyncKind::data_and_metadata);
}

}  // namespace

io::Task<io::IoStatus> truncate_segment(io::Reactor& reactor, PooledFile& file, PooledFile::Use& use,
                                        std::uint64_t size, io::IoError without_room) {
  io::IoStatus done = std::unexpected(io::IoError::locked);
  if (!file.is_write_protected()) done = co_await use->truncate(size);
  if (done.has_value() || done.error() != io::IoError::locked) co_return done;
  io::FileSystem& files = reactor.files();
  const std::string path = file.path();
  const std::string copy = path + ".cut" + std::string(suffix::deleted);  // a start removes it
  {
    const PooledFile::Use old = std::move(use);
    done = co_await copy_first_bytes(files, *old, copy, size);
    if (!done.has_value() && (done.error() == io::IoError::no_space || done.error() == io::IoError::too_many_files))
      done = std::unexpected(without_room);
    if (done.has_value()) done = co_await files.rename(copy, path);
    if (done.has_value()) done = co_await files.sync_directory(path.substr(0, path.rfind('/')));
  }
  if (!done.has_value()) {
    (void)co_await files.remove(copy);
    co_return done;
  }
  while (file.in_use()) co_await reactor.sleep_until(reactor.now() + last_reader_pause);
  file.close();
  auto reopened = co_await file.use();
  if (!reopened.has_value()) co_return std::unexpected(reopened.error());
  use = std::move(*reopened);
  co_return done;
}

}  // namespace highwater::engine
