// A transaction index has no checksum, and a missing one looks like a segment without aborts. So before anybody relies
// on entries that were read from files, they are compared with the markers in the log, and rebuilt if they differ.
//
// A check reads from the wanted offset to the markers of the transactions there. One runs at a time, in the background,
// and does not keep the log open.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/io/task.h"

namespace highwater::engine {

struct LogState;
class Segment;
class SegmentReplacer;
class TieredLog;
class TxnOutcomes;

class TxnIndexCheck {
 public:
  TxnIndexCheck(LogState& state, SegmentReplacer& replacer, TieredLog& tiered)
      : state_(state), replacer_(replacer), tiered_(tiered) {}

  // The entries whose markers lie below `end` come from files, or describe segments that were replaced.
  void distrust_below(Offset end);
  Offset distrusted_end() const;
  // The indexes are right for the batches that begin in [from, result).
  Offset checked_until(Offset from) const;

  struct Checked {
    Offset until = 0;                    // as checked_until()
    Offset damaged_segment = no_offset;  // set if its damage prevents the check
  };
  // `from` is the base offset of a batch. Without a result by `deadline`, the check goes on for the next caller.
  io::Task<Checked> check(Offset from, Instant deadline);
  // For whoever has read all batches below distrusted_end() anyway, while no segment was cut or replaced.
  void check_with(const TxnOutcomes& whole_log);

 private:
  enum class Until : std::uint8_t { decided, distrusted_end };
  enum class End : std::uint8_t { enough, end_of_segment, damaged, log_changed };
  struct Scan;
  struct Obstacle {
    Offset from = 0;
    Offset segment = 0;
    Instant expires;
  };

  io::Task<void> run(Offset from);
  io::Task<void> add_remote_transactions(Scan& scan);
  io::Task<End> read_log(Scan& scan);
  io::Task<End> read_segment(Scan& scan, const Segment& segment, std::uint64_t position);
  io::Task<End> rebuild(Scan& scan);
  io::Task<void> write_files();
  bool agrees(const TxnOutcomes& outcomes) const;
  void note_checked(Offset from, Offset until);

  LogState& state_;
  SegmentReplacer& replacer_;
  TieredLog& tiered_;
  Offset distrusted_end_ = 0;
  std::map<Offset, Offset> checked_;  // disjoint ranges [first, past)
  std::optional<Obstacle> obstacle_;
  bool is_running_ = false;
  bool must_rebuild_ = false;
};

}  // namespace highwater::engine
