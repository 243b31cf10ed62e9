// Counts, for one core and log directory, the disk operations that appends wait for.
// recovery/repair/disk_monitor.h samples the counts to find a disk that hangs or is full.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace highwater::engine {

class DiskBudget;
class DiskQueue;

struct DiskActivity {
  // Counts as pending while it exists.
  class Operation {
   public:
    enum class Kind : bool { write, sync };
    Operation(DiskActivity& activity, Kind kind) : activity_(activity), kind_(kind) { ++pending(); }
    ~Operation() {
      --pending();
      // Writes to the page cache succeed while syncs hang.
      if (kind_ == Kind::sync || activity_.pending_syncs == 0) ++activity_.progress;
    }
    Operation(const Operation&) = delete;
    Operation& operator=(const Operation&) = delete;

   private:
    std::uint64_t& pending() { return kind_ == Kind::sync ? activity_.pending_syncs : activity_.pending_writes; }

    DiskActivity& activity_;
    Kind kind_;
  };

  std::uint64_t pending_writes = 0;
  std::uint64_t pending_syncs = 0;
  std::uint64_t progress = 0;        // rises while the disk completes operations
  std::uint64_t no_space = 0;        // writes that failed
  bool wants_check = false;          // a log could not be opened, for want of space or of descriptors
  bool is_stalled = false;           // set by the monitor; followers do not fetch meanwhile
  DiskBudget* budget = nullptr;      // null if the directory has no reserve
  std::shared_ptr<DiskQueue> queue;  // null if the directory has no scheduler
};

// By the path of the log directory. Entries are never removed.
using DiskActivities = std::map<std::string, DiskActivity>;

}  // namespace highwater::engine
