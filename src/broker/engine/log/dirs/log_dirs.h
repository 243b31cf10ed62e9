// The log directories of a node: the startup scan, the checkpoint files and the clean-shutdown marker. Owned by core 0;
// other cores use LogDirsProxy. Formatting, meta.properties and the directory lock belong to node startup. Kafka:
// OffsetCheckpointFile, CleanShutdownFileHandler.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/lost_logs.h"
#include "broker/engine/log/dirs/preferred_directories.h"
#include "broker/engine/log/storage/checkpoint_text.h"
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
  // Evidence for the first verdict on the folder.
  bool is_unlisted = false;
  bool may_be_copied = false;  // unlisted, and from a directory that the broker no longer has
  recovery::Ends ends = recovery::Ends::known;
  // Set when the log is refused as damaged; see OpenFailure.
  std::optional<Offset> damaged_segment;
  Offset known_end = 0;
};

// The offsets of a log that go into the checkpoints.
struct LogPosition {
  std::size_t directory = 0;
  std::string topic;
  std::int32_t index = 0;
  Offset recovery_point = 0;
  Offset high_watermark = 0;
  Offset log_start = 0;
  Offset first_segment = 0;            // durable base offset; log_start is checkpointed only if it is higher
  std::optional<Offset> compacted_to;  // where the next pass of compaction begins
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

  // Exclusive right to write checkpoints. Hold it from collecting the log positions until they are written, so that
  // stale positions cannot undo a forget().
  class CheckpointLock {
   public:
    explicit CheckpointLock(LogDirs& owner) : owner_(&owner) {}
    CheckpointLock(CheckpointLock&& other) noexcept : owner_(std::exchange(other.owner_, nullptr)) {}
    CheckpointLock& operator=(CheckpointLock&&) = delete;
    ~CheckpointLock() {
      if (owner_ != nullptr) owner_->unlock_checkpoints();
    }

   private:
    LogDirs* owner_;
  };
  io::Task<CheckpointLock> lock_checkpoints();

  struct LogName {
    std::size_t directory = 0;
    std::string topic;
    std::int32_t index = 0;

    auto operator<=>(const LogName&) const = default;
  };
  // Durably removes the checkpoint entries of a name; call before creating a log. Checkpoints have no topic ids, so
  // after a crash the new log would otherwise be recovered with the offsets of an older one.
  void forget(LogName name, Reply<Result<void>> reply);
  // What is left of a replica without a log. Nothing after end_start(), when all such replicas are new.
  std::vector<recovery::DirectoryTrace> traces_of(const AbsentReplica& replica) const {
    return lost_logs_.traces_of(replica);
  }
  // Call when the folder of a new log is durable. Replies when the directory's list of replicas durably names it, or
  // cannot be written. During the start it replies at once: end_start() writes the list before any log takes records.
  void note_created(const LogName& name, const Uuid& topic_id, Reply<io::Done> reply);
  // The same for a folder that has come from another directory, but durably also during the start.
  void note_moved(const LogName& name, const Uuid& topic_id, Reply<io::Done> reply);
  // Call when a replica is no longer assigned to this broker, so that it is new if it is assigned again.
  void note_removed(const std::string& topic, const TopicPartition& partition);
  // Call when every assigned replica is opened, and marked if it is suspect. Rewrites the lists of replicas, and the
  // checkpoints of the log ends that are missing or damaged.
  io::Task<void> end_start(BrokerEpoch epoch);

  // Serializes the use of a folder name, because topics with the same name and different ids may be created on
  // different cores. Hold the lock from checking the path until partition.metadata is written. Replies once locked.
  void lock_name(LogName name, Reply<io::Done> reply);
  void unlock_name(const LogName& name);

  // Replies when the start offsets of these logs are durably checkpointed. Concurrent calls share a write.
  void raise_log_starts(std::vector<LogPosition> logs, Reply<Result<void>> reply);

  struct LogEnd {
    LogName name;
    Offset end = 0;
    // The checkpoints that lower_ends() lowers.
    enum class Of : std::uint8_t { all, all_but_start, start };
    Of of = Of::all;
  };
  // Replies when no durable checkpoint of the log exceeds `end`. Concurrent calls share a write.
  void lower_ends(LogEnd log, Reply<Result<void>> reply);
  // Replies when the cleaner checkpoint is written. If it is lost, the same range is merely compacted again.
  void note_compacted(LogEnd log, Reply<Result<void>> reply);

  // Stops all writes to the directory for the lifetime of the process.
  void set_offline(std::size_t number) { offline_[number] = true; }
  bool is_offline(std::size_t number) const { return offline_[number]; }

  // Each durably replaces its file in every directory where the content changed. Requires the CheckpointLock.
  io::Task<Result<void>> checkpoint_recovery_points(const std::vector<LogPosition>& logs);
  io::Task<Result<void>> checkpoint_high_watermarks(const std::vector<LogPosition>& logs);
  io::Task<Result<void>> checkpoint_log_starts(const std::vector<LogPosition>& logs);
  io::Task<Result<void>> checkpoint_compacted(const std::vector<LogPosition>& logs);
  // Like checkpoint_high_watermarks(), but the other entries stay as they are.
  io::Task<Result<void>> update_high_watermarks(const std::vector<LogPosition>& logs);
  // The directory gets no clean-shutdown marker, because it holds a log that was not opened.
  void keep_unclean(std::size_t number) { stays_unclean_[number] = true; }
  // Removes the journals and writes the clean-shutdown markers. Call after all logs of the `closed` directories are
  // closed and checkpointed. An offline directory gets no marker, so its logs are recovered when it returns
  // (LogManager.shutdown).
  io::Task<Result<void>> mark_clean(BrokerEpoch epoch, std::vector<std::size_t> closed);

 private:
  enum class OnDisk : std::uint8_t { absent, current, unknown };
  struct Checkpoint {
    OffsetsByName offsets;
    OnDisk on_disk = OnDisk::unknown;
    bool is_protected = false;  // by a checksum
  };
  struct Checkpoints {
    Checkpoint recovery_points;
    Checkpoint high_watermarks;
    Checkpoint log_starts;
    // Also has the starts that the first segment shows. Written before log_starts.
    Checkpoint protected_starts{.offsets = {}, .is_protected = true};
    Checkpoint compacted;
    Checkpoint protected_compacted{.offsets = {}, .is_protected = true};  // written with `compacted`
  };
  struct ListLines {
    std::string lines;
    std::vector<Reply<io::Done>> waiters;
    std::optional<io::Promise<io::Done>> stop_waiter;  // until all are written
    bool is_writing = false;
  };
  struct Forgotten {
    LogName name;
    Reply<Result<void>> reply;
  };
  io::Task<Result<std::optional<BrokerEpoch>>> open_one(std::size_t number, std::vector<FoundLog>& found);
  io::Task<Result<void>> read_checkpoints(std::size_t number);
  io::Task<Result<void>> read_offsets(std::string path, Checkpoint& checkpoint);
  io::Task<Result<void>> read_topic_ids(std::span<FoundLog> logs);
  io::Task<Result<void>> note_topic_id(FoundLog& log, io::IoResult<Slice> text);
  io::Task<Result<std::optional<BrokerEpoch>>> examine_run(std::size_t number);
  io::Task<Result<void>> begin_run(std::size_t number);
  io::Task<Result<void>> write_run_files(std::size_t number, const DirectoryEvidence& evidence, ReplicaList list);
  void add_checkpointed(FoundLog& log) const;
  void note_missing(std::size_t number, const std::vector<io::DirectoryEntry>& entries,
                    std::span<const FoundLog> found);
  void append_lines(std::size_t number, const std::string& lines);
  io::Task<void> write_lines(std::size_t number);
  io::Task<Result<void>> write_offsets(std::string path, Checkpoint& checkpoint, OffsetsByName offsets);
  io::Task<Result<void>> write_file(std::string path, Checkpoint& checkpoint, const OffsetsByName& offsets);
  io::Task<Result<void>> write_all(std::string_view name, Checkpoint Checkpoints::* which,
                                   std::vector<OffsetsByName> by_directory);
  enum class Others : std::uint8_t { kept, removed };  // the entries of logs that are not named
  io::Task<Result<void>> write_ends(std::string_view name, Checkpoint Checkpoints::* which,
                                    const std::vector<LogPosition>& logs, Offset LogPosition::* end, Others others);
  struct Raised {
    std::vector<LogPosition> logs;
    Reply<Result<void>> reply;
  };
  struct Lowered {
    LogEnd log;
    Reply<Result<void>> reply;
  };
  io::Task<void> write_compacted(LogEnd log, Reply<Result<void>> reply);
  io::Task<Result<void>> protect_compacted(std::size_t number);
  io::Task<void> write_lowered();
  io::Task<Result<void>> write_lower(const std::vector<Lowered>& lowered, std::string_view name,
                                     Checkpoint Checkpoints::* which);
  io::Task<void> write_forgotten();
  io::Task<void> write_raised();
  io::Task<Result<void>> write_log_starts_of(const std::vector<Raised>& raised, std::string_view name,
                                             Checkpoint Checkpoints::* which);
  io::Task<std::vector<OffsetsByName>> starts_of(const std::vector<LogPosition>& logs,
                                                 Checkpoint Checkpoints::* which) const;
  io::Task<Result<void>> write_without(const std::vector<Forgotten>& forgotten, std::string_view name,
                                       Checkpoint Checkpoints::* which);
  void unlock_checkpoints();

  io::Reactor& reactor_;
  Logger logger_;
  std::vector<Directory> all_;
  std::optional<BrokerEpoch> previous_epoch_;
  std::vector<Checkpoints> checkpoints_;  // by directory, as last read or written
  std::vector<bool> offline_;             // by directory
  std::vector<bool> stays_unclean_;
  bool is_locked_ = false;
  std::vector<io::Promise<io::Done>> lock_waiters_;
  LostLogs lost_logs_;
  PreferredDirectories preferred_;
  std::vector<ReplicaList> present_;  // by directory, during the start: the logs that were found or created
  std::vector<ListLines> unwritten_;  // by directory, after it
  std::vector<Forgotten> forgotten_;
  bool forgetting_ = false;
  std::vector<Raised> raised_;
  bool raising_ = false;
  std::vector<Lowered> lowered_;
  bool lowering_ = false;
  std::map<LogName, std::deque<Reply<io::Done>>> locked_names_;  // with their waiters
  io::TaskGroup tasks_;                                          // last, so that tasks are destroyed first
};

}  // namespace highwater::engine
