// The metadata that one file of a `__cluster_metadata-0` folder makes: a snapshot, or the log from its beginning.
// Kafka: org.apache.kafka.metadata.util.SnapshotFileReader.
#pragma once

#include <string>

#include "common/machines/metadata/image.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// The lock of the log directory in which a file lies. Not taken where there is none to take: the file was copied away.
class DirectoryLock {
 public:
  // Refuses while a node has the directory.
  static Outcome<DirectoryLock> take(const std::string& path);
  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&&) = delete;
  ~DirectoryLock();

 private:
  explicit DirectoryLock(int file) : file_(file) {}

  int file_;  // -1: nothing is locked
};

// Records that cannot be read are told on stderr and left out, as Apache's shell does.
Outcome<metadata::ImageHandle> read_metadata(const std::string& path);

}  // namespace highwater::tools
