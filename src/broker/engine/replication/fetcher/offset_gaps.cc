#include "broker/engine/replication/fetcher/offset_gaps.h"

#include <algorithm>
#include <optional>

#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

// One batch and the offsets before it.
struct GapStep {
  Offset first = 0;
  Offset end = 0;
  std::int64_t missing = 0;
  std::size_t end_position = 0;
};

class GapScanner {
 public:
  explicit GapScanner(const FetchedRange& range)
      : scanner_(range.batches), next_(range.from), is_compacted_(range.is_compacted) {}

  std::optional<GapStep> next() {
    const auto batch = scanner_.next();
    if (!batch.has_value()) return std::nullopt;
    // An entry in an old format names only its last offset.
    const Offset last = batch->has_header() ? batch->view().last_offset() : batch->first_field();
    GapStep step{next_, std::clamp<Offset>(last, next_ - 1, INT64_MAX - 1) + 1, 0, scanner_.position()};
    if (batch->has_header()) step.missing = std::max<std::int64_t>(step.end - step.first - filled(batch->view()), 0);
    next_ = step.end;
    return step;
  }

 private:
  std::int64_t filled(const records::BatchView& batch) const {
    const bool is_accepted_loss =
        batch.record_count() == 0 && batch.max_timestamp() == records::no_timestamp && !batch.has_producer_id();
    const std::int64_t count =
        is_accepted_loss && !is_compacted_ ? std::int64_t{batch.last_offset_delta()} + 1 : batch.record_count();
    return std::max<std::int64_t>(count, 0);
  }

  records::BatchScanner scanner_;
  Offset next_;
  bool is_compacted_;
};

}  // namespace

bool FetchedRange::has_gap() const {
  if (is_as_mirrored) return false;
  GapScanner scanner(*this);
  while (const auto step = scanner.next())
    if (step->missing > 0) return true;
  return false;
}

Offset FetchedRange::end() const {
  Offset behind = from;
  GapScanner scanner(*this);
  while (const auto step = scanner.next()) behind = step->end;
  return behind;
}

void OffsetGaps::note(const FetchedRange& range) {
  while (!spans_.empty() && spans_.back().end > range.from) spans_.pop_back();
  std::size_t open_until = 0;  // the position up to which the last span may grow
  GapScanner scanner(range);
  while (const auto step = scanner.next()) {
    if (step->missing == 0) continue;
    if (step->end_position <= open_until) {
      spans_.back().end = step->end;
      spans_.back().missing += step->missing;
    } else if (spans_.size() < spans_max) {
      spans_.push_back({step->first, step->end, step->missing});
      open_until = step->end_position + span_bytes;
    }
  }
}

OffsetGaps::Match OffsetGaps::match(const FetchedRange& range, Follower follower) const {
  Match matched;
  auto span = std::ranges::upper_bound(spans_, range.from, {}, &Span::end);
  bool is_exempt = follower == Follower::empty && span != spans_.end() && span->first < range.from;
  std::int64_t missing = 0;  // in `span`, so far
  GapScanner scanner(range);
  while (const auto step = scanner.next()) {
    missing += step->missing;
    const bool reaches_span = span != spans_.end() && step->end > span->first;
    const bool ends_span = reaches_span && step->end >= span->end;
    if (missing > 0 && !is_exempt) {
      const bool is_whole_span = reaches_span && span->first >= range.from;
      matched.differs =
          !is_whole_span || step->end > span->end || missing > span->missing || (ends_span && missing != span->missing);
      if (matched.differs) return matched;
    }
    if (ends_span) {
      ++span;
      missing = 0;
      is_exempt = false;
    }
    if (missing == 0 && !is_exempt) matched.bytes = step->end_position;
  }
  return matched;
}

}  // namespace highwater::engine
