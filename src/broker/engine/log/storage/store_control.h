// What the parts of a LogStore may ask of it beyond its public calls, and the errors that they share.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/log/storage/segments/segment.h"
#include "common/foundation/base/result.h"
#include "common/io/task.h"

namespace highwater::engine {

class LogStore;

enum class StoreError : std::uint8_t {
  fenced,        // doubt about this log's files
  rolled_back,   // no space: what was appended has been taken back
  unreadable,    // this read failed; the next may not
  out_of_range,  // below the log's start or above its end
  closed,
};

// By base offset; the last one is active.
using SegmentList = std::vector<std::unique_ptr<Segment>>;

class StoreControl {
 public:
  virtual void fence(std::string reason) = 0;
  virtual void wake_idle_waiters() = 0;
  // The segment has left the list. Adds its files to `paths`.
  virtual void retire(std::unique_ptr<Segment> segment, std::vector<std::string>& paths) = 0;
  virtual io::Task<io::IoStatus> write_indexes(Segment& segment) = 0;

  // The leader epoch checkpoint.
  virtual bool has_epochs_file() const = 0;
  virtual io::Task<void> record_start() = 0;
  virtual io::Task<io::IoStatus> remove_epochs_file() = 0;

 protected:
  ~StoreControl() = default;
};

}  // namespace highwater::engine
