// The errors and the notifications that a LogStore gives to its callers.
#pragma once

#include <cstdint>
#include <string>

#include "common/foundation/base/ids.h"

namespace highwater::engine {

enum class StoreError : std::uint8_t {
  fenced,        // doubt about this log's files
  rolled_back,   // no space: what was appended has been taken back
  unreadable,    // this read failed; the next may not
  out_of_range,  // below the log's start or above its end
  closed,
};

// The owner of a log. It is called from the log's tasks, and must not destroy the log during a call.
class StoreListener {
 public:
  virtual ~StoreListener() = default;
  // One of the ends moved up.
  virtual void on_progress() = 0;
  // Everything from `end` on is gone. The log takes appends again when on_ready() comes.
  virtual void on_rolled_back(Offset end) = 0;
  virtual void on_ready() = 0;
  virtual void on_fenced(const std::string& reason) = 0;
};

}  // namespace highwater::engine
