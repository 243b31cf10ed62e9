#include "broker/engine/log/dirs/move_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <compare>
#include <string>
#include <utility>
#include <vector>

namespace highwater::engine {

namespace {

bool has_damage(const FoundLog& log) { return log.damage.has_value(); }

// The length of a log, judged by the names and sizes of its files.
struct Extent {
  Offset last_segment = no_offset;
  std::uint64_t bytes = 0;  // of that segment

  auto operator<=>(const Extent&) const = default;
};

io::Task<io::IoResult<Extent>> extent_of(io::FileSystem& files, std::string directory) {
  auto listed = co_await files.list(directory);
  if (!listed.has_value()) co_return std::unexpected(listed.error());
  Extent extent;
  if (const auto bases = segment_bases(*listed); !bases.empty()) extent.last_segment = bases.back();
  if (extent.last_segment == no_offset) co_return extent;
  const std::string path = join_path(directory, offset_file_name(extent.last_segment, suffix::log));
  auto file = co_await files.open(path, io::OpenMode::read);
  if (!file.has_value()) co_return std::unexpected(file.error());
  auto size = co_await (*file)->size();
  if (!size.has_value()) co_return std::unexpected(size.error());
  extent.bytes = *size;
  co_return extent;
}

}  // namespace

MoveRecovery::MoveRecovery(io::Reactor& reactor, Logger logger, LogDirsProxy& log_dirs, LogDirHealth& health,
                           LogFolders& folders)
    : reactor_(reactor), logger_(std::move(logger)), log_dirs_(log_dirs), health_(health), folders_(folders) {}

// Renames the copy to the log's own name, under the name lock.
io::Task<Result<MoveRecovery::Adopted>> MoveRecovery::promote_copy(FoundLog& copy) {
  io::FileSystem& files = reactor_.files();
  const std::string& root = health_.directory(copy.directory).path;
  std::string target = join_path(root, partition_directory_name(copy.topic, copy.index));
  const LogDirs::LogName name{copy.directory, copy.topic, copy.index};
  co_await log_dirs_.lock_name(name);
  auto listed = co_await files.list(target);
  const bool is_free = !listed.has_value() && listed.error() == io::IoError::not_found;
  io::IoStatus renamed;
  if (is_free) renamed = co_await files.rename(copy.path, target);
  if (is_free && renamed.has_value()) renamed = co_await files.sync_directory(root);
  log_dirs_.unlock_name(name);
  if (!renamed.has_value())
    co_return failure(fmt::format("renaming {} to {}: {}", copy.path, target, io::io_error_text(renamed.error())));
  if (!is_free) co_return Adopted::name_is_taken;
  logger_.warn(
      "The log of {}-{} is missing; using the copy that an interrupted log move left in the destination directory: "
      "renamed {} to {}",
      copy.topic, copy.index, copy.path, target);
  copy.path = std::move(target);
  copy.is_copy = false;
  co_return Adopted::yes;
}

io::Task<Result<void>> MoveRecovery::adopt_copy(FoundReplica& found, const std::string& topic, const Uuid& assigned) {
  if (found.log.has_value()) co_return Result<void>{};
  std::vector<FoundLog> others;
  for (FoundLog& copy : std::exchange(found.copies, {})) {
    // A manually renamed folder may have a name that does not match its topic id.
    const bool is_assigned = health_.directory(copy.directory).id == assigned && copy.topic == topic;
    if (is_assigned && !found.log.has_value()) {
      const auto adopted = co_await promote_copy(copy);
      if (!adopted.has_value()) co_return std::unexpected(adopted.error());
      if (*adopted == Adopted::yes) {
        found.log = std::move(copy);
        continue;
      }
    }
    others.push_back(std::move(copy));
  }
  for (FoundLog& copy : others) {
    if (health_.has_failed(copy.directory)) continue;
    logger_.warn(
        "{} is the copy from an interrupted log move, and the original log was not found; keeping it as a stray "
        "directory",
        copy.path);
    auto renamed = co_await folders_.retire(copy.path, copy.topic, copy.index, Retired::stray);
    static_cast<void>(renamed);
  }
  co_return Result<void>{};
}

io::Task<void> MoveRecovery::retire_copies(FoundReplica& found, std::string log_path, Duration delay) {
  for (FoundLog& copy : std::exchange(found.copies, {})) {
    if (health_.has_failed(copy.directory)) continue;
    logger_.warn("{} is the copy from an interrupted log move; the log stays in {}, and the copy will be removed",
                 copy.path, log_path);
    auto renamed = co_await folders_.retire(copy.path, copy.topic, copy.index, Retired::deleted);
    if (renamed.has_value()) folders_.remove_later(std::move(*renamed), delay);
  }
}

// The duplicates were equal when the move was interrupted and only one was written since, so the longer one is current.
// Apache Kafka refuses to start in this case (LogManager.loadLog).
io::Task<Result<void>> MoveRecovery::resolve_duplicates(FoundReplica& found, Uuid assigned) {
  // A log with a corrupt topic id may belong to another topic and cannot be compared, so all stay offline.
  const auto damaged = std::ranges::find_if(found.duplicates, &has_damage);
  if (damaged != found.duplicates.end() && !has_damage(*found.log)) std::swap(*found.log, *damaged);
  if (!found.duplicates.empty() && has_damage(*found.log)) co_return Result<void>{};
  while (!found.duplicates.empty()) {
    FoundLog& kept = *found.log;
    FoundLog& duplicate = found.duplicates.back();
    auto mine = co_await extent_of(reactor_.files(), kept.path);
    if (!mine.has_value()) co_return failure(fmt::format("{}: {}", kept.path, io::io_error_text(mine.error())));
    auto other = co_await extent_of(reactor_.files(), duplicate.path);
    if (!other.has_value()) co_return failure(fmt::format("{}: {}", duplicate.path, io::io_error_text(other.error())));
    const bool is_assigned = health_.directory(duplicate.directory).id == assigned;
    if (*other > *mine || (*other == *mine && is_assigned)) std::swap(kept, duplicate);
    logger_.warn(
        "Duplicate log directories of {}-{} are found in {} and {} after an interrupted move; using the first, which "
        "is at least as long, and renaming the second",
        kept.topic, kept.index, kept.path, duplicate.path);
    auto renamed = co_await folders_.retire(duplicate.path, duplicate.topic, duplicate.index, Retired::stray);
    static_cast<void>(renamed);
    found.duplicates.pop_back();
  }
  co_return Result<void>{};
}

}  // namespace highwater::engine
