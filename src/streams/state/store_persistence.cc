// How a store writes and reads its changelog and its storage (docs/formats/streams.md).
#include <array>
#include <utility>

#include "streams/state/store.h"

namespace highwater::streams {
namespace {

constexpr char entry_tag = 'e';
constexpr std::string_view progress_key = "p";
constexpr std::string_view inputs_key = "i";
// Replaying this much of a changelog costs less than creating a database for an empty store.
constexpr std::int64_t short_changelog = 1'000;

}  // namespace

const std::string& Store::storage_key(std::string_view key, Slot slot) {
  key_buffer_ = prefix_;
  key_buffer_ += entry_tag;
  append_escaped(key_buffer_, key);
  append_slot(key_buffer_, slot);
  return key_buffer_;
}

bool Store::read_saved(std::string_view key, Slot slot) {
  if (!may_be_uncached(key, slot.time)) return false;
  const Result<bool> found = storage_->get(storage_key(key, slot), value_buffer_);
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

void Store::load_progress() {
  const Result<bool> found = storage_->get(prefix_ + std::string(progress_key), value_buffer_);
  if (!found) return fail(found.error());
  if (!*found) return;
  FieldReader reader(value_buffer_);
  offset_ = saved_offset_ = reader.number();
  if (!read_progress(reader)) fail({.kind = Error::Kind::damaged, .text = "its checkpoint has an unknown format"});
  newest_uncached_ = newest_;
  evicted_keys_.reset();
  load_inputs();
}

// An earlier release leaves the entry as it is, so it counts only at its own offset.
void Store::load_inputs() {
  const Result<bool> found = storage_->get(prefix_ + std::string(inputs_key), value_buffer_);
  if (!found) return fail(found.error());
  FieldReader reader(value_buffer_);
  inputs_ = *found && reader.number() == offset_ ? std::optional<std::string>(reader.field()) : std::string();
}

void Store::log_changes(const ChangelogWriter& write) {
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
  const Slot slot = definition_.has_slots ? trailing_slot(*key) : Slot{};
  Cell& cell = overwrite(row_for(key->substr(1, key->size() - overhead)), slot,
                         value ? NullableBytes(value->substr(8)) : std::nullopt, value ? int64_at(*value, 0) : 0);
  cell.is_unsaved = cell.may_be_logged = true;
  newest_ = std::max(newest_, slot.time);
  if (slot.detail < max_time) sequence_ = std::max(sequence_, slot.detail + 1);
}

// By key, since RocksDB inserts sorted keys faster. Comparing copies of their first bytes rarely needs the rows.
std::vector<Store::Row*> Store::unsaved_rows() {
  struct Sorted {
    std::array<std::uint64_t, 3> prefix;
    Row* row;
  };
  std::vector<Sorted> sorted;
  visit_rows(rows_.all(), [&](Row& row) {
    if (std::ranges::none_of(row.cells, [](const Cell& cell) { return cell.is_unsaved; })) return;
    Sorted& entry = sorted.emplace_back(Sorted{{}, &row});
    row.key().copy(reinterpret_cast<char*>(entry.prefix.data()), sizeof entry.prefix);
    for (std::uint64_t& word : entry.prefix) word = std::byteswap(word);
  });
  std::ranges::sort(sorted, [](const Sorted& first, const Sorted& second) {
    const std::strong_ordering order = first.prefix <=> second.prefix;
    return order != 0 ? order < 0 : first.row->key() < second.row->key();
  });
  std::vector<Row*> rows(sorted.size());
  std::ranges::transform(sorted, rows.begin(), &Sorted::row);
  return rows;
}

void Store::save() {
  if (error_) return;
  // Otherwise these would keep the size of the largest commit, outside the cache's limit.
  pending_.shrink_to_fit();
  changed_rows_.shrink_to_fit();
  const std::vector<Row*> unsaved = unsaved_rows();
  if (unsaved.empty() && (offset_ == saved_offset_ ||
                          (saved_offset_ == 0 && rows_.size() == 0 && newest_ < 0 && offset_ < short_changelog)))
    return;
  visit_rows(unsaved, [this](Row& row) {
    for (Cell& cell : row.cells) {
      if (!cell.is_unsaved) continue;
      value_buffer_.clear();
      append_int64(value_buffer_, cell.timestamp);
      storage_->stage(storage_key(row.key(), cell.slot),
                      cell.exists ? NullableBytes(value_buffer_.append(cell.bytes)) : std::nullopt);
      cell.is_unsaved = false;
      cell.may_be_saved = cell.exists;
      has_deleted_cells_ |= !cell.exists;
    }
  });
  value_buffer_.clear();
  append_int64(value_buffer_, offset_);
  append_progress(value_buffer_);
  storage_->stage(prefix_ + std::string(progress_key), value_buffer_);
  value_buffer_.clear();
  append_int64(value_buffer_, offset_);
  append_field(value_buffer_, inputs_);
  storage_->stage(prefix_ + std::string(inputs_key), value_buffer_);
  if (const Result<void> written = storage_->write(); !written) return fail(written.error());
  saved_offset_ = offset_;
  if (definition_.retention) storage_->expire(prefix_ + entry_tag, horizon() - 1);
}

}  // namespace highwater::streams
