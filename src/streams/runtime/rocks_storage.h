// A task's RocksDB database, created at the first write. It has no write-ahead log, since the changelog is one: after a
// crash it holds an earlier checkpoint. A corrupt database is deleted, so that the task restores from the changelog.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "streams/state/storage.h"

namespace rocksdb {
class Cache;
}

namespace highwater::streams {

using BlockCache = std::shared_ptr<rocksdb::Cache>;
BlockCache create_block_cache(std::size_t bytes);

class DiskStorage : public Storage {
 public:
  // `identity` names the topics that the content came from. A database with another one is deleted. A flush
  // starts a full compaction if a file is older than `compaction_interval_ms`; 0 for never.
  static Result<std::unique_ptr<DiskStorage>> open(std::string directory, std::string identity, const BlockCache& cache,
                                                   std::int64_t compaction_interval_ms = 0);

  // Moves what was written from memory to disk.
  virtual Result<void> flush() = 0;
  // After flush(): frees the descriptors and memory of a database that was not read since the previous call. The next
  // use opens it again.
  virtual void close_if_unused() = 0;
  // After flush(): the same for any database, if the process is short of memory or descriptors.
  virtual void close_if_crowded() = 0;
  virtual bool is_open() const = 0;
  // Between these two, a read leaves out what is not in memory. The second returns whether none had to.
  virtual void avoid_disk() = 0;
  virtual bool allow_disk() = 0;
  // The destructor deletes an invalid database.
  virtual void invalidate() = 0;
  virtual bool is_invalid() const = 0;
};

}  // namespace highwater::streams
