// What the log directories and the previous registration of a broker show about logs that are no longer there: the
// evidence for machines/recovery. Pure.
// Filled by LogDirs while it scans, and dropped at the end of the start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/machines/recovery/verdict.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::engine {

// The broker's last registration, as the metadata has it.
struct PreviousRegistration {
  BrokerEpoch epoch = -1;
  std::vector<Uuid> directories;
  // It was made by a release whose start writes the list of replicas and the checkpoints.
  bool writes_files = false;
};

// An assigned replica for which no log was found.
struct AbsentReplica {
  std::string topic;
  TopicPartition partition;
  Uuid directory;  // as assigned; zero if unassigned
};

struct DirectoryEvidence {
  std::string path;
  Uuid id;
  ReplicaList replicas = {};
  OffsetsByName missing = {};  // the checkpointed ends of logs without a folder
  bool is_blank = false;       // it holds no log, checkpoint or list of replicas
  recovery::RunVerdict run = {};

  bool is_older_copy() const { return run.ends == recovery::Ends::older_copy; }
};

class LostLogs {
 public:
  std::optional<PreviousRegistration> previous;
  std::vector<DirectoryEvidence> directories;  // as in LogDirs

  bool was_start_incomplete = false;  // a directory has the starting note

  // Sets `run` from what the marker and the checkpoints show. The list of replicas must have been read.
  void note_run(std::size_t directory, recovery::RunEvidence files);
  // Whether the previous registration names a directory that is no longer among these.
  bool lacks_directory() const;
  // Whether a log that the directory does not list may have come from such a one.
  bool may_hold_copies(std::size_t directory) const;
  // One for each directory, and for each that the replica may have been in and that is gone.
  std::vector<recovery::DirectoryTrace> traces_of(const AbsentReplica& replica) const;

 private:
  bool was_registered(const Uuid& directory) const;
};

}  // namespace highwater::engine
