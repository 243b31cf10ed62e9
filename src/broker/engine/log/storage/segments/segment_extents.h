// Gaps are normal in a compacted log, so its batches cannot show that a closed segment was cut, lost or replaced by an
// older copy. Such a log keeps the size and the successor of each closed segment in a file (docs/dev/formats/log.md).
//
// The file's name ends in `.deleted`. Apache Kafka and older versions therefore remove it before they change the log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/slice.h"
#include "common/io/errors.h"
#include "common/io/task.h"

namespace highwater::recovery {
struct OpenPlan;
}

namespace highwater::engine {

struct LogState;

inline constexpr std::string_view extents_name = "segment-extents.deleted";

class SegmentExtents {
 public:
  explicit SegmentExtents(const LogState& state) : state_(state) {}

  // Sets Segment::extent of the closed segments. Until this is called, no file is written.
  io::Task<void> load(const recovery::OpenPlan& plan);
  // The folder was listed, and load() need not look for the file.
  void note_no_file() { may_have_file_ = false; }
  // The base offsets of the segments that load() found to differ from the file.
  std::vector<Offset> contradicted() const;
  // The log has gaps, whatever its cleanup.policy says.
  void note_gap() { is_kept_ = true; }
  // Call when a segment is complete, and unless may_save_late(), before the file of the next one is created.
  io::Task<io::IoStatus> save();
  bool may_save_late() const;
  // Around the replacement of the segments with base offsets from `first` to `last`.
  io::Task<io::IoStatus> begin_change(Offset first, Offset last);
  io::Task<void> end_change();

  struct Entry {
    std::uint64_t size = 0;
    Offset next = no_offset;
  };
  using Entries = std::map<Offset, Entry>;
  // Empty if the file is damaged.
  static Entries decode(ByteView file);

 private:
  Slice encode() const;

  const LogState& state_;
  bool is_loaded_ = false;
  bool is_kept_ = false;
  bool may_have_file_ = true;
  std::uint64_t saves_ = 0;
  std::optional<std::uint32_t> saved_checksum_;  // of the file, unless a write is under way
  std::optional<std::uint64_t> saved_cuts_;      // LogState::cuts when the file last had no outdated entry
  Entries contradicted_;                         // they stay in the file until their segments are repaired
  std::optional<std::pair<Offset, Offset>> changing_;
};

}  // namespace highwater::engine
