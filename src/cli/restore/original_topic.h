// The topic that is restored, as the backups and the bucket describe it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/recovery/backup/stored_backup.h"
#include "cli/restore/partition_history.h"
#include "cli/tiered/bucket.h"
#include "cli/tiered/saved_topics.h"
#include "common/machines/metadata/image.h"

namespace highwater::tools::topic_restore {

struct Backup {
  std::string path;
  std::shared_ptr<io::Host> host;
  std::shared_ptr<const node::backup::StoredBackup> stored;
  std::string cluster_id = {};
  metadata::ImageHandle image = {};
};
// Newest first. Fails if they are of different clusters. A partition's files are looked at only when it is read.
Result<std::vector<Backup>> open_backups(Session& session, std::span<const std::string> paths);

struct Sources {
  Session& session;
  std::vector<Backup> backups;
  tiered::Bucket* bucket = nullptr;
  std::string prefix = {};  // of the original's objects
};

struct Findings {
  std::vector<std::string> notes;
  std::vector<std::string> losses;  // they need --accept-loss
};

struct OriginalTopic {
  std::string name;
  Uuid id;
  std::int32_t partitions = 0;
  std::int16_t replication_factor = -1;
  configs::ConfigMap settings = {};         // of the newest copy
  std::vector<const Backup*> backups = {};  // that know this id
  std::optional<tiered::SavedTopic> in_bucket = {};
  Findings findings = {};

  Compaction compaction() const;
};

// Without `id`, the name must stand for one id in the backups, or else in the bucket.
Result<OriginalTopic> find_original(const Sources& sources, const std::string& name, std::optional<Uuid> id);

// Adds the copies in `backups`, the longest first. Returns those that have one.
std::vector<const Backup*> add_backup_copies(std::span<const Backup* const> backups,
                                             const tiering::NamedPartition& partition, PartitionHistory& history,
                                             Findings& findings);

// With a plan. It refers to `sources`.
Result<PartitionHistory> find_history(const Sources& sources, const OriginalTopic& original, std::int32_t index,
                                      Findings& findings);

}  // namespace highwater::tools::topic_restore
