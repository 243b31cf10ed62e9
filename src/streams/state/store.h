// One partition of a state store: a map from (key, slot) to a value and a timestamp, as a write cache over a Storage.
//
// A change is first in memory, then in the changelog (log_changes, at each commit), then in the storage (save, only
// after a commit, and atomically with the changelog offset). The storage thus never has uncommitted data, and a window
// that expires between two saves never reaches it. Aggregates stay deserialized while they are cached.
//
// Entries are sorted by the position of their key, and then by slot. A position is the serialized key, unless the store
// has a KeyOrder. The changelog never depends on that order.
//
// Not thread-safe. The first codec or storage error is written to `error`; after that the owner must not commit.
#pragma once

#include <absl/container/btree_map.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "streams/state/encoding.h"
#include "streams/state/entry_page.h"
#include "streams/state/key_filter.h"
#include "streams/state/row_index.h"
#include "streams/state/storage.h"

namespace highwater::streams {

class Indexes;
class IndexList;
class Snapshots;
class StorePages;
struct NeededStops;
struct PageUse;

// Makes a key's position begin with bytes that sort like its value.
struct KeyOrder {
  std::string name;  // must change whenever `append` gives other bytes. Saved entries are then converted
  // Called on any thread, with null for a key that cannot be decoded. No result may be the beginning of another.
  std::function<void(const void* key, std::string& out)> append;
};

struct StoreDefinition {
  std::string name;
  Format format;
  bool has_slots = false;
  std::optional<std::int64_t> retention;  // of slot times, behind the newest one
  bool is_queryable = true;
  std::int32_t subtopology = 0;
  bool is_auxiliary = false;  // generated names do not count it, so it can be added to a graph that has state
  // For cached objects, if they are not the values that queries return.
  std::shared_ptr<const Codec> object_codec = {};
  std::size_t object_growth = 4;  // the estimated size of an object, in multiples of its serialized size
  std::optional<KeyOrder> order = {};
  std::shared_ptr<IndexList> indexes = {};  // may be null. A store with slots or without a storage has none

  const Codec& objects() const { return object_codec ? *object_codec : *format.value; }
};

struct StoredEntry {
  std::string key;
  Slot slot;
  std::int64_t timestamp = 0;
  std::string value;
};

// An inclusive range of positions that next_page() consumes.
struct Cursor {
  std::string from;
  std::optional<std::string> to;
  Slot from_slot = {min_time, min_time};
  Slot to_slot = {max_time, max_time};
  bool is_done = false;
  std::size_t page_entries = 128;
  bool descends = false;
  std::optional<std::string> key = {};  // if set, its position replaces `from` and `to`
  std::int64_t stop = 0;                // if set, the entries are those of that Store::mark_cut()
  std::string index = {};               // if set, the positions are those of that IndexOrder. It needs a stop

  // For a reader that starts with small pages because it may stop early.
  void grow_pages() { page_entries = std::min<std::size_t>(4 * page_entries, 128); }
};

class Store {
 public:
  using ChangelogWriter = std::function<void(std::string_view key, NullableBytes value)>;
  using SlotVisitor = std::function<void(Slot slot, std::int64_t timestamp, std::string_view sealed_bytes)>;
  // The entry is valid during the call. Returns false if the page should end soon.
  using EntryVisitor = std::function<bool(const EntryView&)>;

  // Without a storage, everything stays in memory.
  Store(const StoreDefinition& definition, Storage* storage, std::optional<Error>& error);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  const StoreDefinition& definition() const { return definition_; }

  // Null if missing.
  Cell* find(std::string_view key, Slot slot);
  void* object(Cell& cell);
  void put(std::string_view key, Slot slot, NullableBytes value, std::int64_t timestamp);
  // As put(), and makes the cell pending, also for a deletion.
  void put_pending(std::string_view key, Slot slot, NullableBytes value, std::int64_t timestamp);
  // For changes in place. The cell of a missing entry has `exists` unset.
  Cell& modify(std::string_view key, Slot slot);
  void seal(Cell& cell);
  // From now on, modify() makes a cell pending. Pending cells must be taken before a commit.
  void track_pending() { tracks_pending_ = true; }
  // Visits them by timestamp. The visitor must not change this store, except by seal().
  void take_pending(const std::function<void(std::string_view key, Cell&)>& visit);
  // Whether the slot is beyond the retention. find() may or may not still have it.
  bool has_expired(Slot slot) const { return slot.time < horizon(); }

  // The unexpired slots of a key between two times, in order. The visitor must not use this store.
  void scan_slots(std::string_view key, std::int64_t from, std::int64_t to, const SlotVisitor& visit);
  // Copies the next unexpired entries. A page may be empty before the cursor is done. It must have the cursor's stop
  // and index.
  std::vector<StoredEntry> next_page(Cursor& cursor);
  // The same without copies. The visitor must not use this store.
  void visit_page(Cursor& cursor, const EntryVisitor& visit);
  // The same into `page`, unless it returns a page that scans share.
  std::shared_ptr<const EntryPage> read_page(Cursor& cursor, const PageUse& use, EntryPage& page);
  // Reads all entries.
  std::uint64_t count_entries();

  // The entries are now those of this cut, and can be read as they are until that snapshot is dropped. It replaces the
  // snapshots from this number on. restore() drops all.
  void mark_cut(std::int64_t number);
  bool has_snapshot(std::int64_t stop) const;
  // When to call trim_snapshots(); max_time if never.
  std::int64_t snapshots_due() const;
  void trim_snapshots(const NeededStops& needed, std::int64_t now_ms);
  // Frees their memory. The storage must be flushed afterwards.
  void spill_snapshots();
  std::size_t snapshot_bytes() const;

  bool has_index(std::string_view name, std::int64_t stop) const;
  // Follows the definition's IndexList, and adds some entries to an index that lacks them. Returns false if there was
  // nothing to add.
  bool fill_indexes();

  // The owning operator's event time, which survives restarts.
  std::int64_t stream_time() const { return stream_time_; }
  std::int64_t advance_stream_time(std::int64_t time) {
    return stream_time_ = std::max(stream_time_, watermark_ != nullptr ? std::min(time, *watermark_) : time);
  }
  // From now on, neither the stream time nor the retention advances beyond this variable, which must outlive the store.
  void follow(const std::int64_t& watermark) { watermark_ = &watermark; }
  std::int64_t next_sequence() { return sequence_++; }

  void log_changes(const ChangelogWriter& write);
  // Writes the record that ends a commit, if anything has changed.
  void log_progress(const ChangelogWriter& write, std::string_view inputs = {});
  // `inputs` counts only for the record that ends a commit.
  void restore(NullableBytes key, NullableBytes value, std::string_view inputs = {});
  // The encoded positions of the task's inputs at the last commit. Nothing before the first commit; empty after one of
  // an earlier release.
  const std::optional<std::string>& inputs() const { return inputs_; }
  // The next changelog offset to restore.
  std::int64_t offset() const { return offset_; }
  void set_offset(std::int64_t offset) { offset_ = offset; }

  // Whether saved entries have another order than the definition. Until none has, the store seems to lack them, and
  // must be neither changed nor restored.
  bool is_converting() const { return unconverted_.has_value(); }
  // Moves about that many bytes of entries to their positions, atomically. Any later store of this name can go on.
  void convert(std::size_t bytes);

  // These three require that all changes are logged and committed.
  void drop_expired();
  void save();
  // After save(): drops the older or less recently used half of the cache.
  void evict();
  std::size_t cached_bytes() const;

 private:
  friend class Indexes;
  using Row = CachedRow;
  struct Pending {
    Row* row;
    Slot slot;
    std::pair<std::int64_t, std::size_t> turn = {};  // the timestamp, then the index
  };

  Row* find_row(std::string_view key);
  void erase_row(Row& row);
  Row& row_for(std::string_view key);
  Cell& insert(Row& row, Cell* position, Slot slot);
  Cell& overwrite(Row& row, Slot slot, NullableBytes value, std::int64_t timestamp);
  bool read_saved(std::string_view key, Slot slot);
  void fill_from_saved(Cell& cell);
  void mark_changed(Row& row, Cell& cell);
  void mark_pending(Row& row, Cell& cell);
  void recharge(Cell& cell);
  void release(Cell& cell);
  template <class Predicate>
  void drop_cells(const Predicate& should_drop);
  std::vector<Row*> unsaved_rows();
  void encode(const Cell& cell, std::string& out);
  void prepare_change(const Row& row, Cell& cell);
  void remember(const Row& row, Cell& cell);
  void follow_snapshots();
  void drop_snapshots();
  // These two include expired entries, and give positions in place of keys.
  void visit_present(Cursor& cursor, const EntryVisitor& visit);
  void visit_at_stop(Cursor& cursor, const EntryVisitor& visit);
  void scan_saved(const Cursor& cursor, const Storage::Visit& visit);
  std::vector<std::pair<Row*, Cell*>> cached_page(const Cursor& cursor);
  void copy_page(Cursor& cursor, std::size_t bytes, EntryPage& page);
  std::shared_ptr<const EntryPage> read_new_page(Cursor& cursor, std::int64_t now_ms, EntryPage& page);
  // Whether no entry from the cursor up to `last` has changed since the cursor's stop.
  bool is_as_at_stop(Cursor range, const std::optional<std::string>& last);
  static std::string prefix_of(std::string_view name);
  // Both are valid until the next call.
  std::string_view position_of(std::string_view key);
  std::string_view compute_position(std::string_view key);
  std::string_view key_at(std::string_view position) const {
    return definition_.order ? trailing_key(position) : position;
  }
  const std::string& storage_key(std::string_view position, Slot slot);
  void open_storage();
  void save_entries();
  void stage_progress();
  void load_inputs();
  void append_progress(std::string& out) const;
  bool read_progress(FieldReader& reader);
  void fail(const Error& error);

  // Older entries are invisible to scans.
  std::int64_t horizon() const {
    if (!definition_.retention) return min_time + 1;
    return (watermark_ != nullptr ? std::min(newest_, stream_time_) : newest_) - *definition_.retention + 1;
  }
  std::int64_t kept_horizon() const { return std::min(horizon(), snapshot_horizon_); }
  // An entry is removed one millisecond after scans have ceased to see it.
  bool is_expired(const Cell& cell) const { return cell.slot.time < kept_horizon() - 1; }
  bool may_be_uncached(std::int64_t time) const { return newest_uncached_ && time <= *newest_uncached_; }
  bool may_be_uncached(std::string_view key, std::int64_t time) const {
    return may_be_uncached(time) && (!evicted_keys_ || evicted_keys_->may_contain(key));
  }

  const StoreDefinition& definition_;
  Storage* storage_;
  std::optional<Error>& error_;
  std::unique_ptr<Codec> codec_;
  std::unique_ptr<Codec> key_codec_;  // with an order
  void* key_object_ = nullptr;
  std::int64_t order_id_ = 0;  // 0 without an order
  // Keys of the storage: the beginning of all, that of the entries, and a key after the entries.
  std::string prefix_;
  std::string entry_prefix_;
  std::string entries_end_;
  std::optional<std::string> unconverted_;  // no earlier key has an entry of another order
  RowIndex rows_;
  std::optional<absl::btree_map<std::string_view, Row*>> ordered_rows_;  // by position, from the first range scan
  std::vector<Row*> changed_rows_;
  std::vector<Pending> pending_;  // their rows are among the changed ones
  bool tracks_pending_ = false;
  std::optional<std::int64_t> newest_uncached_;  // newer slots need no storage lookup
  // Nor do other keys. Unset if they are unknown, as when the store was opened with saved entries.
  std::optional<KeyFilter> evicted_keys_ = KeyFilter();
  std::int64_t newest_ = -1;
  std::int64_t stream_time_ = -1;
  const std::int64_t* watermark_ = nullptr;
  std::int64_t logged_stream_time_ = -1;
  bool has_logged_changes_ = false;
  bool has_deleted_cells_ = false;  // that drop_expired() has not seen
  std::int64_t sequence_ = 0;
  std::int64_t offset_ = 0;
  std::int64_t saved_offset_ = 0;
  std::optional<std::string> inputs_;
  std::uint64_t uses_ = 0;
  std::size_t cached_bytes_ = 0;
  std::unique_ptr<Snapshots> snapshots_;  // from the first mark on
  bool has_snapshots_ = false;
  std::unique_ptr<Indexes> indexes_;          // may be null
  std::unique_ptr<StorePages> pages_;         // from the first scan on
  std::uint16_t mark_ = 0;                    // counts the marks, and leaves out 0
  std::int64_t snapshot_horizon_ = max_time;  // of the oldest one
  std::string position_buffer_;               // the last one that was computed
  std::string key_buffer_;
  std::string value_buffer_;
};

}  // namespace highwater::streams
