#include "streams/state/page_cache.h"

#include <iterator>
#include <utility>

#include "common/foundation/base/cache_capacity.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t recently_read_ms = 60'000;

}  // namespace

void PageCache::erase(std::list<Entry>::iterator entry) {
  bytes_ -= entry->page->bytes();
  by_id_.erase(entry->id);
  entries_.erase(entry);
}

bool PageCache::make_room(std::size_t bytes, std::int64_t now_ms) {
  const std::size_t capacity = cache_capacity(capacity_);
  const MutexLock lock(mutex_);
  while (!entries_.empty() && bytes_ + bytes > capacity &&
         (capacity < capacity_ || now_ms - entries_.front().read_at >= recently_read_ms))
    erase(entries_.begin());
  return capacity == capacity_ && bytes_ + bytes <= capacity;
}

PageCache::Id PageCache::add(PagePtr page, std::int64_t now_ms) {
  const MutexLock lock(mutex_);
  bytes_ += page->bytes();
  const Id id = ++last_id_;
  by_id_[id] = entries_.insert(entries_.end(), {id, std::move(page), now_ms});
  return id;
}

PagePtr PageCache::find(Id id, std::int64_t now_ms) {
  const MutexLock lock(mutex_);
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) return nullptr;
  entries_.splice(entries_.end(), entries_, found->second);
  found->second->read_at = now_ms;
  return found->second->page;
}

void PageCache::remove(Id id) {
  const MutexLock lock(mutex_);
  if (const auto found = by_id_.find(id); found != by_id_.end()) erase(found->second);
}

void PageCache::clear() {
  const MutexLock lock(mutex_);
  by_id_.clear();
  entries_.clear();
  bytes_ = 0;
}

std::size_t PageCache::bytes() const {
  const MutexLock lock(mutex_);
  return bytes_;
}

StorePages::~StorePages() {
  for (const auto& [after, range] : ranges) cache->remove(range.id);
}

StorePages::Ranges::iterator StorePages::find_after(std::string_view position) {
  const auto later = ranges.upper_bound(position);
  if (later == ranges.begin()) return ranges.end();
  const std::optional<std::string>& last = std::prev(later)->second.last;
  return !last || position < *last ? std::prev(later) : ranges.end();
}

void StorePages::forget(std::string_view position) {
  const auto later = ranges.lower_bound(position);
  if (later == ranges.begin()) return;
  if (const std::optional<std::string>& last = std::prev(later)->second.last; !last || position <= *last)
    erase(std::prev(later));
}

void StorePages::erase(Ranges::iterator range) {
  cache->remove(range->second.id);
  ranges.erase(range);
}

}  // namespace highwater::streams
