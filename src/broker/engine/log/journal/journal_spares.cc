#include "broker/engine/log/journal/journal_spares.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/engine/log/journal/journal_format.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// The smaller of these counts as enough free space.
constexpr std::uint64_t ample_bytes = std::uint64_t{2} << 30;
constexpr std::uint64_t ample_share = 8;

std::string spare_path(const std::string& log_directory, std::size_t journal, std::size_t number) {
  return fmt::format("{}/{}", log_directory, journal_spare_name(journal, number));
}

io::Task<io::IoStatus> replace_header(io::FileSystem& files, std::string path, Slice header) {
  const auto file = co_await files.open(std::move(path), io::OpenMode::read_write);
  if (!file.has_value()) co_return std::unexpected(file.error());
  std::vector<Slice> slices(1, header);
  io::IoStatus done = co_await (*file)->write(0, std::move(slices));
  // Also the size, which a killed process may have left unsynced.
  if (done.has_value() && !HW_PLANTED("journal_spare_header_unsynced"))
    done = co_await (*file)->sync(io::SyncKind::data);
  co_return done;
}

}  // namespace

io::Task<bool> has_room_for_spares(io::FileSystem& files, std::string log_directory) {
  const auto space = co_await files.space(std::move(log_directory));
  co_return space.has_value() && space->usable_bytes >= std::min(ample_bytes, space->total_bytes / ample_share);
}

io::Task<io::IoStatus> reuse_spare(io::FileSystem& files, std::string log_directory, std::size_t journal,
                                   std::size_t number, Slice header) {
  const std::string spare = spare_path(log_directory, journal, number);
  const std::string directory = fmt::format("{}/{}", log_directory, journal_directory_name);
  io::IoStatus done = co_await replace_header(files, spare, std::move(header));
  if (done.has_value())
    done = co_await files.rename(spare, fmt::format("{}/{}", directory, journal_file_name(journal, number)));
  if (done.has_value()) done = co_await files.sync_directory(directory);
  if (done.has_value()) done = co_await files.sync_directory(log_directory);
  if (!done.has_value()) (void)co_await files.remove(spare);
  co_return done;
}

io::Task<void> remove_spares(io::FileSystem& files, std::string log_directory, std::size_t first_journal) {
  for (std::size_t journal = first_journal; journal < journals_max; ++journal)
    for (std::size_t number = 0; number < 2; ++number)
      (void)co_await files.remove(spare_path(log_directory, journal, number));
}

}  // namespace highwater::engine
