#include "broker/recovery/integrity/checked_ranges.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "broker/engine/log/storage/reading/log_send.h"
#include "broker/machines/log/batch_facts.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

constexpr std::uint32_t mark_interval_bytes = 16 << 10;
constexpr Duration unused_range_lifetime = Duration::from_seconds(5 * 60);
constexpr Duration share_age_max = Duration::from_seconds(60);
constexpr std::size_t expired_per_turn = 16;
static_assert(2 * mark_interval_bytes <= sent_from_file_min);

// Where the batch that reaches `from` begins, between two marks.
std::optional<std::uint64_t> position_between(io::File& file, OffsetPosition mark, OffsetPosition next, Offset from) {
  const std::uint32_t bytes = next.position - mark.position;
  if (mark.offset == from || bytes >= 2 * mark_interval_bytes) return mark.position;
  const auto window = file.try_read(mark.position, bytes);
  if (!window.has_value() || !window->has_value()) return std::nullopt;
  records::BatchScanner scanner((*window)->view());
  while (const auto batch = scanner.next())
    if (log::facts_of(*batch).last_offset >= from) return mark.position + batch->position;
  return std::nullopt;
}

}  // namespace

void CheckedRanges::add(const PooledFile& file, const LogRead& read, Offset first, const BatchRules& rules) {
  if (file.if_open() == nullptr || read.bytes < sent_from_file_min || read.position + read.bytes > UINT32_MAX) return;
  // Retention, compaction or a truncation may have overtaken the read. Its ends must not become marks of other ranges.
  const io::PageWatch* const watch = read.pages.get();
  if (!file.if_open()->unchanged_part({&watch, 1}, read.position, read.bytes).has_value()) return;
  OffsetPosition end{first, static_cast<std::uint32_t>(read.position)};
  Range range{
      .file = &file, .pages = read.pages, .marks = {end}, .strictness = Strictness(rules), .used_at = reactor_.now()};
  records::BatchScanner scanner(read.slices.front().view());
  while (const auto batch = scanner.next()) {
    const log::BatchFacts facts = log::facts_of(*batch);
    const auto size = static_cast<std::uint32_t>(batch->bytes.size());
    const std::uint32_t since_mark = end.position - range.marks.back().position;
    if (since_mark >= mark_interval_bytes || (since_mark != 0 && size >= mark_interval_bytes))
      range.marks.push_back(end);
    end = {facts.last_offset + 1, end.position + size};
    range.has_transactions = range.has_transactions || facts.scope == log::BatchScope::transactional;
  }
  range.marks.push_back(end);
  range.marks.shrink_to_fit();

  Places& places = by_file_[&file];
  make_room(places, range.marks.front(), end);
  const auto after =
      std::ranges::upper_bound(places, read.position, {}, [](Place one) { return one->marks.front().position; });
  watched_bytes_ += range.pages->end - range.pages->begin;
  places.insert(after, by_use_.insert(by_use_.end(), std::move(range)));

  share_.refresh(share_age_max);
  while (watched_bytes_ > share_.checked_bytes() || by_use_.size() > share_.checked_ranges()) remove_oldest();
  if (tasks_.size() == 0) tasks_.spawn(expire());
}

// Shortens or removes the ranges that overlap a new one.
void CheckedRanges::make_room(Places& places, OffsetPosition begin, OffsetPosition end) {
  auto at = std::ranges::upper_bound(places, begin.position, {}, [](Place one) { return one->marks.back().position; });
  while (at != places.end() && (*at)->marks.front().position < end.position) {
    std::vector<OffsetPosition>& marks = (*at)->marks;
    if (marks.front().position < begin.position) {
      std::erase_if(marks, [&](OffsetPosition mark) { return mark.position > begin.position; });
      if (marks.back().position != begin.position) marks.push_back(begin);
      ++at;
    } else if (marks.back().position > end.position) {
      std::erase_if(marks, [&](OffsetPosition mark) { return mark.position <= end.position; });
      marks.insert(marks.begin(), end);
      ++at;
    } else {
      take(*at);
      at = places.erase(at);
    }
  }
}

std::optional<LogRead> CheckedRanges::find(const PooledFile& file, const ReadLimits& limits, const BatchRules& rules,
                                           const TxnIndexCheck* transactions) {
  const auto known = by_file_.find(&file);
  if (known == by_file_.end()) return std::nullopt;
  const Places& places = known->second;
  const auto first =
      std::ranges::upper_bound(places, limits.from, {}, [](Place one) { return one->marks.back().offset; });
  if (first == places.end()) return std::nullopt;
  const auto next = std::ranges::upper_bound((*first)->marks, limits.from, {}, &OffsetPosition::offset);
  if (next == (*first)->marks.begin() || next == (*first)->marks.end()) return std::nullopt;
  const OffsetPosition mark = *std::prev(next);
  const auto start = position_between(*file.if_open(), mark, *next, limits.from);
  if (!start.has_value()) return std::nullopt;

  const Offset confirmed = transactions != nullptr ? transactions->checked_until(mark.offset) : INT64_MAX;
  std::uint64_t position_max = *start + limits.max_bytes;
  if (limits.first == ReadLimits::FirstBatch::whole && next->position - mark.position >= 2 * mark_interval_bytes)
    position_max = std::max<std::uint64_t>(position_max, next->position);
  OffsetPosition end = mark;
  std::vector<const io::PageWatch*> watches;
  for (auto at = first; at != places.end() && (at == first || (*at)->marks.front() == end); ++at) {
    if ((*at)->strictness != Strictness(rules)) break;
    const Offset offset_max = (*at)->has_transactions ? std::min(limits.upper, confirmed) : limits.upper;
    const auto beyond = std::ranges::partition_point(
        (*at)->marks, [&](OffsetPosition one) { return one.position <= position_max && one.offset <= offset_max; });
    if (beyond == (*at)->marks.begin() || std::prev(beyond)->position <= end.position) break;
    end = *std::prev(beyond);
    watches.push_back((*at)->pages.get());
  }
  if (end.position < *start + sent_from_file_min) return std::nullopt;

  // From the mark on, because the start was found in those bytes.
  std::optional<FilePart> part = file.if_open()->unchanged_part(watches, mark.position, end.position - mark.position);
  if (!part.has_value()) {
    forget(file, *start, end.position);
    return std::nullopt;
  }
  for (const Place place : std::span(first, watches.size())) {
    place->used_at = reactor_.now();
    by_use_.splice(by_use_.end(), by_use_, place);
  }
  LogRead read;
  read.bytes = end.position - *start;
  read.file = {std::move(part->file), *start, read.bytes};
  read.next_offset = end.offset;
  return read;
}

// The caller removes it from by_file_.
std::shared_ptr<const io::PageWatch> CheckedRanges::take(Place place) {
  std::shared_ptr<const io::PageWatch> pages = std::move(place->pages);
  watched_bytes_ -= pages->end - pages->begin;
  by_use_.erase(place);
  return pages;
}

void CheckedRanges::remove_oldest() {
  const auto oldest = by_use_.begin();
  const auto known = by_file_.find(oldest->file);
  std::erase(known->second, oldest);
  if (known->second.empty()) by_file_.erase(known);
  take(oldest);
}

void CheckedRanges::forget(const PooledFile& file, std::uint64_t begin, std::uint64_t end) {
  const auto known = by_file_.find(&file);
  if (known == by_file_.end()) return;
  Places kept;
  for (const Place place : known->second) {
    if (place->pages->begin < end && place->pages->end > begin) {
      take(place);
    } else {
      kept.push_back(place);
    }
  }
  known->second = std::move(kept);
  if (known->second.empty()) by_file_.erase(known);
}

void CheckedRanges::forget(const PooledFile& file) {
  const auto known = by_file_.find(&file);
  if (known == by_file_.end()) return;
  for (const Place place : known->second) released_.push_back(take(place));
  by_file_.erase(known);
  reactor_.request_turn_end(*this);
}

// Unmapping a whole segment takes tens of milliseconds. If the worker is full, it happens here after all.
void CheckedRanges::at_turn_end() {
  reactor_.offload([watches = std::exchange(released_, {})]() mutable { watches.clear(); }, [] {});
}

io::Task<void> CheckedRanges::expire() {
  while (!by_use_.empty()) {
    co_await reactor_.sleep_until(by_use_.front().used_at + unused_range_lifetime);
    for (std::size_t count = 0; count < expired_per_turn && !by_use_.empty(); ++count)
      if (by_use_.front().used_at + unused_range_lifetime <= reactor_.now()) remove_oldest();
  }
}

}  // namespace highwater::engine
