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
#include "streams/state/page_cache.h"
#include "streams/state/store.h"

namespace highwater::streams {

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
  // The query fails with Error::Kind::unreachable if it would have to wait for the store's owner or for the disk.
  bool never_waits = false;
  std::shared_ptr<PageCache> pages = {};  // may be null
};

class QueryReader {
 public:
  // As Store::read_page().
  using NextPage = std::function<Result<PagePtr>(Cursor&, EntryPage&)>;

  QueryReader(const StoreDefinition& store, const Query& query);

  // The serialized key of a query for one key.
  NullableBytes key() const { return range_.key; }
  const OrderedRead& how() const { return how_; }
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
  OrderedRead how_;
};

// Gives a store an order. In its queries, `from` is then null or points to the Cursor to read, and `to` is null or
// points to an OrderedRead. A query fails with Error::Kind::timed_out if an active task lacks the stop, or the
// index at that stop.
void order_keys(Graph& graph, std::string_view store, const KeyOrder& order);
// Gives an ordered store the indexes that the list has at any time.
void index_entries(Graph& graph, std::string_view store, const std::shared_ptr<IndexList>& indexes);

// On the thread that owns the store.
Result<void> query_store(Store& store, const Query& query, const Visitor& visit);

}  // namespace highwater::streams
