// Finds the records of a backup that retention would delete as soon as the restored node runs.
#pragma once

#include <cstdint>
#include <string>

#include "broker/recovery/backup/stored_backup.h"
#include "common/foundation/base/result.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/metadata/image.h"

namespace highwater::node::backup {

// The topics' retention by time, as a node with this metadata and configuration applies it.
class TopicRetention {
 public:
  static io::Task<Result<TopicRetention>> read(io::Reactor& reactor, std::string metadata_path,
                                               const configs::BrokerSettings& settings);

  const metadata::MetadataImage& image() const { return *image_; }
  // Whether the segment that has `offset` has expired. Reads at most that segment.
  bool has_expired(const std::string& topic, const StoredBackup& stored, const StoredFolder& folder,
                   Offset offset) const;

 private:
  TopicRetention(metadata::ImageHandle image, const configs::BrokerSettings& settings);

  metadata::ImageHandle image_;
  configs::TopicSettings defaults_;
};

// `unreplicated`: the other partitions get their records and their log start from the running cluster.
enum class RestoredLogs : std::uint8_t { all, unreplicated };

// The failure names those topics and the remedies. Reads at most the first segment of each log. Damaged files are left
// for the restore to report.
Result<void> check_expiry(const StoredBackup& stored, const configs::BrokerSettings& settings, RestoredLogs logs);

}  // namespace highwater::node::backup
