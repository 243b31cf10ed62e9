// How a store feeds its Snapshots, and reads a page at a stop.
#include <algorithm>
#include <functional>
#include <utility>

#include "streams/state/indexes.h"
#include "streams/state/snapshots.h"
#include "streams/state/store.h"

namespace highwater::streams {
namespace {

using Place = Snapshots::Place;

constexpr char version_tag = 'u';
constexpr int max_sparse_pages = 32;
// A visitor cannot end a page among versions.
constexpr std::size_t max_page_versions = 128;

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
  if (indexes_) indexes_->mark_cut(number);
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

std::size_t Store::snapshot_bytes() const {
  std::size_t bytes = has_snapshots_ ? snapshots_->bytes() : 0;
  if (indexes_) indexes_->for_each([&](const Store& index) { bytes += index.snapshot_bytes(); });
  return bytes;
}

std::int64_t Store::snapshots_due() const {
  std::int64_t due = has_snapshots_ ? snapshots_->trim_due() : max_time;
  if (indexes_) indexes_->for_each([&](const Store& index) { due = std::min(due, index.snapshots_due()); });
  return due;
}

void Store::trim_snapshots(const NeededStops& needed, std::int64_t now_ms) {
  if (indexes_) indexes_->for_each([&](Store& index) { index.trim_snapshots(needed, now_ms); });
  if (!has_snapshots_) return;
  snapshots_->trim(needed, now_ms);
  follow_snapshots();
}

void Store::spill_snapshots() {
  if (indexes_) indexes_->for_each(&Store::spill_snapshots);
  if (!has_snapshots_ || error_) return;
  if (const Result<void> spilled = snapshots_->spill(); !spilled) fail(spilled.error());
  follow_snapshots();
}

void Store::drop_snapshots() {
  if (!has_snapshots_) return;
  if (indexes_) indexes_->for_each(&Store::drop_snapshots);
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
void Store::visit_at_stop(Cursor& cursor, const EntryVisitor& visit) {
  const std::size_t entries = std::exchange(cursor.page_entries, std::min(cursor.page_entries, max_page_versions));
  const Result<Snapshots::Page> former = snapshots_->page(cursor);
  cursor.page_entries = entries;
  if (!former) fail(former.error());
  if (!former || (former->versions.empty() && !former->limit)) return visit_present(cursor, visit);

  auto next = former->versions.begin();
  bool wants_more = true;
  // Returns whether `end` itself has a version.
  const auto visit_versions_through = [&](const std::optional<Place>& end) {
    bool has_end = false;
    for (; next != former->versions.end(); ++next) {
      const Snapshots::Version& version = **next;
      const Place place = version.place();
      if (end && (cursor.descends ? place < *end : *end < place)) break;
      has_end = place == end;
      if (version.exists && !visit({place.first, place.second, version.timestamp, version.value()})) wants_more = false;
    }
    return has_end;
  };
  Cursor part = cursor;
  if (former->limit) end_at(part, *former->limit);
  visit_present(part, [&](const EntryView& entry) {
    if (!visit_versions_through(Place(entry.key, entry.slot)) && !visit(entry)) wants_more = false;
    return wants_more;
  });
  const std::optional<Place> last = part.is_done ? former->limit : last_read(part);
  visit_versions_through(last);
  cursor.is_done = !last;
  if (last) continue_after(cursor, *last);
}

void Store::visit_page(Cursor& cursor, const EntryVisitor& visit) {
  if (Store* index = cursor.index.empty() || !indexes_ ? nullptr : indexes_->find(cursor.index, cursor.stop))
    return index->visit_page(cursor, [&](const EntryView& entry) {
      return visit({trailing_key(entry.key), entry.slot, entry.timestamp, entry.value});
    });
  if (cursor.key) cursor.to = cursor.from = position_of(*cursor.key);
  cursor.key.reset();
  std::optional<std::int64_t> first_time = horizon();
  if (cursor.stop != 0) first_time = has_snapshots_ ? snapshots_->horizon_at(cursor.stop) : std::nullopt;
  if (!first_time) {
    fail({.text = "it has no snapshot of the cut that is read"});
    cursor.is_done = true;
    return;
  }
  std::size_t count = 0;
  bool wants_more = true;
  const auto visit_unexpired = [&](const EntryView& entry) {
    ++count;
    if (entry.slot.time >= *first_time && !visit({key_at(entry.key), entry.slot, entry.timestamp, entry.value}))
      wants_more = false;
    return wants_more;
  };
  if (cursor.stop == 0) return visit_present(cursor, std::ref(visit_unexpired));
  // A large cut may have added most entries since, and a reader must wait for the busy owner before each page.
  for (int pages = 0; pages < max_sparse_pages; ++pages) {
    visit_at_stop(cursor, std::ref(visit_unexpired));
    if (cursor.is_done || !wants_more || 2 * count >= cursor.page_entries) break;
  }
}

}  // namespace highwater::streams
