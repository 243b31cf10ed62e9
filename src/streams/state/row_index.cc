#include "streams/state/row_index.h"

#include <xxhash.h>

#include <algorithm>
#include <memory>
#include <new>
#include <utility>

namespace highwater::streams {
namespace {

constexpr std::size_t min_shrunk_buckets = 16;

std::uint32_t hash_of(std::string_view key) { return static_cast<std::uint32_t>(XXH3_64bits(key.data(), key.size())); }

void destroy(CachedRow& row) {
  std::destroy_at(&row);
  ::operator delete(&row);
}

}  // namespace

Cell* CachedRow::lower_bound(Slot slot) {
  if (cells.empty() || cells.back().slot < slot) return cells.end();
  if (cells.back().slot == slot) return &cells.back();
  // Most lookups are for recent slots.
  std::size_t back = 4;
  while (back < cells.size() && slot < (cells.end() - back)->slot) back *= 4;
  return std::ranges::lower_bound(cells.end() - std::min(back, cells.size()), cells.end(), slot, {}, &Cell::slot);
}

RowIndex::~RowIndex() { visit_rows(all(), destroy); }

CachedRow* RowIndex::find(std::string_view key) {
  if (last_ != nullptr && last_->key() == key) return last_;
  const std::uint32_t hash = hash_of(key);
  for (std::size_t index = home(hash); buckets_[index].row != nullptr; index = next(index))
    if (const Bucket& bucket = buckets_[index]; bucket.hash == hash && bucket.row->key() == key)
      return last_ = bucket.row;
  return nullptr;
}

CachedRow& RowIndex::add(std::string_view key, std::string_view position) {
  if (++size_ > buckets_.size() / 4 * 3) resize(2 * buckets_.size());
  const auto before = static_cast<std::uint32_t>(key.data() - position.data());
  last_ = new (::operator new(sizeof(CachedRow) + position.size()))
      CachedRow{.hash = hash_of(key),
                .key_size = static_cast<std::uint32_t>(key.size()),
                .bytes_before_key = before,
                .bytes_after_key = static_cast<std::uint8_t>(position.size() - before - key.size())};
  std::ranges::copy(position, reinterpret_cast<char*>(last_ + 1));
  place({last_, last_->hash});
  return *last_;
}

void RowIndex::place(Bucket bucket) {
  std::size_t index = home(bucket.hash);
  while (buckets_[index].row != nullptr) index = next(index);
  buckets_[index] = bucket;
}

void RowIndex::resize(std::size_t buckets) {
  for (const Bucket& bucket : std::exchange(buckets_, std::vector<Bucket>(buckets)))
    if (bucket.row != nullptr) place(bucket);
}

void RowIndex::erase(CachedRow& row) {
  std::size_t hole = home(row.hash);
  while (buckets_[hole].row != &row) hole = next(hole);
  // A later row moves into the hole unless that is before its home.
  const std::size_t mask = buckets_.size() - 1;
  for (std::size_t index = next(hole); buckets_[index].row != nullptr; index = next(index))
    if (((index - home(buckets_[index].hash)) & mask) >= ((index - hole) & mask))
      buckets_[std::exchange(hole, index)] = buckets_[index];
  buckets_[hole] = {};
  if (last_ == &row) last_ = nullptr;
  destroy(row);
  --size_;
}

std::vector<CachedRow*> RowIndex::all(std::size_t step) const {
  std::vector<CachedRow*> rows;
  rows.reserve(size_ / step);
  for (std::size_t index = 0; index < buckets_.size(); index += step)
    if (buckets_[index].row != nullptr) rows.push_back(buckets_[index].row);
  return rows;
}

void RowIndex::shrink() {
  std::size_t buckets = buckets_.size();
  while (buckets > min_shrunk_buckets && size_ < buckets / 16) buckets /= 2;
  if (buckets < buckets_.size()) resize(buckets);
}

}  // namespace highwater::streams
