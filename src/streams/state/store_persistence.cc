// How a store writes and reads its changelog and its storage (docs/dev/formats/streams.md).
#include <xxhash.h>

#include <array>
#include <utility>

#include "streams/state/indexes.h"
#include "streams/state/snapshots.h"
#include "streams/state/store.h"

namespace highwater::streams {
namespace {

constexpr char entry_tag = 'e';
constexpr char ordered_entry_tag = 'd';  // only in the storage, before the id of the order
constexpr std::int64_t mixed_orders = -1;
constexpr std::string_view progress_key = "p";
constexpr std::string_view inputs_key = "i";
// Replaying this much of a changelog costs less than creating a database for an empty store.
constexpr std::int64_t short_changelog = 1'000;
constexpr std::size_t max_unindexed_entries = 1'000;  // while it restores

std::uint64_t hash_of_name(std::string_view name) { return XXH64(name.data(), name.size(), 0); }

std::string ordered_entry_prefix(std::string prefix, std::int64_t order_id) {
  append_int64(prefix += ordered_entry_tag, order_id);
  return prefix;
}

}  // namespace

const std::string& Store::storage_key(std::string_view position, Slot slot) {
  key_buffer_ = entry_prefix_;
  append_escaped(key_buffer_, position);
  append_slot(key_buffer_, slot);
  return key_buffer_;
}

bool Store::read_saved(std::string_view key, Slot slot) {
  if (!may_be_uncached(key, slot.time)) return false;
  const Result<bool> found = storage_->get(storage_key(position_of(key), slot), value_buffer_);
  if (!found) fail(found.error());
  return found.value_or(false);
}

void Store::fill_from_saved(Cell& cell) {
  cell.timestamp = int64_at(value_buffer_, 0);
  cell.bytes.assign(value_buffer_, 8);
  cell.exists = cell.has_bytes = cell.may_be_logged = cell.may_be_saved = true;
  recharge(cell);
}

void Store::append_progress(std::string& out) const {
  for (const std::int64_t number : {stream_time_, newest_, sequence_}) append_int64(out, number);
}

bool Store::read_progress(FieldReader& reader) {
  for (std::int64_t* number : {&stream_time_, &newest_, &sequence_}) *number = std::max(*number, reader.number());
  logged_stream_time_ = stream_time_;
  return reader.is_complete();
}

std::string Store::prefix_of(std::string_view name) {
  std::string prefix;
  append_int64(prefix, static_cast<std::int64_t>(hash_of_name(name)));
  return prefix;
}

void Store::open_storage() {
  prefix_ = prefix_of(definition_.name);
  if (definition_.order) order_id_ = static_cast<std::int64_t>(hash_of_name(definition_.order->name) >> 2U) + 1;
  entry_prefix_ = order_id_ != 0 ? ordered_entry_prefix(prefix_, order_id_) : prefix_ + entry_tag;
  entries_end_ = order_id_ != 0 ? ordered_entry_prefix(prefix_, order_id_ + 1) : prefix_ + char{entry_tag + 1};
  const Result<bool> found = storage_->get(prefix_ + std::string(progress_key), value_buffer_);
  if (!found) return fail(found.error());
  if (!*found) return;
  FieldReader reader(value_buffer_);
  offset_ = saved_offset_ = reader.number();
  const std::int64_t saved_order = read_progress(reader) ? 0 : reader.number();
  if (!reader.is_complete())
    return fail({.kind = Error::Kind::damaged, .text = "its checkpoint has an unknown format"});
  if (saved_order != order_id_) unconverted_ = prefix_ + ordered_entry_tag;
  newest_uncached_ = newest_;
  evicted_keys_.reset();
  load_inputs();
}

void Store::stage_progress() {
  value_buffer_.clear();
  append_int64(value_buffer_, offset_);
  append_progress(value_buffer_);
  if (unconverted_ || order_id_ != 0) append_int64(value_buffer_, unconverted_ ? mixed_orders : order_id_);
  storage_->stage(prefix_ + std::string(progress_key), value_buffer_);
}

// Each order has its own range of the storage, so an entry tells whether it has moved.
void Store::convert(std::size_t bytes) {
  if (!unconverted_ || error_) return;
  std::vector<std::pair<std::string, std::string>> entries;
  const std::string from = *std::exchange(unconverted_, std::nullopt);
  std::size_t taken = 0;
  const auto take = [&](std::string_view key, std::string_view value) {
    if (key.starts_with(entry_prefix_)) {
      unconverted_ = entries_end_;
    } else if (taken >= bytes) {
      unconverted_ = key;
    } else {
      entries.emplace_back(key, value);
      taken += key.size() + value.size();
    }
    return !unconverted_;
  };
  const Result<void> scanned = storage_->scan(from, prefix_ + char{entry_tag + 1}, take);
  if (!scanned) return fail(scanned.error());
  for (const auto& [saved, value] : entries) {
    const bool has_order = saved[prefix_.size()] == ordered_entry_tag;
    const std::string position = unescape(std::string_view(saved).substr(prefix_.size() + (has_order ? 9 : 1)));
    const std::string_view key = has_order ? trailing_key(position) : position;
    storage_->stage(saved, std::nullopt);
    storage_->stage(storage_key(compute_position(key), trailing_slot(saved)), value);
  }
  stage_progress();
  if (const Result<void> written = storage_->write(); !written) fail(written.error());
}

// An earlier release leaves the entry as it is, so it counts only at its own offset.
void Store::load_inputs() {
  const Result<bool> found = storage_->get(prefix_ + std::string(inputs_key), value_buffer_);
  if (!found) return fail(found.error());
  FieldReader reader(value_buffer_);
  inputs_ = *found && reader.number() == offset_ ? std::optional<std::string>(reader.field()) : std::string();
}

void Store::log_changes(const ChangelogWriter& write) {
  if (indexes_) indexes_->add_changed();
  visit_rows(changed_rows_, [&](Row& row) {
    for (Cell& cell : row.from({row.changed_from, min_time})) {
      if (!cell.is_unlogged || error_) continue;
      cell.is_unlogged = false;
      if (cell.is_modified) seal(cell);
      if (error_ || (!cell.may_be_logged && (!cell.exists || is_expired(cell)))) continue;
      cell.may_be_logged = true;
      key_buffer_.assign(1, entry_tag).append(row.key());
      if (definition_.has_slots) append_slot(key_buffer_, cell.slot);
      value_buffer_.clear();
      append_int64(value_buffer_, cell.timestamp);
      write(key_buffer_, cell.exists ? NullableBytes(value_buffer_.append(cell.bytes)) : std::nullopt);
    }
  });
  if (error_) return;
  has_logged_changes_ |= !changed_rows_.empty();
  visit_rows(changed_rows_, [this](Row& row) {
    row.is_changed = false;
    row.changed_from = max_time;
    // Ordered reads would have to skip deleted rows.
    if (row.cells.size() == 1 && !row.cells[0].exists && !row.cells[0].may_be_saved) {
      release(row.cells[0]);
      row.cells.clear();
    }
    if (row.cells.empty()) erase_row(row);
  });
  changed_rows_.clear();
}

void Store::log_progress(const ChangelogWriter& write, std::string_view inputs) {
  if (!std::exchange(has_logged_changes_, false) && logged_stream_time_ == stream_time_ &&
      inputs_.value_or("") == inputs)
    return;
  inputs_ = inputs;
  logged_stream_time_ = stream_time_;
  value_buffer_.clear();
  append_progress(value_buffer_);
  write(progress_key, value_buffer_);
}

void Store::restore(NullableBytes key, NullableBytes value, std::string_view inputs) {
  if (FieldReader reader(value.value_or("")); key == progress_key && read_progress(reader)) {
    inputs_ = inputs;
    return;
  }
  const std::size_t overhead = 1 + (definition_.has_slots ? slot_bytes : 0);
  if (!key || key->size() < overhead || key->front() != entry_tag || (value && value->size() < 8))
    return fail({.text = "its changelog has a record of another program or version; use a new application.id"});
  drop_snapshots();
  if (indexes_ && indexes_->changed_entries() >= max_unindexed_entries) indexes_->add_changed();
  const Slot slot = definition_.has_slots ? trailing_slot(*key) : Slot{};
  Cell& cell = overwrite(row_for(key->substr(1, key->size() - overhead)), slot,
                         value ? NullableBytes(value->substr(8)) : std::nullopt, value ? int64_at(*value, 0) : 0);
  cell.is_unsaved = cell.may_be_logged = true;
  newest_ = std::max(newest_, slot.time);
  if (slot.detail < max_time) sequence_ = std::max(sequence_, slot.detail + 1);
}

// By position, since RocksDB inserts sorted keys faster. Comparing copies of their first bytes rarely needs the rows.
std::vector<Store::Row*> Store::unsaved_rows() {
  struct Sorted {
    std::array<std::uint64_t, 3> prefix;
    Row* row;
  };
  std::vector<Sorted> sorted;
  visit_rows(rows_.all(), [&](Row& row) {
    if (std::ranges::none_of(row.cells, [](const Cell& cell) { return cell.is_unsaved; })) return;
    Sorted& entry = sorted.emplace_back(Sorted{{}, &row});
    row.position().copy(reinterpret_cast<char*>(entry.prefix.data()), sizeof entry.prefix);
    for (std::uint64_t& word : entry.prefix) word = std::byteswap(word);
  });
  std::ranges::sort(sorted, [](const Sorted& first, const Sorted& second) {
    const std::strong_ordering order = first.prefix <=> second.prefix;
    return order != 0 ? order < 0 : first.row->position() < second.row->position();
  });
  std::vector<Row*> rows(sorted.size());
  std::ranges::transform(sorted, rows.begin(), &Sorted::row);
  return rows;
}

void Store::save() {
  if (indexes_) indexes_->add_changed();
  save_entries();
  if (indexes_) indexes_->save();
}

void Store::save_entries() {
  if (error_) return;
  // Otherwise these would keep the size of the largest commit, outside the cache's limit.
  pending_.shrink_to_fit();
  changed_rows_.shrink_to_fit();
  const std::vector<Row*> unsaved = unsaved_rows();
  if (unsaved.empty() && (offset_ == saved_offset_ ||
                          (saved_offset_ == 0 && rows_.size() == 0 && newest_ < 0 && offset_ < short_changelog)))
    return;
  if (const Result<void> staged = snapshots_ ? snapshots_->stage_cleanup() : Result<void>(); !staged)
    return fail(staged.error());
  visit_rows(unsaved, [this](Row& row) {
    for (Cell& cell : row.cells) {
      if (!cell.is_unsaved) continue;
      value_buffer_.clear();
      append_int64(value_buffer_, cell.timestamp);
      storage_->stage(storage_key(row.position(), cell.slot),
                      cell.exists ? NullableBytes(value_buffer_.append(cell.bytes)) : std::nullopt);
      cell.is_unsaved = false;
      cell.may_be_saved = cell.exists;
      has_deleted_cells_ |= !cell.exists;
    }
  });
  stage_progress();
  value_buffer_.clear();
  append_int64(value_buffer_, offset_);
  append_field(value_buffer_, inputs_);
  storage_->stage(prefix_ + std::string(inputs_key), value_buffer_);
  if (const Result<void> written = storage_->write(); !written) return fail(written.error());
  saved_offset_ = offset_;
  if (definition_.retention) storage_->expire(entry_prefix_, kept_horizon() - 1);
}

}  // namespace highwater::streams
