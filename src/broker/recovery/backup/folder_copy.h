// The partitions of a backup, as copies for the recovery plan. Reads the last segment of each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/machines/restore/history_plan.h"
#include "broker/recovery/backup/stored_backup.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

struct FolderCopy {
  std::string folder;  // TOPIC-PARTITION
  restore::Copy copy;  // named "the backup"; its known_end is the end of the log
  // Both by extent. Bytes of a file behind the size in `segments` do not belong to the backup.
  std::vector<std::string> segment_paths = {};
  std::vector<StoredFile> segments = {};
  Offset noted_end = 0;  // of the log when the backup was taken; 0 if the manifest lacks it, as those of 1.0.0 do
  Offset checkpointed_end = 0;                               // only if the end of the log is lost
  std::optional<std::uint32_t> metadata_crc = std::nullopt;  // of partition.metadata, in the manifest
  bool has_gaps = false;                                     // it is compacted, or a copy of such a log
  // Where the last batches begin in their file, if their offsets may be wrong although they rise.
  std::optional<std::uint64_t> misplaced_at = std::nullopt;
  // The first damaged offset of the last segment, if sound batches follow it.
  std::optional<Offset> damaged_from = std::nullopt;
};

// `directory` is the number in the manifest. Without such a folder, the copy has no extents.
Result<FolderCopy> describe_folder(const StoredBackup& stored, std::size_t directory, std::string folder);
// All but the metadata log, by directory and name.
Result<std::vector<FolderCopy>> describe_folders(const StoredBackup& stored);

}  // namespace highwater::node::backup
