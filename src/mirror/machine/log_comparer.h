// Compares a range of a partition with its copy at the same offsets, by hashes of their committed records.
#pragma once

#include <cstdint>
#include <optional>

#include "common/foundation/base/ids.h"

namespace highwater::mirror {

struct RecordDigest {
  Offset offset = 0;
  std::uint64_t key = 0;      // 0: none
  std::uint64_t content = 0;  // of timestamp, key, value and headers
  bool is_tombstone = false;
  std::int64_t timestamp = 0;
};

struct ComparedRange {
  Offset from = 0, to = 0;
  bool is_compacted = false;  // then a record that only one side has is no difference
};

struct Comparison {
  std::optional<Offset> difference;  // the first one
  std::optional<Offset> common_end;  // follows the last equal record before it
  // A record that only the source has, though it lacks a later one of the copy. Compaction removes older ones first.
  std::optional<Offset> unexplained;
  Epoch last_epoch = no_epoch;  // the source's, of the last offset
};

class LogComparer {
 public:
  explicit LogComparer(ComparedRange range) : range_(range) {}

  // Takes the next record of each side, or null at the end of the range. Returns the offset whose records the caller
  // must pass, or nothing when the result is final.
  std::optional<Offset> take(const RecordDigest* source, const RecordDigest* copy);
  const Comparison& result() const { return result_; }

 private:
  ComparedRange range_;
  Comparison result_;
  std::optional<Offset> only_in_source_;
};

}  // namespace highwater::mirror
