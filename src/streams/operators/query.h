// Answers a Query from pages of a store. Deserializing and visiting need no access to the store.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "streams/operators/serializer.h"
#include "streams/state/store.h"

namespace highwater::streams {

class QueryReader {
 public:
  using NextPage = std::function<Result<std::vector<StoredEntry>>(Cursor&)>;

  QueryReader(const StoreDefinition& store, const Query& query);

  // The serialized key of a query for one key.
  NullableBytes key() const { return range_.key; }
  // Reads one partition. Returns false if the visitor has stopped.
  Result<bool> read(const NextPage& next_page, const Visitor& visit);

 private:
  const Format& format_;
  Query query_;
  std::optional<Error> error_;
  Serializer keys_;
  Serializer values_;
  Cursor range_;
};

// Gives a store an order. In its queries, `from` is then null or points to the Cursor to read, and `to` is null or
// points to that cursor's stop. A query fails with Error::Kind::timed_out if an active task lacks the stop.
void order_keys(Graph& graph, std::string_view store, const KeyOrder& order);

// On the thread that owns the store.
Result<void> query_store(Store& store, const Query& query, const Visitor& visit);

}  // namespace highwater::streams
