// What the log directories and the previous registration of a broker show about logs that are no longer there. Pure.
// Filled by LogDirs while it scans, and dropped at the end of the start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/log/dirs/replica_list.h"
#include "engine/log/storage/checkpoint_text.h"
#include "foundation/base/ids.h"
#include "foundation/base/uuid.h"

namespace highwater::engine {

// The broker's last registration, as the metadata has it.
struct PreviousRegistration {
  BrokerEpoch epoch = -1;
  std::vector<Uuid> directories;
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
  // Its clean-shutdown marker is from before the previous registration, although each start removes the marker.
  bool has_outdated_marker = false;
  bool is_older_copy = false;  // and the list of replicas is as old as the marker
};

class LostLogs {
 public:
  std::optional<PreviousRegistration> previous;
  std::vector<DirectoryEvidence> directories;  // as in LogDirs

  // Sets has_outdated_marker and is_older_copy. The list of replicas must have been read.
  void note_marker(std::size_t directory, BrokerEpoch epoch);
  // Why the replica counts as lost; nothing if it is new.
  std::optional<std::string> why_lost(const AbsentReplica& replica) const;

 private:
  bool was_registered(const Uuid& directory) const;
  // Why the directory may lack any of its logs.
  std::optional<std::string> why_incomplete(const Uuid& directory) const;
};

std::string older_copy_text(const DirectoryEvidence& directory);

}  // namespace highwater::engine
