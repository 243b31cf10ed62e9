// Which records a fetch gets. Kafka: SharePartition.acquire.
#include <algorithm>

#include "broker/machines/share/share_partition.h"

namespace highwater::share {

struct SharePartition::Acquisition {
  Holder holder;
  AcquireLimits limits;
  std::span<const LogBatch> batches;
  Instant lock_expiry;
  std::int64_t left;  // may become negative in batch_optimized mode
  std::vector<Acquired> acquired = {};

  // The last offset of the batch that holds `offset`, or `offset` itself between batches.
  Offset end_of_batch(Offset offset) const {
    const auto at = std::ranges::lower_bound(batches, offset, {}, &LogBatch::last);
    return at != batches.end() && at->first <= offset ? at->last : offset;
  }
};

std::optional<Offset> SharePartition::next_offset() const {
  const Offset next = first_available();
  if (next == end_ && records_in_flight() >= settings_.record_locks_max) return std::nullopt;
  return next;
}

Offset SharePartition::last_wanted(std::int64_t max_records) const {
  Offset last = end_ - 1;
  for (auto at = range_at(first_available()); at != ranges_.end(); ++at) {
    const auto& [first, range] = *at;
    if (range.state != State::available) continue;
    last = std::min(range.last, first + max_records - 1);
    if (range.delivery_count > 0) last = std::max(last, range.unit_last);
    max_records -= range.last - first + 1;
    if (max_records <= 0) return last;
  }
  const std::int64_t fresh = std::min(max_records, settings_.record_locks_max - records_in_flight());
  return fresh > 0 ? end_ + fresh - 1 : last;
}

std::vector<Acquired> SharePartition::acquire(Holder holder, const AcquireLimits& limits, Offset read_from,
                                              std::span<const LogBatch> batches, Instant now) {
  if (batches.empty() || limits.max_records <= 0) return {};
  skip(read_from, batches.front().first - 1);
  const std::int64_t room = settings_.record_locks_max - records_in_flight();
  const Offset last = room > 0 ? batches.back().last : std::min(batches.back().last, end_ - 1);
  Acquisition acquisition{holder, limits, batches, now + settings_.lock_duration,
                          room > 0 ? std::min(limits.max_records, room) : limits.max_records};
  Offset next = std::max(batches.front().first, first_available());
  while (next <= last && acquisition.left > 0) {
    const auto at = range_at(next);
    if (at == ranges_.end()) {
      acquire_new(next, last, acquisition);
      break;
    }
    const Range& range = at->second;
    const bool is_available = range.state == State::available;
    const bool has_unit = range.unit_size() > 0;
    const Offset until = std::min(is_available && has_unit ? range.unit_last : range.last, last);
    if (is_available && has_unit) {
      acquire_again(next, until, acquisition);
    } else if (is_available) {
      acquire_new(next, until, acquisition);
    }
    next = until + 1;
  }
  if (!acquisition.acquired.empty()) next_expiry_ = std::min(next_expiry_, acquisition.lock_expiry);
  return without_aborted(acquisition);
}

// The log has nothing to deliver at these offsets. That needs no write: the next leader finds the same.
void SharePartition::skip(Offset first, Offset last) {
  if (first > last) return;
  for_each_between(first, last, [](Offset, Range& range) {
    if (range.state == State::available) range.state = State::done;
  });
  extend(last, State::done);
  merge_done(first, last);
  advance_start();
}

// [first, limit] has never been delivered.
void SharePartition::acquire_new(Offset first, Offset limit, Acquisition& acquisition) {
  const Offset enough = first + acquisition.left - 1;
  const Offset last = enough < limit ? std::min(acquisition.end_of_batch(enough), limit) : limit;
  extend(last, State::available);
  const auto add_unit = [&](Offset unit_first, Offset unit_last, Offset lock_last) {
    for_each_between(unit_first, unit_last, [&](Offset, Range& range) {
      range.unit_first = unit_first;
      range.unit_last = unit_last;
    });
    lock(unit_first, lock_last, acquisition);
  };
  if (acquisition.limits.mode == AcquireMode::record_limit) return add_unit(first, last, std::min(last, enough));
  auto batch = std::ranges::upper_bound(acquisition.batches, first, {}, &LogBatch::first);
  for (; batch != acquisition.batches.end() && batch->first <= last; ++batch) {
    if (batch->first - first < acquisition.limits.batch_size) continue;
    add_unit(first, batch->first - 1, batch->first - 1);
    first = batch->first;
  }
  add_unit(first, last, last);
}

// [first, last] lies within one unit. From half the delivery limit on, each delivery takes half as many of its records
// and nothing else, and the last delivery takes one. So a record that crashes its consumer is given up alone.
void SharePartition::acquire_again(Offset first, Offset last, Acquisition& acquisition) {
  const std::int64_t limit = settings_.delivery_limit;
  const std::int64_t throttled_from = std::max<std::int64_t>(2, (limit + 1) / 2);
  bool is_throttled = false;
  for (auto at = range_at(first); at != ranges_.end() && at->first <= last; ++at)
    is_throttled |= at->second.state == State::available && at->second.delivery_count >= throttled_from;
  if (is_throttled && !acquisition.acquired.empty()) {
    acquisition.left = 0;
    return;
  }
  std::int64_t most = acquisition.limits.mode == AcquireMode::record_limit ? acquisition.left : INT64_MAX;
  std::int64_t taken = 0;
  while (first <= last && taken < most) {
    const Range& range = range_at(first)->second;
    const Offset until = std::min(range.last, last);
    if (range.state == State::available) {
      if (range.delivery_count >= throttled_from) {
        const std::int64_t halvings = std::min<std::int64_t>(range.delivery_count - throttled_from + 1, 62);
        most = std::min(most, std::max<std::int64_t>(range.unit_size() >> halvings, 1));
      }
      if (limit > 2 && range.delivery_count >= limit - 1) most = 1;
      const std::int64_t count = std::min(until - first + 1, most - taken);
      if (count <= 0) break;
      lock(first, first + count - 1, acquisition);
      taken += count;
    }
    first = until + 1;
  }
  if (is_throttled) acquisition.left = 0;
}

void SharePartition::lock(Offset first, Offset last, Acquisition& acquisition) {
  for_each_between(first, last, [&](Offset from, Range& range) {
    range.state = State::acquired;
    range.holder = acquisition.holder;
    range.lock_expiry = acquisition.lock_expiry;
    if (range.delivery_count < INT16_MAX) ++range.delivery_count;
    std::vector<Acquired>& acquired = acquisition.acquired;
    const bool continues = !acquired.empty() && acquired.back().last == from - 1 && from != range.unit_first &&
                           acquired.back().delivery_count == range.delivery_count;
    if (continues) {
      acquired.back().last = range.last;
    } else {
      acquired.push_back({from, range.last, range.delivery_count});
    }
  });
  acquisition.left -= last - first + 1;
}

std::vector<Acquired> SharePartition::without_aborted(const Acquisition& acquisition) {
  const std::span<const LogBatch> batches = acquisition.batches;
  if (std::ranges::none_of(batches, &LogBatch::aborted)) return acquisition.acquired;
  std::vector<Acquired> kept;
  for (Acquired rest : acquisition.acquired) {
    auto batch = std::ranges::lower_bound(batches, rest.first, {}, &LogBatch::last);
    for (; batch != batches.end() && batch->first <= rest.last; ++batch) {
      if (!batch->aborted) continue;
      if (batch->first > rest.first) kept.push_back({rest.first, batch->first - 1, rest.delivery_count});
      const Offset first = std::max(batch->first, rest.first);
      for_each_between(first, std::min(batch->last, rest.last),
                       [](Offset, Range& range) { range.state = State::done; });
      skip(first, batch->last);
      rest.first = batch->last + 1;
    }
    if (rest.first <= rest.last) kept.push_back(rest);
  }
  return kept;
}

}  // namespace highwater::share
