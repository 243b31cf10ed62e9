#include "broker/engine/replication/replica_manager/replica_mover.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/log_copy.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

using io::IoStatus;

namespace {

// A held request delays the responses for other partitions on its connection.
constexpr Duration append_pause_max = Duration::from_seconds(1);
constexpr Duration finish_appends_max = Duration::from_ms(500);

}  // namespace

ReplicaMover::ReplicaMover(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
                           LogDirHealth& health, LogFolders& folders, AppendProcessor& appends, ReadProcessor& reads,
                           ReplicaOpener& opener, LogCleaner& cleaner)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      log_dirs_(log_dirs),
      health_(health),
      folders_(folders),
      appends_(appends),
      reads_(reads),
      opener_(opener),
      cleaner_(cleaner),
      tasks_(reactor.ready()) {}

ErrorCode ReplicaMover::begin(const MoveQuery& query) {
  HostedPartition* hosted = partitions_.serving(query.partition).value_or(nullptr);
  if (hosted == nullptr) return ErrorCode::replica_not_available;
  if (health_.has_failed(query.directory) || !hosted->is_online() || hosted->is_suspect())
    return ErrorCode::kafka_storage_error;
  const Partition::Identity& identity = hosted->partition->identity();
  if (identity.directory == query.directory) {
    hosted->future.reset();
    return ErrorCode::none;
  }
  if (hosted->future.has_value() && hosted->future->directory == query.directory) return ErrorCode::none;
  const DiskBudget* const budget = folders_.budget_of(query.directory);
  const std::uint64_t bytes = hosted->partition->store().segments().size_bytes();
  if (budget != nullptr && !budget->has_room_for(bytes)) {
    logger_.error("{} cannot move to {}: that disk has less than {} bytes left above its reserve", identity.path,
                  health_.directory(query.directory).path, bytes);
    return ErrorCode::kafka_storage_error;
  }
  const Uuid unique = Uuid::from_halves(reactor_.random().next(), reactor_.random().next());
  FutureLog future;
  future.number = ++last_;
  future.directory = query.directory;
  future.path = join_path(health_.directory(query.directory).path,
                          future_directory_name(identity.topic, identity.id.index, unique));
  std::string path = future.path;
  hosted->future = std::move(future);
  tasks_.spawn(move_log(query.partition, last_, std::move(path)));
  return ErrorCode::none;
}

// Returns null if the move was cancelled or superseded, or the log is no longer online.
HostedPartition* ReplicaMover::find(const TopicPartition& id, std::uint64_t number) {
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  const bool goes_on = hosted != nullptr && hosted->is_online() && hosted->future.has_value() &&
                       hosted->future->number == number && !health_.has_failed(hosted->future->directory);
  return goes_on ? hosted : nullptr;
}

io::Task<void> ReplicaMover::move_log(TopicPartition id, std::uint64_t number, std::string path) {
  // Compaction replaces segment files. A running pass sees the move and aborts soon.
  while (cleaner_.is_compacting(id)) co_await cleaner_.pass_ended();
  auto copied = co_await create_future_folder(reactor_.files(), path, id.topic_id);
  if (copied.has_value()) copied = co_await copy_online(id, number);
  HostedPartition* hosted = find(id, number);
  io::TaskGroup pause_limit(reactor_.ready());
  if (copied.has_value() && hosted != nullptr && hosted->partition->leads()) {
    appends_.pause(id);
    pause_limit.spawn(resume_appends_late(id));
    co_await finish_appends(id, number);
    hosted = find(id, number);
    if (hosted == nullptr) appends_.resume(id);
  }
  if (!copied.has_value()) logger_.error("Copying to {} failed: {}", path, io::io_error_text(copied.error()));
  if (!copied.has_value() || hosted == nullptr) {
    if (hosted != nullptr) hosted->future.reset();
    co_await folders_.remove(path);
    co_return;
  }
  hosted->state = State::moving;
  partitions_.operations().begin();
  const State state = co_await change_directory(*hosted);
  const Partition::Identity& now = hosted->partition->identity();
  const bool has_moved = now.directory == hosted->future->directory;
  if (has_moved)
    logger_.info("The log of {} is in {} now", partition_directory_name(now.topic, now.id.index), now.path);
  hosted->future.reset();
  opener_.end(*hosted, state);
  appends_.resume(id);
  if (!has_moved) co_await folders_.remove(path);
}

// Closing the log would fail the appends that wait for the disk or for followers.
io::Task<void> ReplicaMover::finish_appends(TopicPartition id, std::uint64_t number) {
  constexpr Duration poll_interval = Duration::from_ms(2);
  const Instant deadline = reactor_.now() + finish_appends_max;
  while (appends_.has_open_append(id) && find(id, number) != nullptr && reactor_.now() < deadline)
    co_await reactor_.sleep_until(reactor_.now() + poll_interval);
}

io::Task<void> ReplicaMover::resume_appends_late(TopicPartition id) {
  co_await reactor_.sleep_until(reactor_.now() + append_pause_max);
  appends_.resume(id);
}

// What is left afterwards is copied at full speed, because the replica is unavailable meanwhile. So a throttled move
// closes the active segment and copies it too, until little is left.
io::Task<IoStatus> ReplicaMover::copy_online(TopicPartition id, std::uint64_t number) {
  constexpr Duration roll_retry_delay = Duration::from_ms(100);
  for (HostedPartition* hosted = find(id, number); hosted != nullptr; hosted = find(id, number)) {
    const Offset copied_end = hosted->partition->store().segments().sealed_end();
    auto copied = co_await copy_sealed(id, number);
    hosted = find(id, number);
    if (!copied.has_value() || hosted == nullptr) co_return copied;
    LogStore& store = hosted->partition->store();
    if (!is_far_behind(store, copied_end)) break;
    if (store.segments().sealed_end() > copied_end) continue;
    hosted->users.begin();
    const bool rolled = co_await store.roll_at(store.end());
    const bool has_progress = rolled && store.segments().sealed_end() > copied_end;
    hosted->users.end();
    if (!has_progress) co_await reactor_.sleep_until(reactor_.now() + roll_retry_delay);
  }
  co_return IoStatus{};
}

// Whether the rest would take more than a second of the throttle's rate.
bool ReplicaMover::is_far_behind(const LogStore& store, Offset copied_end) const {
  constexpr double small_rest_bytes = 1 << 20;
  if (throttle_.rate() == quota::ReplicationThrottle::unlimited) return false;
  const auto active_bytes = static_cast<double>(store.segments().bytes_of(store.segment_base_of(store.end())));
  return store.segments().sealed_end() > copied_end || active_bytes > std::max(throttle_.rate(), small_rest_bytes);
}

io::Task<IoStatus> ReplicaMover::take_space(std::size_t directory, std::size_t bytes) {
  DiskBudget* const budget = folders_.budget_of(directory);
  if (budget == nullptr) co_return IoStatus{};
  if (!budget->has_room_for(bytes)) co_return std::unexpected(io::IoError::no_space);
  budget->charge(bytes);
  co_return IoStatus{};
}

// Fails if the move has ended. Short sleeps notice that, and a changed rate.
io::Task<IoStatus> ReplicaMover::wait_for_throttle(TopicPartition id, std::uint64_t number, std::size_t bytes) {
  constexpr Duration sleep_max = Duration::from_ms(500);
  if (const HostedPartition* const hosted = find(id, number)) {
    auto source = admit_background(hosted->partition->store().disk(), bytes);
    auto target = admit_background(folders_.disk_of(hosted->future->directory), bytes);
    co_await std::move(source);
    co_await std::move(target);
  }
  while (const HostedPartition* const hosted = find(id, number)) {
    const Duration pause = throttle_.pause(reactor_.now());
    if (pause == Duration{}) {
      throttle_.record(bytes, reactor_.now());
      auto taken = co_await take_space(hosted->future->directory, bytes);
      co_return taken;
    }
    co_await reactor_.sleep_until(reactor_.now() + std::min(pause, sleep_max));
  }
  co_return std::unexpected(io::IoError::closed);
}

// Copies the segments that are closed and fully written at this point; they rarely change.
io::Task<IoStatus> ReplicaMover::copy_sealed(TopicPartition id, std::uint64_t number) {
  const HostedPartition* first = find(id, number);
  if (first == nullptr) co_return IoStatus{};
  io::FileSystem& files = reactor_.files();
  const std::string from = first->partition->identity().path;
  const Offset closed_end = first->partition->store().segments().sealed_end();
  auto listed = co_await files.list(from);
  if (!listed.has_value()) co_return std::unexpected(listed.error());
  const CopyPacer pacer = [this, id, number](std::size_t bytes) { return wait_for_throttle(id, number, bytes); };
  for (const io::DirectoryEntry& file : *listed) {
    const auto name = parse_offset_file_name(file.name);
    if (!should_copy(file) || !name.has_value() || name->offset >= closed_end) continue;
    HostedPartition* hosted = find(id, number);
    if (hosted == nullptr) co_return IoStatus{};
    if (hosted->future->copied.contains(file.name)) continue;
    std::uint64_t bytes = 0;
    auto done =
        co_await copy_file(files, join_path(from, file.name), join_path(hosted->future->path, file.name), bytes, pacer);
    hosted = find(id, number);
    if (hosted == nullptr) co_return IoStatus{};
    // Deleted meanwhile.
    if (!done.has_value() && done.error() == io::IoError::not_found) continue;
    if (!done.has_value()) co_return done;
    hosted->future->copied.emplace(file.name, bytes);
    if (name->suffix != suffix::log) continue;
    hosted->future->copied_bytes += bytes;
    hosted->future->copied_end = name->offset;
  }
  co_return IoStatus{};
}

namespace {

FoundLog closed_log(const Partition& partition) {
  const LogPosition position = position_of(partition);
  FoundLog log;
  log.path = partition.identity().path;
  log.topic = position.topic;
  log.index = position.index;
  log.topic_id = partition.identity().id.topic_id;
  log.directory = position.directory;
  log.shutdown = Shutdown::clean;
  log.recovery_point = position.recovery_point;
  log.high_watermark = position.high_watermark;
  log.log_start = position.log_start;
  log.compacted_to = position.compacted_to;
  return log;
}

}  // namespace

// The replica is unavailable until its log is reopened: in the new directory, or in the old one after a failure.
io::Task<HostedPartition::State> ReplicaMover::change_directory(HostedPartition& hosted) {
  Partition& old = *hosted.partition;
  FutureLog& future = *hosted.future;
  co_await hosted.users.wait(reactor_);
  std::vector<io::NewFile> last;
  auto was_closed = co_await old.close(last);
  if (!was_closed.has_value() && was_closed.error() == StoreError::rolled_back) co_return State::open;  // disk full
  old.resign();
  reads_.release(old);
  if (!was_closed.has_value()) {
    health_.note_offline(old.identity().directory, "its files could not be closed for a move");
    co_return State::open;
  }
  FoundLog log = closed_log(old);
  auto replaced = co_await reactor_.files().replace_files(std::move(last));
  if (!replaced.has_value()) {
    health_.note_failure("Closing", log.path, replaced.error());
    log.shutdown = Shutdown::unclean;
  }
  auto copied = replaced;
  const CopyPacer pacer = [this, to = future.directory](std::size_t bytes) { return take_space(to, bytes); };
  if (copied.has_value())
    copied = co_await copy_rest(reactor_.files(), old.identity().path, old.store(), future, pacer);
  if (copied.has_value()) {
    const bool taken = co_await switch_folders(hosted, position_of(old));
    if (taken) log.directory = future.directory;
  } else {
    logger_.error("Copying {} to {} failed: {}", log.path, future.path, io::io_error_text(copied.error()));
  }
  log.path = join_path(health_.directory(log.directory).path, partition_directory_name(log.topic, log.index));
  hosted.found.log = std::move(log);
  if (hosted.state == State::moving) hosted.state = State::opening;
  const State state = co_await opener_.open_log(hosted);
  co_return state;
}

// Promotes the future log under the name lock, then retires the old folder.
io::Task<bool> ReplicaMover::switch_folders(HostedPartition& hosted, LogPosition position) {
  const Partition::Identity identity = hosted.partition->identity();
  const LogDirs::LogName name{hosted.future->directory, identity.topic, identity.id.index};
  const std::string target =
      join_path(health_.directory(name.directory).path, partition_directory_name(name.topic, name.index));
  co_await log_dirs_.lock_name(name);
  const bool entered = co_await promote_future(hosted, target, std::move(position));
  log_dirs_.unlock_name(name);
  if (!entered || HW_PLANTED("moved_log_left_behind")) co_return entered;
  auto retired = co_await folders_.retire(identity.path, identity.topic, identity.id.index, Retired::deleted);
  if (retired.has_value())
    folders_.remove_later(std::move(*retired), Duration::from_ms(hosted.settings.file_delete_delay_ms));
  co_return true;
}

// Both folders are checkpointed until the old one is gone. Stale entries in the target directory are removed only if
// the path is free; otherwise they belong to a newer log.
io::Task<bool> ReplicaMover::promote_future(HostedPartition& hosted, std::string target, LogPosition position) {
  position.directory = hosted.future->directory;
  if (health_.has_failed(position.directory)) co_return false;
  auto listed = co_await reactor_.files().list(target);
  if (listed.has_value() || listed.error() != io::IoError::not_found) {
    logger_.error("{} cannot be moved: {} already exists", hosted.partition->identity().path, target);
    co_return false;
  }
  LogDirs::LogName name{position.directory, position.topic, position.index};
  const bool forgotten = co_await folders_.forget_older(std::move(name));
  if (!forgotten) co_return false;
  hosted.future->position = position;
  std::vector<LogPosition> starts;
  starts.push_back(std::move(position));
  if (HW_PLANTED("moved_start_forgotten")) starts.clear();
  auto checkpointed = co_await log_dirs_.raise_log_starts(std::move(starts));
  if (!checkpointed.has_value()) co_return false;
  // After a crash, an unlisted folder would count as copied by hand.
  const LogDirs::LogName moved{hosted.future->directory, hosted.assignment.topic, hosted.assignment.partition.index};
  co_await log_dirs_.note_moved(moved, hosted.assignment.partition.topic_id);
  const bool named = co_await rename_durably(hosted.future->path, target);
  co_return named;
}

// Undoes a rename that cannot be synced; otherwise two logs of one partition could diverge.
io::Task<bool> ReplicaMover::rename_durably(std::string copy, std::string target) {
  io::FileSystem& files = reactor_.files();
  auto renamed = co_await files.rename(copy, target);
  if (!renamed.has_value()) {
    logger_.error("Renaming {} failed: {}", copy, io::io_error_text(renamed.error()));
    co_return false;
  }
  auto synced = co_await files.sync_directory(target.substr(0, target.rfind('/')));
  if (synced.has_value()) co_return true;
  health_.note_failure("Naming", target, synced.error());
  auto back = co_await files.rename(target, copy);
  if (!back.has_value()) logger_.error("Renaming {} failed: {}", target, io::io_error_text(back.error()));
  co_return false;
}

}  // namespace highwater::engine
