// Ordered reads, which merge the cache with the storage. A cached cell overrides the saved entry.
#include <iterator>
#include <utility>

#include "streams/state/store.h"

namespace highwater::streams {
namespace {

using EntryPosition = std::pair<std::string_view, Slot>;

}  // namespace

void Store::scan_slots(std::string_view key, std::int64_t from, std::int64_t to, const SlotVisitor& visit) {
  const Slot first{std::max(from, horizon()), min_time};
  const Slot last{to, max_time};
  if (last < first) return;
  Row* row = find_row(key);
  std::span<Cell> cached = row == nullptr ? std::span<Cell>() : row->from(first);
  // Returns whether the cache has `limit` itself.
  const auto visit_cached_through = [&](Slot limit) {
    bool has_limit = false;
    for (; !cached.empty() && cached.front().slot <= limit; cached = cached.subspan(1)) {
      const Cell& cell = cached.front();
      has_limit = cell.slot == limit;
      if (cell.exists) visit(cell.slot, cell.timestamp, cell.bytes);
    }
    return has_limit;
  };
  if (may_be_uncached(key, first.time)) {
    const std::string_view position = position_of(key);
    const std::string begin(storage_key(position, first));  // NOLINT(performance-unnecessary-copy-initialization)
    const Result<void> scanned =
        storage_->scan(begin, storage_key(position, last), [&](std::string_view saved_key, std::string_view value) {
          const Slot slot = trailing_slot(saved_key);
          if (!visit_cached_through(slot)) visit(slot, int64_at(value, 0), value.substr(8));
          return true;
        });
    if (!scanned) fail(scanned.error());
  }
  visit_cached_through(last);
}

// The entries have positions in place of their keys.
std::vector<StoredEntry> Store::saved_page(const Cursor& cursor) {
  std::vector<StoredEntry> page;
  if (!may_be_uncached(kept_horizon())) return page;
  const Storage::Visit add = [&](std::string_view key, std::string_view value) {
    key.remove_prefix(entry_prefix_.size());
    page.push_back({unescape(key.substr(0, key.size() - slot_bytes)), trailing_slot(key), int64_at(value, 0),
                    std::string(value.substr(8))});
    return page.size() < cursor.page_entries;
  };
  const std::string end = cursor.to ? storage_key(*cursor.to, cursor.to_slot) : entries_end_;
  const std::string& begin = storage_key(cursor.from, cursor.from_slot);
  const Result<void> scanned = cursor.descends ? storage_->scan_back(begin, end, add) : storage_->scan(begin, end, add);
  if (!scanned) fail(scanned.error());
  return page;
}

std::vector<std::pair<Store::Row*, Cell*>> Store::cached_page(const Cursor& cursor) {
  std::vector<std::pair<Row*, Cell*>> page;
  // Returns whether the page has room for more.
  const auto add = [&](Row& row) {
    Cell* begin = row.position() == cursor.from ? row.lower_bound(cursor.from_slot) : row.cells.begin();
    Cell* end = row.cells.end();
    if (row.position() == cursor.to) end = std::ranges::upper_bound(begin, end, cursor.to_slot, {}, &Cell::slot);
    while (begin != end && page.size() < cursor.page_entries)
      page.emplace_back(&row, cursor.descends ? --end : begin++);
    return page.size() < cursor.page_entries;
  };
  if (cursor.from == cursor.to) {
    if (Row* row = find_row(key_at(cursor.from))) add(*row);
    return page;
  }
  if (!ordered_rows_) {
    ordered_rows_.emplace();
    for (Row* row : rows_.all()) ordered_rows_->emplace(row->position(), row);
  }
  if (cursor.descends) {
    auto row = std::reverse_iterator(cursor.to ? ordered_rows_->upper_bound(*cursor.to) : ordered_rows_->end());
    while (row != ordered_rows_->rend() && row->first >= cursor.from && add(*row->second)) ++row;
  } else {
    auto row = ordered_rows_->lower_bound(cursor.from);
    while (row != ordered_rows_->end() && (!cursor.to || row->first <= *cursor.to) && add(*row->second)) ++row;
  }
  return page;
}

std::vector<StoredEntry> Store::present_page(Cursor& cursor) {
  const std::vector<std::pair<Row*, Cell*>> cached = cached_page(cursor);
  const bool is_cached = cursor.from == cursor.to && !definition_.has_slots && !cached.empty();
  std::vector<StoredEntry> saved = is_cached ? std::vector<StoredEntry>() : saved_page(cursor);
  std::vector<StoredEntry> page;
  page.reserve(std::max(saved.size(), cached.size()));
  std::size_t s = 0;
  std::size_t c = 0;
  EntryPosition last;
  // A full page may continue, so the merge ends with the first one that is used up.
  while (s < cursor.page_entries && c < cursor.page_entries && (s < saved.size() || c < cached.size())) {
    const auto saved_position = [&] { return EntryPosition(saved[s].key, saved[s].slot); };
    if (c < cached.size()) last = {cached[c].first->position(), cached[c].second->slot};
    if (c == cached.size() ||
        (s < saved.size() && (cursor.descends ? last < saved_position() : saved_position() < last))) {
      last = saved_position();
      StoredEntry& entry = saved[s++];
      page.push_back({std::string(key_at(entry.key)), entry.slot, entry.timestamp, std::move(entry.value)});
      continue;
    }
    if (s < saved.size() && saved_position() == last) ++s;
    const auto [row, cell] = cached[c++];
    if (!cell->exists) continue;
    page.push_back({std::string(row->key()), cell->slot, cell->timestamp, cell->bytes});
    if (cell->is_modified && cell->object != nullptr) encode(*cell, page.back().value);
  }
  cursor.is_done = s < cursor.page_entries && c < cursor.page_entries;
  if (cursor.descends) {
    cursor.to = last.first;
    cursor.to_slot = {last.second.time, last.second.detail - 1};
  } else {
    cursor.from = last.first;
    cursor.from_slot = {last.second.time, last.second.detail + 1};
  }
  return page;
}

std::uint64_t Store::count_entries() {
  std::uint64_t count = 0;
  for (Cursor cursor; !cursor.is_done && !error_;) count += next_page(cursor).size();
  return count;
}

}  // namespace highwater::streams
