#include "engine/replication/replica_manager/log_opener.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/log/dirs/suspect_files.h"
#include "foundation/base/planted.h"
#include "machines/log/epochs.h"
#include "machines/metadata/image.h"

namespace highwater::engine {

using State = HostedPartition::State;

namespace {

constexpr std::size_t epoch_file_bytes_max = std::size_t{64} << 20;

LogDirs::LogName log_name_of(const HostedPartition& hosted) {
  const Partition::Identity& identity = hosted.partition->identity();
  return {identity.directory, identity.topic, identity.id.index};
}

Suspicion& suspect(HostedPartition& hosted, std::string reason) {
  if (!hosted.is_suspect()) hosted.suspicion = Suspicion{.reason = std::move(reason)};
  return *hosted.suspicion;
}

// A sole replica whose partition has had no leader since the log's last epoch lacks nothing, even in a directory that
// looks like an older copy. Apache Kafka leaves such a directory if it is stopped between registering and loading logs.
io::Task<bool> has_last_epoch(io::FileSystem& files, const HostedPartition& hosted) {
  const auto text =
      co_await files.read_file(join_path(hosted.found.log->path, epoch_checkpoint_name), epoch_file_bytes_max);
  const Assignment& assignment = hosted.assignment;
  if (!text.has_value() || assignment.replicas.size() != 1 || assignment.leader != no_node) co_return false;
  if (assignment.directory == metadata::lost_directory) co_return false;
  const auto epochs = log::EpochCache::from_checkpoint_text(as_text(text->view()));
  const auto latest = epochs.has_value() ? epochs->latest() : std::nullopt;
  co_return latest.has_value() && latest->epoch == assignment.leader_epoch - 1;
}

OpenPlan plan_of(const std::optional<FoundLog>& log) {
  if (!log.has_value()) return {};
  return {.was_closed_cleanly = log->shutdown == Shutdown::clean,
          .recovery_point = log->recovery_point,
          .log_start = log->log_start,
          .was_compacted = log->compacted_to.has_value(),
          .finds_losses = true,
          .high_watermark = log->high_watermark.value_or(0),
          .protected_start = log->protected_start.value_or(no_offset)};
}

}  // namespace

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

// The replica is marked first: from here on its files no longer show the loss.
io::Task<bool> LogOpener::discard_damaged(HostedPartition& hosted) {
  FoundLog& log = *hosted.found.log;
  if (log.damage.has_value()) {
    const auto retired = co_await folders_.retire(log.path, log.topic, log.index, Retired::stray);
    if (!retired.has_value()) co_return false;
    hosted.found.log.reset();
    hosted.has_folder = false;
    co_return true;
  }
  const bool is_marked = co_await folders_.mark_suspect(log.path, hosted.suspicion->reason);
  if (!is_marked) co_return false;
  const Offset end = log.damaged_segment.value_or(position_of(log).log_start);
  log.shutdown = Shutdown::unclean;
  log.recovery_point = std::min(log.recovery_point, end);
  log.high_watermark = std::min(log.high_watermark.value_or(0), end);
  if (log.compacted_to.has_value()) log.compacted_to = std::min(*log.compacted_to, end);
  const LogDirs::LogEnd lower{log_name_of(hosted), end, LogDirs::LogEnd::Of::all_but_start};
  const auto lowered = co_await folders_.log_dirs().lower_ends(lower);
  if (!lowered.has_value()) {
    logger_.error("{} is not cut, because its checkpoints cannot be written: {}", log.path, lowered.error().text);
    co_return false;
  }
  logger_.warn("Setting the segments of {} from offset {} on aside, to fetch them again from broker {}", log.path, end,
               hosted.assignment.leader);
  const DiscardedSegments segments{log.path, log.topic, log.index, end};
  const auto moved = co_await set_segments_aside(partition_deps_.reactor, segments);
  if (!moved.has_value()) health_.note_failure("Cutting", log.path, moved.error());
  co_return moved.has_value();
}

io::Task<bool> LogOpener::prepare_found(HostedPartition& hosted) {
  FoundLog& log = *hosted.found.log;
  const Uuid topic_id = hosted.assignment.partition.topic_id;
  const bool is_listed = log.listed_id.has_value() && is_same_topic(*log.listed_id, topic_id);
  if (log.damage.has_value() && is_listed && hosted.found.duplicates.empty()) {
    logger_.warn("Writing {} anew, because it is damaged or disagrees with {}",
                 join_path(log.path, partition_metadata_name), replica_list_name);
    const bool is_written = co_await folders_.write_folder(log.path, topic_id);
    if (!is_written) co_return false;
    folders_.log_dirs().note_created(log_name_of(hosted), topic_id);
    log.topic_id = topic_id;
    log.damage.reset();
  }
  const Uuid& assigned = hosted.assignment.directory;
  const bool is_assigned_here = health_.directory(health_.choose(hosted.assignment.partition, assigned)).id == assigned;
  if (log.is_unlisted_after_crash && !assigned.is_zero() && !is_assigned_here) {
    const std::string reason = fmt::format(
        "{} was copied after a crash from a log directory that is gone, whose journal may have had newer records",
        log.path);
    suspect(hosted, reason);
    const bool is_marked = co_await folders_.mark_suspect(log.path, reason);
    co_return is_marked;
  }
  if (!log.loss.has_value()) co_return true;
  const bool is_complete = co_await has_last_epoch(partition_deps_.reactor.files(), hosted);
  if (is_complete) co_return true;
  suspect(hosted, *log.loss);
  const bool is_marked = co_await folders_.mark_suspect(log.path, *log.loss);
  co_return is_marked;
}

io::Task<bool> LogOpener::create(HostedPartition& hosted) {
  const Assignment& assignment = hosted.assignment;
  // A retry may find the folder that the first attempt began.
  if (!hosted.has_folder && !HW_PLANTED("lost_folder_leads")) {
    const AbsentReplica absent{assignment.topic, assignment.partition, assignment.directory};
    auto why = co_await folders_.log_dirs().why_lost(absent);
    if (why.has_value()) suspect(hosted, std::move(*why));
  }
  std::optional<std::string> loss;
  if (hosted.is_suspect()) loss = hosted.suspicion->reason;
  const LogDirs::LogName name = log_name_of(hosted);
  const LogFolders::IsCancelled is_cancelled = [&hosted] { return hosted.is_being_removed(); };
  const LogFolders::Created created = co_await folders_.create(name, assignment.partition.topic_id, is_cancelled, loss);
  hosted.has_folder = created != LogFolders::Created::none;
  co_return created == LogFolders::Created::whole;
}

io::Task<void> LogOpener::finish(HostedPartition& hosted, OpenReport report) {
  Partition& partition = *hosted.partition;
  partition.is_suspect = report.has_suspect_marker;
  if (partition.is_suspect) {
    suspect(hosted, fmt::format("it lost records before this start, as {} says",
                                join_path(partition.identity().path, suspect_marker_name)));
  } else {
    hosted.suspicion.reset();
  }
  if (!hosted.found.log.has_value()) co_return;
  FoundLog& log = *hosted.found.log;
  // Offsets lost in recovery will be reused by records that are not compacted.
  if (log.compacted_to.has_value()) partition.compacted_to = std::min(*log.compacted_to, partition.store().end());
  // If this fails, the wrong start is outvoted again at the next start.
  if (std::max(log.log_start, log.protected_start.value_or(0)) > partition.store().start()) {
    const LogDirs::LogEnd lower{log_name_of(hosted), partition.store().start(), LogDirs::LogEnd::Of::start};
    const auto lowered = co_await folders_.log_dirs().lower_ends(lower);
    if (!lowered.has_value()) logger_.warn("The start of {} was not checkpointed: {}", log.path, lowered.error().text);
  }
  hosted.found.log.reset();
}

io::Task<State> LogOpener::create_or_open(HostedPartition& hosted) {
  const std::size_t directory = hosted.partition->identity().directory;
  bool is_prepared = true;
  if (hosted.is_suspect()) hosted.suspicion->is_refused = false;
  if (hosted.is_suspect() && hosted.suspicion->must_discard) {
    is_prepared = co_await discard_damaged(hosted);
    hosted.suspicion->must_discard = !is_prepared;
  }
  if (is_prepared && hosted.found.log.has_value()) {
    is_prepared = co_await prepare_found(hosted);
  } else if (is_prepared) {
    is_prepared = co_await create(hosted);
  }
  // Any error other than a full disk fails the directory.
  if (!is_prepared) co_return health_.has_failed(directory) ? State::failed : State::no_space;
  std::optional<FoundLog>& log = hosted.found.log;
  if (log.has_value() && log->damage.has_value()) {
    logger_.error("Partition {}-{} is offline: {}", log->topic, log->index, *log->damage);
    suspect(hosted, "its topic id is unknown").is_refused = hosted.found.duplicates.empty();
    co_return State::failed;
  }
  const std::optional<Offset> high_watermark = log.has_value() ? log->high_watermark : std::nullopt;
  auto opened = co_await hosted.partition->open(plan_of(log), high_watermark);
  if (health_.has_failed(directory)) co_return State::failed;
  if (opened.has_value()) {
    co_await finish(hosted, *opened);
    co_return State::open;
  }
  switch (opened.error().cause) {
    case OpenFailure::Cause::no_room:
      co_return State::no_space;
    case OpenFailure::Cause::damage:  // the log is left untouched; the directory stays online
      suspect(hosted, "its log is damaged").is_refused = log.has_value();
      if (!log.has_value()) break;
      log->damaged_segment = opened.error().segment;
      log->known_end = opened.error().known_end;
      break;
    case OpenFailure::Cause::doubt:
      health_.note_offline(directory, opened.error().text);
      break;
  }
  co_return State::failed;
}

}  // namespace highwater::engine
