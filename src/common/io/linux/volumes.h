// The file systems that this core writes to, and how far their syncs can be trusted (docs/dev/decisions/0003).
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"
#include "common/io/errors.h"
#include "common/io/linux/descriptor.h"
#include "common/io/linux/volume_table.h"

namespace highwater::io {

class SyncOperation;

// After a failed commit, ext4 lets the sync of a lost file succeed until something tries to change its metadata. An
// attempt to replace this extended attribute, which no file has, is such a change: it then fails with EROFS or EIO.
inline constexpr const char* probe_attribute = "user.highwater.absent";

class Volume {
 public:
  struct Traits {
    bool syncs_whole = false;   // syncfs reports every failure that a sync of each file would
    bool needs_probe = false;   // after each sync; see probe_attribute
    bool preallocates = false;  // see VolumeState::preallocated_bytes()
  };
  // Each core has its own `directory`, because syncfs reports a failed write-back once per descriptor.
  Volume(Descriptor directory, Traits traits, std::shared_ptr<VolumeState> state);
  ~Volume();

  const Traits& traits() const { return traits_; }
  VolumeState& state() const { return *state_; }
  int directory() const { return directory_.get(); }

  // Needs `syncs_whole`, and costs about as much as fdatasync of two files. Everything that was written to the file
  // system so far is on the disk afterwards. `files` are the files and directories that wait for it.
  IoStatus sync(std::span<const int> files) const;
  // After a sync has succeeded: whether that can be believed. Blocks.
  IoStatus confirm() const;
  // Both take an errno, and fail the volume unless it concerns only that call.
  void on_sync_error(int error) const;
  void on_probe_error(int error) const;

  // The rest belongs to SharedSyncs and is touched on the loop only.
  std::vector<std::unique_ptr<SyncOperation>> waiting;
  std::size_t alone = 0;    // syncs of one file each that are under way
  bool is_syncing = false;  // as a whole
  Instant only_alone_until;
  bool is_listed = false;  // among those with something waiting

 private:
  Descriptor directory_;
  mutable Mutex whole_sync_;  // of two calls at once, only one would get the error
  Traits traits_;
  std::shared_ptr<VolumeState> state_;
};

// Beyond it syncs go file by file.
inline constexpr std::size_t volumes_max = 64;

// Used where files are opened, on the file thread and its helpers.
class Volumes {
 public:
  explicit Volumes(std::shared_ptr<VolumeTable> table = std::make_shared<VolumeTable>()) : table_(std::move(table)) {}

  VolumeTable& table() const { return *table_; }
  // Null beyond volumes_max, or if the file cannot be examined. The `path` of a directory ends with a slash.
  std::shared_ptr<Volume> volume_of(int file, const std::string& path);

 private:
  std::shared_ptr<VolumeTable> table_;
  std::mutex mutex_;
  std::vector<std::pair<dev_t, std::shared_ptr<Volume>>> by_device_;
};

}  // namespace highwater::io
