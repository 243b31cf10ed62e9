// The operations on a LogStore's segments that checks and repairs need. A handle: the store must outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

class SegmentAccess {
 public:
  explicit SegmentAccess(LogStore& store) : store_(store) {}

  // Changes whenever written bytes are cut or replaced. What was read before that proves nothing.
  std::uint64_t version() const { return store_.version(); }
  std::uint64_t replacements() const { return store_.replacements(); }
  // Meanwhile a segment's path may name another file.
  bool is_replacing() const { return store_.is_replacing(); }
  // The segment that holds `offset`, or the first one.
  Segment& holding(Offset offset) const { return *store_.segment_at(offset); }
  // Null if no segment begins there.
  Segment* find(Offset base) const;
  // Null behind the last one.
  Segment* after(Offset base) const { return store_.segment_after(base); }
  // The offsets in the segment's file are below this.
  Offset limit_of(const Segment& segment) const { return store_.limit_of(segment); }
  io::Task<io::IoStatus> load_indexes(Segment& segment) const { return store_.reader().load_indexes(segment); }
  SegmentRules index_rules() const { return store_.segment_rules(); }

  // Whether the segment will never be appended to again, short of a truncation.
  bool is_closed(const Segment& segment) const;
  // Rolls the log if this is its active segment. It is closed a moment later.
  void begin_closing(const Segment& segment);

  // An empty segment that belongs to no log yet.
  std::unique_ptr<Segment> make_segment(Offset base) const;
  struct Rewritten {
    std::unique_ptr<Segment> segment;  // with its offset and time index
    std::unique_ptr<io::File> file;    // synced
    std::string path;
    std::uint64_t version = 0;  // when the old file was read
    bool has_gaps = false;      // that no replica can fill
  };
  // Puts a file in the place of the closed segment with the same base. False if the log has changed or is busy.
  io::Task<bool> exchange(Rewritten fresh);
  // Adds a closed segment without batches in a gap, to be repaired. False if the log is busy or the disk fails.
  io::Task<bool> add_empty(Offset base);

 private:
  bool is_busy() const { return !store_.ready() || store_.is_replacing() || store_.is_removing(); }
  io::Task<io::IoStatus> swap_in(Rewritten& fresh);

  LogStore& store_;
};

}  // namespace highwater::engine
