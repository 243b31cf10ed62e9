#include "mirror/machine/common_prefix.h"

#include <algorithm>

namespace highwater::mirror {
namespace {

// More than one record, because an application may write the same one on both sides.
constexpr Offset first_window = 100;
constexpr Offset window_growth = 8;

}  // namespace

PrefixSearch::PrefixSearch(const PrefixEvidence& evidence)
    : logs_(evidence),
      first_(std::max(logs_.source_start, logs_.copy_start)),
      limit_(std::min(logs_.source_stable_end, logs_.copy_stable_end)) {
  const Offset to = std::min(logs_.recorded_end.value_or(limit_), limit_);
  if (first_ < to) {
    next_ = ComparedRange{std::max(first_, to - first_window), to, logs_.is_compacted};
  } else {
    end_backward_search({});
  }
}

void PrefixSearch::on_compared(const Comparison& comparison) {
  result_.has_common_record |= comparison.common_end.has_value();
  if (is_forward_) return finish(comparison.difference.value_or(limit_));
  if (comparison.common_end || next_->from == first_) return end_backward_search(comparison);
  next_->from = std::max(first_, next_->to - ((next_->to - next_->from) * window_growth));
}

void PrefixSearch::end_backward_search(const Comparison& comparison) {
  if (comparison.common_end && comparison.difference) return finish(*comparison.common_end);
  if (!comparison.common_end && (comparison.difference || comparison.unexplained))
    return finish(std::min(logs_.source_start, logs_.copy_start));
  // From here on, compaction excuses nothing: a record that only the target has may be its own.
  const Offset from = logs_.recorded_end.value_or(comparison.common_end.value_or(first_));
  if (from < first_ || from >= limit_) return finish(std::min(from, limit_));
  is_forward_ = true;
  next_ = ComparedRange{from, limit_, false};
}

void PrefixSearch::finish(Offset end) {
  next_.reset();
  if (end >= logs_.copy_start) result_.end = end;
}

}  // namespace highwater::mirror
