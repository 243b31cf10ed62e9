// Syncs several files for about the price of one: writes all their data, waits for it, and only then runs their
// fdatasync calls, all at once. These share one commit of the file system and its flushes. Unlike syncfs, that leaves
// the dirty pages of other files alone. Each file gets the result of its own calls.
#pragma once

#include <memory>
#include <vector>

#include "common/io/linux/background.h"
#include "common/io/linux/file_operation.h"
#include "common/io/linux/shared_syncs.h"

namespace highwater::io {

class GroupSyncs {
 public:
  // `alone` carries out a sync that the kernel does not accept as asynchronous I/O.
  GroupSyncs(Inbox& inbox, SharedSyncs::Start alone);
  ~GroupSyncs();

  // `kind` is data_in_group or data_in_background. The descriptor limit bounds how many wait.
  void add(std::unique_ptr<SyncOperation> operation, SyncKind kind);
  // Somebody waits for the background sync of this file, if there is one. It goes alone if its group has not begun to
  // write it; that group ends after the files that it has begun.
  void hurry(int fd);
  // To be called at the end of each turn.
  void begin();
  // Nothing waits afterwards; later syncs go alone.
  void stop();

 private:
  struct Lane;
  class Group;

  Inbox& inbox_;
  SharedSyncs::Start alone_;
  std::vector<std::unique_ptr<Lane>> lanes_;  // at most two for each volume, and two for the files without one
  bool is_stopping_ = false;
};

}  // namespace highwater::io
