#include "broker/engine/replication/replica_manager/log_opener.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/engine/log/dirs/folder_checks.h"
#include "broker/engine/log/dirs/folder_evidence.h"
#include "broker/engine/log/dirs/restored_note.h"
#include "broker/engine/replication/replica_manager/suspect_monitor.h"
#include "common/foundation/base/check.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

using State = HostedPartition::State;

namespace {

using Remedy = recovery::ReplicaTrust::Remedy;

LogDirs::LogName log_name_of(const HostedPartition& hosted) {
  const Partition::Identity& identity = hosted.partition->identity();
  return {identity.directory, identity.topic, identity.id.index};
}

OpenPlan plan_of(const HostedPartition& hosted) {
  const std::optional<FoundLog>& log = hosted.found.log;
  if (!log.has_value()) return {};
  const recovery::Membership membership = membership_of(hosted);
  return {.was_closed_cleanly = log->shutdown == Shutdown::clean,
          .recovery_point = log->recovery_point,
          .log_start = log->log_start,
          .was_compacted = log->compacted_to.has_value(),
          .finds_losses = true,
          .high_watermark = log->high_watermark.value_or(0),
          .protected_start = log->protected_start.value_or(no_offset),
          .is_only_replica = membership.peers == recovery::Membership::Peers::none,
          .has_other_leader = membership.leader == recovery::Membership::Leader::other};
}

// The note for a replica that this verdict makes suspect because its directory is gone.
std::optional<OriginNote> origin_to_note(const Assignment& assignment, const recovery::FolderEvidence& folder,
                                         const recovery::Verdict& verdict, std::optional<OriginNote> earlier) {
  if (std::ranges::find(verdict.actions, recovery::Action::write_marker) == verdict.actions.end()) return std::nullopt;
  using Trace = recovery::DirectoryTrace;
  const bool is_reported_lost = assignment.directory == metadata::lost_directory;
  const bool is_gone = std::ranges::find(folder.traces, Trace::State::gone, &Trace::state) != folder.traces.end();
  if (!folder.is_copied && (!is_gone || is_reported_lost)) return std::nullopt;
  OriginNote note = earlier.value_or(OriginNote{is_reported_lost ? Uuid{} : assignment.directory, false});
  note.looked_closed = note.looked_closed || folder.ends_as_closed;
  return note;
}

// The text of a suspect marker that replaces the one in `folder`, whose offset `highwater accept-loss` needs.
io::Task<std::string> with_former_end(io::FileSystem& files, std::string folder, std::string reason) {
  constexpr std::size_t marker_bytes_max = 64 << 10;
  const auto former = co_await files.read_file(join_path(folder, suspect_marker_name), marker_bytes_max);
  const Offset end = former.has_value() ? parse_next_offset(as_text(former->view())) : 0;
  co_return end > 0 ? reason + "\n" + next_offset_line(end) : reason;
}

void note_refusal(HostedPartition& hosted, const OpenFailure& failure) {
  std::optional<FoundLog>& log = hosted.found.log;
  if (!log.has_value()) return hosted.trust.on_refused("its log is damaged", Remedy::none);
  log->damaged_segment = failure.segment;
  log->known_end = failure.known_end;
  if (failure.refused_for == recovery::Cause::unconfirmed_offset)
    return hosted.trust.on_refused(
        "its last batch skips offsets, and no checkpoint shows whether compaction or damage is the cause",
        Remedy::reopen);
  hosted.trust.on_refused("its log is damaged", failure.segment.has_value() ? Remedy::repair : Remedy::discard);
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
  // Also if there is the copy of a move that was cut short.
  if (!hosted.has_folder && !hosted.found.log.has_value()) hosted.missing_in = health_.missing();
}

io::Task<State> LogOpener::open(HostedPartition& hosted) {
  const Assignment& assignment = hosted.assignment;
  auto recovered = co_await move_recovery_.adopt_copy(hosted.found, assignment.topic, assignment.directory);
  if (recovered.has_value()) recovered = co_await move_recovery_.resolve_duplicates(hosted.found, assignment.directory);
  Partition::Identity identity{assignment.partition, assignment.topic, "", 0, options_.node_id};
  if (hosted.found.log.has_value()) {
    hosted.has_folder = true;
    hosted.missing_in.reset();
    identity.directory = hosted.found.log->directory;
    identity.path = hosted.found.log->path;
  } else {
    const auto preferred = folders_.log_dirs().preferred().take(assignment.topic, assignment.partition.index);
    std::size_t chosen =
        health_.choose(assignment.partition, assignment.directory, folders_.full_directories(), preferred);
    // A retry stays with the folder that it has begun.
    if (hosted.has_folder && hosted.partition != nullptr && !health_.has_failed(hosted.partition->identity().directory))
      chosen = hosted.partition->identity().directory;
    identity.directory = hosted.missing_in.value_or(chosen);
    identity.path = join_path(health_.directory(identity.directory).path,
                              partition_directory_name(assignment.topic, assignment.partition.index));
  }
  hosted.partition = std::make_unique<Partition>(partition_deps_, std::move(identity), hosted.settings,
                                                 options_.max_decompressed_batch_bytes);
  const std::size_t directory = hosted.partition->identity().directory;
  if (hosted.missing_in.has_value())
    logger_.error("Partition {}-{} is offline: its log is not in the available log directories, but may be in {}",
                  assignment.topic, assignment.partition.index, health_.directory(directory).path);
  if (health_.has_failed(directory)) co_return State::failed;
  if (!recovered.has_value()) {
    health_.note_offline(directory, recovered.error().text);
    co_return State::failed;
  }
  if (hosted.found.log.has_value() && hosted.found.log->closed.has_value()) {
    const auto confirmed = co_await confirm_topic_id(partition_deps_.reactor.files(), *hosted.found.log);
    if (!confirmed.has_value()) {
      health_.note_failure("Reading", hosted.found.log->path, confirmed.error());
      co_return confirmed.error() == io::IoError::too_many_files ? State::no_space : State::failed;
    }
    // It may be that of a newer topic with this name, which a removal of this replica must not take along.
    hosted.has_folder = hosted.found.log->listed_id.has_value();
  }
  const State state = co_await create_or_open(hosted);
  if (state == State::open)
    co_await move_recovery_.retire_copies(hosted.found, hosted.partition->identity().path,
                                          Duration::from_ms(hosted.settings.file_delete_delay_ms));
  co_return state;
}

// The replica is marked first: from here on its files no longer show the loss.
io::Task<bool> LogOpener::discard_damaged(HostedPartition& hosted) {
  HW_CHECK(hosted.trust.may_discard() && hosted.found.log.has_value());
  FoundLog& log = *hosted.found.log;
  if (log.damage.has_value()) {
    const auto retired = co_await folders_.retire(log.path, log.topic, log.index, Retired::stray);
    if (!retired.has_value()) co_return false;
    hosted.found.log.reset();
    hosted.has_folder = false;
    co_return true;
  }
  const bool is_marked = co_await folders_.mark_suspect(log.path, hosted.trust.reason());
  if (!is_marked) co_return false;
  const Offset end = log.damaged_segment.value_or(position_of(log).log_start);
  log.shutdown = Shutdown::unclean;
  log.recovery_point = std::min(log.recovery_point, end);
  log.high_watermark = std::min(log.high_watermark.value_or(0), end);
  if (log.compacted_to.has_value()) log.compacted_to = std::min(*log.compacted_to, end);
  const LogDirs::LogEnd lower{log_name_of(hosted), end, LogDirs::LogEnd::Of::all_but_start};
  const auto lowered = co_await folders_.log_dirs().lower_ends(lower);
  if (!lowered.has_value()) {
    logger_.error("{} is not truncated, because its checkpoints cannot be written: {}", log.path, lowered.error().text);
    co_return false;
  }
  logger_.warn("Setting aside the segments of {} from offset {} on, to fetch them again from broker {}", log.path, end,
               hosted.assignment.leader);
  const DiscardedSegments segments{log.path, log.topic, log.index, end};
  const auto moved = co_await set_segments_aside(partition_deps_.reactor, segments);
  if (!moved.has_value()) health_.note_failure("Cutting", log.path, moved.error());
  co_return moved.has_value();
}

io::Task<io::IoResult<std::optional<OriginNote>>> LogOpener::find_origin(const HostedPartition& hosted) {
  const bool may_have_note = hosted.found.log.has_value() && hosted.found.log->may_be_copied;
  for (std::size_t i = 0; i < health_.count() && may_have_note; ++i) {
    if (health_.has_failed(i)) continue;
    auto note = co_await read_origin_note(partition_deps_.reactor.files(), health_.directory(i).path,
                                          hosted.assignment.partition);
    if (!note.has_value() || note->has_value()) co_return note;
  }
  co_return std::optional<OriginNote>{};
}

io::Task<bool> LogOpener::write_origin(const HostedPartition& hosted, OriginNote origin) {
  const std::string& root = health_.directory(hosted.partition->identity().directory).path;
  const auto written =
      co_await write_origin_note(partition_deps_.reactor.files(), root, hosted.assignment.partition, origin);
  if (!written.has_value()) health_.note_failure("Marking", hosted.partition->identity().path, written.error());
  co_return written.has_value();
}

io::Task<void> LogOpener::remove_origins(const HostedPartition& hosted, std::optional<std::size_t> kept) {
  for (std::size_t i = 0; i < health_.count(); ++i) {
    if (i == kept || health_.has_failed(i)) continue;
    const std::string& root = health_.directory(i).path;
    const auto removed =
        co_await remove_origin_note(partition_deps_.reactor.files(), root, hosted.assignment.partition);
    if (!removed.has_value())
      logger_.warn(
          "Removing the origin note (the file that identifies the previous log directory) of {} from {} failed: {}",
          hosted.partition->identity().path, root, io::io_error_text(removed.error()));
  }
}

io::Task<io::IoResult<recovery::LogEvidence>> LogOpener::examine_folder(HostedPartition& hosted,
                                                                        std::optional<OriginNote> origin) {
  const Assignment assignment = hosted.assignment;
  recovery::LogEvidence evidence{.plan = plan_of(hosted)};
  recovery::FolderEvidence& folder = evidence.folder;
  folder.exists = hosted.found.log.has_value();
  if (!folder.exists) {
    folder.has_marker = hosted.is_suspect();
    // A retry may find the folder that the first attempt began.
    const AbsentReplica absent{assignment.topic, assignment.partition, assignment.directory};
    if (!hosted.has_folder) folder.traces = co_await folders_.log_dirs().traces_of(absent);
    // Only a start has traces. LogDirs::note_created() makes this note durable.
    if (!folder.traces.empty()) {
      const std::string path =
          join_path(health_.directory(hosted.partition->identity().directory).path, restored_note_name);
      const auto restored = co_await partition_deps_.reactor.files().read_file(path, 1);
      if (restored.has_value()) hosted.resume_note = ResumeNote{.is_metadata_restored = true};
    }
    co_return evidence;
  }
  const FoundLog& log = *hosted.found.log;
  const Uuid& assigned = assignment.directory;
  const bool is_reported_lost = assigned == metadata::lost_directory;
  const Uuid current = health_.directory(log.directory).id;
  // Only a sound replica reports its real directory, so the note is outdated then.
  const bool is_replaced = origin.has_value() && assigned != current;
  // A report of a loss has replaced the id of the assigned directory.
  const Uuid former = is_reported_lost ? origin.value_or(OriginNote{}).directory : assigned;
  const bool is_former_here = health_.directory(health_.choose(assignment.partition, former)).id == former;
  folder.is_topic_id_damaged = log.damage.has_value();
  folder.is_topic_id_listed = log.listed_id.has_value() && is_same_topic(*log.listed_id, assignment.partition.topic_id);
  folder.has_duplicates = !hosted.found.duplicates.empty();
  folder.ends = log.ends;
  const bool is_new_here =
      is_reported_lost ? log.may_be_copied : log.is_unlisted && !assigned.is_zero() && assigned != current;
  folder.is_moved = is_replaced || is_new_here;
  folder.is_copied = folder.is_moved && !is_former_here;
  if (!folder.needs_last_run()) co_return evidence;
  // The operator has been told of the loss, and may restore the folder of any clean stop.
  const bool takes_any_stop = is_replaced && folder.is_copied && !origin->looked_closed;
  folder.leader_epoch = takes_any_stop ? no_epoch : assignment.leader_epoch;
  folder.is_leaderless = assignment.leader == no_node && !is_reported_lost;
  const AcceptedNotes accepted{former, current, is_replaced || is_reported_lost};
  const auto read =
      co_await read_last_run(partition_deps_.reactor, log.path, accepted, folder, &partition_deps_.shared.scans);
  if (!read.has_value()) co_return std::unexpected(read.error());
  co_return evidence;
}

io::Task<bool> LogOpener::carry_out(HostedPartition& hosted, const recovery::Verdict& verdict, std::string reason) {
  using recovery::Action;
  bool is_done = true;
  for (std::size_t i = 0; i < verdict.actions.size() && is_done; ++i) {
    switch (verdict.actions[i]) {
      case Action::write_topic_id:
        is_done = co_await write_topic_id(hosted);
        break;
      case Action::write_marker:
        hosted.trust.on_marked(reason);
        // create() writes the marker of a new folder, once the name is free.
        if (hosted.found.log.has_value()) {
          std::string text = co_await with_former_end(partition_deps_.reactor.files(), hosted.found.log->path, reason);
          is_done = co_await folders_.mark_suspect(hosted.found.log->path, std::move(text));
        }
        break;
      case Action::create_folder:
        is_done = co_await create(hosted, verdict);
        break;
      case Action::raise_start:
        is_done = co_await raise_start(hosted, verdict.offset);
        break;
      case Action::list_folder:
        co_await folders_.log_dirs().note_moved(log_name_of(hosted), hosted.assignment.partition.topic_id);
        break;
      case Action::raise_recovery_point:
      case Action::set_aside:
      case Action::set_aside_rest:
      case Action::create_first_segment:
      case Action::remove_uploaded:
      case Action::remove_orphans:
      case Action::cut:
      case Action::persist:
      case Action::reload:
      case Action::note_refusal:
        HW_CHECK(false);  // no segment has been read yet
        break;
    }
  }
  co_return is_done;
}

io::Task<bool> LogOpener::raise_start(HostedPartition& hosted, Offset start) {
  FoundLog& log = *hosted.found.log;
  std::vector<LogPosition> positions(1, position_of(log));
  positions.front().log_start = start;
  const auto raised = co_await folders_.log_dirs().raise_log_starts(std::move(positions));
  if (!raised.has_value()) {
    logger_.error("The log start offset of {} was not checkpointed: {}", log.path, raised.error().text);
    co_return false;
  }
  log.protected_start = log.log_start = start;
  co_return true;
}

io::Task<bool> LogOpener::write_topic_id(HostedPartition& hosted) {
  FoundLog& log = *hosted.found.log;
  const Uuid topic_id = hosted.assignment.partition.topic_id;
  logger_.warn("Rewriting {}, because it is damaged or disagrees with {}", join_path(log.path, partition_metadata_name),
               replica_list_name);
  const bool is_written = co_await folders_.write_folder(log.path, topic_id);
  if (!is_written) co_return false;
  co_await folders_.log_dirs().note_created(log_name_of(hosted), topic_id);
  log.topic_id = topic_id;
  log.damage.reset();
  co_return true;
}

io::Task<bool> LogOpener::create(HostedPartition& hosted, const recovery::Verdict& verdict) {
  const Assignment& assignment = hosted.assignment;
  std::optional<std::string> loss;
  if (hosted.is_suspect()) loss = hosted.trust.reason();
  // The checkpoints forget it, and `highwater accept-loss` needs it.
  if (loss.has_value() && verdict.cause == recovery::Cause::folder_missing && verdict.offset > 0)
    *loss += "\n" + next_offset_line(verdict.offset);
  const LogDirs::LogName name = log_name_of(hosted);
  const LogFolders::IsCancelled is_cancelled = [&hosted] { return hosted.is_being_removed(); };
  const LogFolders::Created created = co_await folders_.create(name, assignment.partition.topic_id, is_cancelled, loss);
  hosted.has_folder = created != LogFolders::Created::none;
  co_return created == LogFolders::Created::whole;
}

io::Task<void> LogOpener::finish(HostedPartition& hosted, OpenReport report) {
  Partition& partition = *hosted.partition;
  const recovery::LogEvidence evidence{.folder = {.has_marker = report.has_suspect_marker}};
  const recovery::Verdict verdict = recovery::decide(evidence);
  if (verdict.kind == recovery::Verdict::Kind::sound) {
    hosted.trust.on_cleared();
  } else {
    hosted.trust.on_marked(describe(evidence, verdict, partition.identity().path));
    // A follower of a compacted log often crashes behind a gap. The loader has logged that, and it is no alarm.
    if (report.marked_for == recovery::Cause::unconfirmed_offset) (void)hosted.trust.take_change();
  }
  partition.is_suspect = hosted.is_suspect();
  if (hosted.found.log.has_value() && hosted.found.log->resume_note.has_value())
    hosted.resume_note = hosted.found.log->resume_note;
  if (hosted.resume_note.has_value()) partition.set_resume_note(*hosted.resume_note);
  if (!hosted.found.log.has_value()) co_return;
  FoundLog& log = *hosted.found.log;
  // These count as damaged until they have been checked again.
  partition.integrity.noted = std::exchange(log.known_damage, {});
  for (const Offset base : partition.integrity.noted)
    partition.integrity.damaged.emplace(base, Integrity::Damage::under_repair);
  // Offsets lost in recovery will be reused by records that are not compacted.
  if (log.compacted_to.has_value()) partition.compacted_to = std::min(*log.compacted_to, partition.store().end());
  // If this fails, the wrong start is outvoted again at the next start.
  if (std::max(log.log_start, log.protected_start.value_or(0)) > partition.store().start()) {
    const LogDirs::LogEnd lower{log_name_of(hosted), partition.store().start(), LogDirs::LogEnd::Of::start};
    const auto lowered = co_await folders_.log_dirs().lower_ends(lower);
    if (!lowered.has_value())
      logger_.warn("The log start offset of {} was not checkpointed: {}", log.path, lowered.error().text);
  }
  hosted.found.log.reset();
}

io::Task<State> LogOpener::create_or_open(HostedPartition& hosted) {
  const std::size_t directory = hosted.partition->identity().directory;
  bool is_prepared = true;
  if (hosted.trust.may_discard()) {
    is_prepared = co_await discard_damaged(hosted);
    if (is_prepared) hosted.trust.on_discarded();
  }
  recovery::Verdict verdict;
  std::string reason;
  std::optional<OriginNote> origin;
  if (is_prepared) {
    const auto found = co_await find_origin(hosted);
    if (!found.has_value()) co_return State::no_space;
    origin = *found;
    const auto examined = co_await examine_folder(hosted, origin);
    if (!examined.has_value()) co_return State::no_space;
    const recovery::LogEvidence& evidence = *examined;
    verdict = recovery::decide(evidence);
    reason = describe(evidence, verdict, hosted.partition->identity().path);
    // A folder that was copied into a cleanly stopped directory has not stopped with it.
    if (evidence.folder.is_copied && !evidence.folder.ends_as_closed) hosted.found.log->shutdown = Shutdown::unclean;
    const std::optional<OriginNote> note = origin_to_note(hosted.assignment, evidence.folder, verdict, origin);
    if (note.has_value()) is_prepared = co_await write_origin(hosted, *note);
    if (is_prepared) is_prepared = co_await carry_out(hosted, verdict, reason);
    // Before loading removes the replay note.
    const std::optional<std::size_t> kept = note.has_value() ? std::optional(directory) : std::nullopt;
    if (is_prepared && origin.has_value() && verdict.kind != recovery::Verdict::Kind::refused)
      co_await remove_origins(hosted, kept);
    if (note.has_value()) origin.reset();
  }
  // Any error other than a full disk fails the directory.
  if (!is_prepared) co_return health_.has_failed(directory) ? State::failed : State::no_space;
  std::optional<FoundLog>& log = hosted.found.log;
  if (verdict.kind == recovery::Verdict::Kind::refused) {
    HW_CHECK(verdict.cause == recovery::Cause::topic_id_unknown);
    logger_.error("Partition {}-{} is offline: {}", log->topic, log->index, *log->damage);
    hosted.trust.on_refused(std::move(reason), hosted.found.duplicates.empty() ? Remedy::discard : Remedy::none);
    co_return State::failed;
  }
  // The marker now holds what these have shown, and loading changes the files that would excuse them.
  if (log.has_value()) {
    log->is_unlisted = log->may_be_copied = false;
    log->ends = recovery::Ends::known;
  }
  const std::optional<Offset> high_watermark = log.has_value() ? log->high_watermark : std::nullopt;
  OpenPlan plan = plan_of(hosted);
  plan.sets_aside = options_.sets_aside;
  auto opened = co_await hosted.partition->open(plan, high_watermark);
  if (health_.has_failed(directory)) co_return State::failed;
  if (opened.has_value()) {
    co_await finish(hosted, *opened);
    co_return State::open;
  }
  switch (opened.error().cause) {
    case OpenFailure::Cause::no_room:
      co_return State::no_space;
    case OpenFailure::Cause::damage:  // the log is left untouched; the directory stays online
      note_refusal(hosted, opened.error());
      if (origin.has_value()) (void)co_await write_origin(hosted, *origin);  // the folder may be replaced again
      break;
    case OpenFailure::Cause::doubt:
      health_.note_offline(directory, opened.error().text);
      if (hosted.is_suspect()) hosted.trust.on_refused(hosted.trust.reason(), Remedy::none);
      break;
  }
  co_return State::failed;
}

}  // namespace highwater::engine
