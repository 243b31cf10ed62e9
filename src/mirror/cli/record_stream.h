// The committed records of one partition, in order, reduced to what a comparison needs.
#pragma once

#include <cstdint>
#include <optional>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"

namespace highwater::mirror_cli {

struct RecordDigest {
  Offset offset = 0;
  std::int64_t timestamp = -1;
  std::uint64_t content = 0;         // hash of key, value, headers and timestamp
  std::optional<std::uint64_t> key;  // hash
  bool is_tombstone = false;
};

class RecordStream {
 public:
  // Below the log start, it continues there.
  virtual void seek(Offset offset) = 0;
  // The next record, or null if there is none below `end` and the last stable offset. Valid until pop() or seek().
  virtual Result<const RecordDigest*> peek(Offset end) = 0;
  virtual void pop() = 0;

  // As of the latest read.
  virtual Offset log_start() const = 0;
  virtual Offset stable_end() const = 0;

 protected:
  ~RecordStream() = default;
};

}  // namespace highwater::mirror_cli
