#include "engine/log/dirs/lost_logs.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/log/storage/file_names.h"

namespace highwater::engine {

std::string older_copy_text(const DirectoryEvidence& directory) {
  return fmt::format("{} is a copy from before the broker last ran, so any later records are missing", directory.path);
}

bool LostLogs::was_registered(const Uuid& directory) const {
  return previous.has_value() && std::ranges::find(previous->directories, directory) != previous->directories.end();
}

void LostLogs::note_marker(std::size_t directory, BrokerEpoch epoch) {
  DirectoryEvidence& evidence = directories[directory];
  evidence.has_outdated_marker = was_registered(evidence.id) && epoch >= 0 && epoch < previous->epoch;
  // If the two differ, only the marker is wrong.
  evidence.is_older_copy = evidence.has_outdated_marker && evidence.replicas.broker_epoch.value_or(epoch) == epoch;
}

std::optional<std::string> LostLogs::why_incomplete(const Uuid& directory) const {
  const auto found = std::ranges::find(directories, directory, &DirectoryEvidence::id);
  if (found == directories.end())
    return fmt::format("its log directory (id {}) was lost or replaced, with all its records", directory.to_text());
  if (found->is_blank) return fmt::format("{} was emptied, with all its records", found->path);
  if (found->is_older_copy) return older_copy_text(*found);
  return std::nullopt;
}

std::optional<std::string> LostLogs::why_lost(const AbsentReplica& replica) const {
  const std::int32_t index = replica.partition.index;
  for (const DirectoryEvidence& directory : directories) {
    const auto listed = directory.replicas.find(replica.topic, index);
    // Checkpoints have no topic ids, so their entry may be that of a deleted topic or a removed replica.
    if (directory.replicas.topic_ids.contains({replica.topic, index}) && listed != replica.partition.topic_id) continue;
    const std::string folder = join_path(directory.path, partition_directory_name(replica.topic, index));
    if (const auto end = directory.missing.find({replica.topic, index}); end != directory.missing.end())
      return fmt::format("{} is missing, with the records below offset {}", folder, end->second);
    if (listed.has_value()) return fmt::format("{} is missing, with any records that it held", folder);
  }
  if (!previous.has_value()) return std::nullopt;
  if (!replica.directory.is_zero()) return why_incomplete(replica.directory);
  for (const Uuid& directory : previous->directories)
    if (auto why = why_incomplete(directory)) return why;
  return std::nullopt;
}

}  // namespace highwater::engine
