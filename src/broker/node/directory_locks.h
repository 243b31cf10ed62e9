// `.lock` in the root of every log directory: the same lock that Apache Kafka takes, so that never two processes, ours
// or theirs, have one directory. Held until destroyed. Kafka: org.apache.kafka.storage.internals.utils.FileLock.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::node {

class DirectoryLocks {
 public:
  enum class Use : bool { read, write };
  // For `write`, also makes sure that the directory can be written, and on a full disk releases its reserve
  // (reserve_file.h).
  io::Task<io::IoStatus> take(io::FileSystem& files, std::string directory, Use use = Use::write);
  // Why it could not be taken, with the way out.
  static std::string refusal(const std::string& directory, io::IoError error);
  void release() { files_.clear(); }

 private:
  std::vector<std::unique_ptr<io::File>> files_;
};

}  // namespace highwater::node
