// How a store copies a page for a reader, or finds it in the PageCache.
#include <functional>
#include <utility>

#include "streams/state/page_cache.h"
#include "streams/state/snapshots.h"
#include "streams/state/store.h"

namespace highwater::streams {
namespace {

// Each page costs a lock and a search, but the store's owner waits while it is read.
constexpr std::size_t full_page_entries = 512;
constexpr std::size_t full_page_bytes = 128 << 10;
// Where a scan goes on after an entry of a store without slots.
constexpr Slot after_entry = {0, 1};

bool is_short(const EntryPage& page) {
  return page.size() < full_page_entries / 4 && page.bytes() < full_page_bytes / 4;
}

// `cursor` is a scan to the store's end.
void continue_scan_after(Cursor& cursor, const std::optional<std::string>& last) {
  cursor.to.reset();
  cursor.is_done = !last;
  cursor.from = last.value_or("");
  cursor.from_slot = after_entry;
}

}  // namespace

void Store::copy_page(Cursor& cursor, std::size_t bytes, EntryPage& page) {
  page.clear();
  const auto add = [&](const EntryView& entry) {
    page.add(entry);
    return page.bytes() < bytes;
  };
  visit_page(cursor, std::ref(add));
}

bool Store::is_as_at_stop(Cursor range, const std::optional<std::string>& last) {
  if (range.stop == 0) return true;
  range.to = last;
  const Result<Snapshots::Page> former = snapshots_->page(range);
  return former && former->versions.empty() && !former->limit;
}

PagePtr Store::read_page(Cursor& cursor, const PageUse& use, EntryPage& page) {
  const bool is_scan = !cursor.to && !cursor.key && !cursor.descends && cursor.index.empty() &&
                       (cursor.from.empty() || cursor.from_slot == after_entry);
  if (!use.cache || !is_scan || !definition_.order || definition_.has_slots || definition_.retention ||
      (cursor.stop != 0 && !has_snapshot(cursor.stop))) {
    copy_page(cursor, full_page_bytes, page);
    return nullptr;
  }
  if (!pages_) pages_ = std::make_unique<StorePages>(use.cache);
  const auto known = pages_->find_after(cursor.from);
  if (known == pages_->ranges.end()) return read_new_page(cursor, use.now_ms, page);
  const std::optional<std::string> last = known->second.last;
  PagePtr kept = pages_->cache->find(known->second.id, use.now_ms);
  if (!kept) {
    pages_->erase(known);
    return read_new_page(cursor, use.now_ms, page);
  }
  if (known->first == cursor.from && is_as_at_stop(cursor, last)) {
    continue_scan_after(cursor, last);
    return kept;
  }
  // It ends with the range, so that the next page can come from the cache again.
  cursor.to = last;
  copy_page(cursor, full_page_bytes, page);
  cursor.to.reset();
  if (cursor.is_done) continue_scan_after(cursor, last);
  return nullptr;
}

// A page that fills a gap may be larger, so that a few added entries do not split it.
PagePtr Store::read_new_page(Cursor& cursor, std::int64_t now_ms, EntryPage& page) {
  const auto next = pages_->ranges.upper_bound(cursor.from);
  const std::optional<std::string> end = next != pages_->ranges.end() ? std::optional(next->first) : std::nullopt;
  const std::size_t halves = end ? 3 : 2;
  const Cursor start = cursor;
  cursor.to = end;
  cursor.page_entries = full_page_entries * halves / 2;
  copy_page(cursor, full_page_bytes * halves / 2, page);
  const bool fills_gap = cursor.is_done && end;
  const std::optional<std::string> last = cursor.is_done ? end : std::optional(cursor.from);
  continue_scan_after(cursor, last);
  if (error_ || !is_as_at_stop(start, last) || !pages_->cache->make_room(page.bytes(), now_ms)) return nullptr;
  // The next scan reads both as one page.
  if (fills_gap && is_short(page)) {
    pages_->erase(next);
    return nullptr;
  }
  page.shrink_to_fit();
  PagePtr kept = std::make_shared<const EntryPage>(std::exchange(page, {}));
  pages_->ranges[start.from] = {last, pages_->cache->add(kept, now_ms)};
  return kept;
}

}  // namespace highwater::streams
