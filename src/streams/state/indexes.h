// Copies of a store's entries in other orders. Only local state has them (docs/dev/formats/streams.md).
//
// Each index is a Store of its own without a changelog, whose keys are the bytes of the order and then the entry's key.
// It takes the marks of its store, so a read at a stop finds the same entries in both. Between two marks it may lack
// the changed entries, so it can be read only at a stop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "streams/state/store.h"

namespace highwater::streams {

struct IndexOrder {
  // Appends bytes that sort like the entry, of which none are the beginning of others. Returns false to leave it out.
  using Placer = std::function<bool(const EntryView&, std::string& out)>;

  std::string name;  // must change whenever a placer gives other bytes for an entry
  std::function<Placer(const Format&)> create_placer;
};
using IndexOrders = std::shared_ptr<const std::vector<IndexOrder>>;

// The indexes that all partitions of a store should have. They may change while it runs. Thread-safe.
class IndexList {
 public:
  void set(std::vector<IndexOrder> orders);
  // Another pointer after each change.
  IndexOrders get() const;
  // `wake` must stay valid, and must not block.
  void on_change(std::function<void()> wake);

 private:
  mutable Mutex mutex_;
  IndexOrders orders_ HW_GUARDED_BY(mutex_) = std::make_shared<const std::vector<IndexOrder>>();
  std::vector<std::function<void()>> wakers_ HW_GUARDED_BY(mutex_);
};

// Those of one Store, which owns the object.
class Indexes {
 public:
  // Opens the saved indexes that are wanted and as new as the store, and deletes the others.
  explicit Indexes(Store& store);

  // Null unless the index is whole at that stop.
  Store* find(std::string_view name, std::int64_t stop);
  // Those that are being filled too.
  void for_each(const std::function<void(Store&)>& visit);
  bool is_empty() const { return indexes_.empty(); }
  std::size_t cached_bytes() const;

  // Before an entry changes.
  void remove(const CachedRow& row, Cell& cell);
  // Adds the entries that have changed. No operator may hold a cell.
  void add_changed();
  std::size_t changed_entries() const { return changed_.size(); }
  void mark_cut(std::int64_t number);
  // After the store's own save().
  void save();
  // See Store::fill_indexes().
  bool fill();

 private:
  struct Index {
    std::string name;
    IndexOrder::Placer place;
    StoreDefinition definition;
    std::unique_ptr<Store> store = {};
    std::optional<Cursor> rest = {};  // the entries that it may lack
    std::int64_t saved_offset = 0;    // of the store's checkpoint at which it was saved whole
  };

  enum class Edit : std::uint8_t { add, remove };

  void follow_list();
  void open(const IndexOrder& order, std::int64_t saved_offset);
  void delete_saved(std::string_view prefix);
  void write_record(std::string_view prefix, std::optional<std::int64_t> offset);
  void put(Index& index, const EntryView& entry, NullableBytes value);
  void put_cell(const CachedRow& row, const Cell& cell, Edit edit);

  Store& store_;
  IndexOrders orders_;
  std::list<Index> indexes_;
  std::vector<std::string> changed_;  // the keys of the cells with is_unindexed, and of some that were erased since
  std::string key_buffer_;
  std::string value_buffer_;
};

}  // namespace highwater::streams
