// The file systems that this core writes to, as far as one call can sync all their files: syncfs(2) costs about as much
// as fdatasync(2) of two files, however many it covers.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/time.h"
#include "common/io/errors.h"
#include "common/io/linux/descriptor.h"

namespace highwater::io {

class SyncOperation;

class Volume {
 public:
  explicit Volume(Descriptor directory);
  ~Volume();

  // Everything that was written to the file system so far is on the disk afterwards. `files` are the files and
  // directories that wait for it. The kernel tells of each write-back that failed since this volume was made, but only
  // once: after a failed commit, ext4 lets the sync of a lost file succeed.
  IoStatus sync(std::span<const int> files) const;

  // The rest belongs to SharedSyncs and is touched on the loop only.
  std::vector<std::unique_ptr<SyncOperation>> waiting;
  std::size_t alone = 0;    // syncs of one file each that are under way
  bool is_syncing = false;  // as a whole
  bool has_failed = false;  // from then on every sync fails (rule W11)
  Instant only_alone_until;
  bool is_listed = false;  // among those with something waiting

 private:
  Descriptor directory_;
};

// Beyond it syncs go file by file.
inline constexpr std::size_t volumes_max = 64;

// Used where files are opened, on the file thread and its helpers.
class Volumes {
 public:
  // Null where only a sync of each file is known to be safe.
  std::shared_ptr<Volume> volume_of(int file, const std::string& path);

 private:
  std::mutex mutex_;
  std::vector<std::pair<dev_t, std::shared_ptr<Volume>>> by_device_;
};

}  // namespace highwater::io
