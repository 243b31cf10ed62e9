// The cache of a store: lookups, changes and eviction.
#include "streams/state/store.h"

#include <utility>

#include "streams/state/indexes.h"
#include "streams/state/page_cache.h"
#include "streams/state/snapshots.h"

namespace highwater::streams {
namespace {

// With the entries of the two indexes.
constexpr std::size_t row_overhead = 112;
constexpr std::size_t sampled_rows = 4'096;  // to choose what is evicted

}  // namespace

Store::Store(const StoreDefinition& definition, Storage* storage, std::optional<Error>& error)
    : definition_(definition), storage_(storage), error_(error), codec_(definition.objects().clone()) {
  if (definition.order) {
    key_codec_ = definition.format.key->clone();
    key_object_ = key_codec_->create();
  }
  if (storage_ == nullptr) return;
  open_storage();
  if (definition.indexes && !definition.has_slots && !definition.retention) indexes_ = std::make_unique<Indexes>(*this);
}

Store::~Store() {
  visit_rows(rows_.all(), [this](Row& row) {
    for (Cell& cell : row.cells) release(cell);
  });
  if (key_object_ != nullptr) key_codec_->destroy(key_object_);
}

void Store::fail(const Error& error) {
  if (!error_) error_ = Error{.kind = error.kind, .text = "Store '" + definition_.name + "': " + error.text};
}

std::size_t Store::cached_bytes() const {
  return cached_bytes_ + (evicted_keys_ ? evicted_keys_->bytes() : 0) + (has_snapshots_ ? snapshots_->bytes() : 0) +
         (indexes_ ? indexes_->cached_bytes() : 0);
}

bool Store::has_index(std::string_view name, std::int64_t stop) const {
  return indexes_ && indexes_->find(name, stop) != nullptr;
}

bool Store::fill_indexes() { return indexes_ && indexes_->fill(); }

Store::Row* Store::find_row(std::string_view key) {
  Row* row = rows_.find(key);
  if (row != nullptr) row->last_use = ++uses_;
  return row;
}

std::string_view Store::position_of(std::string_view key) {
  const Row* row = definition_.order ? rows_.find(key) : nullptr;
  return row != nullptr ? row->position() : compute_position(key);
}

std::string_view Store::compute_position(std::string_view key) {
  if (!definition_.order) return key;
  if (!position_buffer_.empty() && trailing_key(position_buffer_) == key) return position_buffer_;
  position_buffer_.clear();
  const bool is_decoded = key_codec_->decode(key, key_object_).value_or(false);
  definition_.order->append(is_decoded ? key_object_ : nullptr, position_buffer_);
  append_trailing_key(position_buffer_, key);
  return position_buffer_;
}

Store::Row& Store::row_for(std::string_view key) {
  if (Row* known = find_row(key)) return *known;
  const std::string_view position = compute_position(key);
  Row& row = rows_.add(key_at(position), position);
  row.last_use = ++uses_;
  if (ordered_rows_) ordered_rows_->emplace(row.position(), &row);
  cached_bytes_ += row_overhead + position.size();
  return row;
}

Cell& Store::insert(Row& row, Cell* position, Slot slot) {
  Cell& cell = position == row.cells.end() ? row.cells.emplace_back() : *row.cells.emplace(position);
  cell.slot = slot;
  recharge(cell);
  return cell;
}

void Store::recharge(Cell& cell) {
  // The size of an object is unknown, so it is estimated from its serialized size.
  const std::size_t object_bytes = cell.object == nullptr ? 0 : 64 + definition_.object_growth * cell.bytes.size();
  cached_bytes_ -= cell.charge;
  cell.charge = static_cast<std::uint32_t>(sizeof(Cell) + cell.bytes.capacity() + object_bytes);
  cached_bytes_ += cell.charge;
}

void Store::release(Cell& cell) {
  if (cell.object != nullptr) codec_->destroy(std::exchange(cell.object, nullptr));
  cached_bytes_ -= std::exchange(cell.charge, 0);
}

Cell* Store::find(std::string_view key, Slot slot) {
  if (Row* row = find_row(key)) {
    Cell* cell = row->lower_bound(slot);
    if (cell != row->cells.end() && cell->slot == slot) return cell->exists ? cell : nullptr;
  }
  if (!read_saved(key, slot)) return nullptr;
  Row& row = row_for(key);
  Cell& cell = insert(row, row.lower_bound(slot), slot);
  fill_from_saved(cell);
  return &cell;
}

void* Store::object(Cell& cell) {
  if (cell.object != nullptr) return cell.object;
  cell.object = codec_->create();
  if (cell.has_bytes) {
    const Result<bool> decoded = codec_->decode(cell.bytes, cell.object);
    if (!decoded) fail(decoded.error());
  }
  recharge(cell);
  return cell.object;
}

void Store::mark_changed(Row& row, Cell& cell) {
  if (cell.is_unlogged) return;
  cell.is_unlogged = true;
  cell.is_unsaved = true;
  if (!std::exchange(row.is_changed, true)) changed_rows_.push_back(&row);
  row.changed_from = std::min(row.changed_from, cell.slot.time);
  newest_ = std::max(newest_, cell.slot.time);
  if (watermark_ != nullptr && definition_.retention) advance_stream_time(cell.slot.time);
}

void Store::prepare_change(const Row& row, Cell& cell) {
  if (has_snapshots_) remember(row, cell);
  if (indexes_) indexes_->remove(row, cell);
  if (pages_) pages_->forget(row.position());
}

Cell& Store::overwrite(Row& row, Slot slot, NullableBytes value, std::int64_t timestamp) {
  Cell* cell = row.lower_bound(slot);
  if (cell == row.cells.end() || cell->slot != slot) {
    cell = &insert(row, cell, slot);
    cell->may_be_logged = cell->may_be_saved = may_be_uncached(row.key(), slot.time);
    if ((has_snapshots_ || (indexes_ && !indexes_->is_empty())) && read_saved(row.key(), slot)) fill_from_saved(*cell);
  }
  prepare_change(row, *cell);
  release(*cell);
  cell->bytes = value.value_or("");
  cell->exists = cell->has_bytes = value.has_value();
  cell->is_modified = false;
  cell->timestamp = timestamp;
  has_deleted_cells_ |= !value;
  recharge(*cell);
  return *cell;
}

void Store::put(std::string_view key, Slot slot, NullableBytes value, std::int64_t timestamp) {
  if (!value && rows_.find(key) == nullptr && !may_be_uncached(key, slot.time)) return;
  Row& row = row_for(key);
  Cell& cell = overwrite(row, slot, value, timestamp);
  cell.is_pending = false;
  if (value || cell.may_be_logged) return mark_changed(row, cell);
  release(cell);
  row.cells.erase(&cell);
  if (row.cells.empty() && !row.is_changed) erase_row(row);
}

void Store::put_pending(std::string_view key, Slot slot, NullableBytes value, std::int64_t timestamp) {
  Row& row = row_for(key);
  Cell& cell = overwrite(row, slot, value, timestamp);
  mark_pending(row, cell);
  mark_changed(row, cell);
}

void Store::mark_pending(Row& row, Cell& cell) {
  if (cell.is_pending) return;
  cell.is_pending = true;
  pending_.push_back({&row, cell.slot});
}

void Store::erase_row(Row& row) {
  cached_bytes_ -= row_overhead + row.position().size();
  if (ordered_rows_) ordered_rows_->erase(row.position());
  rows_.erase(row);
}

Cell& Store::modify(std::string_view key, Slot slot) {
  Row& row = row_for(key);
  Cell* cell = row.lower_bound(slot);
  if (cell == row.cells.end() || cell->slot != slot) {
    cell = &insert(row, cell, slot);
    if (read_saved(key, slot)) fill_from_saved(*cell);
  }
  prepare_change(row, *cell);
  cell->is_modified = true;
  if (tracks_pending_) mark_pending(row, *cell);
  mark_changed(row, *cell);
  return *cell;
}

void Store::encode(const Cell& cell, std::string& out) {
  out.clear();
  const Result<bool> encoded = codec_->encode(cell.object, out);
  if (!encoded) return fail(encoded.error());
  if (!*encoded) fail({.text = "an aggregate was serialized as null"});
}

void Store::seal(Cell& cell) {
  if (cell.exists && cell.object != nullptr) encode(cell, cell.bytes);
  cell.has_bytes = cell.exists;
  has_deleted_cells_ |= !cell.exists;
  cell.is_modified = false;
  recharge(cell);
}

void Store::take_pending(const std::function<void(std::string_view, Cell&)>& visit) {
  const auto cell_of = [](const Pending& entry) {
    Cell* cell = entry.row->lower_bound(entry.slot);
    return cell != entry.row->cells.end() && cell->slot == entry.slot && cell->is_pending ? cell : nullptr;
  };
  const auto prefetch_after = [this](std::size_t i) {
    constexpr std::size_t distance = 8;
    if (i + distance < pending_.size()) pending_[i + distance].row->prefetch();
  };
  if (pending_.size() > 1) {
    for (std::size_t i = 0; i < pending_.size(); ++i) {
      prefetch_after(i);
      if (const Cell* cell = cell_of(pending_[i])) pending_[i].turn = {cell->timestamp, i};
    }
    std::ranges::sort(pending_, {}, &Pending::turn);
  }
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    prefetch_after(i);
    if (Cell* cell = cell_of(pending_[i])) {
      cell->is_pending = false;
      visit(pending_[i].row->key(), *cell);
    }
  }
  pending_.clear();
}

template <class Predicate>
void Store::drop_cells(const Predicate& should_drop) {
  visit_rows(rows_.all(), [&](Row& row) {
    Cell* kept = row.cells.begin();
    for (Cell& cell : row.cells) {
      if (should_drop(row, cell)) {
        release(cell);
      } else if (Cell* target = kept++; target != &cell) {
        *target = std::move(cell);
      }
    }
    row.cells.erase(kept, row.cells.end());
    if (row.cells.empty()) {
      erase_row(row);
    } else if (row.cells.capacity() > 4 * row.cells.size()) {
      row.cells.shrink_to_fit();
    }
  });
  rows_.shrink();
}

void Store::drop_expired() {
  if (indexes_) indexes_->add_changed();
  if (indexes_) indexes_->for_each(&Store::drop_expired);
  if (!std::exchange(has_deleted_cells_, false) && !definition_.retention) return;
  drop_cells([this](const Row&, const Cell& cell) { return is_expired(cell) || (!cell.exists && !cell.may_be_saved); });
}

void Store::evict() {
  if (indexes_) indexes_->for_each(&Store::evict);
  // After the cache has lost most of its memory to others.
  if (evicted_keys_ && evicted_keys_->bytes() > cached_bytes_) evicted_keys_.reset();
  using Age = std::pair<std::int64_t, std::uint64_t>;
  std::vector<Age> ages;
  visit_rows(rows_.all(rows_.size() / sampled_rows + 1), [&](const Row& row) {
    for (const Cell& cell : row.cells) ages.emplace_back(cell.slot.time, row.last_use);
  });
  if (ages.empty() || error_) return;
  const auto median = ages.begin() + std::ssize(ages) / 2;
  std::ranges::nth_element(ages, median);
  newest_uncached_ = std::max(newest_uncached_.value_or(min_time), median->first);
  if (evicted_keys_) evicted_keys_->reserve(rows_.size() / 2, cached_bytes_ / 4);
  drop_cells([this, limit = *median](const Row& row, const Cell& cell) {
    const bool is_old = Age(cell.slot.time, row.last_use) <= limit;
    if (is_old && evicted_keys_) evicted_keys_->add(row.key());
    return is_old;
  });
}

}  // namespace highwater::streams
