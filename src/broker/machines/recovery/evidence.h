// What a start can learn about one log. Drivers fill it in by reading only; decide() in verdict.h draws the
// conclusions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/protocol/records/batch_check.h"

namespace highwater::recovery {

// What the checkpoints of the log's directory and the metadata say about it.
struct OpenPlan {
  bool was_closed_cleanly = false;  // the directory carried the marker of a clean stop
  Offset recovery_point = 0;        // below it everything was flushed
  Offset log_start = 0;
  Offset covered = 0;          // below it a snapshot holds everything: a log that ends there is behind, not damaged
  bool was_compacted = false;  // at some time: offsets may be missing, whatever its settings say now
  // The rest is for the logs of partitions. With `finds_losses`, damage above the recovery point is refused too, and a
  // missing first segment is noticed.
  bool finds_losses = false;
  Offset high_watermark = 0;
  Offset protected_start = no_offset;  // `log_start` as a file with a checksum has it
  bool is_only_replica = false;
  bool has_other_leader = false;
  bool sets_aside = false;  // the sound batches that a cut removes
};

// The files in the root of one log directory that describe the broker's last run.
struct RunEvidence {
  // `lost`: missing or damaged. `final`: the list of replicas has its checksum from a clean stop.
  enum class Checkpoint : std::uint8_t { lost, readable, final };

  std::optional<BrokerEpoch> registration = {};  // the broker's previous one, if it names the directory
  // That run has written the list of replicas and both checkpoints. Unknown of Apache Kafka and earlier releases.
  bool has_written_files = false;
  bool has_marker = false;                 // of a clean stop
  std::optional<BrokerEpoch> marker = {};  // none if it is missing or damaged
  std::optional<BrokerEpoch> list = {};    // likewise
  bool lists_stop = false;                 // the list ends with the line of a clean stop
  bool marker_has_checksums = false;       // that match both checkpoints
  Checkpoint recovery_points = Checkpoint::lost;
  Checkpoint high_watermarks = Checkpoint::lost;
};

// Whether the files of a log directory would show that one of its logs ends early.
enum class Ends : std::uint8_t {
  known,
  in_folders,  // no, but the last run stopped cleanly, which each folder can show
  unknown,
  older_copy,  // no: they are from before the last run
};

// What one log directory shows of a replica that has no folder.
struct DirectoryTrace {
  // `unlisted`: its list of replicas may lack some.
  enum class State : std::uint8_t { current, gone, blank, older_copy, unlisted };
  // In the directory's list of replicas. `other`: the name is that of a deleted topic or a removed replica.
  enum class Listed : std::uint8_t { no, yes, other };

  std::string name;  // its path; its id if it is gone
  State state = State::current;
  bool may_be_assigned = false;  // the metadata of the broker's last run allows that the replica was there
  Listed listed = Listed::no;
  Offset checkpointed_end = 0;
  bool has_journal_entries = false;  // without a release
};

struct FolderEvidence {
  bool exists = true;
  std::vector<DirectoryTrace> traces = {};  // empty if it exists

  bool has_marker = false;  // or the replica is suspect already
  bool is_topic_id_damaged = false;
  bool is_topic_id_listed = false;  // the directory's list of replicas has the expected id for it
  bool has_duplicates = false;      // in other directories
  Ends ends = Ends::known;          // of its directory
  // Its directory has never listed it, and it is assigned to another one: its checkpoint entries have stayed behind.
  bool is_moved = false;
  // That directory is gone or offline, so the journal has stayed behind too.
  bool is_copied = false;

  bool needs_last_run() const { return is_moved || ends != Ends::known; }
  // These are read only then.
  Offset start_by_epochs = 0;   // the log start in leader-epoch-checkpoint, if the first batch shows that it is one
  bool was_replayed = false;    // by `highwater journal replay`, in the assigned directory
  bool ends_as_closed = false;  // its last segment has the index and the snapshot that a clean stop writes
  Epoch last_epoch = no_epoch;  // in leader-epoch-checkpoint
  Epoch leader_epoch = no_epoch;
  bool is_leaderless = false;  // for another reason than this replica's report of a loss
};

// What the replay of a journal has found for one folder. The texts are for people, and name files and positions.
struct JournalEvidence {
  bool is_elsewhere = false;                     // the folder is in another log directory than the journal
  bool has_entries = false;                      // that were replayed
  std::optional<std::string> unknown_loss = {};  // entries are lost, and nothing tells whose they were
  std::optional<std::string> unassigned = {};    // entries that may be its own were not replayed
  std::optional<std::string> hole = {};          // batches below the end of its entries are missing
  std::optional<std::string> conflict = {};      // the segment contradicts an entry or cannot be read
};

// Where the files of a log begin.
struct StartEvidence {
  struct LocalStart {
    Offset log_start = 0;
    Offset local_start = 0;
  };
  std::optional<Offset> first_segment = {};  // none: the folder has no segment
  std::optional<Offset> first_epoch_start = {};
  std::optional<LocalStart> tiered = {};
  std::vector<Offset> orphans = {};  // ascending; indexes below the first segment whose `.log` was not being deleted
};

using records::BatchFault;

// One segment, read up to its first invalid batch. After a clean stop only the end of the last one is read.
struct SegmentEvidence {
  struct LastBatch {
    Offset previous_end = 0;  // of the log before it
    Offset base = 0;
    std::uint64_t position = 0;
    bool is_legacy = false;  // `base` may then be its last offset
  };

  Offset base = 0;
  std::uint64_t valid_bytes = 0;
  Offset end = 0;                       // of the log, behind the last valid batch; may be below `base`
  BatchFault fault = BatchFault::none;  // of what stands at `valid_bytes`
  bool may_be_torn = false;             // by its bytes; false without a fault
  std::optional<LastBatch> last_batch = {};
  std::optional<Offset> next_base = {};  // above `base`
  bool has_records_after = false;        // implies `next_base`
  bool is_shorter_than_recorded = false;
  bool skips_recovery_point = false;  // only after a clean stop

  // An overlap after a gap means that the earlier batch has a wrong base offset, so the log ends before that one.
  Offset certain_end() const {
    const bool follows_gap = last_batch.has_value() && last_batch->base > last_batch->previous_end;
    return fault == BatchFault::overlaps && follows_gap ? last_batch->previous_end : end;
  }
};

// A driver reads the folder, then the start, then one segment after the other, so that memory stays bounded. It asks
// for a verdict after each step, and drops the parts whose actions it has carried out.
struct LogEvidence {
  OpenPlan plan = {};
  // A write is synced before its records count as committed, and before the next segment is begun.
  bool syncs_each_write = true;
  bool is_compacted = false;  // now or at some time
  bool is_tiered = false;
  std::optional<JournalEvidence> journal = {};  // alone, before the broker knows its replicas
  FolderEvidence folder = {};
  std::optional<StartEvidence> start = {};
  std::optional<SegmentEvidence> segment = {};
};

}  // namespace highwater::recovery
