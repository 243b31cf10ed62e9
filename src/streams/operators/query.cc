#include "streams/operators/query.h"

#include "streams/operators/plan.h"

namespace highwater::streams {

QueryReader::QueryReader(const StoreDefinition& store, const Query& query)
    : format_(store.format), query_(query), keys_(*format_.key, error_), values_(*format_.value, error_) {
  if (query.key != nullptr) {
    const NullableBytes key = keys_.encode(query.key);
    range_.key = key.value_or("");
    range_.is_done = !key;
    if (format_.window != KeyWindow::none) range_.from_slot.time = query.earliest_start;
    if (format_.window == KeyWindow::time) range_.to_slot.time = query.latest_start;
  } else if (!store.order) {
    range_.from = keys_.encode(query.from).value_or("");
    range_.to = keys_.encode(query.to);
  } else if (query.from != nullptr) {
    range_ = *static_cast<const Cursor*>(query.from);
  }
  if (store.order && query.to != nullptr) range_.stop = *static_cast<const std::int64_t*>(query.to);
}

Result<bool> QueryReader::read(const NextPage& next_page, const Visitor& visit) {
  for (Cursor cursor = range_; !cursor.is_done && !error_; cursor.grow_pages()) {
    const Result<std::vector<StoredEntry>> page = next_page(cursor);
    if (!page) return std::unexpected(page.error());
    // A read at a stop may pass millions of later entries. An empty event lets its visitor keep time meanwhile.
    if (page->empty() && cursor.stop != 0 && !cursor.is_done && !visit(Event())) return false;
    for (const StoredEntry& entry : *page) {
      const Window window = window_of(format_, entry.slot);
      if (format_.window != KeyWindow::none &&
          (window.start < query_.earliest_start || window.start > query_.latest_start))
        continue;
      const Event event{.key = keys_.decode(entry.key),
                        .value = values_.decode(entry.value),
                        .window = window,
                        .timestamp = entry.timestamp};
      if (error_) break;
      if (!visit(event)) return false;
    }
  }
  if (error_) return std::unexpected(*error_);
  return true;
}

void order_keys(Graph& graph, std::string_view store, const KeyOrder& order) {
  for (StoreDefinition& definition : const_cast<GraphBody&>(graph.body()).stores)
    if (definition.name == store) definition.order = order;
}

Result<void> query_store(Store& store, const Query& query, const Visitor& visit) {
  QueryReader reader(store.definition(), query);
  const Result<bool> read = reader.read([&](Cursor& cursor) { return store.next_page(cursor); }, visit);
  if (!read) return std::unexpected(read.error());
  return {};
}

}  // namespace highwater::streams
