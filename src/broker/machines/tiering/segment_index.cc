#include "broker/machines/tiering/segment_index.h"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/machines/tiering/fences.h"

namespace highwater::tiering {

namespace {

struct EpochRun {
  Epoch epoch = no_epoch;
  Offset end = 0;
};

EpochRun run_at(std::span<const log::EpochEntry> entries, Offset offset) {
  const auto next = std::ranges::upper_bound(entries, offset, {}, &log::EpochEntry::start_offset);
  return {next == entries.begin() ? no_epoch : (next - 1)->epoch,
          next == entries.end() ? INT64_MAX : next->start_offset};
}

// RemoteLogSegmentState.isValidTransition, without the repeats.
bool is_step(SegmentState from, SegmentState to) {
  return to > from && (to != SegmentState::delete_finished || from == SegmentState::delete_started);
}

bool is_sound(const Located& located) { return located.segment->standing == Standing::sound; }

bool is_better(const Located& one, const Located& best, Offset from) {
  const Offset begin = std::max(one.begin, from);
  const Offset best_begin = std::max(best.begin, from);
  if (begin != best_begin) return begin < best_begin;
  if (is_sound(one) != is_sound(best)) return is_sound(one);
  return !best.is_whole() && (one.is_whole() || one.end > best.end);
}

}  // namespace

std::uint64_t Located::bytes_from(Offset from) const {
  const auto offsets = static_cast<std::uint64_t>(end - std::clamp(from, begin, end));
  const auto all = static_cast<std::uint64_t>(segment->last_offset - segment->base_offset) + 1;
  return static_cast<std::uint64_t>(static_cast<unsigned __int128>(segment->size_bytes) * offsets / all);
}

// Two logs that have the same epoch are equal up to where it ends in either, so the shared part is a prefix. Where it
// begins says nothing: a replica that was copied after compaction begins each epoch at its first remaining batch.
std::optional<Located> locate(const RemoteSegment& segment, const History& history) {
  const std::span<const log::EpochEntry> epochs = history.epochs.entries();
  if (epochs.empty()) return std::nullopt;
  const Offset begin = std::max(segment.epochs.front().start_offset, epochs.front().start_offset);
  const Offset limit = std::min(segment.last_offset + 1, history.log_end);
  Offset end = begin;
  for (const log::EpochEntry& remote : segment.epochs) {
    const auto local = std::ranges::lower_bound(epochs, remote.epoch, {}, &log::EpochEntry::epoch);
    if (local == epochs.end() || local->epoch != remote.epoch) continue;
    end = std::min({run_at(segment.epochs, remote.start_offset).end, run_at(epochs, local->start_offset).end, limit});
  }
  return end > begin ? std::optional(Located{&segment, begin, end}) : std::nullopt;
}

bool SegmentIndex::add(RemoteSegment segment) {
  if (segment.state != SegmentState::copy_started) return false;
  if (const std::optional<Fence> fence = as_fence(segment)) {
    deleted_end_ = std::max(deleted_end_, fence->deleted_end);
    for (const Uuid& fenced : fence->segments) {
      // A replica may already rely on a copy that has finished before the fence.
      const RemoteSegment* known = find(fenced);
      if (known != nullptr && (fence->standing != Standing::given_up || known->state == SegmentState::copy_started))
        lower_standing(fenced, fence->standing);
    }
    return true;
  }
  const Uuid id = segment.id;
  const auto [at, is_new] = by_id_.try_emplace(id, std::move(segment));
  if (is_new) unfinished_.insert(&at->second);
  return is_new;
}

bool SegmentIndex::update(const SegmentUpdate& update) {
  const auto at = by_id_.find(update.id);
  if (at == by_id_.end() || !is_step(at->second.state, update.state)) return false;
  RemoteSegment& segment = at->second;
  if (update.state == SegmentState::delete_started) note_deletion(segment);
  if (segment.state == SegmentState::copy_finished) {
    erase_finished(segment);
  } else {
    unfinished_.erase(&segment);
  }
  segment.state = update.state;
  segment.broker = update.broker;
  segment.event_timestamp_ms = update.event_timestamp_ms;
  segment.custom_metadata = update.custom_metadata;
  if (update.state == SegmentState::copy_finished) insert_finished(segment);
  if (update.state == SegmentState::delete_started) unfinished_.insert(&segment);
  if (update.state == SegmentState::delete_finished) by_id_.erase(at);
  return true;
}

bool SegmentIndex::lower_standing(const Uuid& id, Standing standing) {
  const auto at = by_id_.find(id);
  if (at == by_id_.end() || at->second.standing >= standing) return false;
  at->second.standing = standing;
  uncover(at->second);
  return true;
}

void SegmentIndex::note_deletion(const RemoteSegment& segment) {
  const bool is_replaced = segment.standing == Standing::incomplete || segment.standing == Standing::given_up;
  if (segment.state == SegmentState::copy_finished && !is_replaced) {
    deleted_end_ = std::max(deleted_end_, segment.last_offset + 1);
  } else if (discarded_.insert(segment.id).second) {
    discarded_order_.push_back(segment.id);
    if (discarded_.size() <= discarded_max) return;
    discarded_.erase(discarded_order_.front());
    discarded_order_.pop_front();
  }
}

void SegmentIndex::insert_finished(const RemoteSegment& segment) {
  finished_.insert(&segment);
  if (!segment.is_txn_index_empty) with_txn_index_.insert(&segment);
  ++finished_by_last_epoch_[segment.epochs.back().epoch];
  finished_bytes_ += static_cast<std::uint64_t>(segment.size_bytes);
  span_max_ = std::max(span_max_, segment.last_offset - segment.base_offset);
}

void SegmentIndex::erase_finished(const RemoteSegment& segment) {
  finished_.erase(&segment);
  with_txn_index_.erase(&segment);
  const auto count = finished_by_last_epoch_.find(segment.epochs.back().epoch);
  if (--count->second == 0) finished_by_last_epoch_.erase(count);
  finished_bytes_ -= static_cast<std::uint64_t>(segment.size_bytes);
  uncover(segment);
}

void SegmentIndex::uncover(const RemoteSegment& segment) {
  for (Covered* covered : {&covered_by_any_, &covered_by_whole_})
    if (segment.base_offset < covered->end) covered->begin = std::max(covered->begin, segment.last_offset + 1);
}

const RemoteSegment* SegmentIndex::find(const Uuid& id) const {
  const auto at = by_id_.find(id);
  return at == by_id_.end() ? nullptr : &at->second;
}

std::optional<Located> SegmentIndex::find(Offset offset, const History& history) const {
  const std::optional<Located> first = first_from(offset, history);
  return first.has_value() && first->begin <= offset ? first : std::nullopt;
}

const RemoteSegment* SegmentIndex::find_in_epoch(Epoch epoch, Offset offset) const {
  for (auto at = finished_.lower_bound(offset); at != finished_.end(); ++at) {
    if ((*at)->last_offset - span_max_ > offset) break;
    if (epoch != no_epoch && run_at((*at)->epochs, offset).epoch == epoch) return *at;
  }
  return nullptr;
}

std::optional<Located> SegmentIndex::first_from(Offset from, const History& history) const {
  return first_of(finished_, INT64_MIN, from, history);
}

std::optional<Located> SegmentIndex::first_with_txn_index(Offset from, const History& history) const {
  return first_of(with_txn_index_, INT64_MIN, from, history);
}

std::optional<Located> SegmentIndex::first_by_time(std::int64_t timestamp_ms, Offset from,
                                                   const History& history) const {
  return first_of(finished_, timestamp_ms, from, history);
}

std::int64_t SegmentIndex::largest_timestamp(Offset from, Offset end, const History& history) const {
  std::int64_t largest = -1;
  // Later segments tend to have the larger timestamps, so few are located.
  for (auto at = finished_.rbegin(); at != finished_.rend() && (*at)->last_offset >= from; ++at) {
    if ((*at)->max_timestamp_ms <= largest || (*at)->base_offset >= end) continue;
    const std::optional<Located> one = locate(**at, history);
    if (one.has_value() && one->end > from && one->begin < end) largest = (*at)->max_timestamp_ms;
  }
  return largest;
}

// A segment that ends later may begin earlier, but by no more than span_max_.
std::optional<Located> SegmentIndex::first_of(const Segments& segments, std::int64_t timestamp_ms, Offset from,
                                              const History& history) const {
  std::optional<Located> best;
  for (auto at = segments.lower_bound(from); at != segments.end(); ++at) {
    const RemoteSegment& segment = **at;
    const Offset useful = best.has_value() ? std::max(best->begin, from) : history.log_end;
    if (segment.last_offset - span_max_ > useful) break;
    if (segment.max_timestamp_ms < timestamp_ms) continue;
    const std::optional<Located> one = locate(segment, history);
    if (!one.has_value() || one->end <= from) continue;
    if (!best.has_value() || is_better(*one, *best, from)) best = one;
    if (best->begin <= from && best->is_whole() && is_sound(*best)) break;
  }
  return best;
}

Offset SegmentIndex::covered_end(Offset from, const History& history, Cover cover) const {
  if (!history.epochs.epoch_at(from).has_value()) return from;
  Covered& known = cover == Cover::any_segment ? covered_by_any_ : covered_by_whole_;
  if (known.end > history.log_end || history.epochs.epoch_at(known.end - 1) != known.last_epoch) known = {};
  Offset begin = from;
  Offset end = from;
  for (;;) {
    if (known.begin <= end && end <= known.end) {
      begin = std::min(begin, known.begin);
      end = known.end;
    }
    const std::optional<Located> next = find(end, history);
    if (!next.has_value() || (cover == Cover::whole_segments && !(next->is_whole() && is_sound(*next)))) break;
    end = next->end;
  }
  if (end > from) known = {begin, end, history.epochs.epoch_at(end - 1).value_or(no_epoch)};
  return end;
}

std::uint64_t SegmentIndex::bytes_between(Offset from, Offset end, const History& history) const {
  std::uint64_t bytes = 0;
  for (auto at = finished_.lower_bound(from); at != finished_.end() && from < end; ++at) {
    std::optional<Located> one = locate(**at, history);
    if (!one.has_value() || one->end <= from || one->begin >= end) continue;
    one->end = std::min(one->end, end);
    bytes += one->bytes_from(from);
    from = one->end;
  }
  return bytes;
}

std::size_t SegmentIndex::count_before(Epoch epoch) const {
  std::size_t count = 0;
  for (const auto& [last_epoch, segments] : finished_by_last_epoch_) {
    if (last_epoch >= epoch) break;
    count += segments;
  }
  return count;
}

}  // namespace highwater::tiering
