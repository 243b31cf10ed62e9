// Decides which offsets of a partition a consumer cannot read. Pure. `status`, `tiered verify` and `backup --verify`
// pass only if the result is empty.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::recovery {

// Of several pieces with an offset, the one that comes first here counts.
enum class Access : std::uint8_t {
  readable,
  unknown,     // the check has failed
  archived,    // in a storage class that must be restored first
  no_key,      // this node cannot decrypt it
  suspect,     // the log serves nothing until it is repaired or its loss is accepted
  not_in_log,  // a copy has the records, but the log ends before them or has begun again without them
  damaged,
  missing,
};
// "are damaged", to follow "offsets 1 to 2".
std::string_view access_text(Access access);

// The offsets [begin, end) in one place, such as a segment.
struct LogPiece {
  Offset begin = 0;
  Offset end = 0;
  Access access = Access::readable;

  bool operator==(const LogPiece&) const = default;
};

struct CheckedLog {
  Offset start = 0;  // what lies below was deleted on purpose
  Offset end = 0;    // the log is known to have reached it
  bool is_suspect = false;
  std::vector<LogPiece> pieces = {};  // local and remote, in any order; they may overlap
};

// In the order of their offsets, with neighbours of equal access joined:
// - offsets in [start, end) that no readable piece has; `missing` if no piece has them;
// - offsets from `end` on that a piece has, as `not_in_log`;
// - those of a `not_in_log` piece from `start` on, even if the log has other records there.
// A suspect log gives one range for all of [start, end), which may be empty.
std::vector<LogPiece> find_unreadable(const CheckedLog& log);

}  // namespace highwater::recovery
