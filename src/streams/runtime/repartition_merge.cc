#include "streams/runtime/repartition_merge.h"

#include <algorithm>

namespace highwater::streams {

RepartitionMerge::RepartitionMerge(Options options, std::int64_t start, const Cursors& cursors, std::int64_t now)
    : options_(options), lanes_(static_cast<std::size_t>(options.writers) + 1), ranks_(lanes_.size()), read_(start) {
  for (std::size_t index = 0; index < lanes_.size(); ++index) {
    auto cursor = cursors.find(static_cast<std::int32_t>(index));
    if (cursor == cursors.end()) cursor = cursors.find(0);
    Lane& lane = lanes_[index];
    lane.next = cursor == cursors.end() ? start : std::max(start, cursor->second);
    lane.heard_at = now;
    lane.is_behind = index > 0 && options.timeout_ms > 0;
    rank(index);
  }
}

void RepartitionMerge::rank(std::size_t index) {
  const Lane& lane = lanes_[index];
  if (!lane.queue.empty()) {
    ranks_[index] = 2 * static_cast<Rank>(future_.order_of(lane.queue.front_time()) + 1);
  } else if (lane.has_unread) {
    ranks_[index] = 2 * static_cast<Rank>(future_.order_of(lane.time) + 1) + 1;
  } else {
    ranks_[index] = lane.is_awaited() ? 2 * static_cast<Rank>(lane.time + 1) + 1 : no_rank;
  }
}

// An earlier release tells no time and sends no watermarks. Its records would make those late that wait for it, so
// each of them releases all before it.
std::size_t RepartitionMerge::first_by_offset() const {
  std::size_t found = 0;
  for (std::size_t index = 1; index < lanes_.size(); ++index) {
    const Lane& lane = lanes_[index];
    if ((!lane.queue.empty() || lane.has_unread) && cursor_of(lane) < cursor_of(lanes_[found])) found = index;
  }
  return found;
}

std::size_t RepartitionMerge::lowest() const {
  if (ranks_[0] != no_rank) return first_by_offset();
  std::size_t found = 0;
  Rank least = no_rank;
  for (std::size_t index = 0; index < ranks_.size(); ++index) {
    found = ranks_[index] < least ? index : found;
    least = std::min(least, ranks_[index]);
  }
  return found;
}

void RepartitionMerge::add(std::span<const kafka::Received> records, std::size_t limit, std::int64_t now) {
  lane_share_ = std::max<std::size_t>(limit / lanes_.size(), 1);
  for (kafka::Received record : records) {
    read_ = record.offset + 1;
    const std::optional<WriterTime> header = WriterTime::of(record);
    const bool is_known = header && header->writer >= 0 && header->writer < options_.writers;
    const std::size_t index = is_known ? static_cast<std::size_t>(header->writer) + 1 : 0;
    Lane& lane = lanes_[index];
    if (record.offset >= unseen_) {
      unseen_ = read_;
      lane.heard_at = now;
      if (std::exchange(lane.is_overdue, false)) rank(index);
    }
    if (!lane.is_following || record.offset < lane.next) continue;
    lane.has_unread = false;
    if (is_known) lane.time = header->time;
    if (header && header->is_watermark) {
      if (is_known) take_watermark(lane, *header, now);
    } else if (bytes_ >= limit && lane.queue.bytes() >= lane_share_) {
      lane.is_following = false;
      lane.has_unread = true;
      lane.next = record.offset;
    } else {
      if (header) record.headers = record.headers.first(record.headers.size() - 1);
      bytes_ -= lane.queue.bytes();
      lane.queue.push(record, lane.time);
      bytes_ += lane.queue.bytes();
    }
    rank(index);
  }
}

void RepartitionMerge::take_watermark(Lane& lane, const WriterTime& watermark, std::int64_t now) {
  if (options_.timeout_ms == 0) return;
  // Input may have come since an earlier generation ended.
  if (watermark.generation != options_.generation) {
    lane.is_behind = lane.is_behind || !lane.is_current;
    return;
  }
  if (watermark.is_behind && options_.max_idle_ms > 0 && !has_writer_behind()) held_until_ = now + options_.max_idle_ms;
  lane.is_current = true;
  lane.is_behind = watermark.is_behind;
}

const kafka::Received* RepartitionMerge::front() {
  if (!front_) {
    const std::size_t index = lowest();
    if (held_until_ || lanes_[index].queue.empty()) return nullptr;
    front_ = index;
  }
  return &lanes_[*front_].queue.front();
}

void RepartitionMerge::pop() {
  const std::size_t index = std::exchange(front_, std::nullopt).value();
  RecordQueue& queue = lanes_[index].queue;
  popped_time_ = queue.front_time();
  bytes_ -= queue.bytes();
  queue.pop();
  bytes_ += queue.bytes();
  rank(index);
}

std::optional<std::int64_t> RepartitionMerge::awaited_time() const {
  if (held_until_) return -1;
  const std::size_t index = lowest();
  return ranks_[index] == no_rank ? std::nullopt : std::optional(lanes_[index].time);
}

bool RepartitionMerge::has_writer_behind() const {
  return held_until_ || std::ranges::any_of(lanes_, &Lane::is_awaited);
}

std::int64_t RepartitionMerge::seek(std::int64_t offset) {
  for (Lane& lane : lanes_) {
    lane.next = next_of(lane);
    lane.is_following = lane.next >= offset;
  }
  return read_ = offset;
}

std::optional<std::int64_t> RepartitionMerge::take_seek() {
  const std::size_t needed = lowest();
  if (front_ || ranks_[needed] == no_rank || !lanes_[needed].queue.empty()) return std::nullopt;
  std::int64_t target = max_time;
  if (!lanes_[needed].is_following) {
    // Lanes that will soon be empty too are refilled in the same pass.
    for (const Lane& lane : lanes_)
      if (!lane.is_following && lane.queue.bytes() <= lane_share_ / 2) target = std::min(target, lane.next);
    return seek(target);
  }
  // Skips what no lane would take.
  for (const Lane& lane : lanes_)
    if (lane.is_following) target = std::min(target, next_of(lane));
  return target > read_ ? std::optional(seek(target)) : std::nullopt;
}

std::optional<std::int64_t> RepartitionMerge::deadline() const {
  if (held_until_ || !awaited_) return held_until_;
  return std::max(awaited_since_, lanes_[*awaited_].heard_at) + options_.timeout_ms;
}

std::vector<std::int32_t> RepartitionMerge::expire(std::int64_t now, std::int64_t end) {
  if (held_until_ && *held_until_ <= now) held_until_.reset();
  const std::size_t needed = lowest();
  if (const Lane& lane = lanes_[needed]; !lane.is_awaited() || !lane.queue.empty() || lane.has_unread) {
    awaited_.reset();
    return {};
  }
  if (std::exchange(awaited_, needed) != needed) awaited_since_ = now;
  if (read_ < end || now < deadline()) return {};
  // All at once: a dead server has many writers.
  std::vector<std::int32_t> expired;
  for (std::size_t index = 1; index < lanes_.size(); ++index) {
    if (!lanes_[index].is_awaited() || now < lanes_[index].heard_at + options_.timeout_ms) continue;
    lanes_[index].is_overdue = true;
    rank(index);
    expired.push_back(static_cast<std::int32_t>(index - 1));
  }
  awaited_.reset();
  return expired;
}

bool RepartitionMerge::expire_future(std::int64_t wall_clock, std::int64_t now) {
  FutureWait::Times times{.processed = popped_time_, .wall_clock = wall_clock};
  for (const Lane& lane : lanes_)
    if (!lane.queue.empty() || lane.has_unread)
      times.waiting = std::max(times.waiting, lane.queue.empty() ? lane.time : lane.queue.front_time());
  const bool ends = future_.expire(times, now, options_.timeout_ms);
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

RepartitionMerge::Cursors RepartitionMerge::cursors() const {
  Cursors all;
  const std::int64_t first = position();
  if (std::ranges::all_of(lanes_, [&](const Lane& lane) { return cursor_of(lane) == first; })) return all;
  for (const Lane& lane : lanes_) all.emplace(static_cast<std::int32_t>(all.size()), cursor_of(lane));
  return all;
}

}  // namespace highwater::streams
