#include "broker/engine/log/dirs/log_folders.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "common/foundation/base/retry.h"

namespace highwater::engine {

namespace {

constexpr Duration path_first_backoff = Duration::from_ms(5);
constexpr Duration path_timeout = Duration::from_seconds(10);
constexpr Duration removal_first_backoff = Duration::from_ms(250);
constexpr Duration removal_backoff_max = Duration::from_seconds(10);
constexpr Duration removal_timeout = Duration::from_seconds(300);
constexpr Duration space_error_interval = Duration::from_seconds(60);
constexpr std::size_t empty_log_bytes = 16 << 10;  // a block each for the folder and its small files

}  // namespace

LogFolders::LogFolders(io::Reactor& reactor, Logger logger, LogDirsProxy& log_dirs, LogDirHealth& health,
                       LeavingFiles& leaving_files, DiskActivities& disks)
    : reactor_(reactor),
      logger_(std::move(logger)),
      log_dirs_(log_dirs),
      health_(health),
      leaving_files_(leaving_files),
      disks_(disks),
      tasks_(reactor.ready()) {}

// Stale checkpoint entries are removed before the topic id is written; after that they would apply to the new log.
io::Task<LogFolders::Created> LogFolders::create(LogDirs::LogName name, Uuid topic_id, IsCancelled is_cancelled,
                                                 std::optional<std::string> loss) {
  const std::string path =
      join_path(health_.directory(name.directory).path, partition_directory_name(name.topic, name.index));
  co_await log_dirs_.lock_name(name);
  bool good = co_await wait_for_path(path, topic_id, std::move(is_cancelled));
  if (good) good = take_space(name);
  // The checkpoint entries may be the only evidence of the loss.
  if (good && loss.has_value()) good = co_await mark_suspect(path, std::move(*loss));
  if (good) good = co_await forget_older(name);
  Created made = Created::none;
  if (good) {
    const bool is_whole = co_await write_folder(path, topic_id);
    made = is_whole ? Created::whole : Created::partial;
    if (is_whole) co_await log_dirs_.note_created(name, topic_id);
  }
  log_dirs_.unlock_name(name);
  co_return made;
}

std::vector<bool> LogFolders::full_directories() {
  std::vector<bool> full(health_.count());
  for (std::size_t i = 0; i < full.size(); ++i)
    full[i] = disk_of(i).is_stalled || (budget_of(i) != nullptr && budget_of(i)->refuses_producers());
  return full;
}

// New logs stop where followers do, so that any number of them leaves room for deletions and the metadata log.
bool LogFolders::take_space(const LogDirs::LogName& name) {
  DiskBudget* const budget = budget_of(name.directory);
  if (budget == nullptr) return true;
  if (budget->refuses(DiskBudget::Write::copied, name.topic)) {
    if (Instant& next = next_space_errors_[name.directory]; reactor_.now() >= next) {
      next = reactor_.now() + space_error_interval;
      logger_.error("New partitions, such as {}-{}, are offline until there is space: the disk of {} is full",
                    name.topic, name.index, health_.directory(name.directory).path);
    }
    return false;
  }
  budget->charge(empty_log_bytes);
  return true;
}

// A recreated topic has a new id, so another core may still be renaming the old folder. A folder that stays is a stray
// and is set aside. A cancelled creation must not do that: the folder may belong to a newer topic on another core.
io::Task<bool> LogFolders::wait_for_path(std::string folder, Uuid topic_id, IsCancelled is_cancelled) {
  io::FileSystem& files = reactor_.files();
  const std::string metadata = join_path(folder, partition_metadata_name);
  bool had_no_id = false;
  for (Retry retry({path_first_backoff, path_timeout}, reactor_.now() + path_timeout);;) {
    if (is_cancelled()) co_return false;
    auto listed = co_await files.list(folder);
    if (!listed.has_value()) {
      if (listed.error() == io::IoError::not_found) co_return true;
      health_.note_failure("Making", folder, listed.error());
      co_return false;
    }
    const bool has_log = !segment_bases(*listed).empty();
    auto text = co_await files.read_file(metadata, 4096);
    if (!text.has_value() && !has_log) {  // an interrupted creation
      found_.forget_without_id(folder);
      co_return true;
    }
    if (text.has_value() && parse_partition_metadata(as_text(text->view())) == topic_id) co_return true;
    if (is_cancelled()) co_return false;
    const bool is_stray = found_.forget_with_id(folder);
    // A missing id must be seen twice, because the folder may have been renamed between the two reads above.
    const bool has_no_id = !text.has_value();
    if ((has_no_id && had_no_id) || is_stray || retry.is_over(reactor_.now())) break;
    had_no_id = has_no_id;
    co_await reactor_.sleep_until(reactor_.now() + retry.next_delay());
  }
  const bool is_free = co_await set_stray_aside(std::move(folder));
  co_return is_free;
}

io::Task<bool> LogFolders::set_stray_aside(std::string folder) {
  found_.forget_without_id(folder);
  const std::string_view name = std::string_view(folder).substr(folder.rfind('/') + 1);
  const auto parsed = parse_partition_directory(name);
  auto renamed = co_await retire(folder, parsed->topic, parsed->index, Retired::stray);
  co_return renamed.has_value();
}

io::Task<bool> LogFolders::forget_older(LogDirs::LogName name) {
  auto forgotten = co_await log_dirs_.forget(name);
  if (!forgotten.has_value())
    logger_.error("Creating {}-{} failed: {}", name.topic, name.index, forgotten.error().text);
  co_return forgotten.has_value();
}

// The folder carries its topic id before it holds a log, and its name is durable before anything in it is.
namespace {

io::Task<io::IoStatus> write_synced(io::FileSystem& files, std::string path, Slice content) {
  auto file = co_await files.open(std::move(path), io::OpenMode::create_truncate);
  if (!file.has_value()) co_return std::unexpected(file.error());
  std::vector<Slice> slices(1, content);
  auto done = co_await (*file)->write(0, std::move(slices));
  if (done.has_value()) done = co_await (*file)->sync(io::SyncKind::data_and_metadata);
  co_return done;
}

}  // namespace

// Takes the steps of replace_file() one by one, so that the partitions of a large topic share their syncs.
io::Task<bool> LogFolders::write_folder(std::string folder, Uuid topic_id) {
  io::FileSystem& files = reactor_.files();
  std::string parent = folder.substr(0, folder.rfind('/'));
  auto made = co_await files.make_directories(folder);
  std::string path = join_path(folder, partition_metadata_name);
  std::string temporary = path + ".tmp";
  Slice text = Slice::copy_of(as_bytes(partition_metadata_text(topic_id)));
  if (made.has_value()) made = co_await write_synced(files, temporary, std::move(text));
  if (made.has_value()) made = co_await files.rename(std::move(temporary), std::move(path));
  if (made.has_value()) made = co_await files.sync_directory(folder);
  if (made.has_value()) made = co_await files.sync_directory(std::move(parent));
  if (made.has_value()) co_return true;
  health_.note_failure("Making", folder, made.error());
  co_return false;
}

io::Task<bool> LogFolders::mark_suspect(std::string folder, std::string reason) {
  auto marked = co_await reactor_.files().make_directories(folder);
  if (marked.has_value()) marked = co_await write_suspect_marker(reactor_.files(), folder, std::move(reason));
  if (!marked.has_value()) health_.note_failure("Marking", folder, marked.error());
  co_return marked.has_value();
}

io::Task<std::optional<std::string>> LogFolders::retire(std::string path, std::string topic, std::int32_t index,
                                                        Retired as) {
  const Uuid unique = Uuid::from_halves(reactor_.random().next(), reactor_.random().next());
  const std::string parent = path.substr(0, path.rfind('/'));
  std::string renamed = join_path(parent, retired_directory_name(topic, index, unique, as));
  auto moved = co_await reactor_.files().rename(path, renamed);
  if (moved.has_value()) moved = co_await reactor_.files().sync_directory(parent);
  if (moved.has_value()) {
    logger_.info("Renamed {} to {}", path, renamed);
    co_return renamed;
  }
  if (moved.error() == io::IoError::not_found) {
    logger_.warn("{} was already removed", path);
  } else {
    health_.note_failure("Renaming", path, moved.error());
  }
  co_return std::nullopt;
}

void LogFolders::retire_strays(const HostedPaths& paths, io::WaitGroup& pending) {
  for (FoundLog& log : found_.take_all()) {
    const auto served = paths.find({log.topic, log.index});
    const bool is_here = served != paths.end();
    const bool may_be_made = is_here && (served->second.empty() || served->second == log.path);
    if (log.is_incomplete && !log.is_copy && may_be_made) continue;
    pending.begin();
    // A move was interrupted at its first step, or the directory failed and the log was created in another one.
    if (log.is_incomplete && (log.is_copy || is_here)) {
      tasks_.spawn(remove_incomplete(std::move(log), pending));
      continue;
    }
    if (is_here && !log.is_copy && !log.topic_id.has_value()) {
      logger_.warn(
          "{0} has no {1}, so it is marked as stray and replaced by a new directory. If the stray directory has the "
          "only copy of this partition, stop the broker, copy the new directory's {1} into the stray directory, and "
          "replace the new directory with the stray one",
          log.path, partition_metadata_name);
    } else {
      logger_.warn("{} does not belong to any partition of this broker", log.path);
    }
    if (log.topic_id.has_value() && !is_here) log_dirs_.note_removed(log.topic, {*log.topic_id, log.index});
    tasks_.spawn(retire_stray(std::move(log), pending));
  }
}

// Takes the name lock, because a topic of the same name may be about to use this folder.
io::Task<void> LogFolders::remove_incomplete(FoundLog log, io::WaitGroup& pending) {
  const LogDirs::LogName name{log.directory, log.topic, log.index};
  co_await log_dirs_.lock_name(name);
  auto text = co_await reactor_.files().read_file(join_path(log.path, partition_metadata_name), 4096);
  const bool is_incomplete = !text.has_value() && text.error() == io::IoError::not_found;
  if (is_incomplete) co_await remove(std::move(log.path));
  log_dirs_.unlock_name(name);
  pending.end();
}

// Rechecks the topic id, because a recreated topic may have taken over the path.
io::Task<void> LogFolders::retire_stray(FoundLog log, io::WaitGroup& pending) {
  auto text = co_await reactor_.files().read_file(join_path(log.path, partition_metadata_name), 4096);
  std::optional<Uuid> id;
  if (text.has_value())
    if (const auto parsed = parse_partition_metadata(as_text(text->view())); parsed.has_value()) id = *parsed;
  if (id == log.topic_id) {
    auto renamed = co_await retire(log.path, log.topic, log.index, Retired::stray);
    static_cast<void>(renamed);
  }
  pending.end();
}

void LogFolders::remove_later(std::string path, Duration delay) {
  scheduled_.insert(path);
  tasks_.spawn(remove_after(std::move(path), delay));
}

io::Task<void> LogFolders::remove_after(std::string path, Duration delay) {
  const DiskActivity& disk = disks_[path.substr(0, path.rfind('/'))];
  co_await wait_before_deleting(reactor_, disk, delay);
  if (scheduled_.erase(path) != 0) co_await remove(std::move(path));
}

io::Task<void> LogFolders::remove_scheduled() {
  leaving_files_.hurry();
  for (const std::string& path : std::exchange(scheduled_, {})) co_await remove(path);
  co_await removals_.wait(reactor_);
}

io::Task<void> LogFolders::remove(std::string path) {
  removals_.begin();
  const DiskActivity& disk = disks_[path.substr(0, path.rfind('/'))];
  // Segments may be large, so they are deleted incrementally. remove_tree() deletes the rest.
  auto listed = co_await reactor_.files().list(path);
  for (const io::DirectoryEntry& entry : listed.value_or(std::vector<io::DirectoryEntry>{}))
    if (entry.name.contains(suffix::log)) co_await leaving_files_.remove(disk, join_path(path, entry.name));
  auto removed = co_await reactor_.files().remove_tree(path);
  removals_.end();
  if (removed.has_value()) co_return;
  const bool may_be_open = removed.error() == io::IoError::not_empty || removed.error() == io::IoError::other;
  // Any other name may soon be that of a new log.
  if (may_be_open && is_deleted_directory(path.substr(path.rfind('/') + 1))) {
    tasks_.spawn(repeat_removal(std::move(path)));
  } else {
    logger_.warn("Removing {} failed: {}", path, io::io_error_text(removed.error()));
  }
}

// FUSE and NFS keep a removed file under a hidden name while it is open, as it is in LeavingFiles. A stop does not wait
// for this; the next start removes the folder.
io::Task<void> LogFolders::repeat_removal(std::string path) {
  for (Retry retry({removal_first_backoff, removal_backoff_max}, reactor_.now() + removal_timeout);;) {
    co_await reactor_.sleep_until(reactor_.now() + retry.next_delay());
    const auto removed = co_await reactor_.files().remove_tree(path);
    if (removed.has_value() || removed.error() == io::IoError::not_found) co_return;
    if (retry.is_over(reactor_.now()))
      co_return logger_.warn("Removing {} failed: {}", path, io::io_error_text(removed.error()));
  }
}

}  // namespace highwater::engine
