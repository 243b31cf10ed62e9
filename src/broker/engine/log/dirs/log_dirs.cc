#include "broker/engine/log/dirs/log_dirs.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <iterator>
#include <set>
#include <utility>

#include "broker/engine/log/dirs/disk_check_file.h"
#include "broker/engine/log/dirs/folder_checks.h"
#include "broker/engine/log/dirs/journal_replay.h"
#include "broker/engine/log/dirs/restored_note.h"
#include "broker/engine/log/dirs/starting_notes.h"
#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

using io::IoError;

namespace {

constexpr std::size_t small_file_bytes_max = 4096;

Failure broken(const std::string& path, IoError error) {
  return {fmt::format("{}: {}", path, io::io_error_text(error))};
}

std::optional<Offset> find_offset(const OffsetsByName& offsets, const FoundLog& log) {
  const auto found = offsets.find({log.topic, log.index});
  return found == offsets.end() ? std::nullopt : std::optional(found->second);
}

// In the root of one log directory.
struct RootNotes {
  bool has_starting = false;
  bool has_own_starting = false;
  std::set<TopicPartition> origins = {};
};

RootNotes notes_among(const std::vector<io::DirectoryEntry>& entries) {
  RootNotes notes;
  for (const io::DirectoryEntry& entry : entries) {
    if (entry.name == starting_note_name) notes.has_starting = true;
    if (entry.name == own_starting_note_name) notes.has_own_starting = true;
    if (const auto partition = parse_origin_note_name(entry.name)) notes.origins.insert(*partition);
  }
  return notes;
}

TopicPartition partition_of(const FoundLog& log) {
  return {log.topic_id.value_or(log.listed_id.value_or(Uuid{})), log.index};
}

// A folder that has an origin note but no marker has replaced the suspect one.
io::Task<void> find_replaced(io::FileSystem& files, const std::vector<RootNotes>& notes, std::vector<FoundLog>& found) {
  for (FoundLog& log : found) {
    const auto names_it = [&log](const RootNotes& root) { return root.origins.contains(partition_of(log)); };
    if (!(log.is_unlisted ? std::ranges::any_of(notes, names_it) : names_it(notes[log.directory]))) continue;
    const auto marker = co_await files.open(join_path(log.path, suspect_marker_name), io::OpenMode::read);
    if (!marker.has_value() && !log.is_copy) log.may_be_copied = true;
  }
}

// A start on a full disk may need their space. Further folders of deleted replicas are removed beside it.
constexpr std::size_t folders_removed_at_start = 64;

io::Task<void> remove_folders(io::FileSystem& files, Logger logger, std::vector<std::string> paths) {
  for (const std::string& path : paths) {
    const auto removed = co_await files.remove_tree(path);
    if (!removed.has_value()) logger.warn("Removing {} failed: {}", path, io::io_error_text(removed.error()));
  }
}

// Those of replicas that were deleted or reassigned while they were suspect.
io::Task<void> remove_unused_origins(io::FileSystem& files, const DirectoryEvidence& directory,
                                     std::set<TopicPartition> origins, const std::vector<FoundLog>& found) {
  if (origins.empty() || !directory.replicas.broker_epoch.has_value()) co_return;
  for (const auto& [name, topic_id] : directory.replicas.topic_ids) origins.erase({topic_id, name.second});
  for (const FoundLog& log : found) origins.erase(partition_of(log));
  for (const TopicPartition& partition : origins) (void)co_await remove_origin_note(files, directory.path, partition);
}

// After a failure, the journal and the next checkpoint still show a loss.
io::Task<void> reply_when_written(io::Future<io::IoStatus> written, Reply<io::Done> reply) {
  (void)co_await std::move(written);
  reply.complete({});
}

// Calls `visit(name, offset)` for the entries that `list` does not name. Both are sorted, so this needs no lookups.
template <class Visit>
void for_each_unlisted(const OffsetsByName& offsets, const ReplicaList& list, Visit visit) {
  auto listed = list.topic_ids.begin();
  for (const auto& [name, offset] : offsets) {
    while (listed != list.topic_ids.end() && listed->first < name) ++listed;
    if (listed != list.topic_ids.end() && listed->first == name) {
      ++listed;
    } else {
      visit(name, offset);
    }
  }
}

// Among the resume notes of a directory's evidence: the note for the logs that this start creates.
constexpr TopicPartition absent_logs{};

FinalCheckpoints final_checkpoints(const OffsetCheckpoints::Files& files) {
  return {files.recovery_points.checksum(), files.high_watermarks.checksum()};
}

std::string marker_note(const FinalCheckpoints& stop) {
  return fmt::format("{} {}", stop.recovery_points, stop.high_watermarks);
}

}  // namespace

LogDirs::LogDirs(io::Reactor& reactor, Logger logger, std::vector<Directory> all)
    : reactor_(reactor),
      logger_(std::move(logger)),
      all_(std::move(all)),
      offline_(all_.size()),
      unopened_lines_(all_.size()),
      clocks_(all_.size()),
      damaged_(all_.size()),
      tasks_(reactor.ready()) {
  for (std::size_t i = 0; i < all_.size(); ++i)
    checkpoints_.emplace_back(reactor, logger_, i, all_[i].path, manifests_.emplace_back(reactor, all_[i].path));
}

void LogDirs::set_offline(std::size_t number) {
  offline_[number] = true;
  manifests_[number].set_offline();
  checkpoints_[number].set_offline();
}

io::Task<Result<std::vector<FoundLog>>> LogDirs::open(std::optional<PreviousRegistration> previous) {
  lost_logs_ = {std::move(previous), {}};
  for (const Directory& directory : all_) lost_logs_.directories.push_back({directory.path, directory.id});
  present_.assign(all_.size(), {});
  std::vector<RootNotes> notes(all_.size());
  std::vector<std::vector<io::DirectoryEntry>> listings(all_.size());
  for (std::size_t i = 0; i < all_.size(); ++i) {
    auto entries = co_await reactor_.files().list(all_[i].path);
    if (!entries.has_value() && !offline_[i]) co_return std::unexpected(broken(all_[i].path, entries.error()));
    if (entries.has_value()) listings[i] = std::move(*entries);
    notes[i] = notes_among(listings[i]);
  }
  const bool has_starting_note = std::ranges::any_of(notes, &RootNotes::has_starting);
  std::vector<FoundLog> found;
  std::optional<BrokerEpoch> epoch;
  bool agreed = true;
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (offline_[i]) {
      agreed = false;
      continue;
    }
    lost_logs_.was_start_incomplete = has_starting_note || notes[i].has_own_starting;
    auto one = co_await open_one(i, std::move(listings[i]), found);
    if (!one.has_value()) co_return std::unexpected(one.error());
    if (!one->has_value() || (i > 0 && *one != epoch) || !lost_logs_.directories[i].run.is_complete()) agreed = false;
    epoch = *one;
  }
  add_resume_notes(found);
  co_await find_replaced(reactor_.files(), notes, found);
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (offline_[i]) continue;
    co_await remove_unused_origins(reactor_.files(), lost_logs_.directories[i], std::move(notes[i].origins), found);
    const auto begun = co_await begin_run(i);
    if (!begun.has_value()) co_return std::unexpected(begun.error());
  }
  if (agreed && std::ranges::none_of(found, &FoundLog::may_be_copied)) previous_epoch_ = epoch;
  co_return found;
}

// Reads the manifest, the marker and the checkpoints. Returns the marker's broker epoch. `last_stop` is filled only if
// all of them are as the broker's last run has left them.
io::Task<Result<std::optional<BrokerEpoch>>> LogDirs::examine_run(std::size_t number, LastStop& last_stop) {
  io::FileSystem& files = reactor_.files();
  const std::string& root = all_[number].path;
  DirectoryEvidence& evidence = lost_logs_.directories[number];
  const auto list = co_await files.read_file(join_path(root, replica_list_name), replica_list_bytes_max);
  DirectoryManifest manifest = list.has_value() ? parse_directory_manifest(as_text(list->view())) : DirectoryManifest{};
  if (list.has_value()) clocks_[number] = clock_of_manifest(as_text(list->view()));
  damaged_[number] = std::move(manifest.damaged);
  evidence.replicas = std::move(manifest.replicas);
  evidence.is_blank = !list.has_value() && list.error() == IoError::not_found;
  const std::string path = join_path(root, clean_shutdown_name);
  const auto marker = co_await files.read_file(path, small_file_bytes_max);
  if (!marker.has_value() && marker.error() != IoError::not_found)
    co_return std::unexpected(broken(path, marker.error()));
  // Apache Kafka or an older version has run since we wrote the list, and may have deleted records or recreated topics.
  // The outdated starts must be gone before end_start() gives the list a new epoch.
  const std::optional<BrokerEpoch> listed_in = evidence.replicas.broker_epoch;
  if (listed_in.has_value() && lost_logs_.previous.has_value() && *listed_in < lost_logs_.previous->epoch) {
    manifest.copies.log_starts.reset();
    const std::string starts = join_path(root, protected_starts_name);
    const auto removed = co_await files.remove(starts);
    if (!removed.has_value() && removed.error() != IoError::not_found)
      co_return std::unexpected(broken(starts, removed.error()));
  }
  auto read = co_await checkpoints_[number].read(std::move(manifest.copies));
  if (!read.has_value()) co_return std::unexpected(read.error());

  using State = recovery::RunEvidence::Checkpoint;
  const std::optional<FinalCheckpoints>& stop = evidence.replicas.stop;
  const auto state_of = [&stop](const OffsetCheckpoint& checkpoint, std::uint32_t FinalCheckpoints::* which) {
    if (checkpoint.on_disk != OffsetCheckpoint::OnDisk::current) return State::lost;
    return stop.has_value() && (*stop).*which == checkpoint.checksum() ? State::final : State::readable;
  };
  recovery::RunEvidence run{
      .has_marker = marker.has_value(),
      .recovery_points = state_of(checkpoints_[number].files().recovery_points, &FinalCheckpoints::recovery_points),
      .high_watermarks = state_of(checkpoints_[number].files().high_watermarks, &FinalCheckpoints::high_watermarks)};
  if (marker.has_value()) run.marker = parse_clean_shutdown(as_text(marker->view()));
  if (run.marker.has_value() && (run.recovery_points != State::final || listed_in != run.marker)) {
    const std::string note = marker_note(final_checkpoints(checkpoints_[number].files()));
    run.marker_has_checksums = as_text(marker->view()) == clean_shutdown_text(*run.marker, note);
  }
  lost_logs_.note_run(number, run);
  // Every program registers before it touches a log.
  const bool is_last_run = lost_logs_.previous.has_value() && listed_in == lost_logs_.previous->epoch;
  const bool has_stopped = run.has_marker ? run.marker == listed_in : !manifest.unopened.empty();
  if (is_last_run && has_stopped && run.recovery_points == State::final && run.high_watermarks == State::final)
    last_stop = {std::move(manifest.closed), std::move(manifest.unopened)};
  co_return run.marker;
}

// The marker is removed before serving starts, so that a later crash is detected. That of an older copy stays
// until its logs are marked as suspect.
io::Task<Result<void>> LogDirs::begin_run(std::size_t number) {
  io::FileSystem& files = reactor_.files();
  const std::string& root = all_[number].path;
  const recovery::RunVerdict& run = lost_logs_.directories[number].run;
  if (run.ends != recovery::Ends::older_copy) {
    const std::string marker = join_path(root, clean_shutdown_name);
    const auto removed = co_await files.remove(marker);
    if (!removed.has_value() && removed.error() != IoError::not_found)
      co_return std::unexpected(broken(marker, removed.error()));
  }
  // Without the note, a start that is interrupted leaves what looks like an older copy.
  const bool are_all_complete =
      std::ranges::all_of(lost_logs_.directories, [](const DirectoryEvidence& one) { return one.run.is_complete(); });
  const std::string note = join_path(root, are_all_complete ? starting_note_name : own_starting_note_name);
  if (run.is_complete()) (void)co_await files.open(note, io::OpenMode::create);
  // Also persists the folders that a killed process created but never synced. A power failure could otherwise lose them
  // along with acknowledged records.
  const auto named = co_await files.sync_directory(root);
  if (!named.has_value()) co_return std::unexpected(broken(root, named.error()));
  co_return Result<void>{};
}

io::Task<Result<std::optional<BrokerEpoch>>> LogDirs::open_one(std::size_t number,
                                                               std::vector<io::DirectoryEntry> entries,
                                                               std::vector<FoundLog>& found) {
  io::FileSystem& files = reactor_.files();
  const std::string& root = all_[number].path;
  DirectoryEvidence& evidence = lost_logs_.directories[number];
  LastStop last_stop;
  const auto epoch = co_await examine_run(number, last_stop);
  if (!epoch.has_value()) co_return epoch;

  const std::size_t found_before = found.size();
  found.reserve(found_before + entries.size());
  std::vector<std::string> removed_first;
  std::vector<std::string> removed_later;
  for (const io::DirectoryEntry& entry : entries) {
    std::string path = join_path(root, entry.name);
    if (!entry.is_directory) {
      if (entry.name == restored_note_name) evidence.replicas.resume_notes[absent_logs].is_metadata_restored = true;
      // Left by a crash. The end files of a journal have this prefix too.
      if (entry.name.starts_with(disk_check_prefix)) (void)co_await files.remove(path);
      continue;
    }
    if (is_deleted_directory(entry.name)) {
      (removed_first.size() < folders_removed_at_start ? removed_first : removed_later).push_back(std::move(path));
      continue;
    }
    const bool is_copy = is_future_directory(entry.name);
    const auto name = parse_partition_directory(is_copy ? *set_aside_name(entry.name) : entry.name);
    if (!name.has_value() || name->topic == "__cluster_metadata") continue;
    FoundLog log;
    log.path = std::move(path);
    log.topic = name->topic;
    log.index = name->index;
    log.directory = number;
    log.is_copy = is_copy;
    const bool was_closed =
        last_stop.unopened.empty() ? evidence.run.is_clean : !last_stop.unopened.contains(entry.name);
    if (!is_copy && was_closed) log.shutdown = Shutdown::clean;
    if (!is_copy) log.listed_id = evidence.replicas.find(log.topic, log.index);
    log.is_unlisted = !is_copy && !log.listed_id.has_value();
    log.may_be_copied = log.is_unlisted && lost_logs_.may_hold_copies(number);
    log.ends = evidence.run.ends;
    add_checkpointed(log);
    found.push_back(std::move(log));
  }
  co_await remove_folders(files, logger_, std::move(removed_first));
  if (!removed_later.empty()) tasks_.spawn(remove_folders(files, logger_, std::move(removed_later)));
  const std::span<FoundLog> own = std::span(found).subspan(found_before);
  co_await match_closed_logs(files, last_stop.closed, own);
  auto identified = co_await read_topic_ids(files, own);
  if (!identified.has_value()) co_return std::unexpected(identified.error());
  for (const FoundLog& log : own) {
    const auto topic_id = log.topic_id.has_value() ? log.topic_id : log.listed_id;
    if (!log.is_copy && topic_id.has_value()) present_[number].topic_ids[{log.topic, log.index}] = *topic_id;
  }
  note_missing(number, entries, own);
  evidence.is_blank = evidence.is_blank && found.size() == found_before &&
                      checkpoints_[number].files().high_watermarks.on_disk == OffsetCheckpoint::OnDisk::absent;
  co_return epoch;
}

void LogDirs::add_checkpointed(FoundLog& log) const {
  const OffsetCheckpoints::Files& checkpoints = checkpoints_[log.directory].files();
  log.high_watermark = find_offset(checkpoints.high_watermarks.offsets, log);
  log.log_start = find_offset(checkpoints.log_starts.offsets, log).value_or(0);
  if (checkpoints.protected_starts.on_disk == OffsetCheckpoint::OnDisk::current)
    log.protected_start = find_offset(checkpoints.protected_starts.offsets, log).value_or(0);
  if (log.is_copy) return;
  log.recovery_point = find_offset(checkpoints.recovery_points.offsets, log).value_or(0);
  log.compacted_to = find_offset(checkpoints.compacted.offsets, log);
  const DamagedSegments& damaged = damaged_[log.directory];
  if (const auto known = damaged.find({log.topic, log.index}); known != damaged.end()) log.known_damage = known->second;
}

// Every directory gets all notes, so that a log keeps its own when it moves.
void LogDirs::add_resume_notes(std::span<FoundLog> found) {
  ResumeNotes known;
  for (const DirectoryEvidence& evidence : lost_logs_.directories)
    for (const auto& [partition, note] : evidence.replicas.resume_notes) {
      ResumeNote& joined = known[partition];
      joined = {std::max(joined.next_offset, note.next_offset),
                joined.is_metadata_restored || note.is_metadata_restored};
    }
  if (known.empty()) return;
  ResumeNotes kept = std::ranges::find(offline_, true) != offline_.end() ? known : ResumeNotes();
  for (FoundLog& log : found) {
    const auto note = known.find({log.topic_id.value_or(log.listed_id.value_or(Uuid{})), log.index});
    if (note == known.end()) continue;
    log.resume_note = note->second;
    kept.insert(*note);
  }
  for (ReplicaList& list : present_) list.resume_notes = kept;
}

// A renamed folder does not count as missing: a topic deleted just before a crash keeps its checkpoint entry.
void LogDirs::note_missing(std::size_t number, const std::vector<io::DirectoryEntry>& entries,
                           std::span<const FoundLog> found) {
  OffsetsByName& missing = lost_logs_.directories[number].missing;
  const auto note = [&missing](const OffsetsByName::key_type& name, Offset offset) {
    if (offset > 0) missing[name] = std::max(missing[name], offset);
  };
  for_each_unlisted(checkpoints_[number].files().recovery_points.offsets, present_[number], note);
  for_each_unlisted(checkpoints_[number].files().high_watermarks.offsets, present_[number], note);
  for (const FoundLog& log : found)
    if (!log.topic_id.has_value() && !log.is_copy)
      note({log.topic, log.index}, std::max(log.recovery_point, log.high_watermark.value_or(0)));
  for (const io::DirectoryEntry& entry : entries) {
    const auto name = parse_partition_directory(set_aside_name(entry.name).value_or(""));
    if (name.has_value()) missing.erase({name->topic, name->index});
  }
  for (const FoundLog& log : found)
    if (log.topic_id.has_value() && log.is_copy) missing.erase({log.topic, log.index});
}

// -- the lists of replicas

void LogDirs::note_created(const LogName& name, const Uuid& topic_id, Reply<io::Done> reply) {
  if (!present_.empty()) {
    present_[name.directory].topic_ids[{name.topic, name.index}] = topic_id;
    const ResumeNotes& notes = lost_logs_.directories[name.directory].replicas.resume_notes;
    if (const auto note = notes.find(absent_logs); note != notes.end())
      for (ReplicaList& list : present_) list.resume_notes.try_emplace({topic_id, name.index}, note->second);
    return reply.complete({});
  }
  // Until the controller knows the replica's directory, nothing else shows that it is lost with it. A disk that hangs
  // must not hold up the others, so nobody waits for these lines.
  for (std::size_t i = 0; i < all_.size(); ++i)
    if (i != name.directory) (void)manifests_[i].append(journaled_replica_line({topic_id, name.index}));
  note_moved(name, topic_id, std::move(reply));
}

void LogDirs::note_moved(const LogName& name, const Uuid& topic_id, Reply<io::Done> reply) {
  auto written = manifests_[name.directory].append(replica_list_line(name.topic, name.index, topic_id));
  tasks_.spawn(reply_when_written(std::move(written), std::move(reply)));
}

void LogDirs::note_damage(const LogName& name, std::vector<Offset> segments, Reply<io::Done> reply) {
  auto written = manifests_[name.directory].append(damaged_line(name.topic, name.index, segments));
  if (!present_.empty()) damaged_[name.directory][{name.topic, name.index}] = std::move(segments);
  tasks_.spawn(reply_when_written(std::move(written), std::move(reply)));
}

void LogDirs::note_resumed(const TopicPartition& partition) {
  for (ReplicaList& list : present_) list.resume_notes.erase(partition);
  if (!present_.empty()) return;
  for (ManifestWriter& manifest : manifests_) (void)manifest.append(resume_line(partition, std::nullopt));
}

// In every directory, because a log that has moved is still listed where it was created.
void LogDirs::note_removed(const std::string& topic, const TopicPartition& partition) {
  for (ReplicaList& list : present_) list.remove(topic, partition.index, partition.topic_id);
  if (!present_.empty()) return;
  for (ManifestWriter& manifest : manifests_)
    (void)manifest.append(removed_replica_line(topic, partition.index, partition.topic_id));
}

io::Task<void> LogDirs::end_start(BrokerEpoch epoch) {
  // First, because a holder may be waiting for a manifest.
  std::vector<OffsetCheckpoints::Lock> held;
  for (OffsetCheckpoints& one : checkpoints_) {
    auto lock = co_await one.lock();
    held.push_back(std::move(lock));
  }
  const LostLogs lost = std::exchange(lost_logs_, {});
  std::vector<ReplicaList> lists = std::exchange(present_, {});
  for (ManifestWriter& manifest : manifests_) manifest.hold();
  const bool has_offline = std::ranges::find(offline_, true) != offline_.end();
  bool is_written = !has_offline;
  for (std::size_t i = 0; i < lists.size(); ++i) {
    if (offline_[i]) continue;
    const DirectoryEvidence& evidence = lost.directories[i];
    // These lines show whose the remaining checkpoint entries are.
    for (const auto& [name, end] : evidence.missing)
      if (const auto id = evidence.replicas.find(name.first, name.second)) lists[i].topic_ids.emplace(name, *id);
    const auto keep_as_removed = [&evidence, &list = lists[i]](const OffsetsByName::key_type& name, Offset /*end*/) {
      if (evidence.replicas.topic_ids.contains(name)) list.topic_ids.emplace(name, Uuid{});
    };
    for_each_unlisted(checkpoints_[i].files().recovery_points.offsets, lists[i], keep_as_removed);
    for_each_unlisted(checkpoints_[i].files().high_watermarks.offsets, lists[i], keep_as_removed);
    lists[i].broker_epoch = epoch;
    // Their logs may be in a directory that is offline, so this start has not decided whether they are lost.
    if (has_offline) lists[i].journaled = evidence.replicas.journaled;
    const auto written = co_await write_run_files(i, evidence, std::move(lists[i]));
    if (!written.has_value()) logger_.warn("Writing failed: {}", written.error().text);
    is_written = is_written && written.has_value();
  }
  for (std::size_t i = 0; i < lists.size(); ++i) {
    if (offline_[i]) continue;
    if (is_written) {
      for (const std::string_view name : starting_note_names)
        (void)co_await reactor_.files().remove(join_path(all_[i].path, name));
      if (lost.directories[i].replicas.resume_notes.contains(absent_logs))
        (void)co_await reactor_.files().remove(join_path(all_[i].path, restored_note_name));
    } else {
      (void)co_await reactor_.files().replace_file(join_path(all_[i].path, starting_note_name), Slice());
    }
  }
  for (ManifestWriter& manifest : manifests_) manifest.release();
}

void LogDirs::note_clock(std::string_view clock) {
  for (ManifestWriter& manifest : manifests_) (void)manifest.append(clock_line(clock));
}

// From here on, the next start takes the lack of one of these files for damage.
io::Task<Result<void>> LogDirs::write_run_files(std::size_t number, const DirectoryEvidence& evidence,
                                                ReplicaList list) {
  const std::string& root = all_[number].path;
  if (evidence.is_older_copy()) {
    const std::string marker = join_path(root, clean_shutdown_name);
    const auto removed = co_await reactor_.files().remove(marker);
    if (!removed.has_value() && removed.error() != IoError::not_found)
      co_return std::unexpected(broken(marker, removed.error()));
  }
  // The sync that follows the list persists their names too.
  const auto restored = co_await checkpoints_[number].restore_ends();
  if (!restored.has_value()) co_return restored;
  std::string text = directory_manifest_text(list, checkpoints_[number].copies(), clocks_[number],
                                             std::exchange(damaged_[number], {}));
  const auto replaced = co_await manifests_[number].replace(std::move(text));
  if (!replaced.has_value()) co_return std::unexpected(broken(join_path(root, replica_list_name), replaced.error()));
  for (const std::string_view name : {protected_starts_name, protected_compacted_name})
    (void)co_await reactor_.files().remove(join_path(root, name));
  co_return Result<void>{};
}

// -- names, and the stop

void LogDirs::lock_name(LogName name, Reply<io::Done> reply) {
  const auto [at, is_first] = locked_names_.try_emplace(std::move(name));
  if (is_first) {
    reply.complete({});
  } else {
    at->second.push_back(std::move(reply));
  }
}

void LogDirs::unlock_name(const LogName& name) {
  const auto at = locked_names_.find(name);
  HW_CHECK(at != locked_names_.end());
  if (at->second.empty()) {
    locked_names_.erase(at);
    return;
  }
  Reply<io::Done> next = std::move(at->second.front());
  at->second.pop_front();
  next.complete({});
}

io::Task<Result<void>> LogDirs::mark_clean(BrokerEpoch epoch, std::vector<ClosedDirectory> closed) {
  for (const auto& [i, closed_lines] : closed) {
    if (offline_[i]) continue;
    auto removed = co_await remove_journal(reactor_.files(), all_[i].path);
    if (!removed.has_value()) co_return removed;
    const FinalCheckpoints stop = final_checkpoints(checkpoints_[i].files());
    const std::string last_lines = unopened_lines_[i] + stop_line(stop);
    const auto listed = co_await manifests_[i].append(closed_lines + last_lines);
    // If these lines are not written either, the next start examines each folder instead.
    if (!listed.has_value() && !closed_lines.empty()) (void)co_await manifests_[i].append(last_lines);
    if (!unopened_lines_[i].empty()) {
      logger_.warn(
          "{} is not marked as stopped cleanly, because a suspect log (one that may have lost records) in it could not "
          "be opened. The next start recovers only the suspect logs that could not be opened. If you switch to Apache "
          "Kafka or Highwater 1.0.0 first, they recover all logs in the directory",
          all_[i].path);
      continue;
    }
    const std::string path = join_path(all_[i].path, clean_shutdown_name);
    // The folders of such a stop may not show that it was the last, so a second file must vouch for the checkpoints.
    const std::string note = closed_lines.empty() ? "" : marker_note(stop);
    Slice text = Slice::copy_of(as_bytes(clean_shutdown_text(epoch, note)));
    auto replaced = co_await reactor_.files().replace_file(path, std::move(text));
    if (!replaced.has_value()) co_return std::unexpected(broken(path, replaced.error()));
  }
  co_return Result<void>{};
}

}  // namespace highwater::engine
