// The checkpoint files of one log directory. Owned by LogDirs, on core 0. Kafka: OffsetCheckpointFile.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/manifest_writer.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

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

// One file, or its copy in the manifest, as last read or written.
struct OffsetCheckpoint {
  enum class OnDisk : std::uint8_t { absent, current, unknown };
  std::string_view name;                // of the file; of a copy, the one in which earlier releases and backups have it
  std::optional<OffsetCopy> copy = {};  // it is protected by a checksum
  OffsetsByName offsets = {};
  OnDisk on_disk = OnDisk::unknown;

  std::uint32_t checksum() const;
};

class OffsetCheckpoints {
 public:
  OffsetCheckpoints(io::Reactor& reactor, Logger logger, std::size_t number, std::string root,
                    ManifestWriter& manifest);

  // From now on writes succeed without touching the directory.
  void set_offline() { is_offline_ = true; }

  struct Files {
    OffsetCheckpoint recovery_points{recovery_point_checkpoint_name};
    OffsetCheckpoint high_watermarks{high_watermark_checkpoint_name};
    OffsetCheckpoint log_starts{log_start_checkpoint_name};
    // Also has the starts that the first segment shows. Written before log_starts.
    OffsetCheckpoint protected_starts{protected_starts_name, OffsetCopy::log_starts};
    OffsetCheckpoint compacted{compacted_checkpoint_name};
    OffsetCheckpoint protected_compacted{protected_compacted_name, OffsetCopy::compacted};  // written with `compacted`
  };
  // Call once, before anything is written. A copy that the manifest lacks is read from its
  // own file. An error names the file.
  io::Task<Result<void>> read(OffsetCopies copies);
  // For a new manifest. Requires the Lock.
  OffsetCopies copies() const;
  const Files& files() const { return files_; }

  // Exclusive right to write checkpoints. Hold it from collecting the log positions until they are written, so that
  // stale positions cannot undo a forget().
  class Lock {
   public:
    explicit Lock(OffsetCheckpoints& owner) : owner_(&owner) {}
    Lock(Lock&& other) noexcept : owner_(std::exchange(other.owner_, nullptr)) {}
    Lock& operator=(Lock&&) = delete;
    ~Lock() {
      if (owner_ != nullptr) owner_->unlock();
    }

   private:
    OffsetCheckpoints* owner_;
  };
  io::Task<Lock> lock();
  std::optional<Lock> try_lock();

  struct LogName {
    std::size_t directory = 0;
    std::string topic;
    std::int32_t index = 0;

    auto operator<=>(const LogName&) const = default;
  };
  // Durably removes the checkpoint entries of a name; call before creating a log. Checkpoints have no topic ids, so
  // after a crash the new log would otherwise be recovered with the offsets of an older one.
  void forget(LogName name, Reply<Result<void>> reply);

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

  // Each durably replaces its file if the content changed, and ignores other directories' logs. Requires the Lock.
  io::Task<Result<void>> write_recovery_points(const std::vector<LogPosition>& logs);
  io::Task<Result<void>> write_high_watermarks(const std::vector<LogPosition>& logs);
  io::Task<Result<void>> write_log_starts(const std::vector<LogPosition>& logs);
  io::Task<Result<void>> write_compacted(const std::vector<LogPosition>& logs);
  // Like write_high_watermarks(), but the other entries stay as they are.
  io::Task<Result<void>> update_high_watermarks(const std::vector<LogPosition>& logs);
  // Empties or creates the checkpoints of the log ends if they are damaged or missing. Requires the Lock. The caller
  // syncs the directory.
  io::Task<Result<void>> restore_ends();

 private:
  using Checkpoint = OffsetCheckpoint;
  using OnDisk = OffsetCheckpoint::OnDisk;
  struct Forgotten {
    LogName name;
    Reply<Result<void>> reply;
  };
  io::Task<Result<void>> read_offsets(Checkpoint& checkpoint);
  io::Task<Result<void>> write_offsets(Checkpoint& checkpoint, OffsetsByName offsets);
  io::Task<Result<void>> write_file(Checkpoint& checkpoint, const OffsetsByName& offsets);
  io::Task<Result<void>> write_copy(Checkpoint& checkpoint, const OffsetsByName& offsets);
  enum class Others : std::uint8_t { kept, removed };  // the entries of logs that are not named
  io::Task<Result<void>> write_ends(Checkpoint Files::* which, const std::vector<LogPosition>& logs,
                                    Offset LogPosition::* end, Others others);
  struct Raised {
    std::vector<LogPosition> logs;
    Reply<Result<void>> reply;
  };
  struct Lowered {
    LogEnd log;
    Reply<Result<void>> reply;
  };
  io::Task<void> write_compacted_of(LogEnd log, Reply<Result<void>> reply);
  io::Task<Result<void>> protect_compacted();
  io::Task<void> write_lowered();
  io::Task<Result<void>> write_lower(const std::vector<Lowered>& lowered, Checkpoint Files::* which);
  io::Task<void> write_forgotten();
  io::Task<void> write_raised();
  io::Task<Result<void>> write_log_starts_of(const std::vector<Raised>& raised, Checkpoint Files::* which);
  io::Task<OffsetsByName> starts_of(const std::vector<LogPosition>& logs, Checkpoint Files::* which) const;
  io::Task<Result<void>> write_without(const std::vector<Forgotten>& forgotten, Checkpoint Files::* which);
  void unlock();

  io::Reactor& reactor_;
  Logger logger_;
  std::size_t number_;
  std::string root_;
  ManifestWriter& manifest_;
  bool is_offline_ = false;
  Files files_;
  bool is_locked_ = false;
  std::vector<io::Promise<io::Done>> lock_waiters_;
  std::vector<Forgotten> forgotten_;
  bool forgetting_ = false;
  std::vector<Raised> raised_;
  bool raising_ = false;
  std::vector<Lowered> lowered_;
  bool lowering_ = false;
  io::TaskGroup tasks_;  // last, so that tasks are destroyed first
};

}  // namespace highwater::engine
