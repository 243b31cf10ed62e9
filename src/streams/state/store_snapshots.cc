// How a store feeds its Snapshots, and reads a page at a stop.
#include <algorithm>
#include <iterator>
#include <utility>

#include "streams/state/snapshots.h"
#include "streams/state/store.h"

namespace highwater::streams {
namespace {

using Place = Snapshots::Place;

constexpr char version_tag = 'u';
constexpr int max_sparse_pages = 32;

void continue_after(Cursor& cursor, const Place& place) {
  if (cursor.descends) {
    cursor.to = place.first;
    cursor.to_slot = {place.second.time, place.second.detail - 1};
  } else {
    cursor.from = place.first;
    cursor.from_slot = {place.second.time, place.second.detail + 1};
  }
}

void end_at(Cursor& cursor, const Place& place) {
  if (cursor.descends) {
    cursor.from = place.first;
    cursor.from_slot = place.second;
  } else {
    cursor.to = place.first;
    cursor.to_slot = place.second;
  }
}

// The last place of the page that has left the cursor as it is.
Place last_read(const Cursor& cursor) {
  if (!cursor.descends) return {cursor.from, {cursor.from_slot.time, cursor.from_slot.detail - 1}};
  return {cursor.to ? std::string_view(*cursor.to) : "", {cursor.to_slot.time, cursor.to_slot.detail + 1}};
}

}  // namespace

void Store::mark_cut(std::int64_t number) {
  if (!snapshots_) snapshots_ = std::make_unique<Snapshots>(storage_, prefix_ + version_tag);
  snapshots_->mark(number, horizon());
  follow_snapshots();
  if (++mark_ != 0) return;
  mark_ = 1;
  visit_rows(rows_.all(), [](Row& row) {
    for (Cell& cell : row.cells) cell.remembered_at = 0;
  });
}

void Store::follow_snapshots() {
  has_snapshots_ = !snapshots_->is_empty();
  snapshot_horizon_ = snapshots_->oldest_horizon();
}

bool Store::has_snapshot(std::int64_t stop) const { return has_snapshots_ && snapshots_->horizon_at(stop); }
std::size_t Store::snapshot_bytes() const { return has_snapshots_ ? snapshots_->bytes() : 0; }
std::int64_t Store::snapshots_due() const { return has_snapshots_ ? snapshots_->trim_due() : max_time; }

void Store::trim_snapshots(const NeededStops& needed, std::int64_t now_ms) {
  if (!has_snapshots_) return;
  snapshots_->trim(needed, now_ms);
  follow_snapshots();
}

void Store::spill_snapshots() {
  if (!has_snapshots_ || error_) return;
  if (const Result<void> spilled = snapshots_->spill(); !spilled) fail(spilled.error());
  follow_snapshots();
}

void Store::drop_snapshots() {
  if (!has_snapshots_) return;
  snapshots_->clear();
  follow_snapshots();
}

void Store::remember(const Row& row, Cell& cell) {
  if (std::exchange(cell.remembered_at, mark_) == mark_) return;
  NullableBytes value = cell.exists ? NullableBytes(cell.bytes) : std::nullopt;
  if (cell.exists && cell.is_modified && cell.object != nullptr) {
    encode(cell, value_buffer_);
    value = value_buffer_;
  }
  snapshots_->remember({row.position(), cell.slot}, value, cell.timestamp);
}

// The versions come first and limit the page, because a scan of the storage may have to skip many deleted entries.
std::vector<StoredEntry> Store::page_at_stop(Cursor& cursor) {
  const Result<Snapshots::Page> former = snapshots_->page(cursor);
  if (!former) {
    fail(former.error());
    return present_page(cursor);
  }
  const std::optional<Place> limit = former->limit;
  if (former->versions.empty() && !limit) return present_page(cursor);
  Cursor part = cursor;
  if (limit) end_at(part, *limit);
  std::vector<StoredEntry> present = present_page(part);
  const std::optional<Place> last = part.is_done ? limit : last_read(part);
  cursor.is_done = !last;
  if (last) continue_after(cursor, *last);

  const auto precedes = [&](const Place& first, const Place& second) {
    return cursor.descends ? second < first : first < second;
  };
  std::vector<StoredEntry> page;
  auto entry = present.begin();
  for (const Snapshots::Version* version : former->versions) {
    const Place place = version->place();
    if (last && precedes(*last, place)) break;
    for (; entry != present.end(); ++entry) {
      const Place own(position_of(entry->key), entry->slot);
      if (precedes(place, own)) break;
      if (own != place) page.push_back(std::move(*entry));
    }
    if (version->exists)
      page.push_back(
          {std::string(key_at(place.first)), place.second, version->timestamp, std::string(version->value())});
  }
  page.insert(page.end(), std::make_move_iterator(entry), std::make_move_iterator(present.end()));
  return page;
}

std::vector<StoredEntry> Store::next_page(Cursor& cursor) {
  if (cursor.key) cursor.to = cursor.from = position_of(*cursor.key);
  cursor.key.reset();
  std::optional<std::int64_t> first_time = horizon();
  if (cursor.stop != 0) first_time = has_snapshots_ ? snapshots_->horizon_at(cursor.stop) : std::nullopt;
  if (!first_time) {
    fail({.text = "it has no snapshot of the cut that is read"});
    cursor.is_done = true;
    return {};
  }
  std::vector<StoredEntry> page = cursor.stop != 0 ? page_at_stop(cursor) : present_page(cursor);
  // A large cut may have added most entries since, and a reader must wait for the busy owner before each page.
  for (int pages = 1;
       cursor.stop != 0 && !cursor.is_done && 2 * page.size() < cursor.page_entries && pages < max_sparse_pages;
       ++pages)
    std::ranges::move(page_at_stop(cursor), std::back_inserter(page));
  std::erase_if(page, [&](const StoredEntry& entry) { return entry.slot.time < *first_time; });
  return page;
}

}  // namespace highwater::streams
