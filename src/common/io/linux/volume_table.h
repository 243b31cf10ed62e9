// What the cores of a node share about its volumes, that is its file systems. Any thread may use it.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/mutex.h"

namespace highwater::io {

// Which calls on a volume's files the event loop makes itself (docs/dev/decisions/0002).
enum class LoopAccess : std::uint8_t {
  unguarded,  // not a node: small reads and writes, even if they block
  guarded,    // reads that need no disk; and small writes, during which the standby thread can take the loop
  none,       // not ext4 or XFS, beside other volumes: even fstat may wait for a server
};

class VolumeState {
 public:
  // From then on every sync fails (rule W11): the kernel reports a failed commit only to those who wait for it.
  void fail() { has_failed_ = true; }
  bool has_failed() const { return has_failed_; }

  // Remove a descriptor before it is closed.
  void add_file(int fd);
  void remove_file(int fd);
  // What is allocated beyond the ends of those files. XFS reports it as used, but releases it when a write needs it.
  std::uint64_t preallocated_bytes();

 private:
  std::atomic<bool> has_failed_ = false;
  Mutex mutex_;
  std::set<int> files_ HW_GUARDED_BY(mutex_);
};

class VolumeTable {
 public:
  // Blocks. A directory that does not exist yet is on the volume of its nearest ancestor.
  explicit VolumeTable(const std::vector<std::string>& directories = {});

  // By volume number. If the directories are on several volumes, number 0 stands for all other paths.
  const std::vector<LoopAccess>& access() const { return access_; }
  // From the text of the path alone.
  std::size_t number_of(std::string_view path) const;
  std::shared_ptr<VolumeState> state_of(dev_t device);

 private:
  struct Root {
    std::string path;  // without a final slash
    std::size_t number;
  };

  std::vector<Root> roots_;  // longest first
  std::vector<LoopAccess> access_;
  Mutex mutex_;
  std::map<dev_t, std::shared_ptr<VolumeState>> states_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::io
