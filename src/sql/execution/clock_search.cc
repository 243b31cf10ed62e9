#include "sql/execution/clock_search.h"

#include <algorithm>

namespace highwater::sql {

ClockSearch::ClockSearch(const std::vector<ClockTest>& tests) {
  for (const ClockTest& test : tests) entries_.insert(test.is_shared ? entries_.begin() : entries_.end(), {test});
}

std::int64_t ClockSearch::next_change(const Row& row, std::int64_t now) {
  if (now >= horizon) return horizon;
  row_ = row;
  row_.resize(row.size() + 2, Value::timestamp(now));
  std::int64_t next = horizon;
  for (Entry& entry : entries_) {
    if (entry.test.is_shared && (now < entry.from || now >= entry.until)) {
      entry.from = now;
      entry.until = first_change(entry.test, now, horizon);
    }
    next = entry.test.is_shared ? std::min(next, entry.until) : first_change(entry.test, now, next);
  }
  return next;
}

// The operator that uses the value reports a failure.
ClockSearch::Outcome ClockSearch::outcome_at(const BoundExpr& expr, std::int64_t time) {
  row_.back() = Value::timestamp(time);
  error_.clear();
  Value value = expr.evaluate(row_, error_);
  return {std::move(value), !error_.empty()};
}

// If the value can return to that at `from`, this finds any time at which it leaves that.
std::int64_t ClockSearch::bisect(const BoundExpr& expr, std::int64_t from, std::int64_t limit) {
  const Outcome first = outcome_at(expr, from);
  if (outcome_at(expr, limit) == first) return limit;
  while (limit - from > 1) {
    const std::int64_t middle = from + ((limit - from) / 2);
    (outcome_at(expr, middle) == first ? from : limit) = middle;
  }
  return limit;
}

std::int64_t ClockSearch::first_change(const ClockTest& test, std::int64_t from, std::int64_t limit) {
  if (test.jumps.empty()) return bisect(test.value, from, limit);
  // No jump is undone sooner.
  constexpr std::int64_t stride = std::int64_t{12} * 3'600'000;
  const Outcome first = outcome_at(test.value, from);
  while (from < limit) {
    // Between two times with the same value, it can differ only within the slack of either.
    if (outcome_at(test.value, from - test.slack) == first)
      from = std::max(from, bisect(test.value, from, limit + test.slack + 1) - 1 - test.slack);
    for (const std::int64_t end = std::min(limit, from + test.slack + 1); from < end;) {
      std::int64_t next = std::min(end, from + stride);
      for (const BoundExpr& jump : test.jumps) next = bisect(jump, from, next);
      if (outcome_at(test.value, next - 1) != first) return bisect(test.value, from, next - 1);
      if (outcome_at(test.value, next) != first) return next;
      from = next;
    }
  }
  return limit;
}

}  // namespace highwater::sql
