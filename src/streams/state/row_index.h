// The cached rows of a store, by key. A hash table with linear probing that keeps each hash beside its pointer, so that
// probing, growing and erasing read no other row: nearly every row that is read is a cache miss.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "streams/state/encoding.h"

namespace highwater::streams {

// A cached entry. A reference is valid until another slot of its key is loaded, added or removed.
struct Cell {
  Slot slot;
  std::int64_t timestamp = 0;
  std::string bytes;
  void* object = nullptr;    // owned by the store
  std::uint32_t charge = 0;  // bytes counted against the cache
  bool exists : 1 = false;
  bool has_bytes : 1 = false;
  bool is_modified : 1 = false;  // `object` and `exists` are current; `bytes` is the previous value until seal()
  bool is_pending : 1 = false;   // modified, and not yet visited by take_pending()
  bool is_unlogged : 1 = false;
  bool is_unsaved : 1 = false;
  bool may_be_logged : 1 = false;  // if not, a deletion needs no tombstone
  bool may_be_saved : 1 = false;
  bool is_unindexed : 1 = false;    // it has left the indexes for a change
  std::uint16_t remembered_at = 0;  // the mark of the store since which its snapshots have had the former value
};

// The cells of one key. Its position, which contains the key, follows it in the same allocation.
struct CachedRow {
  absl::InlinedVector<Cell, 1> cells;  // by slot
  std::uint64_t last_use = 0;
  std::int64_t changed_from = max_time;  // the oldest time with an unlogged change, if is_changed
  std::uint32_t hash = 0;
  std::uint32_t key_size = 0;
  std::uint32_t bytes_before_key = 0;  // in the position
  std::uint8_t bytes_after_key = 0;
  bool is_changed = false;

  std::string_view key() const { return {reinterpret_cast<const char*>(this + 1) + bytes_before_key, key_size}; }
  std::string_view position() const {
    return {reinterpret_cast<const char*>(this + 1), std::size_t{bytes_before_key} + key_size + bytes_after_key};
  }
  Cell* lower_bound(Slot slot);
  std::span<Cell> from(Slot slot) { return {lower_bound(slot), cells.end()}; }
  void prefetch() const {
    for (std::size_t offset = 0; offset <= sizeof(CachedRow) + 64; offset += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(this) + offset);
  }
};

// Visits rows while the next ones are being loaded. The visitor may erase its row.
template <class Visit>
void visit_rows(const std::vector<CachedRow*>& rows, const Visit& visit) {
  constexpr std::size_t distance = 8;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (i + 2 * distance < rows.size()) rows[i + 2 * distance]->prefetch();
    if (i + distance < rows.size() && !rows[i + distance]->cells.empty())
      __builtin_prefetch(rows[i + distance]->cells.back().bytes.data());
    visit(*rows[i]);
  }
}

// Owns the rows, which stay in place.
class RowIndex {
 public:
  RowIndex() = default;
  ~RowIndex();
  RowIndex(const RowIndex&) = delete;
  RowIndex& operator=(const RowIndex&) = delete;

  std::size_t size() const { return size_; }
  CachedRow* find(std::string_view key);
  // The key must be new, and a part of `position`.
  CachedRow& add(std::string_view key, std::string_view position);
  void erase(CachedRow& row);
  // Frees buckets after most rows were erased.
  void shrink();
  // In no particular order. With a `step` above 1, a sample.
  std::vector<CachedRow*> all(std::size_t step = 1) const;

 private:
  struct Bucket {
    CachedRow* row = nullptr;
    std::uint32_t hash = 0;
  };

  std::size_t next(std::size_t index) const { return (index + 1) & (buckets_.size() - 1); }
  std::size_t home(std::uint32_t hash) const { return hash & (buckets_.size() - 1); }
  void place(Bucket bucket);
  void resize(std::size_t buckets);

  std::vector<Bucket> buckets_ = std::vector<Bucket>(4);  // a power of two; at least a quarter are empty
  std::size_t size_ = 0;
  CachedRow* last_ = nullptr;  // operators use one key several times in a row
};

}  // namespace highwater::streams
