// The offsets that a leader's log lacks, as a follower has seen them in fetch responses. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"

namespace highwater::engine {

// The whole batches of one response.
struct FetchedRange {
  ByteView batches;
  Offset from = 0;            // as asked for
  bool is_compacted = false;  // otherwise the empty batches of `accept-loss` are no gaps
  // The leader has not committed these batches of a mirror, so their gaps are the source's and not from its compaction.
  bool is_as_mirrored = false;

  bool has_gap() const;
  // Behind the last batch.
  Offset end() const;
};

class OffsetGaps {
 public:
  // A span ends after this many bytes, and at the end of its response. So a later response can hold all of it.
  static constexpr std::size_t span_bytes = std::size_t{256} << 10;
  // 24 MiB, for at least 256 GiB of log with the default fetch size. Later gaps stay unknown.
  static constexpr std::size_t spans_max = std::size_t{1} << 20;

  // Replaces what was noted from `range.from` on.
  void note(const FetchedRange& range);

  struct Match {
    std::size_t bytes = 0;  // of the first batches, which have only gaps that were noted
    bool differs = false;   // otherwise the rest, if there is one, ends within a span
  };
  // For an empty log, a span that begins before the range counts as matched.
  enum class Follower : std::uint8_t { empty, has_records };
  Match match(const FetchedRange& range, Follower follower) const;

 private:
  // Compaction only removes records, so an equal count means the same records.
  struct Span {
    Offset first = 0;
    Offset end = 0;
    std::int64_t missing = 0;
  };
  std::vector<Span> spans_;  // ascending and disjoint
};

}  // namespace highwater::engine
