// Loading, acknowledgements, lock expiry and writes of a SharePartition.
#include "broker/machines/share/share_partition.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::share {
namespace {

using api::ErrorCode;

// Stored offsets come from a peer. Below this bound no sum of offsets and counts overflows.
constexpr Offset offset_max = Offset{1} << 62;
constexpr Duration archive_retry_pause = Duration::from_seconds(1);

bool is_terminal(std::int8_t stored_state) {
  return stored_state == share_state::acknowledged || stored_state == share_state::archived;
}

bool renews(const AckBatch& batch) {
  return std::ranges::find(batch.types, static_cast<std::int8_t>(AckType::renew)) != batch.types.end();
}

}  // namespace

SharePartition::SharePartition(Offset start, std::span<const share_state::Batch> stored, const GroupSettings& settings)
    : settings_(settings), start_(std::min(start, offset_max)), end_(start_), available_from_(start_) {
  for (const share_state::Batch& batch : stored) {
    const Offset first = std::max(batch.first, end_);
    const Offset last = std::min(batch.last, offset_max);
    if (first > last) continue;
    extend(first - 1, State::available);
    extend(last, is_terminal(batch.state) ? State::done : State::available);
    Range& range = ranges_.rbegin()->second;
    range.delivery_count = std::max<std::int16_t>(batch.delivery_count, 0);
    range.unit_first = first;
    range.unit_last = last;
    if (batch.state != share_state::archiving) continue;
    // The cause is not stored.
    range.cause = is_at_limit(range) ? DeadLetterCause::delivery_limit : DeadLetterCause::rejected;
    if (HW_PLANTED("archiving_not_resumed")) {
      range.state = State::done;
    } else {
      begin_archiving(first, range);
    }
  }
  merge_done(start_, end_);
  advance_start();
}

AckResult SharePartition::check(Holder holder, const AckBatch& batch) const {
  if (ranges_.empty()) return {ErrorCode::invalid_record_state, "No record of this partition is in flight."};
  if (batch.last >= end_) return {ErrorCode::invalid_request, "The offsets extend beyond the acquired records."};
  for (auto at = range_at(batch.first); at != ranges_.end() && at->first <= batch.last; ++at) {
    if (at->second.state != State::acquired)
      return {ErrorCode::invalid_record_state, "A record is not acquired: it was acknowledged, or its lock expired."};
    if (at->second.holder != holder)
      return {ErrorCode::invalid_record_state, "Another member has acquired a record that the request acknowledges."};
  }
  if (!settings_.renew_enabled && renews(batch))
    return {ErrorCode::invalid_record_state,
            "Locks cannot be renewed, because the group has share.renew.acknowledge.enable=false."};
  return {};
}

AckResult SharePartition::acknowledge(Holder holder, std::span<const AckBatch> batches, Instant now) {
  Offset previous = -1;
  for (const AckBatch& batch : batches) {
    if (batch.last < start_) continue;
    if (const AckResult result = check(holder, batch); result.error != ErrorCode::none) return result;
    if (batch.first == previous && previous >= start_)
      return {ErrorCode::invalid_record_state, "The request acknowledges a record twice."};
    previous = batch.last;
  }
  AckResult result;
  for (const AckBatch& batch : batches) {
    if (batch.last < start_) continue;
    for (auto run = batch.types.begin(); run != batch.types.end();) {
      const auto end = std::find_if(run, batch.types.end(), [run](std::int8_t type) { return type != *run; });
      const Offset first = batch.first + (run - batch.types.begin());
      const Offset last = end == batch.types.end() ? batch.last : first + (end - run) - 1;
      const auto type = static_cast<AckType>(*run);
      apply(first, last, type, now);
      result.needs_write |= type != AckType::renew && last >= start_;
      run = end;
    }
  }
  return result;
}

void SharePartition::apply(Offset first, Offset last, AckType type, Instant now) {
  for_each_between(first, last, [&](Offset from, Range& range) {
    switch (type) {
      case AckType::accept:
        return change(from, range, share_state::acknowledged);
      case AckType::release:
        return release(from, range);
      case AckType::gap:
        return change(from, range, share_state::archived);
      case AckType::reject:
        return give_up(from, range, DeadLetterCause::rejected);
      case AckType::renew:
        range.lock_expiry = now + settings_.lock_duration;
        next_expiry_ = std::min(next_expiry_, range.lock_expiry);
    }
  });
}

void SharePartition::release(Offset first, Range& range) {
  if (is_at_limit(range)) return give_up(first, range, DeadLetterCause::delivery_limit);
  change(first, range, share_state::available);
}

void SharePartition::change(Offset first, Range& range, std::int8_t stored_state) {
  range.state = State::writing;
  const bool continues = !changes_.empty() && changes_.back().last == first - 1 &&
                         changes_.back().state == stored_state &&
                         changes_.back().delivery_count == range.delivery_count;
  if (continues) {
    changes_.back().last = range.last;
  } else {
    changes_.push_back({first, range.last, stored_state, range.delivery_count});
  }
}

void SharePartition::release_all(Holder holder) {
  for (auto& [first, range] : ranges_)
    if (range.state == State::acquired && range.holder == holder) release(first, range);
}

std::int64_t SharePartition::expire(Instant now) {
  std::int64_t expired = 0;
  next_expiry_ = Instant::never();
  for (auto& [first, range] : ranges_) {
    const bool awaits_retry = range.state == State::archiving && range.has_dead_letter;
    if (range.state != State::acquired && !awaits_retry) continue;
    if (range.lock_expiry > now) {
      next_expiry_ = std::min(next_expiry_, range.lock_expiry);
    } else if (awaits_retry) {
      change(first, range, share_state::archived);
    } else {
      expired += range.last - first + 1;
      release(first, range);
    }
  }
  return expired;
}

void SharePartition::move_start(Offset log_start) {
  if (log_start <= start_) return;
  if (has_dead_letter_topic_ || archiving_ > 0) return skip(start_, log_start - 1);
  const auto kept = split_at(log_start);
  ranges_.erase(ranges_.begin(), kept);
  start_ = log_start;
  end_ = std::max(end_, start_);
  advance_start();
}

share_state::Write SharePartition::begin_write() {
  HW_CHECK(being_written_.empty());
  being_written_ = std::exchange(changes_, {});
  std::ranges::sort(being_written_, {}, &share_state::Batch::first);
  share_state::Write write;
  write.start_offset = start_;
  std::int64_t complete = 0;
  for (const auto& [first, range] : ranges_)
    if (range.state == State::done) complete += range.last - first + 1;
  for (share_state::Batch batch : being_written_) {
    batch.first = std::max(batch.first, start_);
    if (batch.first > batch.last) continue;
    if (is_terminal(batch.state)) complete += batch.last - batch.first + 1;
    write.batches.push_back(batch);
  }
  write.delivery_complete_count = static_cast<std::int32_t>(std::min<std::int64_t>(complete, INT32_MAX));
  return write;
}

void SharePartition::settle(Offset first, Range& range, std::int8_t stored_state) {
  if (stored_state == share_state::archiving) return begin_archiving(first, range);
  if (range.has_dead_letter) archiving_ -= range.last - first + 1;
  range.state = is_terminal(stored_state) ? State::done : State::available;
  if (range.state == State::available) available_from_ = std::min(available_from_, first);
}

void SharePartition::write_succeeded() {
  for (const share_state::Batch& batch : std::exchange(being_written_, {})) {
    for_each_between(batch.first, batch.last, [&](Offset first, Range& range) { settle(first, range, batch.state); });
    merge_done(batch.first, batch.last);
  }
  advance_start();
}

void SharePartition::write_failed(Instant now) {
  for (const share_state::Batch& batch : std::exchange(being_written_, {})) {
    for_each_between(batch.first, batch.last, [&](Offset first, Range& range) {
      if (range.has_dead_letter) {
        range.lock_expiry = now + archive_retry_pause;
      } else if (range.lock_expiry <= now) {
        if (!is_at_limit(range)) return settle(first, range, share_state::available);
        // The start offset must not pass it yet: acknowledgements below that are confirmed without a write.
        range.lock_expiry = now + archive_retry_pause;
      }
      range.state = range.has_dead_letter ? State::archiving : State::acquired;
      next_expiry_ = std::min(next_expiry_, range.lock_expiry);
    });
  }
}

}  // namespace highwater::share
