// Ordered reads, which merge the cache with the storage. A cached cell overrides the saved entry.
#include <compare>
#include <functional>
#include <iterator>
#include <utility>

#include "streams/state/store.h"

namespace highwater::streams {
namespace {

using EntryPosition = std::pair<std::string_view, Slot>;

// Visits the rows of an index while the next ones are being loaded, until the visitor returns false.
template <class Iterator>
void visit_indexed_rows(Iterator row, Iterator end, const auto& visit) {
  constexpr int distance = 8;
  Iterator ahead = row;
  for (int lead = 0; lead < distance && ahead != end; ++lead) (ahead++)->second->prefetch();
  for (; row != end && visit(*row->second); ++row)
    if (ahead != end) (ahead++)->second->prefetch();
}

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

void Store::scan_saved(const Cursor& cursor, const Storage::Visit& visit) {
  if (!may_be_uncached(kept_horizon())) return;
  if (cursor.from == cursor.to && !definition_.has_slots && cursor.from_slot <= Slot() && Slot() <= cursor.to_slot) {
    const std::string& key = storage_key(cursor.from, {});
    std::string value;
    const Result<bool> found = storage_->get(key, value);
    if (!found) fail(found.error());
    if (found.value_or(false)) visit(key, value);
    return;
  }
  const std::string end = cursor.to ? storage_key(*cursor.to, cursor.to_slot) : entries_end_;
  const std::string& begin = storage_key(cursor.from, cursor.from_slot);
  const Result<void> scanned =
      cursor.descends ? storage_->scan_back(begin, end, visit) : storage_->scan(begin, end, visit);
  if (!scanned) fail(scanned.error());
}

std::vector<std::pair<Store::Row*, Cell*>> Store::cached_page(const Cursor& cursor) {
  std::vector<std::pair<Row*, Cell*>> page;
  // The rows at the cursor's two positions, if there are any.
  const Row* first = nullptr;
  const Row* last = nullptr;
  // Returns whether the page has room for more.
  const auto add = [&](Row& row) {
    Cell* begin = &row == first ? row.lower_bound(cursor.from_slot) : row.cells.begin();
    Cell* end = row.cells.end();
    if (&row == last) end = std::ranges::upper_bound(begin, end, cursor.to_slot, {}, &Cell::slot);
    while (begin != end && page.size() < cursor.page_entries)
      page.emplace_back(&row, cursor.descends ? --end : begin++);
    return page.size() < cursor.page_entries;
  };
  if (cursor.from == cursor.to) {
    Row* row = find_row(key_at(cursor.from));
    first = last = row;
    if (row != nullptr && row->position() == cursor.from) add(*row);
    return page;
  }
  if (!ordered_rows_) {
    ordered_rows_.emplace();
    for (Row* row : rows_.all()) ordered_rows_->emplace(row->position(), row);
  }
  if (cursor.to && *cursor.to < cursor.from) return page;
  const auto begin = ordered_rows_->lower_bound(cursor.from);
  const auto end = cursor.to ? ordered_rows_->upper_bound(*cursor.to) : ordered_rows_->end();
  if (begin == end) return page;
  if (begin->first == cursor.from) first = begin->second;
  if (std::prev(end)->first == cursor.to) last = std::prev(end)->second;
  if (cursor.descends) {
    visit_indexed_rows(std::reverse_iterator(end), std::reverse_iterator(begin), add);
  } else {
    visit_indexed_rows(begin, end, add);
  }
  return page;
}

// A full page of either source may continue, so the merge ends with the first one that is used up.
void Store::visit_present(Cursor& cursor, const EntryVisitor& visit) {
  const std::vector<std::pair<Row*, Cell*>> cached = cached_page(cursor);
  std::size_t cached_count = 0;
  std::size_t saved_count = 0;
  bool has_room = true;
  EntryPosition last;
  std::string saved_position;
  std::string encoded;
  const auto next_cached = [&] {
    return EntryPosition(cached[cached_count].first->position(), cached[cached_count].second->slot);
  };
  const auto visit_cached = [&] {
    constexpr std::size_t distance = 8;
    if (cached_count + distance < cached.size()) {
      const std::string& bytes = cached[cached_count + distance].second->bytes;
      __builtin_prefetch(bytes.data());
      __builtin_prefetch(bytes.data() + bytes.size());
    }
    const std::string_view position = cached[cached_count].first->position();
    const Cell& cell = *cached[cached_count++].second;
    last = {position, cell.slot};
    has_room = cached_count < cursor.page_entries;
    if (!cell.exists) return;
    const bool is_unsealed = cell.is_modified && cell.object != nullptr;
    if (is_unsealed) encode(cell, encoded);
    if (!visit({position, cell.slot, cell.timestamp, is_unsealed ? encoded : cell.bytes})) has_room = false;
  };
  const auto visit_saved = [&](std::string_view key, std::string_view value) {
    key.remove_prefix(entry_prefix_.size());
    unescape(key.substr(0, key.size() - slot_bytes), saved_position);
    const EntryPosition own(saved_position, trailing_slot(key));
    bool is_overridden = false;
    while (has_room && !is_overridden && cached_count < cached.size()) {
      const std::strong_ordering order = cursor.descends ? own <=> next_cached() : next_cached() <=> own;
      if (order > 0) break;
      is_overridden = order == 0;
      visit_cached();
    }
    if (has_room && !is_overridden) {
      last = own;
      has_room = visit({own.first, own.second, int64_at(value, 0), value.substr(8)});
    }
    return has_room = has_room && ++saved_count < cursor.page_entries;
  };
  const bool is_cached = cursor.from == cursor.to && !definition_.has_slots && !cached.empty();
  if (!is_cached) scan_saved(cursor, std::ref(visit_saved));
  while (has_room && cached_count < cached.size()) visit_cached();
  cursor.is_done = has_room;
  if (cursor.descends) {
    cursor.to = last.first;
    cursor.to_slot = {last.second.time, last.second.detail - 1};
  } else {
    cursor.from = last.first;
    cursor.from_slot = {last.second.time, last.second.detail + 1};
  }
}

std::vector<StoredEntry> Store::next_page(Cursor& cursor) {
  std::vector<StoredEntry> page;
  visit_page(cursor, [&](const EntryView& entry) {
    page.push_back({std::string(entry.key), entry.slot, entry.timestamp, std::string(entry.value)});
    return true;
  });
  return page;
}

std::uint64_t Store::count_entries() {
  std::uint64_t count = 0;
  const EntryVisitor add = [&](const EntryView& /*entry*/) {
    ++count;
    return true;
  };
  for (Cursor cursor; !cursor.is_done && !error_;) visit_page(cursor, add);
  return count;
}

}  // namespace highwater::streams
