#include "broker/machines/recovery/readability.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace highwater::recovery {

namespace {

// How many pieces have an offset, by Access.
using PieceCounts = std::array<std::int64_t, std::to_underlying(Access::missing) + 1>;

struct PieceEdge {
  Offset offset = 0;
  Access access = Access::readable;
  std::int64_t step = 0;
};

Access access_by(const PieceCounts& counts, bool is_below_end) {
  if (counts[std::to_underlying(Access::not_in_log)] > 0) return Access::not_in_log;
  const auto first = std::ranges::find_if(counts, [](std::int64_t count) { return count > 0; }) - counts.begin();
  const bool is_held = first < std::ssize(counts);
  if (!is_below_end) return is_held ? Access::not_in_log : Access::readable;
  return is_held ? static_cast<Access>(first) : Access::missing;
}

}  // namespace

std::string_view access_text(Access access) {
  switch (access) {
    case Access::readable:
      return "can be read";
    case Access::unknown:
      return "could not be checked";
    case Access::archived:
      return "are in an archive storage class";
    case Access::no_key:
      return "cannot be decrypted with this node's keys";
    case Access::suspect:
      return "are in a suspect log (one that may have lost records)";
    case Access::not_in_log:
      return "were uploaded, but are not part of the leader's log";
    case Access::damaged:
      return "are damaged";
    case Access::missing:
      return "are missing";
  }
  std::unreachable();
}

std::vector<LogPiece> find_unreadable(const CheckedLog& log) {
  const Offset end = std::max(log.start, log.end);
  if (log.is_suspect) return {{log.start, end, Access::suspect}};
  std::vector<PieceEdge> edges{{end}};
  for (const LogPiece& piece : log.pieces) {
    const Offset begin = std::max(piece.begin, log.start);
    if (begin >= piece.end) continue;
    edges.push_back({begin, piece.access, 1});
    edges.push_back({piece.end, piece.access, -1});
  }
  std::ranges::sort(edges, {}, &PieceEdge::offset);
  std::vector<LogPiece> found;
  PieceCounts counts{};
  Offset at = log.start;
  for (const PieceEdge& edge : edges) {
    const Access access = edge.offset > at ? access_by(counts, at < end) : Access::readable;
    if (access != Access::readable) {
      if (found.empty() || found.back().end != at || found.back().access != access) found.push_back({at, at, access});
      found.back().end = edge.offset;
    }
    at = edge.offset;
    counts[std::to_underlying(edge.access)] += edge.step;
  }
  return found;
}

}  // namespace highwater::recovery
