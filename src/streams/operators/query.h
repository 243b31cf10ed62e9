// Answers a Query from pages of a store. Deserializing and visiting need no access to the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "streams/operators/serializer.h"
#include "streams/state/store.h"

namespace highwater::streams {

// Copies of a store's entries in one buffer, so that its owner goes on while a slow reader visits them.
class EntryPage {
 public:
  // Replaces the entries with the cursor's next ones.
  void read(Store& store, Cursor& cursor);
  std::size_t size() const { return entries_.size(); }
  EntryView operator[](std::size_t index) const;

 private:
  struct Entry {
    Slot slot;
    std::int64_t timestamp = 0;
    std::size_t offset = 0;  // of the key, which the value follows
    std::size_t key_size = 0;
    std::size_t value_size = 0;
  };

  std::vector<Entry> entries_;
  std::string bytes_;  // may be longer than the entries
};

// An entry of which the visitor decodes only what it needs.
class RawEntry {
 public:
  RawEntry(const EntryView& entry, Serializer& keys) : entry_(entry), keys_(keys) {}

  // Null if it cannot be decoded, which fails the query.
  const void* key() const { return key_ != nullptr ? key_ : key_ = keys_.decode(entry_.key); }
  std::string_view value() const { return entry_.value; }

 private:
  const EntryView& entry_;
  Serializer& keys_;
  mutable const void* key_ = nullptr;
};

// How to read a store that has an order.
struct OrderedRead {
  std::int64_t stop = 0;  // that of a Cursor
  bool is_raw = false;    // an event has no key, and its value is a RawEntry
};

class QueryReader {
 public:
  using NextPage = std::function<Result<void>(Cursor&, EntryPage&)>;

  QueryReader(const StoreDefinition& store, const Query& query);

  // The serialized key of a query for one key.
  NullableBytes key() const { return range_.key; }
  // Reads one partition. Returns false if the visitor has stopped.
  Result<bool> read(const NextPage& next_page, const Visitor& visit);

 private:
  bool visit_entry(const EntryView& entry, const Visitor& visit);

  const Format& format_;
  Query query_;
  std::optional<Error> error_;
  Serializer keys_;
  Serializer values_;
  Cursor range_;
  bool is_raw_ = false;
};

// Gives a store an order. In its queries, `from` is then null or points to the Cursor to read, and `to` is null or
// points to an OrderedRead. A query fails with Error::Kind::timed_out if an active task lacks the stop.
void order_keys(Graph& graph, std::string_view store, const KeyOrder& order);

// On the thread that owns the store.
Result<void> query_store(Store& store, const Query& query, const Visitor& visit);

}  // namespace highwater::streams
