#include "streams/runtime/repartition_merge.h"

#include <algorithm>

#include "streams/runtime/time_header.h"

namespace highwater::streams {

RepartitionMerge::RepartitionMerge(Options options, std::int64_t start, const Cursors& cursors)
    : options_(options),
      lanes_(static_cast<std::size_t>(options.writers) + 1),
      ranks_(lanes_.size(), no_rank),
      empty_lanes_(lanes_.size() - 1),
      read_(start) {
  for (std::size_t index = 0; index < lanes_.size(); ++index) {
    auto cursor = cursors.find(static_cast<std::int32_t>(index));
    if (cursor == cursors.end()) cursor = cursors.find(0);
    lanes_[index].next = cursor == cursors.end() ? start : std::max(start, cursor->second);
    processed_end_ = std::max(processed_end_, lanes_[index].next);
  }
}

void RepartitionMerge::rank(std::size_t index) {
  const Lane& lane = lanes_[index];
  std::int64_t time = lane.has_unread ? future_.order_of(lane.time) : no_rank;
  if (!lane.queue.empty()) time = future_.order_of(lane.queue.front_time());
  if (is_future(time) && (lane.time <= options_.horizon || cursor_of(lane) < lane.last_current)) time = -1;
  if (index > 0 && ranks_[index] == no_rank) --empty_lanes_;
  if (index > 0 && time == no_rank) ++empty_lanes_;
  ranks_[index] = time;
  may_have_future_ = may_have_future_ || is_future(time);
  if (!is_pinned_) lowest_.reset();
}

std::size_t RepartitionMerge::first_by_offset() const {
  std::size_t found = 0;
  for (std::size_t index = 1; index < lanes_.size(); ++index)
    if (ranks_[index] != no_rank && (ranks_[found] == no_rank || cursor_of(lanes_[index]) < cursor_of(lanes_[found])))
      found = index;
  return found;
}

std::size_t RepartitionMerge::lowest() {
  if (lowest_) return *lowest_;
  // A record of an earlier release tells no time, so it keeps its place.
  if (options_.in_offset_order || ranks_[0] != no_rank) return lowest_.emplace(first_by_offset());
  std::size_t found = 0;
  std::int64_t least = no_rank;
  for (std::size_t index = 0; index < ranks_.size(); ++index) {
    found = ranks_[index] < least ? index : found;
    least = std::min(least, ranks_[index]);
  }
  return lowest_.emplace(found);
}

void RepartitionMerge::add(std::span<const kafka::Received> records, std::size_t limit) {
  lane_share_ = std::max<std::size_t>(limit / lanes_.size(), 1);
  for (kafka::Received record : records) {
    read_ = record.offset + 1;
    const std::optional<WriterTime> origin = WriterTime::of(record);
    const bool is_known = origin && origin->writer >= 0 && origin->writer < options_.writers;
    const std::size_t index = is_known ? static_cast<std::size_t>(origin->writer) + 1 : 0;
    Lane& lane = lanes_[index];
    if (origin && origin->is_watermark) {
      options_.in_offset_order = false;
      continue;
    }
    if (record.offset < lane.next) continue;
    const std::int64_t time = is_known ? origin->time : -1;
    // Even a record that does not fit shows that one from the future hides it.
    if (time <= options_.horizon) lane.last_current = std::max(lane.last_current, record.offset);
    if (is_future(ranks_[index])) rank(index);
    if (!lane.is_following) continue;
    const bool was_empty = lane.queue.empty();
    lane.time = time;
    lane.has_unread = bytes_ >= limit && lane.queue.bytes() >= lane_share_;
    if (lane.has_unread) {
      lane.is_following = false;
      lane.next = record.offset;
      continue;
    }
    if (origin) record.headers = record.headers.first(record.headers.size() - 1);
    bytes_ -= lane.queue.bytes();
    lane.queue.push(record, lane.time);
    bytes_ += lane.queue.bytes();
    if (was_empty) rank(index);
  }
  advance(read_);
}

void RepartitionMerge::advance(std::int64_t position) {
  read_ = position;
  seen_ = std::max(seen_, position);
  for (std::size_t index = 0; index < lanes_.size(); ++index) {
    // The record was removed since it was first read.
    if (Lane& lane = lanes_[index]; lane.has_unread && lane.is_following && lane.next < read_) {
      lane.has_unread = false;
      rank(index);
    }
  }
}

void RepartitionMerge::unload() {
  is_pinned_ = false;
  bytes_ = 0;
  for (std::size_t index = 0; index < lanes_.size(); ++index) {
    Lane& lane = lanes_[index];
    if (lane.queue.empty()) continue;
    lane = {.next = lane.queue.front().offset,
            .time = lane.queue.front_time(),
            .last_current = lane.last_current,
            .is_following = false,
            .has_unread = true};
    rank(index);
  }
}

std::optional<OrderedBuffer::Head> RepartitionMerge::peek() {
  const std::size_t index = lowest();
  const RecordQueue& queue = lanes_[index].queue;
  if (queue.empty()) return std::nullopt;
  return Head{ranks_[index], queue.front().timestamp, queue.front().offset};
}

const kafka::Received& RepartitionMerge::front() {
  const std::size_t index = lowest();
  is_pinned_ = true;
  return lanes_[index].queue.front();
}

void RepartitionMerge::pop() {
  const std::size_t index = lowest();
  RecordQueue& queue = lanes_[index].queue;
  popped_time_ = queue.front_time();
  processed_end_ = std::max(processed_end_, queue.front().offset + 1);
  bytes_ -= queue.bytes();
  queue.pop();
  bytes_ += queue.bytes();
  is_pinned_ = false;
  rank(index);
}

bool RepartitionMerge::has_future() const {
  return may_have_future_ && std::ranges::any_of(ranks_, [this](std::int64_t rank) { return is_future(rank); });
}

bool RepartitionMerge::has_gap() const { return empty_lanes_ > 0 || has_future(); }

bool RepartitionMerge::has_read(std::int64_t offset) const {
  if (read_ >= offset) return true;
  for (std::size_t index = 1; index < lanes_.size(); ++index)
    if ((ranks_[index] == no_rank || is_future(ranks_[index])) && lanes_[index].next < offset) return false;
  return true;
}

std::int64_t RepartitionMerge::seek(std::int64_t offset) {
  for (Lane& lane : lanes_) {
    lane.next = next_of(lane);
    lane.is_following = lane.next >= offset;
  }
  return read_ = offset;
}

std::optional<std::int64_t> RepartitionMerge::take_seek(Goal goal) {
  const Lane& needed = lanes_[lowest()];
  if (is_pinned_ || (!needed.queue.empty() && goal == Goal::head)) return std::nullopt;
  std::int64_t target = max_time;
  if (needed.queue.empty() && !needed.is_following) {
    // Lanes that will soon be empty too are refilled in the same pass.
    for (const Lane& lane : lanes_)
      if (!lane.is_following && lane.queue.bytes() <= lane_share_ / 2) target = std::min(target, lane.next);
    return seek(target);
  }
  // Skips what no lane would take, if it has looked at it for Lane::last_current.
  for (const Lane& lane : lanes_)
    if (lane.is_following) target = std::min(target, next_of(lane));
  if (target == max_time) return std::nullopt;
  target = std::min(target, seen_);
  return target > read_ ? std::optional(seek(target)) : std::nullopt;
}

bool RepartitionMerge::expire_future(std::int64_t wall_clock, std::int64_t now, std::int64_t timeout_ms) {
  if (options_.horizon != max_time) options_.horizon = wall_clock + max_clock_skew_ms;
  may_have_future_ = has_future();
  FutureWait::Times times{.processed = popped_time_, .wall_clock = wall_clock};
  for (const Lane& lane : lanes_)
    if (!lane.queue.empty() || lane.has_unread)
      times.waiting = std::max(times.waiting, lane.queue.empty() ? lane.time : lane.queue.front_time());
  const bool ends = future_.expire(times, now, timeout_ms);
  if (future_.has_ended())
    for (std::size_t index = 0; index < lanes_.size(); ++index) rank(index);
  return ends;
}

std::int64_t RepartitionMerge::cursor_of(const Lane& lane) const {
  return lane.queue.empty() ? next_of(lane) : lane.queue.front().offset;
}

std::int64_t RepartitionMerge::position() const {
  std::int64_t first = max_time;
  for (const Lane& lane : lanes_) first = std::min(first, cursor_of(lane));
  return first;
}

Cursors RepartitionMerge::cursors() const {
  Cursors all;
  if (processed_end_ <= position()) return all;
  for (const Lane& lane : lanes_) all.emplace(static_cast<std::int32_t>(all.size()), cursor_of(lane));
  return all;
}

}  // namespace highwater::streams
