#include "engine/replica_manager/log_opener.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace highwater::engine {

using State = HostedPartition::State;

LogOpener::LogOpener(Partition::Deps partition_deps, LogDirHealth& health, LogFolders& folders,
                     MoveRecovery& move_recovery, Options options)
    : partition_deps_(std::move(partition_deps)),
      logger_(partition_deps_.logger),
      health_(health),
      folders_(folders),
      move_recovery_(move_recovery),
      options_(options) {}

void LogOpener::claim_found(HostedPartition& hosted) {
  for (FoundLog& log : folders_.found().take(hosted.assignment.partition, hosted.assignment.topic)) {
    if (log.is_copy) {
      hosted.found.copies.push_back(std::move(log));
    } else if (hosted.found.log.has_value()) {
      hosted.found.duplicates.push_back(std::move(log));
    } else {
      hosted.found.log = std::move(log);
    }
  }
  if (!hosted.has_files()) hosted.missing_in = health_.missing();
}

io::Task<State> LogOpener::open(HostedPartition& hosted) {
  const Assignment& assignment = hosted.assignment;
  auto recovered = co_await move_recovery_.adopt_copy(hosted.found, assignment.topic, assignment.directory);
  if (recovered.has_value()) recovered = co_await move_recovery_.resolve_duplicates(hosted.found, assignment.directory);
  Partition::Identity identity{assignment.partition, assignment.topic, "", 0, options_.node_id};
  if (hosted.found.log.has_value()) {
    hosted.has_folder = true;
    identity.directory = hosted.found.log->directory;
    identity.path = hosted.found.log->path;
  } else {
    identity.directory = hosted.missing_in.value_or(health_.choose(assignment.partition, assignment.directory));
    identity.path = join_path(health_.directory(identity.directory).path,
                              partition_directory_name(assignment.topic, assignment.partition.index));
  }
  hosted.partition = std::make_unique<Partition>(partition_deps_, std::move(identity), hosted.settings,
                                                 options_.max_decompressed_batch_bytes);
  const std::size_t directory = hosted.partition->identity().directory;
  if (hosted.missing_in.has_value())
    logger_.error("Partition {}-{} is offline: its log is not in the log directories that are there, but perhaps in {}",
                  assignment.topic, assignment.partition.index, health_.directory(directory).path);
  if (health_.has_failed(directory)) co_return State::failed;
  if (!recovered.has_value()) {
    health_.note_offline(directory, recovered.error().text);
    co_return State::failed;
  }
  const State state = co_await create_or_open(hosted);
  if (state == State::open)
    co_await move_recovery_.retire_copies(hosted.found, hosted.partition->identity().path,
                                          Duration::from_ms(hosted.settings.file_delete_delay_ms));
  co_return state;
}

io::Task<State> LogOpener::create_or_open(HostedPartition& hosted) {
  const std::size_t directory = hosted.partition->identity().directory;
  OpenPlan plan;
  std::optional<Offset> high_watermark;
  if (hosted.found.log.has_value()) {
    const FoundLog& log = *hosted.found.log;
    if (log.damage.has_value()) {
      logger_.error("Partition {}-{} is offline: {}", log.topic, log.index, *log.damage);
      co_return State::failed;
    }
    plan = {log.shutdown == Shutdown::clean, log.recovery_point, log.log_start};
    plan.was_compacted = log.compacted_to.has_value();
    high_watermark = log.high_watermark;
  } else {
    const Partition::Identity& identity = hosted.partition->identity();
    const LogDirs::LogName name{directory, identity.topic, identity.id.index};
    const LogFolders::IsCancelled is_cancelled = [&hosted] { return hosted.is_being_removed(); };
    const LogFolders::Created created = co_await folders_.create(name, identity.id.topic_id, is_cancelled);
    hosted.has_folder = created != LogFolders::Created::none;
    // Any error other than a full disk fails the directory.
    if (created != LogFolders::Created::whole)
      co_return health_.has_failed(directory) ? State::failed : State::no_space;
  }
  auto opened = co_await hosted.partition->open(plan, high_watermark);
  if (health_.has_failed(directory)) co_return State::failed;
  if (opened.has_value()) {
    // Offsets lost in recovery will be reused by records that are not compacted.
    if (hosted.found.log.has_value() && hosted.found.log->compacted_to.has_value())
      hosted.partition->compacted_to = std::min(*hosted.found.log->compacted_to, hosted.partition->store().end());
    hosted.found.log.reset();
    co_return State::open;
  }
  switch (opened.error().cause) {
    case OpenFailure::Cause::no_room:
      co_return State::no_space;
    case OpenFailure::Cause::damage:  // the log is left untouched; the directory stays online
      break;
    case OpenFailure::Cause::doubt:
      health_.note_offline(directory, opened.error().text);
      break;
  }
  co_return State::failed;
}

}  // namespace highwater::engine
