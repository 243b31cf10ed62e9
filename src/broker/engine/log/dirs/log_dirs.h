// The log directories of a node: the startup scan, the manifests and the clean-shutdown marker. Owned by core
// 0; other cores use LogDirsProxy. Formatting, meta.properties and the directory lock belong to node startup. Kafka:
// LogManager, CleanShutdownFileHandler.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/lost_logs.h"
#include "broker/engine/log/dirs/manifest_writer.h"
#include "broker/engine/log/dirs/offset_checkpoints.h"
#include "broker/engine/log/dirs/preferred_directories.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

enum class Shutdown : std::uint8_t { clean, unclean };

// A partition folder found at startup, with its checkpointed offsets.
struct FoundLog {
  std::string path;   // <log.dir>/<topic>-<index>, or that of a copy
  std::string topic;  // from the directory's name
  std::int32_t index = 0;
  std::optional<Uuid> topic_id;  // from partition.metadata
  // Set if partition.metadata is corrupt. The log is then matched by topic name and stays offline.
  std::optional<std::string> damage;
  bool is_incomplete = false;  // no segment and no topic id: the node crashed while creating it
  std::size_t directory = 0;   // number of the log directory
  // The future log of an interrupted move. None of its data counts as synced.
  bool is_copy = false;
  Shutdown shutdown = Shutdown::unclean;
  Offset recovery_point = 0;
  std::optional<Offset> high_watermark;
  Offset log_start = 0;
  std::optional<Offset> protected_start;  // the same from the file with a checksum, if that could be read
  std::optional<Offset> compacted_to;
  std::optional<Uuid> listed_id;  // the topic id in the directory's list of replicas
  // Set if the last segment is as the manifest has it. `topic_id` is then the listed one, until confirm_topic_id().
  std::optional<ClosedLog> closed;
  std::vector<Offset> known_damage;  // the segments that the manifest names
  std::optional<ResumeNote> resume_note;
  // Evidence for the first verdict on the folder.
  bool is_unlisted = false;
  bool may_be_copied = false;  // unlisted, and from a directory that the broker no longer has
  recovery::Ends ends = recovery::Ends::known;
  // Set when the log is refused as damaged; see OpenFailure.
  std::optional<Offset> damaged_segment;
  Offset known_end = 0;
};

class LogDirs {
 public:
  // An entry of log.dirs. Other code refers to it by its index in that list.
  struct Directory {
    std::string path;
    Uuid id;  // directory.id
  };
  LogDirs(io::Reactor& reactor, Logger logger, std::vector<Directory> all);

  // After replay_journal(): reads the checkpoints, lists the logs and removes the clean-shutdown marker of each online
  // directory. An error names the file. A corrupt partition.metadata affects only its own log; Apache Kafka fails the
  // whole directory or exits.
  io::Task<Result<std::vector<FoundLog>>> open(std::optional<PreviousRegistration> previous = std::nullopt);

  // The broker epoch that every marker agrees on, unless a log may end early unnoticed (KIP-966's previous broker
  // epoch).
  std::optional<BrokerEpoch> previous_broker_epoch() const { return previous_epoch_; }
  const std::vector<Directory>& all() const { return all_; }
  // Any core may use it.
  PreferredDirectories& preferred() { return preferred_; }

  OffsetCheckpoints& checkpoints(std::size_t number) { return checkpoints_[number]; }

  using LogName = OffsetCheckpoints::LogName;
  using LogEnd = OffsetCheckpoints::LogEnd;
  // What is left of a replica without a log. Nothing after end_start(), when all such replicas are new.
  std::vector<recovery::DirectoryTrace> traces_of(const AbsentReplica& replica) const {
    return lost_logs_.traces_of(replica);
  }
  // Call when the folder of a new log is durable. Replies when the directory's list of replicas durably names it, or
  // cannot be written. During the start it replies at once: end_start() writes the list before any log takes records.
  void note_created(const LogName& name, const Uuid& topic_id, Reply<io::Done> reply);
  // The same for a folder that has come from another directory, but durably also during the start.
  void note_moved(const LogName& name, const Uuid& topic_id, Reply<io::Done> reply);
  // Replies when the manifest durably names these segments of the log as damaged, and no others, or cannot be written.
  void note_damage(const LogName& name, std::vector<Offset> segments, Reply<io::Done> reply);
  // Voids the log's resume note. One that stays costs only another check, so nobody waits for the write.
  void note_resumed(const TopicPartition& partition);
  // Call when a replica is no longer assigned to this broker, so that it is new if it is assigned again.
  void note_removed(const std::string& topic, const TopicPartition& partition);
  // Call when every assigned replica is opened or deferred, and marked if it is suspect. Rewrites the lists of
  // replicas, and the checkpoints of the log ends that are missing or damaged.
  io::Task<void> end_start(BrokerEpoch epoch);
  // Appends the node's recovery::ClockRecord to the manifests. Only after end_start().
  void note_clock(std::string_view clock);

  // Serializes the use of a folder name, because topics with the same name and different ids may be created on
  // different cores. Hold the lock from checking the path until partition.metadata is written. Replies once locked.
  void lock_name(LogName name, Reply<io::Done> reply);
  void unlock_name(const LogName& name);

  // Stops all writes to the directory for the lifetime of the process.
  void set_offline(std::size_t number);
  bool is_offline(std::size_t number) const { return offline_[number]; }

  // Its directory gets no clean-shutdown marker, with which other programs would skip this log's recovery. The manifest
  // tells our next start that the other logs are closed.
  void note_unopened(const LogName& name) { unopened_lines_[name.directory] += unopened_line(name.topic, name.index); }
  struct ClosedDirectory {
    std::size_t number = 0;
    std::string closed_lines = {};  // for its manifest; see add_closed_line()
  };
  // Removes the journals and writes the clean-shutdown markers. Call after all logs of the `closed` directories are
  // closed and checkpointed. An offline directory gets no marker, so its logs are recovered when it returns
  // (LogManager.shutdown).
  io::Task<Result<void>> mark_clean(BrokerEpoch epoch, std::vector<ClosedDirectory> closed);

 private:
  struct LastStop {
    ClosedLogs closed;
    std::set<std::string> unopened;  // if there are any, all other logs were closed cleanly
  };

  io::Task<Result<std::optional<BrokerEpoch>>> open_one(std::size_t number, std::vector<io::DirectoryEntry> entries,
                                                        std::vector<FoundLog>& found);
  io::Task<Result<std::optional<BrokerEpoch>>> examine_run(std::size_t number, LastStop& last_stop);
  io::Task<Result<void>> begin_run(std::size_t number);
  io::Task<Result<void>> write_run_files(std::size_t number, const DirectoryEvidence& evidence, ReplicaList list);
  void add_checkpointed(FoundLog& log) const;
  void add_resume_notes(std::span<FoundLog> found);
  void note_missing(std::size_t number, const std::vector<io::DirectoryEntry>& entries,
                    std::span<const FoundLog> found);

  io::Reactor& reactor_;
  Logger logger_;
  std::vector<Directory> all_;
  std::optional<BrokerEpoch> previous_epoch_;
  std::vector<bool> offline_;                  // by directory
  std::deque<ManifestWriter> manifests_;       // likewise
  std::deque<OffsetCheckpoints> checkpoints_;  // likewise
  std::vector<std::string> unopened_lines_;    // by directory
  std::vector<std::string> clocks_;            // likewise, as the last run has left them
  std::vector<DamagedSegments> damaged_;       // by directory, until end_start()
  LostLogs lost_logs_;
  PreferredDirectories preferred_;
  std::vector<ReplicaList> present_;  // by directory, during the start: the logs that were found or created
  std::map<LogName, std::deque<Reply<io::Done>>> locked_names_;  // with their waiters
  io::TaskGroup tasks_;                                          // last, so that tasks are destroyed first
};

}  // namespace highwater::engine
